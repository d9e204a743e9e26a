package issuing

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/pubkey"
)

// A held key is one on this node's token, with what else is there.
type held struct {
	slot    string
	token   *hsm.Token
	objects hsm.Objects
	key     hsm.Key
	chain   []*x509.Certificate // its certificate, and those of the issuers above it; none without a certificate
	missing string              // the issuer whose certificate would come next
}

// find looks a key up on this node's token, by its fingerprint.
func (i *Issuing) find(ctx context.Context, slot, fingerprint string) (held, error) {
	token, err := i.slots.Token(slot)
	if err != nil {
		return held{}, err
	}
	o, err := token.Objects(ctx, 0, false)
	if err != nil {
		return held{}, err
	}
	at := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return keyforms.Fingerprint(k) == fingerprint && !identity.IsOwn(k.ID) })
	if at < 0 {
		return held{}, acts.Refuse("%s does not have the key in slot %q: do this on a node that has it", i.h.Name(), slot)
	}
	h := held{slot: slot, token: token, objects: o, key: o.Keys[at]}
	if h.key.Class != hsm.PrivateKey || len(h.key.Public) == 0 {
		return held{}, acts.Refuse("this key cannot have a certificate: it is a secret key, or its public key is not on the token")
	}
	if own := h.own(); own != nil {
		h.chain, h.missing = chainOf(own, h.all(), i.h.Now())
	}
	return h, nil
}

// named is the key as an act names it.
func (h held) named() cluster.ActKey {
	return cluster.ActKey{Fingerprint: keyforms.Fingerprint(h.key), Label: keyforms.Packaged(h.key).Label}
}

// all are the certificates on the token that can be read.
func (h held) all() []*x509.Certificate {
	var list []*x509.Certificate
	for _, c := range h.objects.Certificates {
		if x, err := x509.ParseCertificate(c.DER); err == nil {
			list = append(list, x)
		}
	}
	return list
}

// own is the certificate of the key; of several, the one that is valid for the longest time.
func (h held) own() *x509.Certificate {
	var own *x509.Certificate
	for _, c := range h.beside() {
		if x, err := x509.ParseCertificate(c.DER); err == nil && h.isFor(c.DER) && (own == nil || x.NotAfter.After(own.NotAfter)) {
			own = x
		}
	}
	return own
}

// beside are the certificates with the ID of the key.
func (h held) beside() []hsm.Certificate {
	return slices.DeleteFunc(slices.Clone(h.objects.Certificates), func(c hsm.Certificate) bool { return !bytes.Equal(c.ID, h.key.ID) })
}

func (h held) isFor(der []byte) bool {
	public, err := pubkey.OfCertificate(der)
	return err == nil && bytes.Equal(public.DER(), h.key.Public)
}

// chainOf finds the issuers above a certificate, up to a root. missing is the issuer of the last one, where nobody has its certificate.
func chainOf(c *x509.Certificate, all []*x509.Certificate, now time.Time) (chain []*x509.Certificate, missing string) {
	const most = 10
	for chain = []*x509.Certificate{c}; len(chain) < most; {
		last := chain[len(chain)-1]
		if bytes.Equal(last.RawIssuer, last.RawSubject) {
			return chain, ""
		}
		var issuer *x509.Certificate
		for _, o := range all {
			if bytes.Equal(o.RawSubject, last.RawIssuer) && now.Before(o.NotAfter) && last.CheckSignatureFrom(o) == nil && (issuer == nil || o.NotAfter.After(issuer.NotAfter)) {
				issuer = o
			}
		}
		if issuer == nil {
			return chain, last.Issuer.String()
		}
		chain = append(chain, issuer)
	}
	return chain, ""
}

// A Certificate is one as people read it.
type Certificate struct {
	Subject string    `json:"subject"`
	Issuer  string    `json:"issuer"`
	Serial  string    `json:"serial"` // hexadecimal
	From    time.Time `json:"not_before"`
	Until   time.Time `json:"not_after"`
	SHA256  string    `json:"sha256"`
	CA      bool      `json:"ca"`
	Hosts   []string  `json:"alternative_names,omitempty"`
	PEM     string    `json:"pem"`
}

// A Status is how far the certification of a key is.
type Status struct {
	Slot        string        `json:"slot"`
	Node        string        `json:"node"`
	Label       string        `json:"label"`
	Type        string        `json:"type"`
	Fingerprint string        `json:"fingerprint"`
	Waits       bool          `json:"waits"` // it is to have a certificate, and has none
	Chain       []Certificate `json:"chain"` // its certificate first; empty without one
	Missing     string        `json:"missing_issuer,omitempty"`
	SelfSigned  bool          `json:"self_signed"`
	IssuerKey   string        `json:"issuer_key,omitempty"` // fingerprint of the key that signed its certificate, if it is known and another one
	Next        Wanted        `json:"next"`                 // what another certificate would contain, unless somebody says otherwise
}

