package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	decide         = link{paths.Approvals, "Decide"}
	keysUnreleased = define(Kind{Code: "keys_await_release", severity: Warn, Plain: true, link: link{paths.Approvals, "Release keys"}, visible: noHiddenGap,
		Says:   "Keys are waiting to be released.",
		remedy: "A crypto officer must release these keys before they are copied."})
	keysRemoved = define(Kind{Code: "keys_removed", severity: Warn, Plain: true, link: decide, visible: noHiddenGap,
		Says: "Keys were removed on a node, and are still on others.",
		remedy: "Restore them to copy them back. Delete them everywhere only if you know who removed them and why: " +
			"keys are also missing after a machine was returned to a snapshot."})
	deletionPostponed = define(Kind{Code: "deletion_postponed", severity: Warn, Plain: true, link: decide,
		Says:   "Deletions in slot {subject} are postponed.",
		remedy: "Other nodes keep these keys and certificates until a crypto officer decides whether to keep or delete them."})
	keysLost = define(Kind{Code: "token_lost_keys", severity: Bad, Plain: true, link: decide,
		Says:   "A token has lost most of its keys at once.",
		remedy: "Other nodes keep these keys until a crypto officer decides whether to keep or delete them."})
	deletionDue = define(Kind{Code: "deletion_follows", severity: Info, Plain: true, link: decide,
		Says:   "Keys were deleted on one node, and the other nodes will delete them, too.",
		remedy: "If this was a mistake, choose to keep them. They are then copied back."})
)

// WaitingProblems reports the keys that wait for a decision.
func (v *Situation) WaitingProblems() (list []Problem) {
	var unreleased, removed keyTally
	for _, w := range v.Waiting {
		unreleased.add(w.Slot, len(w.Releases))
		removed.add(w.Slot, len(w.Removed))
	}
	if n := unreleased.keys; n > 0 {
		list = append(list, keysUnreleased.problem("", "").withText("%s %s waiting to be released.", unreleased, words.Are(n)))
	}
	if n := removed.keys; n > 0 {
		list = append(list, v.explainErasures(keysRemoved.problem("", "")).
			withText("%s %s removed on a node, and %s still on others.", removed, inflect(n, "was", "were"), words.Are(n)))
	}
	return append(list, v.deletionProblems()...)
}

// deletionProblems reports the keys that programs have deleted on one node.
func (v *Situation) deletionProblems() (list []Problem) {
	var due, lost keyTally // deletions that other nodes will follow, and keys of tokens that have lost most of theirs at once
	var next time.Time
	certs := ""
	for _, w := range v.Waiting {
		var losses, postponed, scheduled int
		for _, k := range w.Deletions {
			switch d := k.Deletion; {
			case d.Loss:
				losses++
			case d.Postponed:
				postponed++
			default:
				scheduled++
				if d.Certs {
					certs = " (in some cases only the certificates)"
				}
				if next.IsZero() || d.Due.Before(next) {
					next = d.Due
				}
			}
		}

		due.add(w.Slot, scheduled)
		lost.add(w.Slot, losses)
		if postponed > 0 {
			list = append(list, deletionPostponed.problem("", w.Slot).
				withText("%s in slot %s %s postponed: the node was offline, its slot was closed or a restore was unfinished when the delay ended.",
					words.Plural(postponed, "deletion"), w.Slot, words.Are(postponed)))
		}
	}

	if lost.keys > 0 {
		list = append(list, keysLost.problem("", "").withText("A token has lost most of its keys at once: %s.", lost))
	}
	if due.keys > 0 {
		list = append(list, deletionDue.problem("", "").withText("%s%s %s deleted on one node. The other nodes will delete them, too, the first %s.",
			due, certs, inflect(due.keys, "was", "were"), v.relative(next)))
	}
	return list
}

// A keyTally counts keys, and lists their slots.
type keyTally struct {
	keys  int
	slots []string
}

func (t *keyTally) add(slot string, keys int) {
	if keys > 0 {
		t.keys += keys
		t.slots = append(t.slots, slot)
	}
}

// String returns, for example, "3 keys in slot ca". It counts the slots if there are many.
func (t keyTally) String() string {
	where := words.Plural(len(t.slots), "slot")
	if n := len(t.slots); n <= 4 {
		where = inflect(n, "slot ", "slots ") + words.And(t.slots)
	}
	return words.Plural(t.keys, "key") + " in " + where
}

type slotKey struct{ slot, fingerprint string }

// undecided returns the keys that are not copied until a user decides, with the kind of that problem.
func (v *Situation) undecided() map[slotKey]*Kind {
	waits := map[slotKey]*Kind{}
	for _, w := range v.Waiting {
		for _, k := range w.Removed {
			waits[slotKey{w.Slot, k.Key.Fingerprint}] = keysRemoved
		}
		for _, k := range w.Releases {
			waits[slotKey{w.Slot, k.Key.Fingerprint}] = keysUnreleased
		}
	}
	return waits
}

// A Decision is a choice that the page of a key offers.
type Decision struct {
	Do    string // release, restore or keep
	Nodes []string

	Deletion *coverage.Deletion // for keep
}

// Decisions returns the open decisions about a key.
func (v *Situation) Decisions(slot, fingerprint string) (list []Decision) {
	add := func(do string, keys []keysync.WaitingKey) {
		for _, k := range keys {
			if k.Key.Fingerprint == fingerprint {
				list = append(list, Decision{do, k.Nodes, k.Deletion})
			}
		}
	}

	for _, w := range v.Waiting {
		if w.Slot == slot {
			add("release", w.Releases)
			add("restore", w.Removed)
			add("keep", w.Deletions)
		}
	}
	return list
}

// WaitingNow counts the keys of a slot that wait for a decision.
func (v *Situation) WaitingNow(label string) int {
	for _, w := range v.Waiting {
		if w.Slot == label {
			return len(w.Releases) + len(w.Removed) + len(w.Deletions)
		}
	}
	return 0
}

var destructionOpen = define(Kind{Code: "destruction_unfinished", severity: Warn, Plain: true, link: link{paths.DestroyedKeys, "Show keys"},
	Says:   "Keys that were ordered to be destroyed are still on some nodes.",
	remedy: "A node destroys its copy once its slot is active. Until the first one has done so, the order can be withdrawn.",
	causes: destructionCauses})

func (v *Situation) destructionProblems() []Problem {
	open := 0
	on := map[string]bool{}
	for _, d := range coverage.Destructions(v.State) {
		waits := false
		for name, n := range d.Nodes {
			if _, seated := v.State.Slots[d.Slot].Seats[name]; seated && n.Time.IsZero() { // a removed node never reports
				on[name] = true
				waits = true
			}
		}
		if waits {
			open++
		}
	}

	if open == 0 {
		return nil
	}
	return []Problem{destructionOpen.problem("", "").
		withText("%s ordered to be destroyed %s still on %s.", words.Plural(open, "key"), words.Are(open), words.And(slices.Sorted(maps.Keys(on))))}
}

// destructionCauses explains destructionOpen only if each node that still has such a key is offline, or cannot use the slot.
func destructionCauses(c causeIndex, _ Problem) []problemKey {
	var lists [][]problemKey
	for _, d := range coverage.Destructions(c.v.State) {
		for _, name := range c.v.Names() {
			if n, has := d.Nodes[name]; has && n.Time.IsZero() {
				lists = append(lists, []problemKey{{nodeOffline, name, ""}, {slotClosed, name, d.Slot}, {slotBroken, name, d.Slot}})
			}
		}
	}
	return c.forAll(lists)
}
