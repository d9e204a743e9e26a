package issuing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Certificate is an X.509 certificate with its main fields.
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
	Expired bool      `json:"expired,omitempty"`
	Revoked *Revoked  `json:"revoked,omitempty"` // set only if a CA key of this cluster has revoked it

	Placeholder bool `json:"placeholder,omitempty"` // it only lets programs such as Java find the key
}

// Status is the certificate of a key, with its pending request and its history.
type Status struct {
	Slot        string          `json:"slot"`
	Node        string          `json:"node"`
	Label       string          `json:"label"`
	Type        string          `json:"type"`
	Fingerprint string          `json:"fingerprint"`
	Waits       bool            `json:"waits"` // it is to have a certificate, and has none
	Chain       []Certificate   `json:"chain"` // its certificate first; empty without one
	Missing     string          `json:"missing_issuer,omitempty"`
	SelfSigned  bool            `json:"self_signed"`
	IssuerKey   string          `json:"issuer_key,omitempty"` // fingerprint of the key that signed its certificate, if it is known and another one
	Next        CertificateSpec `json:"next"`                 // the default content of the next certificate; no use if that depends on the order

	Parts       []Part `json:"parts,omitempty"`        // what its certificate says about it
	SerialNamed bool   `json:"serial_named,omitempty"` // certificates that it has issued appear to name its serial number

	LastCRLs []string `json:"last_crl_urls,omitempty"` // the CRL addresses that it has used last in certificates for other keys

	NotOnToken bool `json:"not_on_token,omitempty"` // Keyferry keeps its certificate, so applications do not find that on the token
	Writable   bool `json:"writable,omitempty"`     // WriteCertificate can put it there

	LeftOut string `json:"left_out,omitempty"` // after an import: what else the file contains

	FalseIssuer bool `json:"false_issuer,omitempty"` // a confirmed import removes a certificate that only has the name of one of its issuers

	Vanished bool `json:"vanished,omitempty"` // its last certificate is gone from all nodes, and nobody has confirmed that

	Problem string          `json:"chain_problem,omitempty"` // what is wrong with the issuers or signatures of its chain
	Request *PendingRequest `json:"request,omitempty"`
	Earlier []Kept          `json:"earlier,omitempty"` // its replaced and removed certificates, the latest first
	Issued  []Kept          `json:"issued,omitempty"`  // the last ones that it has signed for other keys, the latest first

	RemovedIssuers []Kept `json:"removed_issuers,omitempty"` // the false issuers that its imports have removed, the latest first
}

// History returns all certificates that are kept for the key.
func (s Status) History() []Kept { return slices.Concat(s.Earlier, s.Issued, s.RemovedIssuers) }

// ChainPEM returns the certificate and its issuers, as TLS servers need them. It omits expired issuers of a valid certificate,
// because clients reject them even if they know a better path.
func (s Status) ChainPEM() string {
	var b strings.Builder
	for _, c := range s.Chain {
		if c.Expired && !s.Chain[0].Expired {
			break
		}
		b.WriteString(c.PEM)
	}
	return b.String()
}

// HasPlaceholder reports whether the key's certificate is only a placeholder.
func (s Status) HasPlaceholder() bool { return len(s.Chain) > 0 && s.Chain[0].Placeholder }

// HasRealCertificate reports whether the key has a certificate that is no placeholder, so that the next one is a renewal.
func (s Status) HasRealCertificate() bool { return len(s.Chain) > 0 && !s.Chain[0].Placeholder }

// NameIsLabel reports whether the name in Next is only the key's label. A server's certificate should have its host name instead, which it
// gets if no name is given.
func (s Status) NameIsLabel() bool {
	return !s.HasRealCertificate() && s.Next.Name == clipped(s.Label, maxCommonName)
}

