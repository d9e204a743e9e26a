package issuing

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Signing says what to issue for the request of another machine. The request's key, subject and key identifier are taken as
// they are. Its hosts, TLS usages and name constraints are the defaults, and nothing else of it counts without Copy. If this CA has
// certified the key or the subject before, the lifetime and the limits of that certificate are the defaults.
type Signing struct {
	Request []byte   `json:"request"`                     // the PKCS #10 request, in PEM or DER; empty with Link
	Use     string   `json:"use,omitempty"`               // ForCA, ForTLS, ForOCSP or ForCode; required unless the request is only for TLS
	Hosts   []string `json:"alternative_names,omitempty"` // host names, IP addresses and e-mail addresses; by default those of the request
	Days    int      `json:"days,omitempty"`              // validity, up to 14600; by default as for the certificate of a key
	Terms
	Copy    bool   `json:"copy_extensions,omitempty"` // also take the other extensions of the request, as for the renewal of another CA
	Planned string `json:"planned,omitempty"`         // the digest from a preview, so that nothing else is signed

	// Link is the fingerprint of the other key of the same CA, in the same slot. In place of a request, that key gets a link certificate with
	// the contents of its current one. By default, it is valid until the certificate of either key ends.
	Link string `json:"link,omitempty"`
}

// Signed is the certificate for a request.
type Signed struct {
	Chain  string `json:"chain"`  // the certificate and those of its issuers, in PEM
	SHA256 string `json:"sha256"` // SHA-256 of the certificate
	Plan   Plan   `json:"plan"`
}

// PreviewSigning returns what SignRequest would sign.
func (i *Issuing) PreviewSigning(ctx context.Context, caller callers.Caller, slot, fingerprint string, s Signing) (Plan, error) {
	d, err := i.draftSigning(ctx, caller.Actor, slot, fingerprint, s)
	if err != nil {
		return Plan{}, err
	}
	return i.preview(caller, slot, d)
}

// Sign is SignRequest with the defaults, which suit only a request for TLS. It returns the certificate with its chain (PEM).
func (i *Issuing) Sign(ctx context.Context, caller callers.Caller, slot, fingerprint string, file []byte, days int) (string, error) {
	signed, err := i.SignRequest(ctx, caller, slot, fingerprint, Signing{Request: file, Days: days})
	return signed.Chain, err
}

// SignRequest certifies the key in a request with a CA key on this node.
func (i *Issuing) SignRequest(ctx context.Context, caller callers.Caller, slot, fingerprint string, s Signing) (Signed, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	d, err := i.draftSigning(ctx, caller.Actor, slot, fingerprint, s)
	if err != nil {
		return Signed{}, err
	}

	act, err := d.act(caller, s.Planned)
	if err != nil {
		return Signed{}, err
	}

	if err := d.checkConfirmed(s.Terms, s.Planned); err != nil {
		return Signed{}, err
	}

	var chain []*certs.Certificate
	err = i.do(ctx, slot, act, func(ctx context.Context) error {
		if chain, err = d.sign(); err != nil {
			return err
		}
		return i.keepIssued(ctx, d.signingKey, chain[0])
	})
	if err != nil {
		return Signed{}, err
	}

	signed := Signed{SHA256: chain[0].SHA256(), Plan: d.plan()}
	for _, c := range chain {
		signed.Chain += c.PEM()
	}
	return signed, nil
}

func (i *Issuing) draftSigning(ctx context.Context, actor model.Actor, slot, fingerprint string, s Signing) (*draft, error) {
	if s.Link != "" {
		return i.draftLink(ctx, actor, slot, fingerprint, s)
	}

	r, _, err := readRequest(s.Request)
	if err != nil {
		return nil, err
	}

	use, err := s.useFor(r)
	if err != nil {
		return nil, err
	}

	d := &draft{cert: profileFor(r, use)}
	if d.signingKey, err = i.caKey(ctx, actor, slot, fingerprint); err != nil {
		return nil, err
	}
	if err := d.checkRequester(); err != nil {
		return nil, err
	}

	earlier, err := d.signingKey.lastSignedFor(r, use)
	if err != nil {
		return nil, err
	}
	spec, err := d.renewing(CertificateSpec{Use: use, Hosts: s.Hosts, Days: s.Days, Terms: s.Terms}, r, earlier)
	if err != nil {
		return nil, err
	}

	if err := d.takeRequest(r, spec, s.Copy); err != nil {
		return nil, err
	}
	if s.Copy {
		d.doubtCopied(r, earlier, s.Terms)
	}
	if err := d.complete(spec, i.h.Now()); err != nil {
		return nil, err
	}

	d.explainRequest(r)
	d.record = acts.Act{Name: "certificate.issue", Detail: "for a request", Kinds: []string{model.UseCA}, Key: d.signingKey.actKey()}
	return d, nil
}

