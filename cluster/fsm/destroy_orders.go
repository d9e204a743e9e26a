package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// An order to destroy a key stays in the State, so that copies which appear later are destroyed too. This file records who decided each
// order, makes room when the list is full, and withdraws or forgets orders.

// orderDestruction stores destruction orders for keys of one slot. It drops the records that wait for a decision about these keys:
// acceptances, vanished keys, removals and releases.
func orderDestruction(s *state.State, ender model.Ender, orders ...model.Destruction) error {
	if err := makeRoomForOrders(s, len(orders), ender); err != nil {
		return err
	}

	slot := orders[0].Slot
	current := !s.Replays(earlier.DestructionsAnonymous)
	all := map[string]model.Destruction{}
	ended := map[string]bool{}
	maps.Copy(all, s.Destroyed)

	for _, d := range orders {
		fp := d.Key.Fingerprint
		if current {
			d.EndedBy = ender
			d.Nodes = model.OrNil(d.Nodes)
		}
		all[d.Name()] = d
		ended[fp] = true
		if _, accepted := s.Acceptance(slot, fp); accepted {
			forgetAccepted(s, state.AcceptedName(slot, fp))
		}
	}

	s.Destroyed = all
	// The certificate records of a key stay while its order may still be withdrawn.
	s.Certificates = s.Certificates.Without(func(r model.CertificateRecord) bool {
		return r.Slot == slot && ended[r.Key] && (!current || all[model.DestructionName(slot, r.Key)].Open() == 0)
	})

	whereabouts.ForgetVanished(s, slot, maps.Keys(ended))
	whereabouts.ForgetRemovals(s, slot, ended)
	return nil
}

// makeRoomForOrders forgets the oldest orders that may be forgotten, if n more would not fit. Only a person's orders can use the reserve
// at the end of the list: see WithoutReserve.
func makeRoomForOrders(s *state.State, n int, ender model.Ender) error {
	limit := model.MaxDestroyed
	spare := []model.Destruction(nil) // the orders that may be forgotten
	if !s.Replays(earlier.ListsLackReserve) {
		if !ender.Confirmed() {
			limit = state.WithoutReserve(limit)
		}
	}

	excess := len(s.Destroyed) + n - limit
	if excess <= 0 {
		return nil
	}
	if !s.Replays(earlier.OnlyFollowedOrdersPruned) {
		spare = slices.DeleteFunc(slices.Collect(maps.Values(s.Destroyed)), func(d model.Destruction) bool { return !s.SpareOrder(d) })
	}
	if len(spare) < excess {
		return model.Refuse("destroyed-full", len(s.Destroyed))
	}

	slices.SortFunc(spare, func(a, b model.Destruction) int {
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Name(), b.Name()))
	})
	s.Destroyed = maps.Clone(s.Destroyed)
	for _, d := range spare[:excess] {
		delete(s.Destroyed, d.Name())
	}
	return nil
}

// actDestroyHere is the act in which a node carries out orders.
const actDestroyHere = "key.destroy-here"

func applyWithdrawDestruction(c *commands.WithdrawDestruction, s *state.State) error {
	d, ordered := s.Destruction(c.Slot, c.Key)
	switch {
	case !ordered:
		return model.Refuse("not-ordered", model.Clip(c.Key), c.Slot)
	case !d.Untouched() || !s.ListsKey(c.Slot, c.Key):
		return model.Refuse("destruction-begun", model.Clip(c.Key), c.Slot)
	}

	// A node first records its act, and then checks the order again. So it either sees the withdrawal, or its act is found here.
	for _, id := range cow.SortedKeys(s.Acts) {
		act := s.Acts[id]
		if _, asked := d.Nodes[act.Node]; asked && act.Act == actDestroyHere && act.Object == "slot/"+c.Slot {
			return model.Refuse("destruction-running", act.Node, c.Slot)
		}
	}

	s.Destroyed = cow.Without(s.Destroyed, d.Name())
	whereabouts.KeepCopies(s, c.Slot, c.Key)
	return nil
}

func applyForgetDestroyed(c *commands.ForgetDestroyed, s *state.State) error {
	rest := maps.Clone(s.Destroyed)
	maps.DeleteFunc(rest, func(_ string, d model.Destruction) bool { return d.Time.Before(c.Before) && s.CarriedOut(d) })
	if len(rest) == len(s.Destroyed) {
		return model.Refuse("nothing-to-forget", c.Before.UTC().Format(time.RFC3339))
	}
	s.Destroyed = rest
	return nil
}
