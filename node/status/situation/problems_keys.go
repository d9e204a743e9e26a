package situation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/selftests"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports keys that are not on all the nodes that should have them. A gap is a node that is known to lack a key. A key stays
// (KeyCoverage.Stays) if it can never be copied, and a user can accept that, which ends the problem.

// KeyName returns the name under which a key is shown.
func KeyName(k coverage.KeyName) string {
	switch {
	case k.Label != "":
		return k.Label
	case k.ID != "":
		return "ID " + k.ID
	}
	return "key " + k.Fingerprint[:min(len(k.Fingerprint), 12)]
}

// TheKeys names the first of some keys in a sentence, as in "the keys a and b".
func TheKeys(keys []coverage.KeyName) string {
	var names []string
	for _, k := range keys {
		names = append(names, KeyName(k))
	}
	return inflect(len(keys), "the key ", "the keys ") + some(names)
}

// copyableGap reports whether some node lacks a key that can be copied, and the gap is not accepted.
func copyableGap(k coverage.KeyCoverage) bool { return k.Lacks() && !k.Stays && k.Accepted == nil }

var keysMissing = define(Kind{Code: "keys_missing", severity: Bad, Plain: true, link: link{paths.KeysByNode + "&show=gaps", "Show keys"},
	Says:    "Keys are missing on some nodes.",
	visible: noHiddenGap, causes: orUpgrade(missingKeyCauses)})

// missingKeyProblems reports the keys that nodes lack. That is urgent only if a copy can close one of the gaps.
func (v *Situation) missingKeyProblems() []Problem {
	s := v.Summary
	if s.Open() <= 0 {
		return nil
	}

	counts, _ := v.CountKeys()
	n := cmp.Or(counts.Missing.Count-counts.Stuck, s.Open()) // keys that are being copied count only in the note that says so
	keys := inflect(s.Keys, "The only key is", fmt.Sprintf("%d of %s %s", n, words.Plural(s.Keys, "key"), words.Are(n)))
	if v.OnlyUnreleased() { // the slot's settings ask for that, so it is no failure
		return []Problem{keysMissing.problem("", "").withSeverity(Warn).withText("%s not copied to all nodes before a release.", keys).
			addRemedy("Until then, applications can use such a key only on the nodes that have it.")}
	}

	p := keysMissing.problem("", "").withText("%s missing on some nodes.", keys).addRemedy("Applications on a node without a key fail when they need it.")

	unable := map[string]bool{} // nodes whose HSM cannot import a key that they lack
	closable := false           // some node could import a key that it lacks
	var doubt string            // the failed self-test because of which the first such key is no longer sent
	for _, g := range coverage.Groups(v.Coverage) {
		if k := *g.KeyCoverage; copyableGap(k) {
			closable = closable || v.closable(k)
			for node := range k.Nodes {
				if v.cannotTake(k, node) {
					unable[node] = true
				}
			}
			for _, node := range slices.Sorted(maps.Keys(k.Ways)) {
				doubt = cmp.Or(doubt, v.notSent(k, node))
			}
		}
	}

	why := fmt.Sprintf("ML-DSA keys are not copied to %s, where the HSM cannot take them. "+
		"Use an HSM with ML-DSA there, or leave ML-DSA out of the key types in the slot’s synchronization settings.", words.And(slices.Sorted(maps.Keys(unable))))
	if doubt != "" {
		ended := fmt.Sprintf(`Keys are no longer sent, because %s. Run "keyferry slots test" there for the cause, and to see which types of keys work.`, doubt)
		if len(unable) == 0 {
			why = ended
		} else {
			why += " " + ended
		}
	}

	switch {
	case len(unable) == 0 && doubt == "":
		return []Problem{p.addRemedy("%s", v.gapRemedy(false)).until(nextCopy, v.allCopying(copyableGap))}
	case closable && len(unable) == 0:
		return []Problem{p.addRemedy("%s The page of each other key shows how it is copied.", why)}
	case closable:
		return []Problem{p.addRemedy("%s But %s", v.gapRemedy(true), why)}
	}

	return []Problem{p.withSeverity(Warn).addRemedy("%s", why)}
}

