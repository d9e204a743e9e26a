package state

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// namedKeys limits the labels in the detail of an entry.
const namedKeys = 5

// RemovedOn reports whether one of the nodes is removing a key, or has reported its removal already.
func (s *State) RemovedOn(slot string, nodes []string, key model.Held) bool {
	return slices.ContainsFunc(nodes, func(node string) bool {
		inv := s.Keys[slot][node]
		g, gone := inv.Gone[key.Fingerprint]
		return inv.Removing[key.Fingerprint] != "" || (gone && !g.At.Before(key.Since))
	})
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

// followsMassLoss reports whether keys are gone together with others for which recordDeletions has raised an alert.
func (s *State) followsMassLoss(slot, node string, keys []model.Gone) bool {
	wipe := periodOf(keys).Widened(model.WipeReports)
	for _, n := range append(s.Slots[slot].ChangesWith(node), node) {
		inv := s.Keys[slot][n]
		for _, g := range inv.Gone {
			if inv.Losing && g.Loss && wipe.Has(g.At) {
				return true
			}
		}
	}
	return false
}

// followsErasure reports whether a node has noted that its token was erased while it had the keys. It can list them as gone only when the
// token opens again.
func (s *State) followsErasure(slot, node string, keys []model.Gone) bool {
	newest := slices.MaxFunc(keys, func(a, b model.Gone) int { return a.Key.Since.Compare(b.Key.Since) }).Key.Since
	wipe := periodOf(keys).Widened(model.WipeReports)
	for _, e := range slices.Backward(s.Audit) {
		switch {
		case e.Time.Before(newest):
			return false
		case e.Node != node || e.Object != "slot/"+slot:
		case e.Act == model.NoteTokenWorks && !wipe.Has(e.Time): // that event was over
			return false
		case e.Act == model.NoteTokenErased && len(e.Keys.Items()) == 0:
			return true
		}
	}
	return false
}

// LossEntry describes the loss of keys from the token of a node. It has no alert if the same event has raised one already.
func (s *State) LossEntry(slot, node string, keys []model.Gone) model.Entry {
	slices.SortStableFunc(keys, func(a, b model.Gone) int { return cmp.Compare(a.Key.Label, b.Key.Label) })
	var names, fingerprints []string
	for _, g := range keys[:min(len(keys), model.MaxEntryKeys)] {
		names = append(names, strings.Map(model.Printable, model.Clip(cmp.Or(g.Key.Label, g.Key.ID, g.Key.Fingerprint))))
		fingerprints = append(fingerprints, g.Key.Fingerprint)
	}

	list := strings.Join(names[:min(len(names), namedKeys)], ", ")
	if more := len(keys) - namedKeys; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}

	act := model.ActKeysGone
	left := s.Keys[slot][node].List().Len()
	detail := fmt.Sprintf("the token of node/%s has lost %s without an order, and has %d left: %s", node, model.Plural(len(keys), "key"), left, list)
	if slices.ContainsFunc(keys, func(g model.Gone) bool { return g.Wiped }) {
		act = model.NoteTokenErased
		detail = fmt.Sprintf("the token of node/%s was erased, and has lost %s: %s", node, model.Plural(len(keys), "key"), list)
	}

	alert := model.AlertHSM
	if s.followsMassLoss(slot, node, keys) || (act == model.NoteTokenErased && s.followsErasure(slot, node, keys)) {
		alert = ""
	}
	return model.Entry{Act: act, Object: "slot/" + slot, Result: model.Failed, Alert: alert, Scope: model.NewScope(nil, fingerprints...),
		Detail: model.ClipTo(detail, model.MaxText-10)}
}
