package issuing

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A Signing says what to issue for the request of another machine. The request's key, subject and key identifier are taken as
// they are. Its use, hosts and name constraints are the defaults, and nothing else of it counts without Copy.
type Signing struct {
	Request []byte   `json:"request"`                     // the PKCS #10 request, in PEM or DER; empty with Link
	Use     string   `json:"use,omitempty"`               // ForCA, ForTLS, ForOCSP or ForCode; by default the request decides
	Hosts   []string `json:"alternative_names,omitempty"` // host names, IP addresses and e-mail addresses; by default those of the request
	Days    int      `json:"days,omitempty"`              // validity, up to 14600; by default 7300 for ForCA, 397 for ForTLS, 365 for ForOCSP, 1095 for ForCode
	Terms
	Copy    bool   `json:"copy_extensions,omitempty"` // start from all extensions of the request, as for the renewal of another CA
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

// Asked describes a certificate request.
type Asked struct {
	PEM      string
	Parts    []Part
	Proposal CertificateSpec // the defaults of a Signing
}

// ReadRequest parses and describes a request in any common format.
func ReadRequest(file []byte) (Asked, error) {
	r, der, err := readRequest(file)
	if err != nil {
		return Asked{}, err
	}
	return Asked{certs.RequestPEM(der), partsOf(asCertificate(r)), proposal(r)}, nil
}

func asCertificate(r *certs.Request) *certs.Certificate {
	c := blank(r.Subject, r.PublicKey)
	c.Extensions = r.Extensions
	return c
}

func proposal(r *certs.Request) CertificateSpec {
	all := wantedBy(asCertificate(r))
	spec := CertificateSpec{Use: all.Use, Hosts: all.Hosts, Terms: Terms{Permitted: all.Permitted, Excluded: all.Excluded}}
	if host := r.Subject.Host(); len(spec.Hosts) == 0 && spec.Use == ForTLS && host != "" {
		spec.Hosts = []string{host}
	}
	return spec
}

// becomesCA is for a request that gets a CA certificate only because it asks for one.
const becomesCA = "The request asks for a CA certificate, and gets one because no purpose was given. Its key can certify any other key in the " +
	"name of this CA. If that is not meant, give the purpose, and revoke a certificate that was already signed."

// PreviewSigning returns what SignRequest would sign.
func (i *Issuing) PreviewSigning(ctx context.Context, caller callers.Caller, slot, fingerprint string, s Signing) (Plan, error) {
	d, err := i.draftSigning(ctx, caller.Actor, slot, fingerprint, s)
	if err != nil {
		return Plan{}, err
	}
	return i.preview(caller, slot, d)
}

// Sign is SignRequest with the defaults. It returns the certificate with its chain (PEM).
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

	if s.Use == "" && s.Link == "" && d.cert.IsCA() {
		local.Show(caller, local.Consequence{Kind: local.Access, Subject: d.cert.Subject.String(), Text: becomesCA})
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

	spec := s.wanted(r)
	d := &draft{cert: blank(r.Subject, r.PublicKey)}
	was := ""
	if s.Copy {
		if d.cert.Extensions, err = copyExtensions(r, spec.Use); err != nil {
			return nil, err
		}
		was = spec.Use
	}

	if err := spec.edit(d.cert, was, 0); err != nil {
		if s.Use == "" && Field(err) == "alternative_names" && len(spec.Hosts) == 0 {
			err = fieldError{"use", invalid("the request names no host and does not say what it is for: choose the purpose, and for TLS the host names")}
		}
		return nil, err
	}

	if err := d.nameRequest(r); err != nil {
		return nil, err
	}
	if d.signingKey, err = i.caKey(ctx, actor, slot, fingerprint); err != nil {
		return nil, err
	}
	if fingerprintIn(d.cert) == fingerprint {
		return nil, invalid("this is the request of the CA key itself: have another CA sign it, or renew its certificate")
	}
	if err := d.complete(spec, i.h.Now()); err != nil {
		return nil, err
	}

	if s.Use == "" && d.cert.IsCA() {
		d.warn(becomesCA)
	}

	d.explainRequest(r)
	d.record = acts.Act{Name: "certificate.issue", Detail: "for a request", Kinds: []string{model.UseCA}, Key: d.signingKey.actKey()}
	return d, nil
}

// copyExtensions returns the extensions of a request, if they fit the use that the operator has chosen.
func copyExtensions(r *certs.Request, use string) (certs.Extensions, error) {
	asked := asCertificate(r)
	refuse := func(why string) (certs.Extensions, error) {
		return nil, fieldError{"copy_extensions", invalid("the extensions of the request cannot be copied, because %s: sign it without copying them", why)}
	}

	if usage, _ := r.Extensions.KeyUsage(); useOf(asked) != use || (use != ForCA && usage&certs.CertSign != 0) {
		return refuse("they are for another purpose")
	}

	for _, e := range r.Extensions {
		if len(r.Extensions.Without(e.ID)) < len(r.Extensions)-1 {
			return refuse("it has " + certs.ExtensionName(e.ID) + " twice")
		}
	}

	list := asked.Successor().Extensions.Without(certs.AuthorityKeyID)
	if list.Has(certs.BasicConstraints) { // encoded again, so that no program reads something else in it than the preview shows
		list = list.With(certs.NewBasicConstraints(use == ForCA, list.PathLength()))
	}
	return list, nil
}

// wanted fills in the defaults of a request.
func (s Signing) wanted(r *certs.Request) CertificateSpec {
	proposed := proposal(r)
	spec := CertificateSpec{Use: cmp.Or(s.Use, proposed.Use), Hosts: s.Hosts, Days: s.Days, Terms: s.Terms}
	if host := r.Subject.Host(); spec.Use == ForTLS && len(proposed.Hosts) == 0 && host != "" { // also if the request asks for another use
		proposed.Hosts = []string{host}
	} else if spec.Use != ForTLS && !r.Extensions.Has(certs.AlternativeNames) {
		proposed.Hosts = nil
	}
	for at, p := range spec.listParts() {
		if len(*p.texts) == 0 && !slices.Contains(spec.Remove, p.field) && (!p.ca || spec.Use == ForCA) {
			*p.texts = *proposed.listParts()[at].texts
		}
	}
	return spec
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
	if c.IsCA() && c.SelfIssued() {
		d.warn("The request has the subject of the CA that signs it, so programs take its key for a new key of that CA.")
	}
	if k, err := pubkey.OfInfo(c.PublicKey); err == nil && k.Type == pubkey.RSA && k.Bits < 2048 {
		d.warn("The request's RSA key has %d bits, which is not secure. Most programs reject such a certificate.", k.Bits)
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

// readRequest reads the one request in a file, and verifies its signature.
func readRequest(file []byte) (*certs.Request, []byte, error) {
	var found [][]byte
	objects, err := identity.Objects(file)
	if err != nil {
		return nil, nil, invalid("%v", err)
	}

	for _, b := range objects {
		if strings.HasSuffix(b.Type, "PRIVATE KEY") {
			return nil, nil, invalid("this contains a private key: use the request only, and leave the key where it is")
		}
		if _, err := certs.ParseRequest(b.Bytes); err == nil || strings.HasSuffix(b.Type, "REQUEST") {
			found = append(found, b.Bytes)
		}
	}

	if len(found) > 1 {
		return nil, nil, invalid("the file contains %d requests: sign them one by one", len(found))
	}

	der := append(found, file)[0]
	r, err := certs.ParseRequest(der)
	if err != nil {
		_, why := identity.DecodeRequest(file) // which says what the file is instead
		return nil, nil, invalid("%v", cmp.Or(why, err))
	}

	err = r.CheckSignature()
	if _, unchecked := errors.AsType[*certs.AlgorithmError](err); unchecked {
		return nil, nil, invalid("the request cannot be accepted, because %v: create it again with RSA or ECDSA and SHA-256, with Ed25519 or with ML-DSA", err)
	} else if err != nil {
		return nil, nil, invalid("the signature of the request is not valid: create the request again")
	}
	return r, der, nil
}