// OnlyUnreleased reports whether each key that nodes lack waits for its release to all of them.
func (v *Situation) OnlyUnreleased() bool {
	awaited := map[slotKey][]string{}
	for _, w := range v.Waiting {
		for _, k := range w.Releases {
			id := slotKey{w.Slot, k.Key.Fingerprint}
			awaited[id] = append(awaited[id], k.Nodes...)
		}
	}

	return len(awaited) > 0 && !slices.ContainsFunc(v.Coverage, func(k coverage.KeyCoverage) bool {
		for node, p := range k.Nodes {
			if p.Gap() && k.Accepted == nil && !slices.Contains(awaited[slotKey{k.Slot, k.Key.Fingerprint}], node) {
				return true
			}
		}
		return false
	})
}

// cannotTake reports whether a node lacks a key that its HSM cannot import.
func (v *Situation) cannotTake(k coverage.KeyCoverage, node string) bool {
	return k.Nodes[node] == coverage.Missing && coverage.Unable(v.State, k.Slot, node, k.Key.Type)
}

// notSent returns the failed self-test for which a key is no longer sent to a node, or "".
func (v *Situation) notSent(k coverage.KeyCoverage, node string) string {
	if k.Ways[node] != coverage.WayBlocked || k.Nodes[node] != coverage.Missing || v.cannotTake(k, node) {
		return ""
	}
	return selftests.Doubt(v.State.Slots[k.Slot], k.Key.Type, k.Holders, node)
}

// closable reports whether one of the nodes that lack a key could import it.
func (v *Situation) closable(k coverage.KeyCoverage) bool {
	for node, p := range k.Nodes {
		if p.Gap() && !v.cannotTake(k, node) && v.notSent(k, node) == "" {
			return true
		}
	}
	return false
}

// gapRemedy says how keys get to the nodes that lack them and can import them. someUnable is false if all can.
func (v *Situation) gapRemedy(someUnable bool) string {
	undecided := v.undecided()
	var automatic, waiting, byFile bool
	for _, k := range v.Coverage {
		switch {
		case !copyableGap(k) || (someUnable && !v.closable(k)):
		case undecided[slotKey{k.Slot, k.Key.Fingerprint}] != nil:
			waiting = true
		case v.State.Slots[k.Slot].Sync.ByItself():
			automatic = true
		default:
			byFile = true
		}
	}

	switch {
	case !automatic && !waiting:
		return "Create a package and import it there."
	case !automatic && !byFile:
		return "They are copied after a crypto officer has released or restored them under Approvals."
	case !waiting && !byFile:
		return "They are copied automatically. If a key stays missing, its page shows why and what to do."
	}

	return "The page of each key shows whether it is copied automatically, after release or by package file."
}

// missingKeyCauses explains keysMissing only if each missing key has a conflict, waits for a decision, or fails to be imported.
func missingKeyCauses(c causeIndex, _ Problem) []problemKey {
	undecided := c.v.undecided()
	var lists [][]problemKey
	for _, k := range c.v.Coverage {
		switch kind := undecided[slotKey{k.Slot, k.Key.Fingerprint}]; {
		case !copyableGap(k):
		case len(k.Others) > 0:
			lists = append(lists, []problemKey{{keysConflict, "", k.Slot}})
		case kind != nil:
			lists = append(lists, []problemKey{{kind: kind}})
		case len(k.Failures) > 0:
			lists = append(lists, []problemKey{{kind: importFails}})
		default:
			return nil
		}
	}

	return c.forAll(lists)
}

// hidden reports whether test is true for some key on a node whose copy cannot be checked now, because the node is offline or its slot
// is closed. It skips accepted keys, and nodes that are not meant to get the key: those without the slot, those that wait for admission,
// and those that the slot's policy leaves out. This has nothing to do with the hiding of isolated slots.
func (v *Situation) hidden(test func(k coverage.KeyCoverage, node string) bool) bool {
	for _, k := range v.Coverage {
		if !k.Has(coverage.Unknown, coverage.SlotDown) {
			continue
		}
		for node, p := range k.Nodes {
			if p != coverage.Unknown && p != coverage.SlotDown {
				continue
			}
			slot := v.State.Slots[k.Slot]
			if seat, has := slot.Seats[node]; has && !seat.Waits && slot.Sync.Takes(node) && k.Accepted == nil && test(k, node) {
				return true
			}
		}
	}

	return false
}

