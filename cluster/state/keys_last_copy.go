package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A key whose last copy a person removes does not count as vanished. In package fsm, expectRemoval notes such a removal when its act
// begins. This file says which copies the note covers, and how long it lasts.

// removalCovers reports whether a person who has removed a key on a node has also decided about the copy that v has lost.
func (s *State) removalCovers(node string, v model.Vanished) bool {
	if s.Replays(earlier.RemovalsCoverAllCopies) {
		return true
	}
	return node == v.Node || slices.Contains(s.Slots[v.Slot].ChangesWith(node), v.Node)
}

// DropSurvivors drops what expectRemoval has noted for the keys that have survived their removal, so that their later loss is noticed.
// before is the inventory without the report. The note stays while another act may still remove the key.
func (s *State) DropSurvivors(c *commands.ReportKeys, before model.Inventory, held *model.Inventory) {
	if s.Replays(earlier.RemovalsCoverAllCopies) {
		return
	}

	for fp, act := range before.UnsettledRemovals() {
		if slices.Contains(c.Survived, act) && !s.IsUnsettled(*held, fp) {
			held.Ending = model.OrNil(cow.Without(held.Ending, fp))
		}
	}
}

// takeRemoval reports whether expectRemoval has announced the removal of a key in time, and drops the announcement. It is in time
// however late the report comes, if the node has not seen the key since its removal began.
func (s *State) takeRemoval(i *model.Inventory, fp string, now time.Time) bool {
	until, expected := i.Ending[fp]
	if expected {
		i.Ending = model.OrNil(cow.Without(i.Ending, fp))
	}

	return now.Before(until) || (expected && s.IsUnsettled(*i, fp))
}

// IsUnsettled reports whether an act may have removed a key, and the node has not reported the result. What expectRemoval has noted lasts
// that long.
func (s *State) IsUnsettled(i model.Inventory, fp string) bool {
	if s.Replays(earlier.RemovalsCoverAllCopies) {
		return false
	}
	return i.Removing[fp] != "" || i.RemovingAlike[fp] != ""
}
