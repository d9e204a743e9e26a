package restore

import (
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/pubkey"
)

// A slotPlan says which tokens may open the keys of a slot in a drill.
type slotPlan struct {
	obstacle string // why the token of the slot cannot, so that the admin token stands in
	guarded  bool   // the admin token would protect the keys less
}

// planDrillTokens returns the plan of each slot. It refuses keys that this node would protect less than their original token did,
// even briefly, and key types that no HSM here is known to support: their failure would discredit a good backup.
// then returns the state in the backup.
func (rs *Restores) planDrillTokens(b backupKeys, then func() (*cluster.State, error)) (map[string]slotPlan, error) {
	module, from := rs.around.AdminModule(), b.file.Manifest.Node
	s, me := rs.h.State(), rs.h.Name()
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
		if plan.guarded = seat.Level > cluster.LevelSoftware && seat.Module != module; plan.guarded {
			lacks = "has no security level"
		}
		if here {
			before, err := then()
			if err != nil {
				return nil, err
			}
			plan.obstacle = rs.drillObstacle(b, slot, s, before)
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

// adminSupports reports whether the admin token can be expected to open keys of a type. For ML-DSA, a slot on its module must have passed
// the self-test.
func (rs *Restores) adminSupports(s *cluster.State, typ string) bool {
	if typ == pubkey.Ed25519 {
		admin, err := rs.around.Admin()
		return err != nil || !admin.Profile().NoEdwards // a closed one is reported when it is needed
	}
	me := rs.h.Name()
	for label, slot := range s.Slots {
		if slot.Seats[me].Module == rs.around.AdminModule() && coverage.CannotReceive(s, label, me, typ) == "" {
			return true
		}
	}
	return !pubkey.IsMLDSA(typ)
}

// drillObstacle returns why a slot's token cannot open keys in a drill, or "". A drill needs no approval, so it gives keys only to a token
// that was in the slot when the backup was created.
func (rs *Restores) drillObstacle(b backupKeys, slot string, now, then *cluster.State) string {
	seat := now.Slots[slot].Seats[rs.h.Name()]
	was, had := then.Slots[slot].Seats[rs.h.Name()]
	if !had || now.Cluster.ID != then.Cluster.ID || was.Module != seat.Module || was.Serial != seat.Serial || was.Waits || seat.Waits {
		return "the slot's token is newer than the backup or waits to take part: use a later backup"
	}
	if from := b.file.Manifest.Node; from != rs.h.Name() && !(now.Slots[slot].Takes(from) && now.Slots[slot].Takes(rs.h.Name())) {
		return "the slot does not copy keys from " + from + " to " + rs.h.Name() + ": run the drill on the node that created the backup"
	}
	token, err := rs.around.Slots.Token(slot)
	if err != nil {
		return "the slot is closed: activate the slot"
	}
	if opens := coverage.Schemes(seat.Opens); token.Profile().KeysStay || opens != nil && len(opens) == 0 {
		return "the slot's HSM does not unwrap keys: allow that on the HSM"
	}
	for _, p := range b.packages {
		if err := rs.checkDomain(p); err != nil && p.Head.Header.Slot == slot {
			return err.Error()
		}
	}
	return ""
}
