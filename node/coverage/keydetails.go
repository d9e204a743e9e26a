package coverage

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// KeyDetails is all that is known of one key.
type KeyDetails struct {
	KeyCoverage
	Copies  []KeyCopy `json:"copies"`            // the key as each node has reported it
	Unlike  []Unlike  `json:"attributes_differ"` // attributes that differ between the copies
	Beside  []KeyCert `json:"certificate_list"`  // its certificates, on this node's token and elsewhere
	Problem string    `json:"problem,omitempty"` // why the certificates were not read from this node's token

	OwnLabel string `json:"-"` // CKA_LABEL, byte for byte, if the key was read from this node's token

	Escrowed   time.Time  `json:"in_escrow_since,omitzero"` // zero if it is not in escrow; see InEscrowSince
	EscrowCopy EscrowCopy `json:"escrow_copy,omitzero"`     // the state of its copy in escrow; zero if there is none

	Protection *Protection `json:"protection,omitempty"` // by the key domain of its slot; missing without one, and for a key that was never extractable in it
}

// TypeWords returns the type of the key, and says if it is an AES key that only wraps.
func (d KeyDetails) TypeWords() string {
	var u hsm.Usage
	for _, c := range d.Copies {
		u |= hsm.Usage(traitBits(c.Held, "u"))
	}
	if strings.HasPrefix(d.Key.Type, hsm.AES) && onlyWraps(u) {
		return d.Key.Type + " wrapping"
	}
	return d.Key.Type
}

// A KeyCopy is a key on one node, as that node has reported it.
type KeyCopy struct {
	Node string `json:"node"`
	model.Held
}

// A KeyCert is a certificate that is stored with a key.
type KeyCert struct {
	Nodes   []string  `json:"nodes"`  // the nodes that have it
	SHA256  string    `json:"sha256"` // of its DER form; only a prefix if nothing else is known
	Here    bool      `json:"here"`   // read from this node's token; otherwise the rest is as a node has reported it, or empty
	Label   string    `json:"label,omitempty"`
	Subject string    `json:"subject,omitempty"`
	Issuer  string    `json:"issuer,omitempty"`
	Serial  string    `json:"serial,omitempty"` // hexadecimal
	From    time.Time `json:"not_before,omitzero"`
	Until   time.Time `json:"not_after,omitzero"`
	Foreign bool      `json:"of_another_key,omitempty"` // it certifies another public key
	Problem string    `json:"problem,omitempty"`        // why it cannot be read

	ForeignOn []string `json:"of_another_key_on,omitempty"` // the nodes that have reported it under this key's ID, although it is for another key
}

// MostCertificates limits the certificates that are listed for one key; a CA has a handful.
const MostCertificates = 100

// Spread sets the nodes of each certificate, and adds those that only other nodes have.
func (d *KeyDetails) Spread(here string) {
	for i := range d.Beside {
		d.Beside[i].Nodes = []string{here}
	}

	for _, copy := range d.Copies {
		if copy.Node == here && len(d.Beside) > 0 {
			continue
		}

		for _, digest := range copy.digests() {
			i := slices.IndexFunc(d.Beside, func(c KeyCert) bool { return strings.HasPrefix(c.SHA256, digest) })
			if i < 0 {
				i = len(d.Beside)
				d.Beside = append(d.Beside, KeyCert{SHA256: digest})
			}
			d.Beside[i].Nodes = append(d.Beside[i].Nodes, copy.Node)
			if len(d.Beside[i].SHA256) == model.CertDigestLength {
				d.Beside[i].complete(copy.Summaries.Items())
			}
		}
	}

	for i := range d.Beside {
		slices.Sort(d.Beside[i].Nodes)
		d.Beside[i].findForeign(d.Copies)
	}
}

// digests returns those of the copy's certificates, and of the certificates of other keys that only have its ID.
func (c KeyCopy) digests() []string {
	list := c.Certs.List()
	for _, s := range c.Summaries.Items() {
		if digest := s.SHA256[:min(len(s.SHA256), model.CertDigestLength)]; s.Foreign && !slices.Contains(list, digest) {
			list = append(list, digest)
		}
	}
	return list
}

