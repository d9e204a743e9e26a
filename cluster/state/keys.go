package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Destruction finds the order to destroy a key.
func (s *State) Destruction(slot, fp string) (model.Destruction, bool) {
	if len(s.Destroyed) == 0 { // as usual, for each of many keys
		return model.Destruction{}, false
	}
	d, ok := s.Destroyed[model.DestructionName(slot, fp)]
	return d, ok
}

// Destroyable refuses an order that no node with the key can carry out. It would stay open for good, and remove the key's certificates.
func (s *State) Destroyable(slot, fp string) error {
	var holders []string
	for _, node := range cow.SortedKeys(s.Keys[slot]) {
		if s.Keys[slot][node].List().Has(fp) {
			if !s.Slots[slot].Seats[node].NoDestroy {
				return nil
			}
			holders = append(holders, node)
		}
	}
	if len(holders) == 0 {
		return nil
	}
	return model.Refuse("destroy-unable", model.Clip(fp), slot, strings.Join(holders, ", "))
}

// SpareOrder reports whether an order can be spared, that is, forgotten to make room. It must have been carried out. A person's order
// always stays, since the key may have leaked.
func (s *State) SpareOrder(d model.Destruction) bool {
	return d.Ender() != model.EndedByPerson && s.CarriedOut(d)
}

// CarriedOut reports whether no member of the slot has yet to destroy the key.
func (s *State) CarriedOut(d model.Destruction) bool {
	for node, n := range d.Nodes {
		if _, seated := s.Slots[d.Slot].Seats[node]; seated && n.Time.IsZero() {
			return false
		}
	}
	return true
}

// NoteRemoved remembers the keys that a report removes. They stay in the list of held.
func (s *State) NoteRemoved(c *commands.ReportKeys, held *model.Inventory, m model.Meta) {
	listed := held.List()
	removed := map[string]bool{}
	for _, fp := range c.Remove {
		_, ordered := s.Destruction(c.Slot, fp)
		held.CancelDeletion(fp)
		if old, was := listed.Lookup(fp); was && !removed[fp] && !ordered && c.Loses(old) {
			confirmed := s.takeRemoval(held, fp, m.Time)
			byPerson := confirmed || held.Removing[fp] != ""
			held.Miss(model.Gone{Key: old, At: m.Time, Confirmed: confirmed, Wiped: !byPerson && slices.Contains(c.Wiped, fp)})
		}
		removed[fp] = true
	}
}

// CompleteKey returns a reported key with the fields that apply maintains.
func (s *State) CompleteKey(slot string, held *model.Inventory, h model.Held, m model.Meta) model.Held {
	old, was := held.List().Lookup(h.Fingerprint)
	h.Since = m.Time
	if was {
		h.Since = old.Since
	}

	h.Use = s.purposeAfterReport(slot, h, old)
	h = s.WithProtection(slot, h, old, m.Time)
	h.Changed(old, m.Time)
	h.FromClients = held.FromClients(h, old)

	if h.Entry.IsZero() {
		s.recordEntryChange(slot, &h, old, m.Time)
	} else {
		s.versionEntry(slot, &h, old, m.Time)
	}
	return h
}

// ReportedPurposes returns the purposes of reported keys that all their copies get, by fingerprint.
func (s *State) ReportedPurposes(put []model.Held) map[string]string {
	if s.Replays(earlier.ReportsSetPurposes) {
		return nil
	}

	purposes := map[string]string{}
	for _, h := range put {
		if h.Use != "" {
			purposes[h.Fingerprint] = h.Use
		}
	}
	return purposes
}

// Acceptance returns the acceptance of a key, if there is one.
func (s *State) Acceptance(slot, fp string) (model.Acceptance, bool) {
	if len(s.Accepted) == 0 { // fast path: this is called for every key
		return model.Acceptance{}, false
	}
	a, ok := s.Accepted[AcceptedName(slot, fp)]
	return a, ok
}

// AcceptedName returns the key of an acceptance in State.Accepted.
func AcceptedName(slot, fp string) string { return fp + " " + slot }

