package restoreflow

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
)

// This file has the choice of a rehearsal, and its result for each key. Package rehearse has its rules.

// ChooseRehearsal says whether the plan is for a rehearsal. The choice lasts until the next one.
func (f *Flow) ChooseRehearsal(rehearsal bool) error {
	if err := f.node.MayEnter(); err != nil {
		return err
	}
	f.node.Upload.ChooseRehearsal(rehearsal)
	f.changed()
	return nil
}

// KeyResults says for each key of the lost cluster that an actor sees whether it is back, or why not. The missing keys come first.
func (f *Flow) KeyResults(actor model.Actor) ([]rehearse.Key, error) {
	m, err := f.current()
	if err != nil {
		return nil, err
	}
	if m == nil {
		return nil, acts.Refuse("restore the cluster on this node first")
	}

	list, err := f.files.list()
	if err != nil {
		return nil, err
	}

	r := f.newRound(m)
	r.files = candidates(list, r.s)
	var missing, restored []rehearse.Key
	for label, slot := range r.s.Backup.After.Slots {
		if !r.s.Sees(actor, label) {
			continue
		}

		for fp, lost := range slot.Keys {
			k := rehearse.Key{Slot: label, Label: keyName(lost.Label, fp), Fingerprint: fp, Nodes: r.holders(label, fp)}
			k.Restored = len(k.Nodes) > 0
			if k.Restored {
				restored = append(restored, k)
			} else if !lost.GivenUp {
				k.Problem = r.whyMissing(slotKey{label, fp}, lost)
				missing = append(missing, k)
			}
		}
	}

	byName := func(a, b rehearse.Key) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	}
	slices.SortFunc(missing, byName)
	slices.SortFunc(restored, byName)
	return append(missing, restored...), nil
}

// holders returns the nodes that have listed a key since the restore. An import removes a key that fails its proof.
func (r *round) holders(label, fp string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.s.Keys[label])), func(node string) bool {
		inventory := r.s.Keys[label][node]
		has := inventory.List().Has(fp)
		return !has || inventory.Reported.IsZero()
	})
}

// whyMissing says why no node has a key of the lost cluster.
func (r *round) whyMissing(id slotKey, lost model.LostKey) string {
	problem := r.attempts[task{id, Import}].problem
	switch {
	case problem != "":
		return problem
	case lost.Dismissed:
		return "dismissed in the checklist"
	case r.s.KeyRestored(id.slot, id.fingerprint):
		return "removed or destroyed during the rehearsal"
	case lost.Offered:
		return "only in another history of the cluster"
	case len(r.files) == 0:
		return "not imported yet. The node that has the backups says why"
	}

	if gap := r.f.locate(id.wanted(lost), r.files).gap(r.s, lost.Bound); gap != "" {
		return gap
	}
	if len(r.s.Slots[id.slot].Seats) == 0 {
		return "its slot has no token yet. Continue the restore"
	}
	return "not imported yet. Continue the restore"
}