// findForeign finds the nodes on which the certificate of another key has this key's ID. It may have another ID on the others.
func (c *KeyCert) findForeign(copies []KeyCopy) {
	foreign := func(s model.CertificateSummary) bool { return s.Foreign && strings.HasPrefix(s.SHA256, c.SHA256) }
	for _, copy := range copies {
		if slices.ContainsFunc(copy.Summaries.Items(), foreign) {
			c.Foreign = true
			c.ForeignOn = append(c.ForeignOn, copy.Node)
		}
	}
	slices.Sort(c.ForeignOn)
}

// complete fills in a certificate of which only the digest is known, if one of the summaries is of it.
func (c *KeyCert) complete(summaries []model.CertificateSummary) {
	for _, s := range summaries {
		if strings.HasPrefix(s.SHA256, c.SHA256) {
			c.SHA256 = s.SHA256
			c.Subject = s.Subject
			c.Serial = s.Serial
			c.From = s.From
			c.Until = s.Until
			if s.Unreadable {
				c.Problem = "it cannot be read"
			}
		}
	}
}

// HeldIn returns some node's record of a key, or an error that says whether the slot or the key is unknown.
func HeldIn(s *state.State, slot, fingerprint string) (model.Held, error) {
	if _, ok := s.Slots[slot]; !ok {
		return model.Held{}, refuse(model.NotFound, "there is no slot %q", acts.Clipped(slot))
	}
	for _, inv := range s.Keys[slot] {
		if h, ok := inv.List().Lookup(fingerprint); ok {
			return h, nil
		}
	}
	return model.Held{}, refuse(model.NotFound, "no node holds a key with that fingerprint in slot %q", slot)
}

// Describe parses a certificate that another program has stored with a key.
func Describe(c hsm.Certificate, key hsm.Key) KeyCert {
	d := KeyCert{Here: true, Label: c.Label, SHA256: fmt.Sprintf("%x", sha256.Sum256(c.DER))}
	x, err := certs.Parse(c.DER)
	if err != nil {
		d.Problem = "it cannot be read: " + acts.Line(err.Error())
		return d
	}

	d.Subject = acts.Line(x.Subject.String())
	d.Issuer = acts.Line(x.Issuer.String())
	d.Serial = x.Serial.Text(16)
	d.From = x.NotBefore.UTC()
	d.Until = x.NotAfter.UTC()
	public, err := pubkey.OfInfo(x.PublicKey)
	d.Foreign = len(key.Public) > 0 && bytes.Equal(c.ID, key.ID) && (err != nil || !bytes.Equal(public.DER(), key.Public))
	return d
}

// HasName reports whether name is the label of a key, its ID, or at least 8 characters of the beginning of its fingerprint.
func HasName(h model.Held, name string) bool {
	low := strings.ToLower(name)
	return h.Label == name || h.ID == low || h.Fingerprint == low || (len(low) >= 8 && strings.HasPrefix(h.Fingerprint, low))
}

// FindKey returns the fingerprint of the one key of a slot that has a name, as HasName defines it.
func FindKey(s *state.State, slot, name string) (string, error) {
	if _, ok := s.Slots[slot]; !ok {
		return "", refuse(model.NotFound, "there is no slot %q", acts.Clipped(slot))
	}

	found := map[string]model.Held{}
	for _, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			if HasName(h, name) {
				found[fp] = h
			}
		}
	}

	fp, err := onlyKey(slot, found)
	if err == nil && fp == "" {
		err = refuse(model.NotFound, "no node holds a key with the label, ID or fingerprint %q in slot %q", acts.Clipped(name), slot)
	}
	return fp, err
}

func refuse(code model.Code, format string, args ...any) error {
	return acts.Refusing(&model.Error{Code: code, Message: fmt.Sprintf(format, args...)})
}
