package webconf

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/pubkey"
)

// keyCertificates are the certificates that the browser found in a key file.
type keyCertificates struct {
	all        []*certs.Certificate
	own        *certs.Certificate // for the key; of several, the one that expires last
	unreadable int
}

func readKeyCertificates(text string, public []byte) (k keyCertificates) {
	for b, rest := pem.Decode([]byte(text)); b != nil; b, rest = pem.Decode(rest) {
		c, err := certs.Parse(b.Bytes)
		if err != nil {
			k.unreadable++
			continue
		}
		k.all = append(k.all, c)
		if key, err := pubkey.OfCertificate(c.Raw); err == nil && bytes.Equal(key.DER(), public) && (k.own == nil || c.NotAfter.After(k.own.NotAfter)) {
			k.own = c
		}
	}
	return k
}

// store imports the certificates for a key that was just imported. It returns how many of them the token has afterwards, and sentences
// about the others.
func (k keyCertificates) store(c *call, key issuing.Created) (stored int, left []string) {
	if k.unreadable > 0 {
		left = append(left, fmt.Sprintf("%s in the file could not be read.", words.Plural(k.unreadable, "certificate")))
	}
	if len(k.all) == 0 {
		return 0, left
	}
	if k.own == nil {
		return 0, append(left, fmt.Sprintf("No certificate was imported, because none in the file is for this key: %s.", subjects(k.all)))
	}
	var file []byte
	for _, cert := range k.all {
		file = append(file, cert.PEM()...)
	}
	if err := c.m.Issuing.Import(c.Request().Context(), c.actor, key.Slot, key.Fingerprint, file); err != nil {
		return 0, append(left, "The certificates in the file were not imported. "+words.Sentence(c.settle(err).Message))
	}
	status, err := c.m.Issuing.Status(c.Request().Context(), key.Slot, key.Fingerprint)
	if err != nil {
		return 0, append(left, "It is not known which certificates were imported. "+words.Sentence(c.settle(err).Message))
	}
	rest := slices.DeleteFunc(slices.Clone(k.all), func(cert *certs.Certificate) bool {
		return slices.ContainsFunc(status.Chain, func(held issuing.Certificate) bool { return held.SHA256 == cert.SHA256() })
	})
	if len(rest) > 0 {
		left = append(left, fmt.Sprintf("Certificates that are not in the chain of this key were not imported: %s.", subjects(rest)))
	}
	return len(k.all) - len(rest), left
}

// subjects names the first few certificates.
func subjects(list []*certs.Certificate) string {
	const most = 3
	var names []string
	for _, c := range list[:min(len(list), most)] {
		names = append(names, "“"+clipped(c.Subject.String(), 200)+"”")
	}
	if len(list) > most {
		names = append(names, fmt.Sprintf("%d more", len(list)-most))
	}
	return words.And(names)
}
