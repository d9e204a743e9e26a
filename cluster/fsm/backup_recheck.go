package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Lost history can undo changes that people rely on, such as a new recovery code or the removal of an account. The
// cluster cannot know which, so people check them again. Package node/coverage/checklist shows the items with those of a restore.

var recheckItems = []string{model.ItemChanges, model.ItemCode, model.ItemCards, model.ItemPeople}

// beginRecheck opens each item that applies, even if it was checked after an earlier event.
func beginRecheck(s *state.State, m model.Meta, rolledBack bool) {
	if s.Replays(earlier.ConfirmationsLast) {
		return
	}
	applies := map[string]bool{
		model.ItemChanges: rolledBack || s.Backup.Recheck.Asks(model.ItemChanges),
		model.ItemCode:    s.Backup.Code.Digest() != "",
		model.ItemCards:   s.Backup.Cards.Need > 0,
		model.ItemPeople:  true,
	}
	items := slices.DeleteFunc(slices.Clone(recheckItems), func(item string) bool { return !applies[item] })
	s.Backup.Recheck = model.Recheck{Time: m.Time, Items: items, Open: items}
	voidDrilledFiles(s, "", model.VoidHistory)
}

// markRechecked marks items as checked, if they are open.
func markRechecked(s *state.State, items ...string) {
	var open []string
	for _, item := range s.Backup.Recheck.Open {
		if !slices.Contains(items, item) {
			open = append(open, item)
		}
	}
	s.Backup.Recheck.Open = open
}

// recheckedByDrill marks the recovery code as checked if a drill has used the current secrets. The cards count as checked only if the
// drill has also opened a key.
func recheckedByDrill(s *state.State, d model.Drill) {
	if d.Opens != s.Backup.Opens() {
		return
	}
	markRechecked(s, model.ItemCode)
	if d.Proved > 0 {
		markRechecked(s, model.ItemCards)
	}
}

// confirmItem is DismissItem for an item of the Recheck.
func confirmItem(s *state.State, c *commands.DismissItem, m model.Meta) error {
	switch {
	case !s.Backup.Recheck.Asks(c.Item):
		return model.Refuse("item-not-open", c.Item)
	case c.Item == model.ItemCode:
		return model.Refuse("code-needs-proof")
	}
	markRechecked(s, c.Item)
	r := &s.Backup.Recheck
	r.Dismissed = append(slices.Clip(r.Dismissed), model.Dismissal{Item: c.Item, Time: m.Time, By: m.Actor.String(), Reason: c.Reason})
	trail.Record(s, m, model.Entry{Act: commands.ActRestoreDismiss, Object: "checklist/" + c.Item, Result: model.Done, Detail: c.Reason})
	return nil
}
