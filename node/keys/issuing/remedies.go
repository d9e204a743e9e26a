package issuing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
)

// Remedies has the facts for the three ways to bring a key that cannot be copied to other nodes: a clone of its token, its original
// file, and a rollover to a new key.
type Remedies struct {
	WithoutSlot []string `json:"without_slot,omitempty"` // the nodes that have no token in the slot, and can take over a clone

	ImportOn string `json:"import_on,omitempty"` // the node on which the original file is imported
	NoImport string `json:"no_import,omitempty"` // why there is no such node

	NewLabel  string     `json:"new_label"`           // a proposal for the label of the new key
	NewType   string     `json:"new_type"`            // the type of the key, in the form in which a new one is requested
	Purpose   string     `json:"purpose"`             // for the new key: that of the key, or without a certificate one that the slot allows
	Certified bool       `json:"certified,omitempty"` // the key has a certificate, from which that of the new key can start
	Root      bool       `json:"root,omitempty"`      // it is the key of a root CA, so the rollover needs link certificates
	Successor *Successor `json:"successor,omitempty"` // the new key, once it has its certificate

	NotAllowed bool `json:"not_allowed,omitempty"` // the slot does not allow new keys with that purpose
}

// A Successor is a key that can be copied, and whose certificate has the subject of a key that cannot.
type Successor struct {
	Label       string `json:"label"`
	Fingerprint string `json:"fingerprint"`
}

// RemediesFor returns nil unless some nodes have the key, and none of them can copy it. answers reports whether another node is online.
func (i *Issuing) RemediesFor(slot, fingerprint string, answers func(node string) bool) *Remedies {
	s := i.h.State()
	held, stays := uncopyable(s, slot, fingerprint)
	if !stays {
		return nil
	}

	r := &Remedies{NewLabel: fmt.Sprintf("%s-%d", cmp.Or(held.Label, "key"), i.h.Now().Year()), NewType: TypeName(held.Type)}
	r.Purpose = s.KeyKind(slot, fingerprint)
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		if _, has := s.Slots[slot].Seats[node]; !has {
			r.WithoutSlot = append(r.WithoutSlot, node)
		}
	}

	takers := takersOf(s, slot, fingerprint)
	online := slices.IndexFunc(takers, answers)
	switch {
	case held.Class != model.PrivateKey:
		r.NoImport = "key files are only for key pairs"
	case slices.Contains(takers, i.h.Name()):
		r.ImportOn = i.h.Name()
	case online >= 0:
		r.ImportOn = takers[online]
	default:
		r.NoImport = noTaker
	}

	if own, has := realSummary(held); has {
		r.Certified = true
		r.Root = own.CA && own.Issuer == own.CAName
		r.Successor = successorOf(s, slot, own)
	}

	settings := s.Slots[slot].Settings
	if held.Class == model.PrivateKey && !r.Certified {
		r.Purpose = allowedPurpose(settings, r.Purpose)
	}
	r.NotAllowed = !settings.Allows(model.NewKeyUse(r.Purpose))
	return r
}

// allowedPurpose returns a purpose with which a slot allows new keys. It returns wanted if that is allowed, or if none is.
func allowedPurpose(p model.SlotSettings, wanted string) string {
	for _, kind := range append([]string{wanted}, model.KeyKinds()...) {
		if p.Allows(model.NewKeyUse(kind)) {
			return kind
		}
	}
	return wanted
}

// BackupAdvice says whose backups can get a key from its original file. k describes the key before the import.
func (r Remedies) BackupAdvice(k coverage.KeyCoverage) string {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(k.Nodes)), func(node string) bool {
		return slices.Contains(k.Holders, node) || slices.Contains(r.WithoutSlot, node) || k.Nodes[node] == coverage.LeftOut
	})
	return fmt.Sprintf("The backups of %s will never contain the key. Keep the file until a backup of %s has it.",
		text.And(k.Holders), cmp.Or(strings.Join(others, " or "), r.ImportOn))
}

// TypeName returns the name under which keys of a type, such as "EC P-384", are requested.
func TypeName(keyType string) string {
	return strings.ToLower(strings.NewReplacer(" P-", "-p", " ", "-", hsm.Generic, "hmac").Replace(keyType))
}

// realSummary returns the summary of a key's certificate, unless it has none or only a placeholder.
func realSummary(held model.Held) (model.CertificateSummary, bool) {
	for _, c := range held.Summaries.Items() { // its own come first
		if !c.Foreign && !c.Unreadable && !c.Placeholder {
			return c, true
		}
	}
	return model.CertificateSummary{}, false
}

// successorOf returns the key of a slot with the latest certificate for the subject of old, among those that can be copied, or nil.
func successorOf(s *state.State, slot string, old model.CertificateSummary) (found *Successor) {
	var latest time.Time
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		for held := range s.Keys[slot][node].List().Values() {
			c, has := realSummary(held)
			sameName := has && c.Subject == old.Subject && c.CAName == old.CAName
			if sameName && held.Obstacle == "" && c.From.After(latest) {
				latest = c.From
				found = &Successor{Label: held.Label, Fingerprint: held.Fingerprint}
			}
		}
	}
	return found
}
