package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file tells a loss of keys from a removal that has an explanation, such as a renaming or a creation that was undone.

const (
	// sameMoment is how far apart two reports can be that have one cause.
	sameMoment = 10 * time.Second

	// undoReported is how long after a failed creation its node may report that the key is gone.
	undoReported = time.Minute
)

// ProvedLosses returns the unlogged keys of a token. It leaves out those that may still be there, that their node has destroyed itself, or
// that another node has logged as deleted.
func (s *State) ProvedLosses(slot, node string) (keys []model.Gone) {
	inv := s.Keys[slot][node]
	others := s.Slots[slot].ChangesWith(node)
	for _, fp := range cow.SortedKeys(inv.Unlogged) {
		g, remembered := inv.Gone[fp]
		if !remembered {
			g.Key.Fingerprint = fp
		}
		if !s.deletedOn(slot, others, fp) {
			keys = append(keys, g)
		}
	}

	failures := s.failedCreations(slot, node, periodOf(keys).From)
	successors := inv.SuccessorsIn(periodOf(keys).Widened(sameMoment))
	return slices.DeleteFunc(keys, func(g model.Gone) bool {
		if g.Wiped || g.At.IsZero() {
			return false
		}
		undone := slices.ContainsFunc(failures, func(act model.Period) bool { return act.Has(g.Key.Since) && g.At.Sub(act.To) < undoReported })
		return undone || successors.Take(g.Key)
	})
}

// deletedOn reports whether one of the nodes has reported that a program has deleted a key, in a slot where deletions follow.
func (s *State) deletedOn(slot string, nodes []string, fp string) bool {
	d, _ := s.Destruction(slot, fp)
	return slices.ContainsFunc(nodes, func(node string) bool { return d.DeletedOn == node || !s.Keys[slot][node].Gone[fp].Due.IsZero() })
}

// periodOf returns when keys were reported as gone.
func periodOf(keys []model.Gone) (p model.Period) {
	for _, g := range keys {
		if !g.At.IsZero() && (p.From.IsZero() || g.At.Before(p.From)) {
			p.From = g.At
		}
		if g.At.After(p.To) {
			p.To = g.At
		}
	}
	return p
}

// failedCreations returns when a node has failed to create or import a key, from shortly before a loss. It then destroys the key, which it
// may have reported.
func (s *State) failedCreations(slot, node string, loss time.Time) (list []model.Period) {
	ends := map[string]time.Time{} // by act ID
	for _, e := range slices.Backward(s.Audit) {
		if loss.IsZero() || loss.Sub(e.Time) > model.MassLossWindow {
			break
		}
		if (e.Act != commands.ActKeyCreate && e.Act != commands.ActKeyImport) || e.Node != node || e.Object != "slot/"+slot {
			continue
		}

		end, failed := ends[e.ActID]
		switch {
		case e.Result == model.Failed || e.Result == model.Refused:
			ends[e.ActID] = e.Time
		case e.Result == model.Started && failed:
			list = append(list, model.Period{From: e.Time, To: end.Add(time.Second)}) // a report can be on its way when the act ends
		}
	}
	return list
}
