package situation

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports keys that exist on one token only.

var keysAlone = define(Kind{Code: "keys_on_one_node", severity: Warn, visible: noHiddenGap, causes: aloneCauses,
	Says: "Keys exist on one node or token only."})

// AloneProblems reports the keys that would be lost with one node.
func (v *Situation) AloneProblems() []Problem {
	const scope = "Offline nodes and closed slots are not included."
	alone := v.alone()
	p := keysAlone.problem("", "")
	p = p.until(nextCopy, len(alone) > 0 && v.allCopying(copyableLast))
	switch len(alone) {
	case 0:
		return nil
	case 1:
		a := alone[0]
		return []Problem{p.withText("%s", a.Sentence()).addRemedy("%s %s %s", a.Named(), a.Remedy(), scope).withLink(a.Path(), "Show keys")}
	}

	all := AloneOnNode{}
	nodes := []string{}
	holder := "node"
	for _, a := range alone {
		all.Keys, all.backedUp, all.noSlot = append(all.Keys, a.Keys...), all.backedUp+a.backedUp, all.noSlot+a.noSlot
		nodes = append(nodes, fmt.Sprintf("%d on %s", len(a.Keys), a.where()))
		if len(a.Nodes) > 1 {
			holder = "token"
		}
	}

	if len(nodes) > maxNamed {
		nodes = append(nodes[:maxNamed], words.Plural(len(nodes)-maxNamed, "more node"))
	}
	return []Problem{p.withText("%s exist on one %s only: %s.", words.Plural(len(all.Keys), "key"), holder, words.And(nodes)).
		addRemedy("%s %s", all.Remedy(), scope).withLink(KeyFilter{Show: ShowAlone}.Path(paths.KeysByNode), "Show keys")}
}

// copyableLast reports whether a key has only one copy although it can be copied, and that is not accepted.
func copyableLast(k coverage.KeyCoverage) bool {
	return !k.Stays && k.Accepted == nil && !k.Leaves() && len(k.LastCopies()) > 0
}

// aloneCauses explains keysAlone by keysMissing, if each key with one copy is also missing on some node.
func aloneCauses(c causeIndex, _ Problem) []problemKey {
	for _, k := range c.v.Coverage {
		if copyableLast(k) && !k.Lacks() {
			return nil
		}
	}
	return []problemKey{{kind: keysMissing}}
}

// An AloneOnNode holds the keys that exist only on one node, or on one token that several nodes see.
type AloneOnNode struct {
	Nodes []string
	Keys  []string // names

	backedUp int // keys that a stored backup restores
	noSlot   int // keys whose slot no other node has

	alike bool // only equal serial numbers suggest that the nodes see one token
}

func (a AloneOnNode) where() string {
	if len(a.Nodes) > 1 {
		return "the token that " + words.And(a.Nodes) + " see"
	}
	return words.And(a.Nodes)
}

// Path returns the page of these keys.
func (a AloneOnNode) Path() string {
	return KeyFilter{Show: ShowAlone, Node: a.Nodes[0]}.Path(paths.KeysByNode)
}

// Sentence says how many keys have no second copy.
func (a AloneOnNode) Sentence() string {
	return fmt.Sprintf("%s %s only on %s.", words.Plural(len(a.Keys), "key"), inflect(len(a.Keys), "exists", "exist"), a.where())
}

// Remedy says what to do.
func (a AloneOnNode) Remedy() string {
	keys := inflect(len(a.Keys), "it", "them")
	remedy := fmt.Sprintf("Copy %s to a second node", keys)
	hsm := "that HSM"
	switch {
	case a.alike:
		remedy = fmt.Sprintf("These nodes report the same serial number, and nothing else tells their tokens apart. Copy %s to a node with another HSM", keys)
		hsm = "this one"
	case len(a.Nodes) > 1:
		remedy = fmt.Sprintf("As far as Keyferry can tell, that is one copy. Copy %s to a node with another HSM", keys)
		hsm = "this one"
	case a.noSlot > 0 && a.noSlot == len(a.Keys):
		remedy = fmt.Sprintf("Create the slot on a second node and copy %s there", keys)
	}

	if a.backedUp > 0 && a.backedUp == len(a.Keys) {
		return remedy + "."
	}
	return fmt.Sprintf("%s, or include %s in a backup of %s.", remedy, keys, hsm)
}

// Named returns a sentence that names the first keys.
func (a AloneOnNode) Named() string {
	const limit = 3
	if len(a.Keys) > limit+1 {
		return words.And(append(slices.Clone(a.Keys[:limit]), fmt.Sprintf("%d more", len(a.Keys)-limit))) + "."
	}
	return words.And(a.Keys) + "."
}

// alone lists the keys that are on a single token, by the nodes that see it.
func (v *Situation) alone() (list []AloneOnNode) {
	places := map[slotKey][]int{} // by key: the indexes of its entries in list
	for _, k := range v.Coverage {
		// StuckProblems reports a key that cannot be copied. An accepted key, or one that is being deleted, needs no second copy.
		if k.Stays || k.Accepted != nil || k.Leaves() {
			continue
		}

		for _, token := range k.LastCopies() {
			i := slices.IndexFunc(list, func(a AloneOnNode) bool { return slices.Equal(a.Nodes, token) })
			if i < 0 {
				i = len(list)
				list = append(list, AloneOnNode{Nodes: token, alike: k.LookalikeWords() != ""})
			}
			list[i].Keys = append(list[i].Keys, KeyName(k.Key))
			key := slotKey{k.Slot, k.Key.Fingerprint}
			places[key] = append(places[key], i)
			if len(v.State.Nodes) > 1 && len(v.State.Slots[k.Slot].Seats) == 1 {
				list[i].noSlot++
			}
		}
	}

	if len(list) == 0 {
		return nil
	}

	for _, k := range v.BackedUp().Keys {
		for _, i := range places[slotKey{k.Slot, k.Fingerprint}] {
			if k.Restorable() {
				list[i].backedUp++
			}
		}
	}

	slices.SortFunc(list, func(a, b AloneOnNode) int { return slices.Compare(a.Nodes, b.Nodes) })
	return list
}
