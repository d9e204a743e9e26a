package issuing

import (
	"bytes"
	"crypto"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

const backdate = 5 * time.Minute // certificates are backdated by this, since clocks differ

// A draft is a complete certificate that is not signed yet. Previews, approvals and the signature all come from it.
type draft struct {
	cert *certs.Certificate
	old  *certs.Certificate // the certificate that it renews, or nil

	signed *certs.Certificate // the result of sign

	signingKey tokenKey // the key that signs
	self       bool     // the certificate is self-signed
	signer     crypto.Signer

	days       int
	end        time.Time // if set, it ends then instead
	capped     bool      // it ends with its issuer, before those days are over
	keptSerial bool      // the renewal keeps the serial number of old

	notes, warnings []string
	doubts          []string // the warnings that need confirmation
	record          acts.Act // the act that will sign it; the method act adds the description of the certificate
}

func (d *draft) note(format string, args ...any) {
	d.notes = append(d.notes, fmt.Sprintf(format, args...))
}

func (d *draft) warn(format string, args ...any) {
	d.warnings = append(d.warnings, fmt.Sprintf(format, args...))
}

// blank returns an unsigned certificate without extensions.
func blank(subject certs.Name, publicKey []byte) *certs.Certificate {
	return &certs.Certificate{Version: 3, Subject: subject, PublicKey: publicKey}
}

// contents returns what the next certificate or request of a key says about it: the current certificate with the changes in w.
func (h tokenKey) contents(spec CertificateSpec, pathLength int) (c, old *certs.Certificate, err error) {
	c = blank(nil, h.key.Public)
	was := ""
	if len(h.chain) > 0 {
		old = h.chain[0]
		c = old.Successor()
		was = useOf(old)
	} else if h.predecessor != nil {
		c = forNewKey(h.predecessor.chain[0], h.key.Public)
		was = useOf(c)
	}

	if err := checkStrength(c.PublicKey); err != nil {
		return nil, nil, err
	}
	if err := spec.edit(c, was, pathLength); err != nil {
		return nil, nil, err
	}

	name := c.Subject.CommonName()
	hosts := certs.Hosts.Get(c.Extensions)
	switch {
	case old != nil && bytes.Equal(c.Subject, old.Subject):
	case h.predecessor != nil && bytes.Equal(c.Subject, h.predecessor.chain[0].Subject):
	case useOf(c) == ForTLS && len(hosts) > 0 && name == "":
		c.Subject = c.Subject.With(certs.CommonName, clipped(hosts[0], maxCommonName))
	case name == "" && (old == nil || old.Subject.CommonName() != "" || c.Subject.Empty()):
		return nil, nil, fieldError{"common_name", invalid("enter a name")}
	}
	return c, old, nil
}

// checkStrength refuses to certify a weak key.
func checkStrength(publicKey []byte) error {
	if weakness := certs.Weakness(publicKey); weakness != "" {
		return invalid("%s gets no certificate, because it is not secure: use a new key, such as EC P-256 or RSA with at least 2048 bits", weakness)
	}
	return nil
}

func (h tokenKey) proposedName() string { return clipped(hsm.Shown(h.key.Label), maxCommonName) }

// next proposes what a certificate contains: the same as the one before, or only the subject that was written to the token.
func (h tokenKey) next() CertificateSpec {
	if len(h.chain) > 0 {
		return wantedBy(h.chain[0])
	}
	spec := wantedIn(h.key.PublicStored.Subject)
	if spec.Name == "" {
		spec = CertificateSpec{Name: h.proposedName()}
	}
	return spec
}

// issuer returns the certificate of the key that signs.
func (d *draft) issuer() *certs.Certificate {
	if d.self {
		return d.cert
	}
	return d.signingKey.chain[0]
}

// sameIssuer reports whether the draft renews a certificate that the same key signed under the same name.
func (d *draft) sameIssuer() bool {
	if d.self {
		return d.old != nil && d.old.SelfSigned() && bytes.Equal(d.old.Subject, d.cert.Subject)
	}
	return d.old != nil && d.old.IssuedBy(d.issuer())
}

// complete adds what the issuer decides, and checks the result against the issuer's limits.
func (d *draft) complete(spec CertificateSpec, now time.Time) (err error) {
	c := d.cert
	if d.signer, err = keyforms.CertificateSigner(d.signingKey.token, d.signingKey.key); err != nil {
		return err
	}
	if d.days, err = spec.lifetime(useOf(c), d.old); err != nil {
		return err
	}
	if spec.Days == 0 && c.IsCA() && !d.self && (d.old == nil || !d.old.IsCA() || d.old.SelfSigned()) {
		d.days = daysBelow(d.issuer(), now)
	}

	now = now.UTC().Truncate(time.Second)
	c.NotBefore = now.Add(-backdate)
	c.NotAfter = slices.MinFunc([]time.Time{now.AddDate(0, 0, d.days), certs.NoEnd}, time.Time.Compare)
	if !d.end.IsZero() {
		c.NotAfter = d.end
	}
	if !d.keptSerial {
		c.Serial = identity.SerialNumber()
	}

	like := d.issuer().Algorithm // a CA that uses RSA-PSS continues to
	if !d.self && !d.issuer().SelfIssued() {
		like = nil // another key made that signature
	}

	if d.sameIssuer() {
		like = d.old.Algorithm
	} else {
		c.Issuer = d.issuer().Subject
	}

	if c.Algorithm, err = d.signingKey.algorithm(d.issuer().PublicKey, like); err != nil {
		return acts.Refuse("the key %s cannot sign certificates: %v", d.signingKey.key.Name(), err)
	}

	d.nameAuthority()
	if err := d.checkRevocations(); err != nil {
		return err
	}
	if d.self {
		return nil
	}

	if err := d.chooseCRLAddress(spec.Terms); err != nil {
		return err
	}
	return d.checkLimits(spec, now)
}

// daysBelow returns the default lifetime of a CA: half of its issuer's, or else half of what is left of that. A CA that ends with its
// issuer could not be renewed, and a root has to outlast the CAs below it.
func daysBelow(issuer *certs.Certificate, now time.Time) int {
	days := max(1, min(rootDays, wantedBy(issuer).Days)/2)
	left := daysBetween(now, issuer.NotAfter)
	if days < left {
		return days
	}

	// An approval names the days, so they are rounded down to years or months, which seldom change before it is used.
	half := left / 2
	for _, unit := range []int{365, 30} {
		if half >= unit {
			return half - half%unit
		}
	}
	return max(1, half)
}

// chooseCRLAddress gives a certificate without a CRL address the one that its issuer has used last. A renewal stays as it is.
// Programs never learn that a CA without an address is revoked, so only a person can decide on that.
func (d *draft) chooseCRLAddress(t Terms) error {
	c := d.cert
	renews := d.sameIssuer() && d.old.IsCA() == c.IsCA()
	declined := slices.Contains(t.Remove, "crl_urls")
	if declined || renews || c.Extensions.Has(certs.CRLDistribution) || useOf(c) == ForOCSP { // programs do not check a responder
		return nil
	}

	e, has := d.signingKey.lastCRLAddress()
	if has {
		c.Extensions = c.Extensions.With(e)
		d.note("The CRL address is the one that this CA has used last: %s.", some(certs.CRLs.Get(c.Extensions)))
	} else if c.IsCA() && !c.SelfIssued() {
		return fieldError{"crl_urls", invalid("without a CRL address, programs would never learn that this CA is revoked: enter where the CRL of %s "+
			`is published (--crl-url URL), or "none" (--crl-url '')`, d.issuer().Subject)}
	}
	return nil
}

// lastCRLAddress returns the latest CRL distribution points in the certificates that the key has signed.
func (h tokenKey) lastCRLAddress() (certs.Extension, bool) {
	by := h.record(model.KeptIssued)
	for _, r := range slices.Backward(h.node.h.State().Certificates.Of(by.Slot, by.Key, by.As)) {
		last, err := certs.Parse(r.DER[0])
		if err == nil && last.Extensions.Has(certs.CRLDistribution) {
			return last.Extensions.Get(certs.CRLDistribution)
		}
	}
	return certs.Extension{}, false
}

// algorithm returns the signature algorithm of the key, which is like an earlier one if possible.
func (h tokenKey) algorithm(publicKey, earlier []byte) ([]byte, error) {
	if only := h.key.Algorithm; only.Fixed {
		return certs.ChooseAllowed(publicKey, earlier, only.Allows)
	}
	return certs.ChooseAlgorithm(publicKey, earlier)
}

// nameAuthority points the authority key identifier at the issuer's current certificate, keeping its form.
func (d *draft) nameAuthority() {
	issuer := d.issuer()
	c := d.cert
	a := c.Extensions.Authority()
	id := issuer.Extensions.KeyID()
	switch {
	case d.sameIssuer() && a.Matches(issuer):
		return
	case d.sameIssuer():
		if len(a.KeyID) > 0 && len(id) > 0 {
			a.KeyID = id
		}
		if a.Serial != nil || a.Issuer != nil {
			a.Issuer = issuer.Issuer
			a.Serial = issuer.Serial
		}
	case len(id) == 0 || (d.self && !c.Extensions.Has(certs.AuthorityKeyID)):
		c.Extensions = c.Extensions.Without(certs.AuthorityKeyID)
		return
	default:
		a = certs.Authority{KeyID: id}
	}

	c.Extensions = c.Extensions.With(a.Extension())
}

// sign returns the certificate with the chain of its issuer.
func (d *draft) sign() ([]*certs.Certificate, error) {
	c, err := d.cert.Sign(d.signer, d.issuer().PublicKey)
	if err != nil {
		return nil, fmt.Errorf("the certificate was not signed: %w", err)
	}

	d.signed = c
	if d.self {
		return []*certs.Certificate{c}, nil
	}
	return append([]*certs.Certificate{c}, d.signingKey.chain...), nil
}
