package keyforms

import (
	"bytes"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"fmt"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Certificates that belong to no key are reported and copied like public data objects. Each is identified by its digest, so that
// one that was deleted does not return under another label.

// MaxKeyless bounds the size of such a certificate that is copied.
const MaxKeyless = 16 << 10

// Keyless returns the certificates that belong to no key, by digest. o must be the listing that Held has seen last.
func (m *Memo) Keyless(o hsm.Objects) map[string]hsm.Certificate {
	used := make(map[hsm.Ref]bool, len(o.Certificates))
	for _, d := range m.keys {
		for _, c := range d.from.beside {
			used[c.Ref] = true
		}
	}

	keyless := map[string]hsm.Certificate{}
	for _, c := range o.Certificates {
		if used[c.Ref] || identity.IsOwn(c.ID) {
			continue
		}
		digest := Digest(c.DER)
		if other, twice := keyless[digest]; !twice || c.Label+string(c.ID) < other.Label+string(other.ID) { // the order of objects changes
			keyless[digest] = c
		}
	}

	return keyless
}

// HeldCertificate describes a certificate without a key for the cluster.
func HeldCertificate(c hsm.Certificate) model.Datum {
	d := model.Datum{Label: Shown(c.Label), ObjectID: Shown(hex.EncodeToString(c.ID)), Size: len(c.DER)}
	names, err := pubkey.CertificateNames(c.DER)
	var subject pkix.RDNSequence
	if _, err := asn1.Unmarshal(names.Subject, &subject); err == nil {
		d.Subject = Shown(subject.String())
	}

	switch {
	case err != nil:
		d.Obstacle = "it is not an X.509 certificate"
	case len(c.DER) > MaxKeyless:
		d.Obstacle = fmt.Sprintf("it is larger than %d KiB", MaxKeyless>>10)
	case max(len(c.ID), len(c.Label)) > hsm.MaxLabel:
		d.Obstacle = fmt.Sprintf("its label or ID is longer than %d bytes", hsm.MaxLabel)
	default:
		d.Digest = Digest(c.DER)
	}

	return d
}

// Certified returns the fingerprint of the key that a certificate is for; it is empty if that cannot be read.
func Certified(c hsm.Certificate) string {
	public, err := pubkey.OfCertificate(c.DER)
	if err != nil {
		return ""
	}
	return Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public.DER()})
}

// Certified returns the same as the function Certified, and does not parse a certificate that is in the index.
func (x *CertificateIndex) Certified(c hsm.Certificate) string {
	if has := x.byRef[c.Ref]; has != nil && has.public != "" && bytes.Equal(has.DER, c.DER) {
		return Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: []byte(has.public)})
	}
	return Certified(c)
}

// CertificateReport is DataReport for certificates without a key.
func CertificateReport(held map[string]model.Datum, inv model.Inventory) *commands.ReportData {
	c := &commands.ReportData{Certificates: true}
	if len(held) >= model.MaxData {
		c.Problem = fmt.Sprintf("its token has %d certificates without a key; only %d are listed", len(held), model.MaxData)
	}
	return changes(c, held, inv.Keyless)
}
