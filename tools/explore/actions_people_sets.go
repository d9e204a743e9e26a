package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// setOf returns the set two-person as the argument of "keyferry policies", for the cluster or for the slot of a target.
func setOf(t world.Target) world.Policy {
	if t.How == "slot" {
		return world.Policy{Act: "two-person", Slot: t.Slot}
	}
	return world.Policy{Act: "two-person"}
}

// policiesOfSet asks the node which policies belong to the set.
func policiesOfSet(t world.Target) (list []world.Policy, err error) {
	slot := setOf(t).Slot
	path := "/policy-sets"
	if slot != "" {
		path = "/slots/" + slot + path
	}

	var sets []struct{ Actions []string }
	if err := t.M.Get(path, &sets); err != nil {
		return nil, err
	}
	for _, act := range sets[0].Actions {
		list = append(list, world.Policy{Act: act, Slot: slot})
	}
	return list, nil
}

// offersSet reports whether the program lists the set of a target. A slot ends with its last token.
func offersSet(w *world.World, t world.Target) bool {
	return t.How != "slot" || len(w.Seated(t.Slot)) > 0
}

// hasSet looks for a policy that no other action sets.
func hasSet(w *world.World, t world.Target) bool {
	return w.Policies[world.Policy{Act: "seat.admit", Slot: setOf(t).Slot}]
}

func adoptSet(w *world.World, t world.Target) error {
	policies, err := policiesOfSet(t)
	if err != nil {
		return err
	}

	if err := appoint(w, t.M, "bert", "security-officer", ""); err != nil {
		return err
	}
	if t.How == "slot" {
		for _, name := range world.Team {
			if err := appoint(w, t.M, name, "crypto-officer", "="+strings.Join(world.SlotNames, ",")); err != nil {
				return err
			}
		}
	}

	if _, err := w.Change(t.M, "policy.adopt-set", "", append([]string{"policies", "set"}, setOf(t).Args()...)...); err != nil {
		return err
	}
	for _, p := range policies {
		w.Policies[p] = true
	}
	w.Policies[world.Policy{Act: "node.remove"}] = true // also with the set of a slot
	return nil
}

// anySlotHasSet asks the node whether a slot has a set of its own in force. The request fails for a slot that does not exist.
func anySlotHasSet(t world.Target) bool {
	return slices.ContainsFunc(world.SlotNames, func(slot string) bool {
		var sets []struct {
			InForce bool `json:"in_force"`
		}
		return t.M.Get("/slots/"+slot+"/policy-sets", &sets) == nil && sets[0].InForce
	})
}

func leaveSet(w *world.World, t world.Target) error {
	policies, err := policiesOfSet(t)
	if err != nil {
		return err
	}

	var escrow struct{ Keys []struct{} }
	if err := t.M.Get("/escrow", &escrow); err != nil {
		return err
	}

	stays := map[world.Policy]bool{
		{Act: "escrow.recover"}: len(escrow.Keys) > 0, // without it, nobody could recover those keys
		{Act: "node.remove"}:    anySlotHasSet(t),
	}

	if _, err := w.Change(t.M, "policy.leave-set", "", append([]string{"policies", "remove"}, setOf(t).Args()...)...); err != nil {
		return err
	}

	for _, p := range policies {
		if !stays[p] {
			delete(w.Policies, p)
			w.Weaken(p.Slot, "policy "+p.Act)
		}
	}
	return nil
}
