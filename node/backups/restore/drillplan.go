// This file decides which token tests the keys of each slot in a drill: the slot's own token if possible, or else the admin token.

package restore

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A slotPlan says which tokens may open the keys of a slot in a drill.
type slotPlan struct {
	obstacle string // why the slot's token cannot open the keys, so that the admin token stands in
	guarded  bool   // the admin token would protect the keys less
}

// planDrillTokens returns the plan of each slot. It refuses keys that this node would protect less than their original token did, even
// briefly. It also refuses key types that no HSM here is known to support, because their failure would discredit a good backup. The
// function then returns the state in the backup.
func (rs *Restores) planDrillTokens(caller callers.Caller, b backupKeys, then func() (*state.State, error)) (map[string]slotPlan, error) {
	module := rs.deps.AdminModule()
	from := b.file.Manifest.Node
	s := rs.h.State()
	me := rs.h.Name()

	plans := map[string]slotPlan{}
	for slot, level := range b.levels {
		if err := s.CheckRestore(slot, from, level, me); err != nil {
			return nil, acts.Refuse("%w. Run the drill on a node whose token has that level, or name other slots", err)
		}

		seat, here := s.Slots[slot].Seats[me]
		types := b.types(slot)
		var lacks string // what is wrong with the admin token for these keys
		if i := slices.IndexFunc(types, func(typ string) bool { return !rs.adminSupports(s, typ) }); i >= 0 {
			if !here || seat.Module == module || slices.ContainsFunc(types, func(typ string) bool { return coverage.CannotReceive(s, slot, me, typ) != "" }) {
				return nil, acts.Refuse("slot %q has %s keys, and no HSM that could test them on %s is known to have that type. %s", slot, types[i], me, drillElsewhere)
			}
			lacks = "may not have " + types[i]
		}

		plan := slotPlan{obstacle: me + " has no token in the slot: run the drill on a node that has one"}
		if plan.guarded = seat.Level > model.LevelSoftware && seat.Module != module; plan.guarded {
			lacks = "has no security level"
		}

		if here {
			before, err := then()
			if err != nil {
				return nil, err
			}
			plan.obstacle = notAlone // a drill asks for no approval, so it must not do what would need one
			if (sameToken(slot, me, s, before) && (from == me || lacks != "")) || rs.mayBring(caller, b, slot, purposes{s, then}) {
				plan.obstacle = rs.drillObstacle(b, slot)
			}
		}

		if k, needed := b.under[slot]; needed && plan.obstacle != "" {
			return nil, acts.Refuse("only %s can test the keys of slot %q, and %s. Or name other slots", coverage.DeviceWith(k), slot, plan.obstacle)
		}
		if lacks != "" && plan.obstacle != "" {
			return nil, acts.Refuse("the keys of slot %q would be opened by the module %s, which %s, because %s. "+
				"Or run the drill on another node, or name other slots", slot, module, lacks, plan.obstacle)
		}
		plans[slot] = plan
	}

	return plans, nil
}

const drillElsewhere = "Run the drill on a node that has these keys, or name other slots"

// types returns the types of the keys that the backup has of a slot.
func (b backupKeys) types(slot string) (list []string) {
	for _, p := range b.packages {
		for _, k := range p.Content.Keys {
			if p.Head.Header.Slot == slot && !slices.Contains(list, k.Type) {
				list = append(list, k.Type)
			}
		}
	}
	return list
}

// adminSupports reports whether the admin token can be expected to open keys of a type. For ML-DSA, a slot on the admin token's module
// must have passed the self-test.
func (rs *Restores) adminSupports(s *state.State, typ string) bool {
	if typ == pubkey.Ed25519 {
		admin, err := rs.deps.Admin()
		return err != nil || !admin.Profile().NoEdwards // a closed admin token is reported later, when it is needed
	}
	me := rs.h.Name()
	for label, slot := range s.Slots {
		if slot.Seats[me].Module == rs.deps.AdminModule() && coverage.CannotReceive(s, label, me, typ) == "" {
			return true
		}
	}
	return !pubkey.IsMLDSA(typ)
}

// sameToken reports whether a node's token took part in a slot when a backup was created, and still does.
func sameToken(slot, node string, now, then *state.State) bool {
	seat := now.Slots[slot].Seats[node]
	was, had := then.Slots[slot].Seats[node]
	return had && now.Cluster.ID == then.Cluster.ID && was.Module == seat.Module && was.Serial == seat.Serial && !was.Waits && !seat.Waits
}

// mayBring reports whether each key of a slot is on its token already, or the actor could restore it there without approval.
func (rs *Restores) mayBring(caller callers.Caller, b backupKeys, slot string, uses purposes) bool {
	s := uses.now
	me := rs.h.Name()
	if b.file.Manifest.Cluster.ID != s.Cluster.ID || s.Slots[slot].Seats[me].Waits {
		return false
	}

	for _, p := range b.packages {
		if p.Head.Header.Slot != slot {
			continue
		}
		absent := Slot{Slot: slot}
		for _, k := range p.Content.Keys {
			if !s.Keys[slot][me].List().Has(k.Fingerprint()) {
				absent.Keys = append(absent.Keys, Key{Key: coverage.KeyName{Fingerprint: k.Fingerprint()}})
			}
		}
		if len(absent.Keys) > 0 && (uses.add(absent, p) != nil || !rs.restoresAlone(caller, absent)) {
			return false
		}
	}

	return true
}

// restoresAlone reports whether the actor could restore these keys to their slot without anybody's approval.
func (rs *Restores) restoresAlone(caller callers.Caller, slot Slot) bool {
	var prints []string
	wanted := map[slotKey]Key{}
	for _, k := range slot.Keys {
		prints = append(prints, k.Key.Fingerprint)
		wanted[slotKey{slot.Slot, k.Key.Fingerprint}] = k
	}
	s := rs.h.State()
	act := rs.restoreAct(caller, Opened{}, slot.Slot, prints, wanted)
	act.ID = model.NewID()
	return rs.mayRestore(caller.Actor, []string{slot.Slot}) == nil && rules.CheckUses(s, act, caller.Actor) == nil &&
		!fsm.NeedsApproval(s, act, caller.Actor, rs.h.Name(), rs.h.Now())
}

const notAlone = "its token does not have these keys, and restoring them there needs an approval, a confirmation or another role: " +
	"use a backup of this token, or run the drill on a node that has the keys"

// drillObstacle returns why a slot's token cannot open keys now, or "".
func (rs *Restores) drillObstacle(b backupKeys, slot string) string {
	seat := rs.h.State().Slots[slot].Seats[rs.h.Name()]
	token, err := rs.deps.Slots.Token(slot)
	if err != nil {
		return "the slot is closed: activate the slot"
	}
	if opens := coverage.Schemes(seat.Opens); b.under[slot].ID == "" && (token.Profile().KeysStay || (opens != nil && len(opens) == 0)) {
		return "the slot's HSM does not unwrap keys: allow that on the HSM"
	}

	for _, p := range b.packages {
		if err := rs.checkDomain(p); err != nil && p.Head.Header.Slot == slot {
			return err.Error()
		}
	}
	return ""
}
