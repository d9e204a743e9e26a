package restoreflow

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// maxReleased is the number of keys that one command can name.
const maxReleased = 5000

// releaseStep brings keys to this node in a slot that copies only what a person has released. It releases the keys that all tokens of
// the lost slot had, with the usual approvals. Any other key waits for a person. lacks says how many keys the token lacks.
func (r *round) releaseStep(slot model.Slot, lacks string) Step {
	me := r.m.Name()
	lost := r.s.Backup.After.Slots[slot.Label].Keys
	released := r.s.Keys[slot.Label][me].Released

	var due []string
	underWay := 0
	for _, fp := range checklist.Uncopied(r.s, slot, me) {
		_, isReleased := released[fp]
		switch {
		case isReleased:
			underWay++
		case len(lost[fp].Only.Items()) == 0:
			due = append(due, fp)
		}
	}

	switch {
	case len(due) > 0:
		return pending(Release, "The node releases "+text.Plural(len(due), "key")+" that all tokens of the slot had.", func(ctx context.Context) error {
			for keys := range slices.Chunk(due, maxReleased) {
				if err := r.m.Apply(ctx, &commands.ReleaseKeys{Slot: slot.Label, Keys: keys, Nodes: []string{me}}, callers.Unreviewed(r.actor)); err != nil {
					return err
				}
			}
			return nil
		})
	case underWay > 0:
		return pending(Copy, lacks, func(context.Context) error { return nil })
	}
	return waiting(Copy, Person, lacks+" This slot copies only the keys that a person has released.")
}
