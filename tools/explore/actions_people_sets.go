package explore

import (
	"slices"
	"strings"
)

// setOf returns the set two-person as the argument of "keyferry policies", for the cluster or for the slot of a target.
func setOf(t target) policy {
	if t.how == "slot" {
		return policy{Act: "two-person", Slot: t.slot}
	}
	return policy{Act: "two-person"}
}

// policiesOfSet asks the node which policies belong to the set.
func policiesOfSet(t target) (list []policy, err error) {
	slot := setOf(t).Slot
	path := "/policy-sets"
	if slot != "" {
		path = "/slots/" + slot + path
	}

	var sets []struct{ Actions []string }
	if err := t.m.get(path, &sets); err != nil {
		return nil, err
	}
	for _, act := range sets[0].Actions {
		list = append(list, policy{Act: act, Slot: slot})
	}
	return list, nil
}

// offersSet reports whether the program lists the set of a target. A slot ends with its last token.
func (w *world) offersSet(t target) bool {
	return w.program.hasSets && (t.how != "slot" || len(w.seated(t.slot)) > 0)
}

// hasSet looks for a policy that no other action sets.
func (w *world) hasSet(t target) bool {
	return w.policies[policy{Act: "seat.admit", Slot: setOf(t).Slot}]
}

func (w *world) adoptSet(t target) error {
	policies, err := policiesOfSet(t)
	if err != nil {
		return err
	}

	if err := w.appoint(t.m, "bert", "security-officer", ""); err != nil {
		return err
	}
	if t.how == "slot" {
		for _, name := range team {
			if err := w.appoint(t.m, name, "crypto-officer", "="+strings.Join(slotNames, ",")); err != nil {
				return err
			}
		}
	}

	if _, err := w.change(t.m, "policy.adopt-set", "", append([]string{"policies", "set"}, setOf(t).args()...)...); err != nil {
		return err
	}
	for _, p := range policies {
		w.policies[p] = true
	}
	w.policies[policy{Act: "node.remove"}] = true // also with the set of a slot
	return nil
}

// anySlotHasSet asks the node whether a slot has a set of its own in force. The request fails for a slot that does not exist.
func anySlotHasSet(t target) bool {
	return slices.ContainsFunc(slotNames, func(slot string) bool {
		var sets []struct {
			InForce bool `json:"in_force"`
		}
		return t.m.get("/slots/"+slot+"/policy-sets", &sets) == nil && sets[0].InForce
	})
}

func (w *world) leaveSet(t target) error {
	policies, err := policiesOfSet(t)
	if err != nil {
		return err
	}

	var escrow struct{ Keys []struct{} }
	if err := t.m.get("/escrow", &escrow); err != nil {
		return err
	}

	stays := map[policy]bool{
		{Act: "escrow.recover"}: len(escrow.Keys) > 0, // without it, nobody could recover those keys
		{Act: "node.remove"}:    anySlotHasSet(t),
	}

	if _, err := w.change(t.m, "policy.leave-set", "", append([]string{"policies", "remove"}, setOf(t).args()...)...); err != nil {
		return err
	}

	for _, p := range policies {
		if !stays[p] {
			delete(w.policies, p)
			w.weaken(p.Slot, "policy "+p.Act)
		}
	}
	return nil
}
