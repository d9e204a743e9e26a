package issuing

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/pubkey"
)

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