// HoldersOf returns the nodes that have a key, sorted.
func (s *State) HoldersOf(slot, fp string) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Keys[slot]), func(node string) bool { return !s.Keys[slot][node].List().Has(fp) })
}

// NoneCanSend reports whether none of the nodes that hold a key can send it.
func (s *State) NoneCanSend(slot, fp string, holders []string) bool {
	return !slices.ContainsFunc(holders, func(node string) bool { return s.Keys[slot][node].List().Get(fp).Obstacle == "" })
}

// SameSerial reports whether node is one of nodes, or its token in the slot has the same serial number as the token of one of them. Nodes
// may share a token.
func (s *State) SameSerial(slot, node string, nodes []string) bool {
	seats := s.Slots[slot].Seats
	return slices.ContainsFunc(nodes, func(other string) bool {
		return other == node || (seats[node].Serial != "" && seats[other].Serial == seats[node].Serial)
	})
}

// SurplusOfClient reports whether r is a client's certificate that a renewal replaces, and the same renewal has already recorded another
// certificate. Such a record is kept as evictable. Otherwise a client could store many certificates, and the next renewal would evict the
// key's earlier certificates to make room for them.
func (s *State) SurplusOfClient(r model.CertificateRecord) bool {
	if r.As != model.KeptEarlier {
		return false
	}
	sum := sha256.Sum256(r.DER[0])
	return s.Keys[r.Slot][r.Node].List().Get(r.Key).FromClients.Has(hex.EncodeToString(sum[:model.CertDigest/2])) &&
		slices.ContainsFunc(s.Certificates.Of(r.Slot, r.Key, model.KeptEarlier), func(o model.CertificateRecord) bool { return o.Next == r.Next })
}

// LossConfirmed is the Cause in State.Uncertified after a person's decision. The record stays, because a node that is offline
// reports the same removal later.
const LossConfirmed = "confirmed"

// VanishedCertificate returns the record of a key whose last certificate is gone without a decision.
func (s *State) VanishedCertificate(slot, fp string) (model.Vanished, bool) {
	v, found := s.Uncertified[model.DestructionName(slot, fp)]
	_, ordered := s.Destruction(slot, fp)
	return v, found && v.Cause != LossConfirmed && !ordered && s.ListsKey(slot, fp)
}

// VanishedCertificates returns the records that VanishedCertificate reports, with the current names of their keys.
func (s *State) VanishedCertificates() (list []model.Vanished) {
	for _, name := range cow.SortedKeys(s.Uncertified) {
		v := s.Uncertified[name]
		if _, open := s.VanishedCertificate(v.Slot, v.Key.Fingerprint); open {
			now := s.LastKnown(v.Slot, v.Node, v.Key.Fingerprint)
			v.Key.Label = now.Label
			v.Key.ID = now.ID
			list = append(list, v)
		}
	}
	return list
}

// HasCertificate reports whether the copy of a key on any node is certified.
func (s *State) HasCertificate(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if inv.List().Get(fp).Certified(inv.Orders) {
			return true
		}
	}
	return false
}

// IsMassLoss reports whether a token has lost so many keys that it looks damaged.
func (s *State) IsMassLoss(slot, node string, held *model.Inventory, now time.Time) bool {
	n := 0
	for _, g := range held.Gone {
		if now.Sub(g.At) < model.MassLossWindow {
			n++
		}
	}
	for _, d := range s.Destroyed { // with a short delay, the first deletions are already destruction orders
		if d.Slot == slot && d.DeletedOn == node && d.Ender() == model.EndedByDeletion && now.Sub(d.DeletedAt) < model.MassLossWindow {
			n++
		}
	}
	return (n > model.MassLossKeys && n > held.List().Len()) || (n > 1 && held.List().Len() == 0)
}

// ReservesNames reports whether a running act holds the names of a key until it ends.
func (s *State) ReservesNames(act model.Act) bool {
	return len(act.Claims.Items()) > 0 && s.keepsNames(act)
}
