package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Single keys are restored by a package that a node builds from a backup or from escrow, and imports itself. This file checks such a
// package, and decides what happens to the destruction orders and pending deletions of its keys.

// admitRestoredKeys checks a package from a backup, and cancels the pending deletions of its keys. A key with a destruction order is
// accepted only if a user has asked for that key by name. The order ends only with the receipt that proves that the key is back: see
// endOrders.
func admitRestoredKeys(s *state.State, p *model.Package, m model.Meta) error {
	if len(p.Receivers) != 1 || p.Receivers[0] != m.Node || p.Auto {
		return model.Refuse("backup-elsewhere")
	}

	if p.Backup.Escrow {
		if err := s.CompleteRecoveryPackage(p, m); err != nil {
			return err
		}
	} else if m.Actor.Kind == model.ByNode {
		return model.Refuse("backup-by-node")
	}

	wanted := map[string]bool{}
	for _, fp := range p.Backup.Destroyed {
		wanted[fp] = true
	}

	for _, fp := range p.Keys {
		d, ordered := s.Destruction(p.Slot, fp)
		if ordered && !wanted[fp] {
			return model.Refuse("backup-destroyed", model.Clip(fp), p.Slot)
		}
		if s.Replays(earlier.PackagesEndDestructions) {
			if ordered {
				s.Destroyed = cow.Without(s.Destroyed, d.Name())
			}
		}
	}

	for _, node := range cow.SortedKeys(s.Keys[p.Slot]) { // cancel the deletions that other nodes are about to follow
		inv := s.Keys[p.Slot][node]
		changed := false
		for _, fp := range p.Keys {
			if !inv.Gone[fp].Due.IsZero() {
				inv.CancelDeletion(fp)
				changed = true
			}
		}
		if changed {
			s.Keys = cow.With(s.Keys, p.Slot, cow.With(s.Keys[p.Slot], node, inv))
		}
	}

	sealed := slices.DeleteFunc(slices.Clone(p.Keys), func(fp string) bool { return !state.WasSealed(s, p.Slot, fp) })
	orderSealsAgain(s, p.Slot, sealed, m.Actor.String(), m.Time)
	whereabouts.KeepCopies(s, p.Slot, p.Keys...)
	return nil
}

// endOrders ends the destruction orders for the keys in back, which a node has proved to be on its token. If the node lists a key of one
// of the other orders, it is told to destroy that copy.
func endOrders(s *state.State, orders []model.Destruction, back []string, node string) {
	ended := map[string]bool{}
	for _, d := range orders {
		if slices.Contains(back, d.Key.Fingerprint) {
			ended[d.Name()] = true
		} else if s.Keys[d.Slot][node].List().Has(d.Key.Fingerprint) {
			destroyFoundCopy(s, d.Slot, d.Key.Fingerprint, node)
		}
	}
	s.Destroyed = cow.WithoutAll(s.Destroyed, ended)
}
