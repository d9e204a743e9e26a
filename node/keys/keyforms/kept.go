package keyforms

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

// Some tokens cannot store certificates. For their keys, the cluster keeps the certificates in the replicated state.

// WithKept returns a listing as it would be if its token stored the certificates that the cluster keeps for it. So purposes, expiry
// and chains are found as on any other token.
func WithKept(o hsm.Objects, s *state.State, slot string) hsm.Objects {
	if !o.Unkept.Certificates {
		return o
	}

	kept := s.CurrentCertificates(slot)
	o.Keys, o.Certificates = slices.Clone(o.Keys), slices.Clone(o.Certificates)
	var issuers [][]byte
	for i, k := range o.Keys {
		r, found := kept[Fingerprint(k)]
		if !found {
			continue
		}
		if len(r.DER) == 0 { // on other tokens, a subject marks a key that awaits its certificate
			o.Keys[i].PublicStored.Subject, _ = asn1.Marshal(pkix.Name{}.ToRDNSequence())
			continue
		}

		issuers = append(issuers, r.DER[1:]...)
		// A certificate on the token wins if it is neither the one that the kept certificate replaces nor an earlier one: Keyferry or another
		// program has then written it later.
		if own := OwnCertificate(o, k); own != nil && SHA256(own) != r.Follows && !replaced(s, r.Key, own) {
			continue
		}
		o.Certificates = slices.DeleteFunc(o.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, k.ID) })
		o.Certificates = append(o.Certificates, hsm.Certificate{ID: k.ID, Label: k.Label, DER: r.DER[0]})
	}

	there := map[string]bool{}
	for _, c := range o.Certificates {
		there[string(c.DER)] = true
	}

	for _, der := range issuers {
		sum := sha256.Sum256(der)
		if !there[string(der)] {
			there[string(der)] = true
			o.Certificates = append(o.Certificates, hsm.Certificate{ID: sum[:20], DER: der})
		}
	}
	return o
}

// replaced reports whether a certificate is among the earlier ones of a key.
func replaced(s *state.State, fingerprint string, der []byte) bool {
	return slices.ContainsFunc(s.Certificates, func(r model.CertificateRecord) bool {
		return r.As == model.KeptEarlier && r.Key == fingerprint && bytes.Equal(r.DER[0], der)
	})
}

// OwnCertificate returns the first certificate in a listing that has the ID and the public key of a key, or nil.
func OwnCertificate(o hsm.Objects, k hsm.Key) []byte {
	for _, c := range o.Certificates {
		if bytes.Equal(c.ID, k.ID) && parse(c.DER).public == string(k.Public) {
			return c.DER
		}
	}
	return nil
}

// SHA256 returns the digest of a certificate as records store it, or "" for nil.
func SHA256(der []byte) string {
	if der == nil {
		return ""
	}
	return Digest(der)
}
