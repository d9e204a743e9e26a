package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// PKCS#11 has no attribute for a key's purpose, so the State keeps it, in Held.Use of all copies of the key. A node's report can only
// make the purpose stricter, because anyone who may rename a key or has a token's code decides what that node finds. The purpose gets
// less strict only by SetPurpose, or by a certificate that a person stores.
//
// A key that appears on a token without a certificate may be a CA's, whose program keeps the certificate elsewhere. So its purpose is
// guessed as the strictest that its slot allows. Only such a guess gives way to the first purpose that a node reports.

// KindOfUse converts Held.Use to one of KeyKinds.
func KindOfUse(use string) string { return cmp.Or(use, model.UseOther) }

// HeldUse converts one of KeyKinds to the form of Held.Use.
func HeldUse(kind string) string {
	if kind == model.UseOther {
		return ""
	}
	return kind
}

// HeldPurpose returns the purpose of a key in a slot, in the form of Held.Use.
func (s *State) HeldPurpose(slot, fp string) (use string) {
	if !s.KnowsKey(slot, fp) {
		return s.formerUse(slot, fp)
	}
	for _, inv := range s.Keys[slot] {
		own, has := inv.List().Use(fp)
		if !has {
			own = inv.Gone[fp].Key.Use
		}
		use = commands.StricterUse(use, own)
	}
	return use
}

// KeyKind returns the purpose of a key in a slot, as far as any node knows it: one of HeldKinds.
func (s *State) KeyKind(slot, fingerprint string) string {
	if _, master := s.Escrow.Masters[fingerprint]; master {
		return model.UseEscrow
	}
	return KindOfUse(s.HeldPurpose(slot, fingerprint))
}

// KindsOf returns the distinct kinds of the given keys of a slot, in the order of HeldKinds.
func (s *State) KindsOf(slot string, prints []string) []string {
	found := map[string]bool{}
	for _, fp := range prints {
		found[s.KeyKind(slot, fp)] = true
		if len(found) == len(model.HeldKinds()) {
			break
		}
	}
	return slices.DeleteFunc(model.HeldKinds(), func(kind string) bool { return !found[kind] })
}

// purposeAfterReport returns Held.Use and Held.Guessed for a key that a node reports as h, and has listed as old.
func (s *State) purposeAfterReport(slot string, h, old model.Held) (use string, guessed bool) {
	if s.Replays(earlier.ReportsSetPurposes) {
		return h.Use, false
	}
	if h.Class != model.PrivateKey {
		return h.Use, false
	}

	held := s.HeldPurpose(slot, h.Fingerprint)
	guessed = held != "" && s.PurposeGuessed(slot, h.Fingerprint)
	switch {
	case guessed && !h.Guessed:
		return h.Use, false
	case held == "" && h.Guessed && !s.remembersKey(slot, h.Fingerprint):
		use = guessPurpose(s.Slots[slot].Settings)
		return use, use != ""
	}
	return commands.StricterUse(held, h.NewPurpose(old)), guessed
}

// PurposeGuessed reports whether a key has appeared on a token, and neither a certificate nor a person has given it a purpose since.
func (s *State) PurposeGuessed(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).Guessed || inv.Gone[fp].Key.Guessed {
			return len(s.Certificates.Of(slot, fp, model.KeptPurpose)) == 0
		}
	}
	return false
}

// guessPurpose returns the strictest purpose for which keys may be created in a slot or, if there is none, be brought in. It has the form
// of Held.Use.
func guessPurpose(settings model.SlotSettings) string {
	for _, prefix := range []string{model.NewKeyPrefix, ""} {
		for _, kind := range model.KeyKinds() {
			if settings.Allows(prefix + kind) {
				return HeldUse(kind)
			}
		}
	}
	return ""
}

// remembersKey reports whether a key is or was in a slot or in one that its tokens come from, or is being restored. It then keeps its purpose.
func (s *State) remembersKey(label, fp string) bool {
	slot := s.Slots[label]
	if s.KnowsKey(label, fp) || s.Knows(slot, fp) || s.LastKnown(label, "", fp).Fingerprint != "" {
		return true
	}

	for _, seat := range slot.Seats {
		if slices.ContainsFunc(s.SlotsWithIDs(seat.From.Items()), func(origin model.Slot) bool { return s.Knows(origin, fp) }) {
			return true
		}
	}

	for _, p := range s.Packages {
		if p.Backup != nil && p.Slot == label && slices.Contains(p.Keys, fp) {
			return true
		}
	}
	return false
}

// ReportedPurposes returns the purposes of reported keys that all their copies get, by fingerprint. Guesses are left out.
func (s *State) ReportedPurposes(slot string, put []model.Held) map[string]string {
	if s.Replays(earlier.ReportsSetPurposes) {
		return nil
	}

	purposes := map[string]string{}
	for _, h := range put {
		if !h.Guessed && (h.Use != "" || s.PurposeGuessed(slot, h.Fingerprint)) {
			purposes[h.Fingerprint] = h.Use
		}
	}
	return purposes
}

// CertifiedPurpose returns the purpose that a person's running act on a node gives a key by a certificate. found is false if there is no
// such act, or the key already has that purpose.
func (s *State) CertifiedPurpose(node, slot, fp string) (kind string, found bool) {
	var latest model.Act
	for _, id := range cow.SortedKeys(s.Acts) {
		act := s.Acts[id]
		if act.Node == node && act.Object == "slot/"+slot && act.Changes.Key == fp && act.Changes.Use != "" && act.Actor.Kind != model.ByClient &&
			!act.Started.Before(latest.Started) {
			latest = act
		}
	}
	return latest.Changes.Use, latest.ID != "" && HeldUse(latest.Changes.Use) != s.HeldPurpose(slot, fp)
}

// NewKeyPurpose returns the purpose of the keys that a client creates in its slot. That is the strictest purpose that both the client and
// the slot allow, unless an officer has chosen another.
func (s *State) NewKeyPurpose(c model.Client) (kind string, allowed bool) {
	kinds := model.KeyKinds()
	if s.Replays(earlier.ReportsSetPurposes) { // the program's first certificate would be refused for loosening a strict purpose
		slices.Reverse(kinds)
	}
	for _, kind := range kinds {
		if kind == cmp.Or(c.NewKeys, kind) && slices.Contains(c.Uses, kind) && s.Slots[c.Slot].Settings.Allows(model.NewKeyUse(kind)) {
			return kind, true
		}
	}
	return "", false
}
