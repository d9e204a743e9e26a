package issuing

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/certs"
)

// The purpose of a key decides whether a slot accepts it. Users state it when they create the key; later its certificate does.

// kind validates the stated purpose of a key. The default is the first of CA, OCSP responder and other that the slot allows, since
// most manually created keys are CA keys. use maps a purpose to the use of the slot that it requires.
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

// KindFor returns the purpose of a key that is imported with a certificate. The certificate decides, except that chosen, if set,
// overrides that of an old root.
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
