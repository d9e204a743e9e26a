package issuing

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pki/certs"
)

// completed returns the Brief of a certificate, with the fields that its summary lacks.
func completed(c *certs.Certificate, summary model.CertificateSummary) *Brief {
	b := BriefOf(fingerprintIn(c), summary)
	b.IssuerName = c.Issuer.String()
	b.Algorithms = Algorithms{Key: certs.KeyType(c.PublicKey), Signature: certs.AlgorithmName(c.Algorithm)}
	b.Hosts = model.ListOf(certs.Hosts.Get(c.Extensions)...)
	if b.CA {
		b.KeyID = certs.ShortDigest(c.Extensions.KeyID())
	}
	return b
}

// UnmarshalBinary reads a certificate in DER.
func (b *Brief) UnmarshalBinary(der []byte) error {
	read := briefOf(der)
	if read == nil {
		return errors.New("not a certificate in DER")
	}
	*b = *read
	return nil
}
