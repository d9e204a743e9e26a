package situation

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

type slotKey struct{ slot, fingerprint string }

// awaited returns the keys that are not copied until a person decides, with the kind of that problem.
func (v *Situation) awaited() map[slotKey]*Kind {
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

// WaitingProblems tell of keys that wait for somebody.
func (v *Situation) WaitingProblems() []Problem {
	var list []Problem
	var slots []string
	keys := 0
	for _, w := range v.Waiting {
		if n := len(w.Releases); n > 0 {
			keys, slots = keys+n, append(slots, w.Slot)
		}
	}
	if keys > 0 {
		list = append(list, Problem{keysUnreleased.of("", ""), Warn, fmt.Sprintf("%s in %s %s waiting to be released.", words.Plural(keys, "key"), slotWords(slots), words.Are(keys)),
			"A crypto officer must release these keys before they are copied.", paths.Approvals, "Release keys"})
	}
	slots, keys = nil, 0
	for _, w := range v.Waiting {
		if n := len(w.Removed); n > 0 {
			keys, slots = keys+n, append(slots, w.Slot)
		}
	}
	if keys > 0 {
		list = append(list, Problem{keysRemoved.of("", ""), Warn, fmt.Sprintf("%s in %s %s removed on a node, and %s still on others.", words.Plural(keys, "key"), slotWords(slots), map[bool]string{true: "was", false: "were"}[keys == 1], words.Are(keys)),
			"Restore them to copy them back, or delete them everywhere.", paths.Approvals, "Decide"})
	}
	return append(list, v.deletionProblems()...)
}

// deletionProblems tell of keys that programs have deleted on one node.
func (v *Situation) deletionProblems() []Problem {
	var list []Problem
	var slots, lost []string
	keys, gone := 0, 0
	var next time.Time
	certs := "" // some of the deletions are of certificates only
	for _, w := range v.Waiting {
		before, postponed := [2]int{keys, gone}, 0
		for _, k := range w.Deletions {
			if k.Deletion.Loss {
				gone++
				continue
			}
			if k.Deletion.Postponed {
				postponed++
				continue
			}
			if keys++; k.Deletion.Certs {
				certs = " (in some cases only the certificates)"
			}
			if next.IsZero() || k.Deletion.Due.Before(next) {
				next = k.Deletion.Due
			}
		}
		if postponed > 0 {
			list = append(list, Problem{deletionPostponed.of("", w.Slot), Warn, fmt.Sprintf("%s in slot %s %s postponed: the node was offline or its slot was closed when the delay ended.", words.Plural(postponed, "deletion"), w.Slot, words.Are(postponed)),
				"Other nodes keep these keys and certificates until a crypto officer decides whether to keep or delete them.", paths.Approvals, "Decide"})
		}
		if keys > before[0] {
			slots = append(slots, w.Slot)
		}
		if gone > before[1] {
			lost = append(lost, w.Slot)
		}
	}
	if gone > 0 {
		list = append(list, Problem{keysLost.of("", ""), Bad, fmt.Sprintf("A token has lost most of its keys at once: %s in %s.", words.Plural(gone, "key"), slotWords(lost)),
			"Other nodes keep these keys until a crypto officer decides whether to keep or delete them.", paths.Approvals, "Decide"})
	}
	if keys > 0 {
		list = append(list, Problem{deletionDue.of("", ""), Info, fmt.Sprintf("%s in %s%s %s deleted on one node. The other nodes will delete them, too, the first %s.", words.Plural(keys, "key"), slotWords(slots), certs, map[bool]string{true: "was", false: "were"}[keys == 1], words.Relative(next, v.Now)),
			"If this was a mistake, choose to keep them. They are then copied back.", paths.Approvals, "Decide"})
	}
	return list
}

// A Decision is what a person can say about one key, from its page.
type Decision struct {
	Do    string // release, restore or keep
	Nodes []string

	Deletion *coverage.Deletion // for keep
}

func (v *Situation) Decisions(slot, fingerprint string) []Decision {
	var list []Decision
	for _, w := range v.Waiting {
		if w.Slot != slot {
			continue
		}
		for _, k := range w.Releases {
			if k.Key.Fingerprint == fingerprint {
				list = append(list, Decision{Do: "release", Nodes: k.Nodes})
			}
		}
		for _, k := range w.Removed {
			if k.Key.Fingerprint == fingerprint {
				list = append(list, Decision{Do: "restore", Nodes: k.Nodes})
			}
		}
		for _, k := range w.Deletions {
			if k.Key.Fingerprint == fingerprint {
				list = append(list, Decision{"keep", k.Nodes, k.Deletion})
			}
		}
	}
	return list
}

// slotWords name a few slots, and count many.
func slotWords(labels []string) string {
	switch n := len(labels); {
	case n == 1:
		return "slot " + labels[0]
	case n <= 4:
		return "slots " + words.And(labels)
	default:
		return words.Plural(n, "slot")
	}
}

// WaitingNow counts the keys that wait for a person, for the page of a slot.
func (v *Situation) WaitingNow(label string) int {
	for _, w := range v.Waiting {
		if w.Slot == label {
			return len(w.Releases) + len(w.Removed) + len(w.Deletions)
		}
	}
	return 0
}