// Status returns the certificate status of a key on this node.
func (i *Issuing) Status(ctx context.Context, slot, fingerprint string) (Status, error) {
	h, err := i.find(ctx, slot, fingerprint)
	if err != nil {
		return Status{}, err
	}

	s := Status{Slot: slot, Node: i.h.Name(), Label: hsm.Shown(h.key.Label), Type: h.key.Kind(), Fingerprint: fingerprint,
		Waits: awaitsCertificate(h.objects, h.key), Missing: h.missing, Chain: []Certificate{}, Next: h.next()}
	if len(h.chain) == 0 {
		if s.Next.Use, err = h.firstUse(); err != nil {
			return Status{}, err
		}
	}

	for _, c := range h.chain {
		s.Chain = append(s.Chain, i.describeNow(c))
	}

	if len(h.chain) > 0 {
		s.Parts = partsOf(h.chain[0])
		s.SerialNamed = h.chain[0].IsCA() && serialNamed(h.chain[0], h.allCertificates())
	}

	if e, has := h.lastCRLAddress(); has {
		s.LastCRLs = certs.CRLs.Get(certs.Extensions{e})
	}

	_, s.Vanished = i.h.State().VanishedCertificate(slot, fingerprint)
	s.NotOnToken = h.notOnToken()
	s.Writable = s.NotOnToken && h.token.Profile().Creation == hsm.InPIVSlot
	if len(h.chain) > 1 {
		s.IssuerKey = fingerprintIn(h.chain[1])
	}

	s.SelfSigned = len(h.chain) == 1 && h.missing == "" && uncheckedRoot(h.chain[0]) == nil
	if c := h.placeholder; c != nil {
		s.Chain = append(s.Chain, i.describeNow(c))
		s.Parts = partsOf(c)
		s.SelfSigned = c.CheckSignature(c) == nil
	}

	s.Problem = h.problem()
	s.FalseIssuer = len(h.falseIssuers(h.chain)) > 0
	return s, i.addRecords(&s, h)
}

func (i *Issuing) addRecords(s *Status, h tokenKey) (err error) {
	if s.Earlier, err = i.kept(h, model.KeptEarlier, model.KeptRemoved, model.KeptLatest); err != nil {
		return err
	}
	s.Earlier = i.withIssuersCopy(s.Earlier, i.h.State(), s.Slot, s.Fingerprint)

	if s.Issued, err = i.kept(h, model.KeptIssued); err != nil {
		return err
	}
	if s.RemovedIssuers, err = i.kept(h, model.KeptFalseIssuer); err != nil {
		return err
	}

	request, follows, err := i.pending(s.Slot, s.Fingerprint)
	if !h.hasNewCertificate(follows) {
		s.Request = request
	}
	return err
}

// problem says what is wrong with the key's chain, besides a missing issuer and the end of its own certificate.
func (h tokenKey) problem() string {
	if len(h.chain) == 0 {
		return ""
	}

	now := h.node.h.Now()
	last := h.chain[len(h.chain)-1]
	for _, c := range h.chain[1:] {
		if c.Expired(now) {
			return fmt.Sprintf("the certificate of the issuer %s expired on %s: renew it, or import its new one", c.Subject, day(c.NotAfter))
		}
	}

	for _, c := range h.chain[1:] {
		if r := h.node.revocationOf(c); r != nil {
			return fmt.Sprintf("the certificate of the issuer %s was revoked on %s: get a new certificate from another CA", c.Subject, day(r.Time))
		}
	}

	if problem := chainLimitProblem(h.chain); problem != "" {
		return problem
	}

	switch unchecked := uncheckedRoot(last); {
	case unchecked != nil:
		return fmt.Sprintf("the certificate of %s looks self-signed, but %v", last.Subject, unchecked)
	case h.broken != nil && !errors.Is(h.broken, certs.ErrBadSignature):
		return fmt.Sprintf("the certificate of %s cannot be verified with the certificate of its issuer on the token: %v", last.Subject, h.broken)
	case h.missing != "" && last.LooksSelfSigned():
		return fmt.Sprintf("the certificate of %s names itself as its issuer, but was not signed by its own key", last.Subject)
	}

	if list := h.falseIssuers(h.chain); len(list) > 0 {
		return describeFalseIssuer(list[0]) + ". To remove it, import the key's certificate again, and confirm that"
	}
	return ""
}

func describe(c *certs.Certificate) Certificate {
	return Certificate{Subject: c.Subject.String(), Issuer: c.Issuer.String(), Serial: c.Serial.Text(16), From: c.NotBefore, Until: c.NotAfter, SHA256: c.SHA256(),
		CA: c.IsCA(), Hosts: append(certs.Hosts.Get(c.Extensions), c.Extensions.NamesNotListed()...), PEM: c.PEM(), Placeholder: c.IsPlaceholder()}
}

func (i *Issuing) describeNow(c *certs.Certificate) Certificate {
	d := describe(c)
	d.Expired = c.Expired(i.h.Now())
	d.Revoked = i.revocationOf(c)
	return d
}
