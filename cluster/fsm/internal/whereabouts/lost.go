package whereabouts

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file logs keys that disappear from a token without an order, whether or not other tokens still have them. A wipe can reach the
// cluster in many reports. So the keys are collected in Inventory.Unlogged, and get one entry when the node says that no more follow.
// The state machine decides this, because a node that lags behind could miss the order that explains a removal.

// TrackLosses updates the lost keys of a node's token, after its report has changed its keys from before to held.Keys. It must run
// while held.Removing still has the removals that the report ends.
func TrackLosses(s *state.State, c *commands.ReportKeys, before model.Inventory, held *model.Inventory, m model.Meta) {
	if s.Replays(earlier.LostKeysUnlogged) {
		return
	}

	arrived := slices.DeleteFunc(slices.Clone(c.Put), func(h model.Held) bool { return before.List().Has(h.Fingerprint) })
	welcomeKeys(s, c.Slot, m.Node, arrived, held, m)
	welcomeLinked(s, c.Slot, arrived, m)
	if len(c.Remove) == 0 {
		return
	}

	lost := map[string]bool{}
	others := s.Slots[c.Slot].ChangesWith(m.Node)
	for _, fp := range c.Remove {
		old, had := before.List().Lookup(fp)
		_, ordered := s.Destruction(c.Slot, fp)
		g := held.Gone[fp]
		followed := !g.Due.IsZero() // RecordDeletions has logged it
		if had && c.Loses(old) && !ordered && !followed && !g.Confirmed && held.Removing[fp] == "" && !s.RemovedOn(c.Slot, others, old) {
			lost[fp] = true
		}
	}
	if len(lost) > 0 && len(held.Unlogged) < model.MaxKeys {
		maps.Copy(lost, held.Unlogged)
		held.Unlogged = lost
	}
}

// welcomeLinked is welcomeKeys for the nodes that change with the reporting one. One of them may have logged the loss of a key that it has
// never missed itself, and so will not report again.
func welcomeLinked(s *state.State, slot string, arrived []model.Held, m model.Meta) {
	for _, node := range s.Slots[slot].ChangesWith(m.Node) {
		inv := s.Keys[slot][node]
		if len(inv.Lost) == 0 {
			continue
		}

		listed := slices.DeleteFunc(slices.Clone(arrived), func(h model.Held) bool { return !inv.List().Has(h.Fingerprint) })
		welcomeKeys(s, slot, node, listed, &inv, m)
		s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
	}
}

// welcomeKeys forgets the lost keys that the token of a node has again, and logs the end of each loss whose last key is among them.
func welcomeKeys(s *state.State, slot, node string, keys []model.Held, held *model.Inventory, m model.Meta) {
	back := map[string]bool{}
	for _, h := range keys {
		if _, logged := held.Lost[h.Fingerprint]; logged || held.Unlogged[h.Fingerprint] {
			back[h.Fingerprint] = true
		}
	}
	if len(back) == 0 {
		return
	}

	held.Unlogged = model.OrNil(cow.WithoutAll(held.Unlogged, back))
	for _, seq := range held.ForgetLost(back) {
		trail.Record(s, m, model.Entry{Act: model.ActKeysBack, Object: "slot/" + slot, Result: model.Done,
			Detail: fmt.Sprintf("the token of node/%s has the keys of entry %d again, except any that were destroyed or confirmed as lost", node, seq)})
	}
}

// TrackGivenUp forgets the lost keys that can no longer come back, and logs the end of each loss whose last key is among them. It runs after
// each command, because a key can also be destroyed before its loss is logged.
func TrackGivenUp(s, before *state.State, m model.Meta) {
	if before.Replays(earlier.LostKeysUnlogged) {
		return
	}
	if len(s.Destroyed) == 0 {
		return
	}

	sameOrders := cow.Same(before.Destroyed, s.Destroyed)
	for _, slot := range cow.SortedKeys(s.Keys) {
		if sameOrders && cow.Same(before.Keys[slot], s.Keys[slot]) {
			continue
		}
		for _, node := range cow.SortedKeys(s.Keys[slot]) {
			giveUpKeys(s, slot, node, m)
		}
	}
}

// giveUpKeys is TrackGivenUp for the token of one node. A key stays lost while the order to destroy it can be withdrawn.
func giveUpKeys(s *state.State, slot, node string, m model.Meta) {
	inv := s.Keys[slot][node]
	ended := map[string]bool{}
	for fp := range inv.Lost {
		if d, ordered := s.Destruction(slot, fp); ordered && (!d.Untouched() || !s.ListsKey(slot, fp)) {
			ended[fp] = true
		}
	}
	if len(ended) == 0 {
		return
	}

	for _, seq := range inv.ForgetLost(ended) {
		trail.Record(s, m, model.Entry{Act: model.ActKeysGivenUp, Object: "slot/" + slot, Result: model.Done,
			Detail: fmt.Sprintf("the keys of entry %d that the token of node/%s still lacks were destroyed or confirmed as lost", seq, node)})
	}
	s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
}

