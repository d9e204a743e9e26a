package issuing

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// A revocation names a serial number, but a compromise concerns the key. A new certificate would give the thief what the revocation has taken.
//
// Any CA can certify any public key, and revoke that certificate. So for a key in the cluster, only the word of its own slot or of its
// issuer counts everywhere. That of another CA counts in the slot of that CA.

// A compromise is a revocation which declares a key compromised.
type compromise struct {
	Revoked
	key    string // fingerprint
	slot   string // that has revoked, or watches the list
	ca     string // fingerprint of the key that has revoked; empty for a watched list
	issuer string // digest of the name of that CA
}

func compromiseBy(l model.CRL, r model.Revocation, fingerprint string) compromise {
	return compromise{Revoked: Revoked{r.Time, model.RevocationReasons[r.Reason]}, key: fingerprint, slot: l.Slot, ca: l.Key, issuer: r.Issuer}
}

// recordedCompromises returns those that a revocation or the record of a signed certificate names, by fingerprint.
func recordedCompromises(s *state.State) map[string][]compromise {
	keys := map[string][]compromise{}
	add := func(c compromise) {
		if c.key != "" {
			keys[c.key] = append(keys[c.key], c)
		}
	}

	unnamed := false
	for _, l := range s.CRLs {
		for _, r := range l.Revocations {
			add(compromiseBy(l, r, r.Compromised))
			unnamed = unnamed || (r.Compromised == "" && r.IsCompromise())
		}
	}
	for _, w := range s.Watched {
		for _, e := range w.List.Entries {
			if e.Compromises() {
				add(compromise{Revoked: *RevokedBy(e), key: e.Key, slot: w.Slot})
			}
		}
	}
	if !unnamed {
		return keys
	}

	for _, c := range s.Issued {
		if r, revoked := s.CRLs[c.Key].Revocation(c.Serial); revoked && r.IsCompromise() {
			add(compromiseBy(s.CRLs[c.Key], r, c.Certified))
		}
	}
	return keys
}

// compromisesOf returns all compromises of a key. Imported entries and those of earlier releases name no key, so it also looks for the
// key's certificates.
func compromisesOf(s *state.State, fingerprint string) []compromise {
	if fingerprint == "" {
		return nil
	}

	list := recordedCompromises(s)[fingerprint]
	for _, b := range slices.Concat(ownCertificates(s, fingerprint), issuedCertificates(s, fingerprint)) {
		for _, l := range s.CRLs {
			r, revoked := l.Revocation(b.Serial)
			if revoked && r.IsCompromise() && r.Issuer == b.Issuer && b.mayBeSignedBy(s, l) {
				list = append(list, compromiseBy(l, r, fingerprint))
			}
		}
		if r := b.RevocationByIssuer(s); r != nil && model.IsCompromise(r.Reason) {
			list = append(list, compromise{Revoked: *r, key: fingerprint})
		}
	}
	return list
}

// earliestOf returns the first in time of the compromises that count, or nil.
func earliestOf(list []compromise, counts func(compromise) bool) (first *Revoked) {
	for _, c := range list {
		if (first == nil || c.Time.Before(first.Time)) && counts(c) {
			first = &c.Revoked
		}
	}
	return first
}

// barsEverywhere reports whether no CA of the cluster may certify the key.
func (c compromise) barsEverywhere(s *state.State) bool {
	for slot := range s.Keys {
		if s.ListsKey(slot, c.key) {
			return c.hasAuthority(s)
		}
	}
	return true
}

// stopsCA reports whether the compromise concerns all that is below a certificate of the key.
func (c compromise) stopsCA(s *state.State, ca *Brief) bool {
	return c.isByIssuerOf(s, ca) || c.hasAuthority(s)
}

