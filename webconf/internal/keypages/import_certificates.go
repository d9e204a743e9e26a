package keypages

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// keyCertificates are the certificates that the browser found in a key file.
type keyCertificates struct {
	All        []*certs.Certificate
	Own        *certs.Certificate // for the key; of several, the one that expires last
	Unreadable int
}

// ReadKeyCertificates parses the certificates of a key file, and finds the one for its public key.
func ReadKeyCertificates(text string, public []byte) (k keyCertificates) {
	for b, rest := pem.Decode([]byte(text)); b != nil; b, rest = pem.Decode(rest) {
		c, err := certs.Parse(b.Bytes)
		if err != nil {
			k.Unreadable++
			continue
		}
		k.All = append(k.All, c)
		if key, err := pubkey.OfCertificate(c.Raw); err == nil && bytes.Equal(key.DER(), public) && (k.Own == nil || c.NotAfter.After(k.Own.NotAfter)) {
			k.Own = c
		}
	}
	return k
}

// store imports the certificates for a key that was just imported. It returns how many of them the token has afterwards, and sentences
// about the others.
func (k keyCertificates) store(c *base.Call, key issuing.Created) (stored int, left []string) {
	if k.Unreadable > 0 {
		left = append(left, fmt.Sprintf("%s in the file could not be read.", words.Plural(k.Unreadable, "certificate")))
	}
	if len(k.All) == 0 {
		return 0, left
	}
	if k.Own == nil {
		return 0, append(left, fmt.Sprintf("No certificate was imported, because none in the file is for this key: %s.", subjects(k.All)))
	}

	var file []byte
	for _, cert := range k.All {
		file = append(file, cert.PEM()...)
	}

	if err := c.Member.Issuing.Import(c.Request().Context(), c.Caller(), key.Slot, key.Fingerprint, file); err != nil {
		return 0, append(left, "The certificates in the file were not imported. "+words.Sentence(c.Explain(err).Message))
	}

	status, err := c.Member.Issuing.Status(c.Request().Context(), key.Slot, key.Fingerprint)
	if err != nil {
		return 0, append(left, "It is not known which certificates were imported. "+words.Sentence(c.Explain(err).Message))
	}

	rest := slices.DeleteFunc(slices.Clone(k.All), func(cert *certs.Certificate) bool {
		return slices.ContainsFunc(status.Chain, func(held issuing.Certificate) bool { return held.SHA256 == cert.SHA256() })
	})
	if len(rest) > 0 {
		left = append(left, fmt.Sprintf("Certificates that are not in the chain of this key were not imported: %s.", subjects(rest)))
	}
	return len(k.All) - len(rest), left
}

// subjects names the first few certificates.
func subjects(list []*certs.Certificate) string {
	const most = 3
	var names []string
	for _, c := range list[:min(len(list), most)] {
		names = append(names, "“"+base.Clipped(c.Subject.String(), 200)+"”")
	}
	if len(list) > most {
		names = append(names, fmt.Sprintf("%d more", len(list)-most))
	}
	return words.And(names)
}
