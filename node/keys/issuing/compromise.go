package issuing

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// A revocation names a serial number, but a compromise concerns the key. A new certificate would give the thief what the revocation has taken.

// CompromiseOf returns the revocation by which a public key is known to be compromised, or nil. It needs no token.
func CompromiseOf(s *state.State, fingerprint string) *Revoked {
	if fingerprint == "" {
		return nil
	}

	s = s.Whole()
	if r, found := s.Compromised(fingerprint); found {
		return &Revoked{r.Time, model.RevocationReasons[r.Reason]}
	}

	if e, found := s.CompromiseInWatched(fingerprint); found {
		return RevokedBy(e)
	}

	// Imported entries and those of earlier releases name no key, so look for the key's certificates.
	for _, c := range s.Issued {
		if c.Certified != fingerprint {
			continue
		}
		if r, revoked := s.CRLs[c.Key].Revocation(c.Serial); revoked && r.IsCompromise() {
			return &Revoked{r.Time, model.RevocationReasons[r.Reason]}
		}
	}

	for _, b := range knownCertificates(s, fingerprint) {
		if r := b.RevocationIn(s); r != nil && model.IsCompromise(r.Reason) {
			return r
		}
	}
	return nil
}

// knownCertificates returns the certificates for a public key that tokens have, or that the cluster keeps whole. Each has only the fields by
// which its revocation is found.
func knownCertificates(s *state.State, fingerprint string) (list []Brief) {
	for _, inventories := range s.Keys {
		for _, inventory := range inventories {
			for _, c := range inventory.List().Get(fingerprint).Summaries.Items() {
				if !c.Foreign {
					list = append(list, Brief{Issuer: c.Issuer, Serial: c.Serial, Subject: c.Subject, Authority: c.Authority})
				}
			}
		}
	}

	for _, r := range s.Certificates {
		if len(r.DER) == 0 || (r.Key != fingerprint && r.As != model.KeptIssued) {
			continue
		}
		if c, err := certs.Parse(r.DER[0]); err == nil && fingerprintIn(c) == fingerprint {
			list = append(list, Brief{Issuer: c.Issuer.Digest(), Serial: c.Serial.Text(16), Subject: c.Subject.String(), Authority: certs.ShortDigest(c.IssuerKeyID())})
		}
	}
	return list
}

// checkNotCompromised refuses a certificate, or a request for one, for a compromised key.
func (i *Issuing) checkNotCompromised(fingerprint string) error {
	if r := CompromiseOf(i.h.State(), fingerprint); r != nil {
		return acts.Refuse("this key was compromised, and a certificate for it was revoked on %s: create a new key, and have that certified", day(r.Time))
	}
	return nil
}

// checkRevocations refuses a draft for a compromised key, one that a revocation already covers, and one from a CA that is revoked or below
// a revoked one.
func (d *draft) checkRevocations() error {
	i := d.signingKey.node
	if err := i.checkNotCompromised(fingerprintIn(d.cert)); err != nil {
		return err
	}
	if d.self {
		return nil
	}

	if r := i.revocationOf(d.cert); r != nil {
		return fieldError{"serial", invalid("the certificate with this serial number was revoked on %s: use a new serial number", day(r.Time))}
	}

	name := d.signingKey.key.Name()
	for _, ca := range d.signingKey.chain {
		if r := CompromiseOf(i.h.State(), fingerprintIn(ca)); r != nil {
			return acts.Refuse("the CA key %s signs no certificates, because the key of %s was compromised, and revoked on %s: choose another CA key",
				name, ca.Subject, day(r.Time))
		}
		if r := i.revocationOf(ca); r != nil {
			return acts.Refuse("the CA key %s signs no certificates, because the certificate of %s was revoked on %s: "+
				"choose another CA key, or give this one a chain that is not revoked", name, ca.Subject, day(r.Time))
		}
	}
	return nil
}