// hasAuthority reports whether the compromise comes from a slot that has the key, or from the issuer of a certificate that the key has
// had. A watched list names only keys for which that is so.
func (c compromise) hasAuthority(s *state.State) bool {
	if c.ca == "" || s.ListsKey(c.slot, c.key) {
		return true
	}
	return slices.ContainsFunc(ownCertificates(s, c.key), func(b *Brief) bool { return c.isByIssuerOf(s, b) })
}

// isByIssuerOf reports whether the CA that has revoked is the issuer of a certificate. Names can be copied, so the record of the
// certificate's signing decides where there is one.
func (c compromise) isByIssuerOf(s *state.State, b *Brief) bool {
	if b.Issuer != c.issuer || b.LooksSelfSigned() {
		return false
	}

	at := slices.IndexFunc(s.Issued, func(r model.IssuedCertificate) bool { return r.Issuer == b.Issuer && r.Serial == b.Serial })
	if at >= 0 && b.whole == nil {
		return s.Issued[at].Key == c.ca
	}
	return b.mayBeSignedBy(s, s.CRLs[c.ca])
}

// compromiseIn returns the revocation by which a public key counts as compromised in a slot, or nil. It needs no token.
func compromiseIn(s *state.State, slot, fingerprint string) *Revoked {
	s = s.Whole()
	return earliestOf(compromisesOf(s, fingerprint), func(c compromise) bool { return c.slot == slot || c.barsEverywhere(s) })
}

// compromiseOfCA is compromiseIn for a certificate in the chain of a signing key.
func compromiseOfCA(s *state.State, slot string, certificate *certs.Certificate) *Revoked {
	s = s.Whole()
	ca := wholeBrief(certificate)
	return earliestOf(compromisesOf(s, fingerprintIn(certificate)), func(c compromise) bool { return c.slot == slot || c.stopsCA(s, ca) })
}

// ownCertificates returns the certificates that a key of the cluster has, or has had.
func ownCertificates(s *state.State, fingerprint string) (list []*Brief) {
	for _, inventories := range s.Keys {
		for _, inventory := range inventories {
			for _, c := range inventory.List().Get(fingerprint).Summaries.Items() {
				if !c.Foreign {
					list = append(list, &Brief{Issuer: c.Issuer, Serial: c.Serial, CA: c.CA, CAName: c.CAName, KeyID: c.KeyID, Authority: c.Authority})
				}
			}
		}
	}

	own := func(r model.CertificateRecord) bool { return r.Key == fingerprint && r.As != model.KeptIssued }
	return append(list, keptCertificates(s, fingerprint, own)...)
}

// issuedCertificates returns the certificates for a public key in the histories of the cluster's CAs.
func issuedCertificates(s *state.State, fingerprint string) []*Brief {
	return keptCertificates(s, fingerprint, func(r model.CertificateRecord) bool { return r.As == model.KeptIssued })
}

func keptCertificates(s *state.State, fingerprint string, among func(model.CertificateRecord) bool) (list []*Brief) {
	for _, r := range s.Certificates {
		if len(r.DER) == 0 || !among(r) {
			continue
		}
		if c, err := certs.Parse(r.DER[0]); err == nil && fingerprintIn(c) == fingerprint {
			list = append(list, wholeBrief(c))
		}
	}
	return list
}

// checkNotCompromised refuses a certificate, or a request for one, for a compromised key.
func (i *Issuing) checkNotCompromised(slot, fingerprint string) error {
	if r := compromiseIn(i.h.State(), slot, fingerprint); r != nil {
		return acts.Refuse("this key was compromised, and a certificate for it was revoked on %s: create a new key, and have that certified", day(r.Time))
	}
	return nil
}

// checkRevocations refuses a draft for a compromised key, one that a revocation already covers, and one from a CA that is revoked or below
// a revoked one.
func (d *draft) checkRevocations() error {
	i := d.signingKey.node
	if err := i.checkNotCompromised(d.signingKey.slot, fingerprintIn(d.cert)); err != nil {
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
		if r := compromiseOfCA(i.h.State(), d.signingKey.slot, ca); r != nil {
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
