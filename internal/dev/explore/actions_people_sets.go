package explore

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// setOf returns the set two-person as the argument of "keyferry policies", for the cluster or for the slot of a target.
func setOf(t target) policy {
	if t.how == "slot" {
		return policy{Act: fsm.TwoPerson, Slot: t.slot}
	}
	return policy{Act: fsm.TwoPerson}
}

func policiesOfSet(t target) (list []policy) {
	slot := setOf(t).Slot
	for _, act := range fsm.PolicySets()[0].Acts(slot) {
		list = append(list, policy{Act: act, Slot: slot})
	}
	return list
}

func (w *world) hasSet(t target) bool {
	return !slices.ContainsFunc(policiesOfSet(t), func(p policy) bool { return !w.policies[p] })
}

func (w *world) adoptSet(t target) error {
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
	for _, p := range policiesOfSet(t) {
		w.policies[p] = true
	}
	w.policies[policy{Act: "node.remove"}] = true // also with the set of a slot
	return nil
}

func (w *world) leaveSet(t target) error {
	var escrow struct{ Keys []struct{} }
	if err := t.m.get("/escrow", &escrow); err != nil {
		return err
	}

	if _, err := w.change(t.m, "policy.leave-set", "", append([]string{"policies", "remove"}, setOf(t).args()...)...); err != nil {
		return err
	}

	for _, p := range policiesOfSet(t) {
		if p != (policy{Act: "escrow.recover"}) || len(escrow.Keys) == 0 { // without it, nobody could recover those keys
			delete(w.policies, p)
			w.weaken(p.Slot, "policy "+p.Act)
		}
	}
	return nil
}