// LogLosses writes one entry for the unlogged keys of the reporting node's token, including those that other nodes have reported for it.
// That ends the event, so keys that go later raise another alert.
func LogLosses(s *state.State, slot string, m model.Meta) {
	defer endMassLoss(s, slot, m.Node)

	var keys []model.Gone
	for _, node := range append(s.Slots[slot].ChangesWith(m.Node), m.Node) {
		if inv := s.Keys[slot][node]; len(inv.Unlogged) > 0 {
			keys = append(keys, s.ProvedLosses(slot, node)...)
			inv.Unlogged = nil
			s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
		}
	}
	if len(keys) == 0 {
		return
	}

	inv := s.Keys[slot][m.Node]
	lost := map[string]uint64{}
	if len(inv.Lost)+len(keys) <= model.MaxKeys {
		maps.Copy(lost, inv.Lost)
	} else {
		stopAwaiting(s, slot, inv.LossEntries(), fmt.Sprintf("the token of node/%s has lost more than %d keys", m.Node, model.MaxKeys), m)
	}

	trail.Record(s, m, s.LossEntry(slot, m.Node, keys))
	for _, g := range keys {
		lost[g.Key.Fingerprint] = state.LastAuditSeq(s)
	}
	inv.Lost = lost
	s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], m.Node, inv))
}

// stopAwaiting logs the end of losses whose keys are no longer tracked.
func stopAwaiting(s *state.State, slot string, entries []uint64, reason string, m model.Meta) {
	for _, seq := range entries {
		trail.Record(s, m, model.Entry{Act: model.ActKeysGivenUp, Object: "slot/" + slot, Result: model.Done,
			Detail: fmt.Sprintf("the keys of entry %d are no longer awaited, because %s", seq, reason)})
	}
}

// endMassLoss notes that the token of a node has stopped losing keys.
func endMassLoss(s *state.State, slot, node string) {
	if inv := s.Keys[slot][node]; inv.Losing {
		inv.Losing = false
		s.Keys = cow.With(s.Keys, slot, cow.With(s.Keys[slot], node, inv))
	}
}

// LogLastLosses logs the unlogged keys of the tokens that a command has taken out of their slots. It ends their losses, except those that
// another node can go on watching.
func LogLastLosses(s, before *state.State, m model.Meta) {
	for _, slot := range cow.SortedKeys(before.Keys) {
		for _, node := range cow.SortedKeys(before.Keys[slot]) {
			inv := before.Keys[slot][node]
			after := s.Keys[slot][node]
			if len(inv.Unlogged)+len(inv.Lost) == 0 || len(after.Unlogged)+len(after.Lost) > 0 {
				continue
			}

			lost := map[string]uint64{}
			maps.Copy(lost, inv.Lost)
			open := inv.LossEntries()
			if keys := before.ProvedLosses(slot, node); len(keys) > 0 {
				trail.Record(s, m, before.LossEntry(slot, node, keys))
				open = append(open, state.LastAuditSeq(s))
				for _, g := range keys {
					lost[g.Key.Fingerprint] = state.LastAuditSeq(s)
				}
			}

			watched := handOverLosses(s, before.Slots[slot], node, lost)
			open = slices.DeleteFunc(open, func(seq uint64) bool { return slices.Contains(watched, seq) })
			stopAwaiting(s, slot, open, "that token of node/"+node+" has left the slot", m)
		}
	}
}

// handOverLosses gives the lost keys of a node that has left a slot to one that changes with it: the one that lacks most of them too. was is
// the slot before the node left. It returns the audit entries of the losses that the other node now has.
func handOverLosses(s *state.State, was model.Slot, node string, lost map[string]uint64) []uint64 {
	var heir string
	var inherited map[string]uint64
	for _, other := range was.ChangesWith(node) {
		seat, seated := s.Slots[was.Label].Seats[other]
		lacking := maps.Clone(lost)
		maps.DeleteFunc(lacking, func(fp string, _ uint64) bool { return s.Keys[was.Label][other].List().Has(fp) })
		if seated && seat.Serial == was.Seats[other].Serial && len(lacking) > len(inherited) {
			heir = other
			inherited = lacking
		}
	}

	inv := s.Keys[was.Label][heir]
	if heir == "" || len(inv.Lost)+len(inherited) > model.MaxKeys {
		return nil
	}

	maps.Copy(inherited, inv.Lost)
	inv.Lost = inherited
	s.Keys = cow.With(s.Keys, was.Label, cow.With(s.Keys[was.Label], heir, inv))
	return inv.LossEntries()
}