// noHiddenGap reports whether the nodes that cannot be queried had all keys when they last listed them.
func noHiddenGap(v *Situation, _ Identity) bool {
	return !v.hidden(func(k coverage.KeyCoverage, node string) bool { return !slices.Contains(k.Holders, node) })
}

var keysIncomplete = define(Kind{Code: "keys_incomplete", severity: Bad, visible: noHiddenDifference,
	Says: "Keys lack their current names or certificates on some nodes."})

// incompleteProblems reports the keys that a node has without their current names or objects.
func (v *Situation) incompleteProblems() []Problem {
	p := keysIncomplete.problem("", "").addRemedy("Applications there may not find the key, or may use an outdated certificate.")
	if v.Summary.Incomplete == 0 {
		return nil
	}

	var keys []*coverage.KeyCoverage
	for i := range v.Coverage {
		if k := &v.Coverage[i]; v.StaysIncomplete(k) {
			keys = append(keys, k)
		}
	}

	switch n := len(keys); {
	case n > 1:
		return []Problem{p.withText("%s are incomplete on some nodes.", words.Plural(n, "key")).
			addRemedy("The page of each key shows what differs and what to do.").
			withLink(KeyFilter{Show: string(coverage.Incomplete)}.Path(paths.KeysByNode), "Show keys")}
	case n == 1:
		k := keys[0]
		nodes := slices.DeleteFunc(slices.Clone(k.Holders), func(node string) bool { return k.Nodes[node] != coverage.Incomplete })
		return []Problem{p.withText("The key %s is incomplete on %s.", KeyName(k.Key), words.And(nodes)).
			addRemedy("%s", words.Stopped(k.Reasons[nodes[0]])).withLink(paths.Key(k.Slot, k.Key.Fingerprint), "Show key")}
	}

	return []Problem{keysIncomplete.problem("", "").until(nextCopy, true).
		withText("The new names or certificates of %s are being copied to other nodes.", words.Plural(v.Summary.Incomplete, "key")).
		addRemedy("That usually takes a few seconds.").withLink(KeyFilter{Show: string(coverage.Incomplete)}.Path(paths.KeysByNode), "Show keys")}
}

// noHiddenDifference reports whether the nodes that cannot be queried had the same names and objects as the others.
func noHiddenDifference(v *Situation, _ Identity) bool {
	return !v.hidden(func(k coverage.KeyCoverage, node string) bool {
		held := v.State.Keys[k.Slot]
		own, has := held[node].List().Lookup(k.Key.Fingerprint)
		return has && slices.ContainsFunc(k.Holders, func(other string) bool {
			h := held[other].List().Get(k.Key.Fingerprint)
			return h.ID != own.ID || h.Label != own.Label || h.Stored != own.Stored || h.Certs != own.Certs
		})
	})
}

var importFails = define(Kind{Code: "import_fails", severity: Bad, visible: nodeLacksNothing,
	causes: orUpgrade(onSameNode(noMajority, moduleStopped, diskFull)),
	Says:   "Node {node} has repeatedly failed to import or update keys.",
	plural: "{nodes} have repeatedly failed to import or update keys.",
	remedy: "It tries again automatically, at least every half hour. Its jobs have the details."})

// importProblems reports the nodes that have repeatedly failed to import or update keys, each with its first error.
func (v *Situation) importProblems() (list []Problem) {
	failed := map[string][]coverage.KeyCoverage{}
	for _, k := range v.Coverage {
		for node := range k.Failures {
			failed[node] = append(failed[node], k)
		}
	}

	for _, node := range slices.Sorted(maps.Keys(failed)) {
		k := failed[node][0]
		more := ""
		if n := len(failed[node]) - 1; n > 0 {
			more = " and " + words.Plural(n, "more key")
		}
		list = append(list, importFails.problem(node, "").withLink(paths.Key(k.Slot, k.Key.Fingerprint), "Show key").
			withText("Node %s has repeatedly failed to import or update the key %s of slot %s%s: %s",
				node, KeyName(k.Key), k.Slot, more, words.Stopped(k.Failures[node])))
	}

	return list
}

// nodeLacksNothing reports whether the node is online, and all the keys that it should have can be checked now.
func nodeLacksNothing(v *Situation, id Identity) bool {
	return nodeOnline(v, id) && !v.hidden(func(_ coverage.KeyCoverage, node string) bool { return node == id.Node })
}
