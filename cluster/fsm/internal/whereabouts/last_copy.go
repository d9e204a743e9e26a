package whereabouts

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// RemovalLife limits how long after a person's act the removal of a last copy counts as that person's decision. For the
// exception, see cluster/state/keys_last_copy.go.
const RemovalLife = 10 * time.Minute

// ExpectRemoval notes that a person is about to remove a key from a node's token, and knows that it is the last copy. The note is needed
// because the node reports the removal only after the act, when it is sure that the key is gone. It also goes to the nodes that are
// removing the key already, because any of them may be the last to report, and to the nodes that may see the same token. Their next
// listing shows whether they do.
func ExpectRemoval(s *state.State, c *commands.BeginAct, m model.Meta) {
	keys := c.Keys.Items()
	if !c.Last || len(keys) != 1 || (c.Act != model.ActKeyRemoveHere && c.Act != commands.ActKeyRename) ||
		!s.Keys[c.Slot][m.Node].List().Has(keys[0].Fingerprint) {
		return
	}

	fp := keys[0].Fingerprint
	alike := s.Slots[c.Slot].Lookalikes()[m.Node]
	for _, node := range cow.SortedKeys(s.Keys[c.Slot]) {
		inv := s.Keys[c.Slot][node]
		if !s.Replays(earlier.LookalikesCountAsCopies) {
			if slices.Contains(alike, node) && inv.List().Has(fp) {
				inv.RemovingAlike = cow.With(inv.RemovingAlike, fp, c.ID)
			}
		}
		if node != m.Node && !s.IsUnsettled(inv, fp) {
			continue
		}

		inv.Ending = cow.With(inv.Ending, fp, m.Time.Add(RemovalLife))
		maps.DeleteFunc(inv.Ending, func(other string, until time.Time) bool { return until.Before(m.Time) && !s.IsUnsettled(inv, other) })
		s.Keys = cow.With(s.Keys, c.Slot, cow.With(s.Keys[c.Slot], node, inv))
	}
}
