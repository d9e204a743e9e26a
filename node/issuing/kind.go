package issuing

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/certs"
)

// What a key is for decides whether a slot takes it. People say so when they create a key; later its certificate does.

// kind checks what somebody says that a key is for. Where they say nothing, it is the first of CA, OCSP responder and others that the slot
// allows, since most keys that people create by hand are those of CAs. use gives the use of the slot that it takes.
func (i *Issuing) kind(slot, said string, use func(kind string) string) (string, error) {
	kinds := cluster.KeyKinds()
	if said == "" {
		p := i.h.State().Slots[slot].Partition
		return kinds[max(0, slices.IndexFunc(kinds, func(kind string) bool { return p.Allows(use(kind)) }))], nil
	}
	if !slices.Contains(kinds, said) {
		return "", invalid("choose what the key is for: %s", strings.Join(kinds, ", "))
	}
	return said, nil
}

// KindFor returns what a key is for that is imported with a certificate. The certificate decides, but that of an old root only where
// nobody has chosen.
func KindFor(c *certs.Certificate, chosen string) string {
	if c.OldRoot() && chosen != "" {
		return chosen
	}
	switch useOf(c) {
	case ForCA:
		return cluster.UseCA
	case ForOCSP:
		return cluster.UseOCSP
	}
	return cluster.UseOther
}

// kindWith returns what a key is for with a certificate that is not signed yet.
func (h held) kindWith(c *certs.Certificate) string { return KindFor(c, h.purpose()) }
