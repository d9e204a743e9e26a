package fsm

import (
	"slices"
	"time"
)

// A forced recovery or a rollback can undo changes that people rely on, such as a new recovery code or the removal of an account. The
// cluster cannot know which, so people check them again. Package node/coverage/checklist shows the items with those of a restore.

// Items of a Recheck.
const (
	ItemChanges = "changes" // only after a rollback
	ItemCode    = "code"
	ItemCards   = "cards"
	ItemPeople  = "people"
)

var recheckItems = []string{ItemChanges, ItemCode, ItemCards, ItemPeople}

// A Recheck holds what people have to check after the last forced recovery or rollback.
type Recheck struct {
	Time      time.Time   `json:"time"`
	Items     []string    `json:"items"`
	Open      []string    `json:"open,omitempty"`
	Dismissed []Dismissal `json:"dismissed,omitempty"`
}

// Asks reports whether an item is open.
func (r Recheck) Asks(item string) bool { return slices.Contains(r.Open, item) }

// Unproved reports whether backups may be for a recovery code or smart cards that nobody has any more.
func (b Backup) Unproved() bool { return b.Recheck.Asks(ItemCode) || b.Recheck.Asks(ItemCards) }

// beginRecheck opens each item that applies, even if it was checked after an earlier event.
func (s *State) beginRecheck(m Meta, rolledBack bool) {
	if s.replays(confirmationsLast) {
		return
	}
	applies := map[string]bool{
		ItemChanges: rolledBack || s.Backup.Recheck.Asks(ItemChanges),
		ItemCode:    s.Backup.Code.Digest() != "",
		ItemCards:   s.Backup.Cards.Need > 0,
		ItemPeople:  true,
	}
	items := slices.DeleteFunc(slices.Clone(recheckItems), func(item string) bool { return !applies[item] })
	s.Backup.Recheck = Recheck{Time: m.Time, Items: items, Open: items}
	s.voidDrilledFiles("", VoidHistory)
}

// rechecked marks items as checked, if they are open.
func (s *State) rechecked(items ...string) {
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
func (s *State) recheckedByDrill(d Drill) {
	if d.Opens != s.Backup.Opens() {
		return
	}
	s.rechecked(ItemCode)
	if d.Proved > 0 {
		s.rechecked(ItemCards)
	}
}

// confirmItem is DismissItem for an item of the Recheck.
func (s *State) confirmItem(c *DismissItem, m Meta) error {
	switch {
	case !s.Backup.Recheck.Asks(c.Item):
		return refuse("item-not-open", c.Item)
	case c.Item == ItemCode:
		return refuse("code-needs-proof")
	}
	s.rechecked(c.Item)
	r := &s.Backup.Recheck
	r.Dismissed = append(slices.Clip(r.Dismissed), Dismissal{Item: c.Item, Time: m.Time, By: m.Actor.String(), Reason: c.Reason})
	s.record(m, Entry{Act: restoreDismiss, Object: "checklist/" + c.Item, Result: Done, Detail: c.Reason})
	return nil
}
