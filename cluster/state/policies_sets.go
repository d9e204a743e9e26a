package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A set of policies is a list of acts, each of which needs one approval. The State does not record which set was chosen: a set is in
// force exactly while all of its acts have a policy. The commands carry their acts, so a later version can add an act to a set without
// changing what an earlier log entry has done.

// MissingPolicies returns the acts of the set that have no policy. Every policy needs at least a second person, so any will do.
func MissingPolicies(set model.PolicySet, s *State, label string) []string {
	return slices.DeleteFunc(set.Acts(label), func(act string) bool {
		_, covered := s.Policy(label, act)
		return covered
	})
}

// SetIsSigned reports whether each act of the set has a policy that requires passkeys.
func SetIsSigned(set model.PolicySet, s *State, label string) bool {
	return !slices.ContainsFunc(set.Acts(label), func(act string) bool {
		p, _ := s.Policy(label, act)
		return !p.Signed
	})
}

// LeaveSet returns the command that ends the set, and any larger one that is in force. A smaller set stays. So do policies that differ from
// those of a set, the one without which no key could be recovered from escrow, and the one on which the set of a slot depends.
// The command has no acts if nothing is to be removed.
func LeaveSet(set model.PolicySet, s *State, label string) *commands.LeavePolicySet {
	at := slices.IndexFunc(model.PolicySetTable, func(other model.PolicySet) bool { return other.Name == set.Name })
	acts := set.Acts(label)
	for _, larger := range model.PolicySetTable[at+1:] {
		if len(MissingPolicies(larger, s, label)) == 0 {
			acts = larger.Acts(label)
		}
	}

	signed := SetIsSigned(set, s, label)
	acts = slices.DeleteFunc(acts, func(act string) bool {
		p, _ := s.Policy(label, act)
		inSmaller := at > 0 && slices.Contains(model.PolicySetTable[at-1].AllActs, act)
		return !model.AsInSets(p, signed) || inSmaller || s.OutlastsSet(label, act)
	})
	return &commands.LeavePolicySet{PolicySetChange: model.PolicySetChange{Set: set.Name, Slot: label, Acts: acts, Signed: signed}}
}

// OutlastsSet reports whether a policy has to stay when its set ends, because a key in escrow or the set of a slot depends on it.
func (s *State) OutlastsSet(label, act string) bool {
	opensEscrow := act == model.ActEscrowRecover && len(s.Whole().Escrow.Keys) > 0
	guardsSlot := act == "node.remove" && len(SlotsUnderSet(s.Whole())) > 0
	return label == "" && (opensEscrow || guardsSlot)
}

// SlotsUnderSet returns the labels of the slots that have a set of their own in force, in order.
func SlotsUnderSet(s *State) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Slots), func(label string) bool { return len(MissingPolicies(model.PolicySetTable[0], s, label)) > 0 })
}

// SetGap returns why one person could get around the set of a slot by way of policies that are not the slot's, or nil.
func SetGap(s *State, label string) error {
	if !GuardsNodes(s) {
		return model.Errorf(model.Conflict, "one security officer can declare a node stolen, which takes its token from the slot: "+
			"give the cluster a policy on removing nodes")
	}
	return nil
}

// SetApprovers returns the accounts that could approve under a set now, and those that could once their temporary password is changed.
func SetApprovers(s *State, label string) (ready, waiting []string) {
	p := model.PolicyOfSets(label, "")
	then := *s
	for name, a := range s.Accounts {
		if a.MustChange {
			a.MustChange = false
			then.Accounts = cow.With(then.Accounts, name, a)
		}
	}

	ready = s.Approvers(p)
	return ready, slices.DeleteFunc(then.Approvers(p), func(name string) bool { return slices.Contains(ready, name) })
}

// CheckPolicySet returns why a set could not keep its promise in a slot, or in the cluster if the label is empty.
func CheckPolicySet(s *State, label string) error {
	if label != "" && !GuardsNodes(s) {
		return model.Check(s.checkSetApprovers(label), s.checkSetApprovers(""), s.legacySetRefusal(label))
	}
	return model.Check(s.checkSetApprovers(label), s.legacySetRefusal(label))
}

// GuardsNodes reports whether removing a node needs approval. The set of a slot depends on that: a node that is declared stolen leaves
// with its tokens, and does not wait for the officers of their slots.
func GuardsNodes(s *State) bool { return s.CoveredAct("node.remove") }

// checkSetApprovers refuses a set for which there are too few people. It takes two approvers, because either may be the requester.
func (s *State) checkSetApprovers(label string) error {
	ready, waiting := SetApprovers(s, label)
	all := slices.Concat(ready, waiting)
	switch {
	case len(ready) >= 2:
		return nil
	case len(all) >= 2:
		return model.Refuse("set-awaits-password", len(waiting), JoinClipped(waiting))
	case label != "":
		return model.Refuse("set-lacks-slot-officer", len(all), JoinClipped(all), label)
	}
	return model.Refuse("set-lacks-officer", len(all), JoinClipped(all))
}