// ChainPEM is the certificate with those of its issuers, as TLS servers want it.
func (s Status) ChainPEM() string {
	var b strings.Builder
	for _, c := range s.Chain {
		b.WriteString(c.PEM)
	}
	return b.String()
}

// Status tells about the certificate of a key, which has to be on this node.
func (i *Issuing) Status(ctx context.Context, slot, fingerprint string) (Status, error) {
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return Status{}, err
	}
	s := Status{Slot: slot, Node: i.h.Name(), Label: hsm.Shown(h.key.Label), Type: h.key.Kind(), Fingerprint: fingerprint, Waits: waits(h.objects, h.key), Missing: h.missing, Chain: []Certificate{}, Next: h.next()}
	if known, listed := i.h.State().Keys[slot][i.h.Name()].Keys[fingerprint]; listed && s.Waits { // somebody has said what it is for
		s.Next.Use = map[string]string{cluster.UseCA: ForCA, cluster.UseOCSP: ForOCSP, "": ForTLS}[known.Use]
	}
	for _, c := range h.chain {
		s.Chain = append(s.Chain, describe(c))
	}
	if len(h.chain) > 1 {
		if public, err := pubkey.OfCertificate(h.chain[1].Raw); err == nil {
			s.IssuerKey = keyforms.Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public.DER()})
		}
	}
	s.SelfSigned = len(h.chain) == 1 && bytes.Equal(h.chain[0].RawIssuer, h.chain[0].RawSubject)
	return s, nil
}

func describe(c *x509.Certificate) Certificate {
	return Certificate{c.Subject.String(), c.Issuer.String(), c.SerialNumber.Text(16), c.NotBefore.UTC(), c.NotAfter.UTC(), hashOf(c), c.IsCA, wantedBy(c).Hosts,
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw}))}
}