// useFor returns what the certificate for a request is for: what the operator has chosen, or TLS.
func (s Signing) useFor(r *certs.Request) (string, error) {
	if s.Use != "" {
		use, err := useNamed(s.Use)
		return use.Name, err
	}

	err := checkOnlyTLS(r)
	if errors.Is(err, errNoHost) && len(s.Hosts) > 0 {
		return ForTLS, nil
	}
	return ForTLS, err
}

// checkRequester refuses a request whose key or subject must get no certificate from this CA.
func (d *draft) checkRequester() error {
	c := d.cert
	switch {
	case fingerprintIn(c) == keyforms.Fingerprint(d.signingKey.key):
		return invalid("this is the request of the CA key itself: have another CA sign it, or renew its certificate")
	case certs.HasExplicitCurve(c.PublicKey):
		return invalid("the key of the request has explicit curve parameters, which programs reject: ask for a request with a named curve")
	case c.Subject.Equal(d.issuer().Subject):
		d.doubt("The request has the subject of the CA that signs it. Programs take its key for a new key of that CA, to which no limits apply.")
	}
	return checkStrength(c.PublicKey)
}

// takeRequest gives the draft what it gets from its request, with the changes in spec.
func (d *draft) takeRequest(r *certs.Request, spec CertificateSpec, copies bool) (err error) {
	c := d.cert
	if copies {
		if c.Extensions, err = copyExtensions(r, c); err != nil {
			return err
		}
	}

	asked := wantedBy(asCertificate(r))
	asked.Hosts = hostsFor(r, spec.Use)
	spec.fillLists(asked, "alternative_names")
	if spec.Use == ForCA {
		spec.fillLists(asked, "permitted_names", "excluded_names")
	}

	if err := spec.edit(c, spec.Use, 0); err != nil {
		return err
	}
	if slices.Contains(c.Extensions.Purposes(), certs.ServerAuth) && spec.Use == ForTLS && !c.Extensions.Has(certs.AlternativeNames) {
		return errNeedsHost
	}
	return d.nameRequest(r)
}

// nameRequest gives the draft the subject and the key identifier of its request.
func (d *draft) nameRequest(r *certs.Request) error {
	c := d.cert
	if !bytes.Equal(c.Subject, r.Subject) {
		return fieldError{"remove", invalid("the subject of a request cannot be changed: ask for a new request")}
	}

	if c.Subject.Empty() { // RFC 5280, section 4.1.2.6
		at := slices.IndexFunc(c.Extensions, func(e certs.Extension) bool { return e.ID == certs.AlternativeNames })
		if at < 0 || c.IsCA() {
			return invalid("the request has an empty subject, which is only possible with alternative names and not for a CA: ask for a request with a subject")
		}
		c.Extensions[at].Critical = true
	}

	id := r.Extensions.KeyID()
	if len(id) == 0 {
		id = certs.KeyIDOf(c.PublicKey)
	}
	c.Extensions = c.Extensions.With(certs.NewKeyID(id))
	return nil
}

// explainRequest says where the draft differs from what its request asks for.
func (d *draft) explainRequest(r *certs.Request) {
	c := d.cert
	asked := asCertificate(r)
	if asked.IsCA() && !c.IsCA() {
		d.note("The request asks for a CA certificate. This is not one.")
	}
	if n := asked.Extensions.PathLength(); asked.IsCA() && c.IsCA() && n != NoLimit && n != c.Extensions.PathLength() {
		d.warn("The request asks for the path length %d, which the certificate does not have. Set it if this CA has other CAs below it.", n)
	}

	if warning := certs.CountryWarning(c.Subject.Get(certs.Country)); warning != "" {
		d.warn("%s", warning)
	}
	if names := r.Extensions.NamesNotListed(); len(names) > len(c.Extensions.NamesNotListed()) {
		d.warn("These names in the request are left out, unless you copy its extensions: %s.", some(names))
	}

	var dropped, changed []string
	for _, e := range asked.Successor().Extensions.Without(certs.BasicConstraints, certs.SubjectKeyID, certs.AuthorityKeyID, certs.AlternativeNames) {
		if !c.Extensions.Has(e.ID) {
			dropped = append(dropped, certs.ExtensionName(e.ID))
		} else if !unchanged(c, asked, e.ID) {
			changed = append(changed, certs.ExtensionName(e.ID))
		}
	}

	if len(dropped) > 0 {
		d.warn("These extensions of the request are left out: %s. To keep them, as a renewal should, copy its extensions.", some(dropped))
	}
	if len(changed) > 0 {
		d.note("The certificate differs from the request in: %s.", some(changed))
	}
}
