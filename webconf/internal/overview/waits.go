package overview

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Wait is a task, other than a request for approval, that needs a user's action.
type Wait struct {
	Task   string
	Object string
	Detail string
	For    string // who can do it
	Path   string
	Mine   bool // the current user can do it
}

// Waits lists the tasks in the whole cluster, as shown to an actor.
func Waits(v *situation.Situation, actor model.Actor) (list []Wait) {
	may := func(p model.Permission, slot string) bool {
		return state.Authorize(v.State, actor, v.Node, p, slot) == nil
	}

	if v.State.Unfinished() && !v.State.IsRehearsal() { // a rehearsal ends when it is erased
		list = append(list, Wait{"Finish the restore", "Cluster " + v.State.Cluster.Name, "", "a security officer", paths.Checklist,
			may(model.MayManageBackups, model.AnySlot)})
	}

	list = append(list, custodianWaits(v, actor.Name)...)
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		var nodes situation.SomeNodes
		for _, g := range slots.PendingTokens(v.State, label) {
			if !g.Custodians { // custodianWaits lists the tokens that custodians must admit
				nodes = append(nodes, g.Node)
			}
		}
		if nodes != nil {
			list = append(list, Wait{"Admit " + nodes.String(), "Slot " + label, "", "a security officer",
				paths.Slot(label) + "#guests", may(model.MayManageCodes, label)})
		}
	}

	for _, w := range v.Waiting {
		add := func(task, do string, keys []keysync.WaitingKey) {
			if len(keys) > 0 {
				list = append(list, Wait{fmt.Sprintf(task, words.Plural(len(keys), "key")), "Slot " + w.Slot, "", "a crypto officer",
					"#" + KeysAnchor(do, w.Slot), may(model.MaySynchronize, w.Slot)})
			}
		}
		add("Keep or delete %s", "keep", w.Deletions)
		add("Release %s", "release", w.Releases)
		add("Restore or destroy %s", "restore", w.Removed)
	}

	return list
}

// KeysAnchor returns the HTML id of the keys of a slot that wait for one kind of decision. Labels can contain anything.
func KeysAnchor(do, slot string) string { return fmt.Sprintf("%s-%x", do, slot) }

// custodianWaits returns one Wait for each slot and purpose. Nodes do not say who has taken part, so all custodians see it.
func custodianWaits(v *situation.Situation, account string) (list []Wait) {
	type need struct{ slot, purpose string }
	var order []need
	nodes := map[need]situation.SomeNodes{}
	least := map[need]acts.ShareNeed{} // of the node that has the fewest shares so far
	for _, name := range v.Names() {
		for _, n := range v.NeedsOf(name) {
			seat := v.State.Slots[n.Slot].Seats[name]
			if n.Purpose == acts.ForOpening && n.Have == 0 && v.MeantClosed(n.Slot, seat.Mode, seat.State, seat.CodeFacts) {
				continue
			}
			at := need{n.Slot, n.Purpose}
			if nodes[at] == nil {
				order = append(order, at)
			}
			if nodes[at] == nil || n.Have < least[at].Have {
				least[at] = n
			}
			nodes[at] = append(nodes[at], name)
		}
	}

	for _, at := range order {
		n := least[at]
		w := Wait{Task: custodianTasks[n.Purpose], Object: "Slot " + n.Slot, Detail: "on " + slices.Compact(nodes[at]).String(),
			For: "its custodians", Path: paths.Activation}
		if w.Task == "" { // of a newer version
			w.Task = "Give your share"
		}
		if n.Threshold > 0 {
			w.Detail += fmt.Sprintf(", %d of %d custodians so far", n.Have, n.Threshold)
		}
		w.Mine = slices.ContainsFunc(v.State.Slots[n.Slot].Custody, func(p model.Split) bool {
			return slices.Contains(n.Splits, p.ID) && v.State.Holds(n.Slot, account, p) == nil
		})
		list = append(list, w)
	}

	return list
}

var custodianTasks = map[string]string{
	acts.ForOpening:   "Activate slot",
	acts.ForSwitching: "Set the shared authentication code",
	acts.ForReplacing: "Agree to other custodians",
	acts.ForLeaving:   "Agree to another mode",
}