func hashOf(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// next proposes what a certificate contains: the same as the one before, or the subject that was written to the token.
func (h held) next() Wanted {
	if len(h.chain) > 0 {
		return wantedBy(h.chain[0])
	}
	w := Wanted{Name: clipped(hsm.Shown(h.key.Label), maxCommonName)}
	if n, err := subjectOf(h.key.PublicStored.Subject); err == nil && n.CommonName != "" {
		w = wantedIn(n)
	}
	w.Use = ForCA
	return w
}

// nameServer calls a server by its first host where only the label of its key was proposed: CAs reject a name that is no host.
func (w *Wanted) nameServer(h held) {
	if w.Use == ForTLS && len(h.chain) == 0 && w.Name == clipped(hsm.Shown(h.key.Label), maxCommonName) {
		w.Name = clipped(w.Hosts[0], maxCommonName)
	}
}

// An Order says which certificate a key is to get, and from whom.
type Order struct {
	Wanted
	IssuerSlot string `json:"issuer_slot,omitempty"` // of a CA key on this node; without one the key signs its own certificate
	IssuerKey  string `json:"issuer_key,omitempty"`  // its fingerprint
	Replaces   string `json:"replaces,omitempty"`    // SHA-256 of the certificate that the key has, so that none is replaced unseen
}

// Issue signs a certificate for a key and puts it on the token.
func (i *Issuing) Issue(ctx context.Context, actor cluster.Actor, slot, fingerprint string, o Order) error {
	if err := o.clean(); err != nil {
		return err
	}
	if o.Use == ForOCSP && o.IssuerKey == "" {
		return fieldError{"use", invalid("the certificate of an OCSP responder has to be signed by the CA whose certificates it answers for: choose that CA key, or create a request")}
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	o.nameServer(h)
	if len(h.chain) > 0 && hashOf(h.chain[0]) != strings.ToLower(o.Replaces) {
		return acts.Refusing(&cluster.Error{Code: cluster.Changed, Message: fmt.Sprintf("nothing was done: the key already has a certificate, valid until %s. Check it first, then replace it", day(h.chain[0].NotAfter))})
	}
	if node := i.certifiedOn(slot, fingerprint); len(h.chain) == 0 && node != "" {
		return acts.Refusing(&cluster.Error{Code: cluster.Changed, Message: fmt.Sprintf("nothing was done: the key already has a certificate on %s. If it does not arrive here in a moment, import it", node)})
	}
	public, err := h.key.PublicKey()
	if err != nil {
		return acts.Refuse("no certificates can be created for keys of the type %s", h.key.Kind())
	}
	now := i.h.Now()
	t, err := o.template(public, now)
	if err != nil {
		return err
	}
	by, issuer, above, who, signs := h, t, []*x509.Certificate(nil), "itself", ""
	if o.IssuerKey != "" {
		if by, err = i.issuer(ctx, actor, o, t, now); err != nil {
			return err
		}
		issuer, above, who, signs = by.chain[0], by.chain, fmt.Sprintf("key %q in slot %q", by.key.Name(), by.slot), by.slot
	}
	signer, err := keyforms.Signer(by.token, by.key)
	if err != nil {
		return err
	}
	// Where others approve this, it is the same act when it is repeated the next day, and for no other key.
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, %s, valid for %s, signed by %s", h.key.Name(), keyforms.Fingerprint(h.key), t.Subject, o.Use, acts.Plural(o.Days, "day"), who)
	return i.change(ctx, slot, "a certificate was created", acts.Act{Actor: actor, Name: "certificate.issue", Detail: detail, Kinds: []string{kindOfUse(o.Use)}, Key: h.named(), Signer: signs}, func(ctx context.Context) error {
		c, err := signed(t, issuer, public, signer)
		if err != nil {
			return err
		}
		return h.store(ctx, append([]*x509.Certificate{c}, above...))
	})
}

// certifiedOn is another node on which a key has a certificate: somebody may have created it there a moment ago.
func (i *Issuing) certifiedOn(slot, fingerprint string) string {
	held := i.h.State().Keys[slot]
	for _, node := range slices.Sorted(maps.Keys(held)) {
		if node != i.h.Name() && held[node].Keys[fingerprint].Certificates > 0 {
			return node
		}
	}
	return ""
}

// issuer finds the CA key that an order names, and holds the certificate to what the CA may certify.
func (i *Issuing) issuer(ctx context.Context, actor cluster.Actor, o Order, t *x509.Certificate, now time.Time) (held, error) {
	if err := cluster.Authorize(i.h.State(), actor, i.h.Name(), cluster.MayManageKeys, o.IssuerSlot); err != nil {
		return held{}, err
	}
	by, err := i.find(ctx, o.IssuerSlot, o.IssuerKey)
	if err != nil {
		return held{}, err
	}
	switch {
	case len(by.chain) == 0 || !by.chain[0].IsCA:
		return held{}, acts.Refuse("the key %q has no CA certificate, so it cannot sign others", by.key.Name())
	case now.After(by.chain[0].NotAfter):
		return held{}, acts.Refuse("the certificate of the CA key %q expired on %s: renew it first", by.key.Name(), day(by.chain[0].NotAfter))
	case o.Use == ForCA && by.chain[0].MaxPathLen == 0 && by.chain[0].MaxPathLenZero:
		return held{}, acts.Refuse("the CA key %q is itself an intermediate CA that may not certify other CAs: choose the root", by.key.Name())
	}
	if t.NotAfter.After(by.chain[0].NotAfter) {
		t.NotAfter = by.chain[0].NotAfter
	}
	t.MaxPathLenZero = t.IsCA
	return by, nil
}

// Request creates a certificate request (PKCS #10, DER) that another CA signs. The token remembers the subject.
func (i *Issuing) Request(ctx context.Context, actor cluster.Actor, slot, fingerprint string, w Wanted) ([]byte, error) {
	w.Days = 0 // the CA decides
	if err := w.clean(); err != nil {
		return nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return nil, err
	}
	w.nameServer(h)
	signer, err := keyforms.Signer(h.token, h.key)
	if err != nil {
		return nil, err
	}
	var request []byte
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, %s", h.key.Name(), acts.Short(fingerprint), w.subject(), w.Use)
	err = i.do(ctx, slot, acts.Act{Actor: actor, Name: "certificate.request", Detail: detail, Kinds: []string{kindOfUse(w.Use)}, Key: h.named()}, func(ctx context.Context) error {
		if request, err = w.request(signer, i.h.Now()); err == nil && len(h.chain) == 0 && h.key.PublicObject {
			i.expect(ctx, h.token, h.key, w.subject())
		}
		return err
	})
	return request, err
}

func (w Wanted) request(signer crypto.Signer, now time.Time) ([]byte, error) {
	t, err := w.template(signer.Public(), now)
	if err != nil {
		return nil, err
	}
	asked, err := extensions(t)
	if err != nil {
		return nil, err
	}
	return x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: t.Subject, ExtraExtensions: asked}, signer)
}

// Import puts the certificate that a CA has signed on the token, with those of its issuers. They may come in any order, and issuers also
// later.
func (i *Issuing) Import(ctx context.Context, actor cluster.Actor, slot, fingerprint string, file []byte) error {
	brought, err := read(file)
	if err != nil {
		return err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return err
	}
	own, err := h.choose(brought, i.h.Now())
	if err != nil {
		return err
	}
	chain, missing := chainOf(own, slices.Concat(brought, h.all()), i.h.Now())
	last := chain[len(chain)-1]
	if at := slices.IndexFunc(brought, func(c *x509.Certificate) bool { return missing != "" && bytes.Equal(c.RawSubject, last.RawIssuer) }); at >= 0 {
		if i.h.Now().After(brought[at].NotAfter) {
			return acts.Refuse("the certificate of the issuer %s expired on %s: get its new one from the CA", missing, day(brought[at].NotAfter))
		}
		return acts.Refuse("the chain is broken: the certificate of %s was not signed by the certificate of its issuer in the file. Get the chain again from the CA", last.Subject)
	}
	detail := fmt.Sprintf("for key %q (fingerprint %s): subject %s, serial number %x, valid until %s, issued by %s", h.key.Name(), acts.Short(fingerprint), own.Subject, own.SerialNumber, day(own.NotAfter), own.Issuer)
	return i.change(ctx, slot, "a certificate from a file was stored", acts.Act{Actor: actor, Name: "certificate.import", Detail: detail, Kinds: []string{kindOfUse(wantedBy(own).Use)}, Key: h.named()}, func(ctx context.Context) error { return h.store(ctx, chain) })
}

// read reads a file with certificates. What the library says of some is not for people.
func read(file []byte) ([]*x509.Certificate, error) {
	brought, err := identity.Certificates(file)
	switch {
	case err != nil && strings.Contains(err.Error(), "negative serial number"):
		return nil, invalid("a certificate in the file has a negative serial number, which many programs reject: have the CA issue it again")
	case err != nil:
		return nil, invalid("%v", err)
	}
	return brought, nil
}

// choose finds the certificate of the key among those that were brought. Where only issuers were, it is the one that the key has.
func (h held) choose(brought []*x509.Certificate, now time.Time) (*x509.Certificate, error) {
	var own *x509.Certificate
	for _, c := range brought {
		if h.isFor(c.Raw) && (own == nil || c.NotAfter.After(own.NotAfter)) {
			own = c
		}
	}
	switch {
	case own == nil && h.missing != "":
		for _, c := range brought {
			if bytes.Equal(c.RawSubject, h.chain[len(h.chain)-1].RawIssuer) {
				return h.chain[0], nil
			}
		}
		fallthrough
	case own == nil:
		return nil, acts.Refuse("this certificate is for another key: %s. The key %s needs one that was issued for its own request", brought[0].Subject, h.key.Name())
	case now.After(own.NotAfter):
		return nil, acts.Refuse("the certificate expired on %s: request a new one", day(own.NotAfter))
	case own.NotBefore.After(now.Add(clockSlack)):
		return nil, acts.Refuse("the certificate is valid only from %s: import it then", own.NotBefore.UTC().Format("2006-01-02 15:04 UTC"))
	case len(h.chain) > 0 && h.chain[0].NotBefore.After(own.NotBefore):
		return nil, acts.Refuse("the key already has a newer certificate, issued on %s, so nothing was changed", day(h.chain[0].NotBefore))
	}
	return own, nil
}

// store puts a certificate and its issuers on the token, in place of the certificate that the key has.
func (h held) store(ctx context.Context, chain []*x509.Certificate) error {
	own := hsm.Certificate{ID: h.key.ID, Label: h.key.Label, DER: chain[0].Raw}
	a := hsm.Adaptation{Key: h.key, Like: hsm.Incoming{Key: h.key}}
	for _, c := range h.beside() {
		a.Beside = append(a.Beside, c.DER)
		if !bytes.Equal(c.DER, own.DER) && h.isFor(c.DER) {
			a.Replaced, own.Label = append(a.Replaced, c.DER), c.Label // Java names the key by it
		}
	}
	a.Like.Certificates = []hsm.Certificate{own}
	for _, c := range chain[1:] {
		a.Like.Certificates = append(a.Like.Certificates, hsm.Certificate{ID: c.SubjectKeyId, Label: clipped(c.Subject.CommonName, maxCommonName), DER: c.Raw})
	}
	a.Like.PublicStored.Subject = chain[0].RawSubject
	if err := adapt(ctx, h.token, a); err != nil {
		return fmt.Errorf("the certificate was not stored on the token: %w", err)
	}
	return nil
}

func day(t time.Time) string { return t.UTC().Format(time.DateOnly) }
