package fsm

import (
	"slices"
	"strings"
)

// A set of policies is a list of acts, each of which needs one approval. The State does not record which set was chosen: a set is in
// force exactly while all of its acts have a policy. The commands carry their acts, so a later version can add an act to a set without
// changing what an earlier log entry has done.

// Names of the sets of policies.
const (
	TwoPerson    = "two-person"
	TwoPersonAll = "two-person-all"
)

const (
	policyAdoptSet = "policy.adopt-set"
	policyLeaveSet = "policy.leave-set"
)

// A PolicySet is a choice of policies that are set together.
type PolicySet struct {
	Name, Title string
	acts        []string
}

// policySets has the sets. Each includes those before it.
var policySets = []PolicySet{
	{TwoPerson, "Two people for everything that gives away or destroys a key", keyActs},
	{TwoPersonAll, "Two people for every action that can have a policy", allPolicyActs()},
}

// keyActs are the acts that give away or destroy a key, or that would let one person approve their own request for that.
// TestEveryActIsInTheSet has the reason for each act that is not here.
var keyActs = []string{
	slotCreate, seatAdmit, seatLevel, slotPartition, syncBuild, slotSync, syncRelease, keysRestore, backupRestore, escrowRecover, exportOpen,
	signingAdd, keyRemoveHere, keyDestroy, slotSetMode, slotChangeCode, "node.protect", seatRemove, custodyPut, "custody.request", custodyRemove,
	trustSet, inviteAdd, "node.remove", "node.identity", "owner.replace", accountPut, accountReset, "account.remove", appPut,
	recoveryCode, backupCards, policySet,
}

func allPolicyActs() (acts []string) {
	for _, p := range policyActs {
		acts = append(acts, p.Act)
	}
	return acts
}

// PolicySets lists the sets of policies. Each includes those before it.
func PolicySets() []PolicySet { return slices.Clone(policySets) }

// PolicySetNamed returns the set with a name. The error names the sets that exist.
func PolicySetNamed(name string) (PolicySet, error) {
	var names []string
	for _, set := range policySets {
		if set.Name == name {
			return set, nil
		}
		names = append(names, set.Name)
	}
	return PolicySet{}, Errorf(NotFound, "there is no set of policies %q: choose %s", clip(name), strings.Join(names, " or "))
}

// Acts returns the acts of the set for a slot, or for the cluster if the label is empty.
func (set PolicySet) Acts(label string) []string {
	return slices.DeleteFunc(slices.Clone(set.acts), func(act string) bool { return label != "" && !slices.Contains(slotActs, act) })
}

// Lacks returns the acts of the set that have no policy. Every policy needs at least a second person, so any will do.
func (set PolicySet) Lacks(s *State, label string) []string {
	return slices.DeleteFunc(set.Acts(label), func(act string) bool {
		_, covered := s.Policy(label, act)
		return covered
	})
}

// Adopt returns the command that puts the set in force.
func (set PolicySet) Adopt(label string) *AdoptPolicySet {
	return &AdoptPolicySet{PolicySetChange{Set: set.Name, Slot: label, Acts: set.Acts(label)}}
}

// Leave returns the command that ends the set, and any larger one that is in force. A smaller set stays. So do policies that differ from
// those of a set, the one without which no key could be recovered from escrow, and the one on which the set of a slot depends.
// The command has no acts if nothing is to be removed.
func (set PolicySet) Leave(s *State, label string) *LeavePolicySet {
	at := slices.IndexFunc(policySets, func(other PolicySet) bool { return other.Name == set.Name })
	acts := set.Acts(label)
	for _, larger := range policySets[at+1:] {
		if len(larger.Lacks(s, label)) == 0 {
			acts = larger.Acts(label)
		}
	}

	acts = slices.DeleteFunc(acts, func(act string) bool {
		p, _ := s.Policy(label, act)
		inSmaller := at > 0 && slices.Contains(policySets[at-1].acts, act)
		return !AsInSets(p) || inSmaller || s.outlastsSet(label, act)
	})
	return &LeavePolicySet{PolicySetChange{Set: set.Name, Slot: label, Acts: acts}}
}

// outlastsSet reports whether a policy has to stay when its set ends, because a key in escrow or the set of a slot depends on it.
func (s *State) outlastsSet(label, act string) bool {
	opensEscrow := act == escrowRecover && len(s.Whole().Escrow.Keys) > 0
	guardsSlot := act == "node.remove" && len(SlotsUnderSet(s.Whole())) > 0
	return label == "" && (opensEscrow || guardsSlot)
}

// SlotsUnderSet returns the labels of the slots that have a set of their own in force, in order.
func SlotsUnderSet(s *State) []string {
	return slices.DeleteFunc(sorted(s.Slots), func(label string) bool { return len(policySets[0].Lacks(s, label)) > 0 })
}

// SetGap returns why one person could get around the set of a slot by way of policies that are not the slot's, or nil.
func SetGap(s *State, label string) error {
	if !GuardsNodes(s) {
		return Errorf(Conflict, "one security officer can declare a node stolen, which takes its token from the slot: "+
			"give the cluster a policy on removing nodes")
	}
	return s.checkSetEscrow(label)
}

// policyOfSets returns the policy that a set gives to an act: one approval by a security officer, or by one of the slot's own officers.
func policyOfSets(label, act string) Policy {
	if label != "" {
		return Policy{Act: act, Needs: 1, Role: CryptoOfficer, Slot: label}
	}
	return Policy{Act: act, Needs: 1, Role: SecurityOfficer}
}

// AsInSets reports whether a policy requires exactly what those of a set require.
func AsInSets(p Policy) bool {
	usual := policyOfSets(p.Slot, p.Act)
	return p.Needs == usual.Needs && p.Role == usual.Role && !p.Signed
}

// SetApprovers returns the accounts that could approve under a set now, and those that could once their temporary password is changed.
func SetApprovers(s *State, label string) (ready, waiting []string) {
	p := policyOfSets(label, "")
	then := *s
	for name, a := range s.Accounts {
		if a.MustChange {
			a.MustChange = false
			then.Accounts = with(then.Accounts, name, a)
		}
	}

	ready = s.approvers(p)
	return ready, slices.DeleteFunc(then.approvers(p), func(name string) bool { return slices.Contains(ready, name) })
}

// CheckPolicySet returns why a set could not keep its promise in a slot, or in the cluster if the label is empty.
func CheckPolicySet(s *State, label string) error {
	if label != "" && !GuardsNodes(s) {
		return check(s.checkSetApprovers(label), s.checkSetApprovers(""), s.checkSetEscrow(label))
	}
	return check(s.checkSetApprovers(label), s.checkSetEscrow(label))
}

// GuardsNodes reports whether removing a node needs approval. The set of a slot depends on that: a node that is declared stolen leaves
// with its tokens, and does not wait for the officers of their slots.
func GuardsNodes(s *State) bool { return s.CoveredAct("node.remove") }

// checkSetEscrow refuses a set for a slot whose keys are in escrow, while one person could take the master escrow key that opens them.
func (s *State) checkSetEscrow(label string) error {
	for _, fp := range sorted(s.Escrow.Keys) {
		e := s.Escrow.Keys[fp]
		vault := s.Escrow.Masters[e.Master].Slot
		if label == "" || e.Slot != label || vault == label {
			continue
		}

		if slices.ContainsFunc(keyActs, func(act string) bool { return slices.Contains(slotActs, act) && !s.Covers(vault, act) }) {
			return refuse("set-needs-escrow-slot", label, vault)
		}
	}
	return nil
}

// checkSetApprovers refuses a set for which there are too few people. It takes two approvers, because either may be the requester.
func (s *State) checkSetApprovers(label string) error {
	ready, waiting := SetApprovers(s, label)
	all := slices.Concat(ready, waiting)
	switch {
	case len(ready) >= 2:
		return nil
	case len(all) >= 2:
		return refuse("set-awaits-password", len(waiting), joinClipped(waiting))
	case label != "":
		return refuse("set-lacks-slot-officer", len(all), joinClipped(all), label)
	}
	return refuse("set-lacks-officer", len(all), joinClipped(all))
}

// A PolicySetChange names the policies that a command about a set adds or removes.
type PolicySetChange struct {
	Set  string   `json:"set"`
	Slot string   `json:"slot,omitempty"` // empty: the policies are the cluster's
	Acts []string `json:"acts"`
}

func (c *PolicySetChange) validate() error {
	if _, err := PolicySetNamed(c.Set); err != nil {
		return err
	}
	return check(checkRange("the number of policies", len(c.Acts), 1, len(policyActs)), checkEach(c.Acts, func(act string) error {
		return check(checkPolicyAct(act), checkSlotPolicy(c.Slot, act, CryptoOfficer))
	}))
}

// describeAs returns the object of the command, and a detail that ends with what happens to the acts.
func (c *PolicySetChange) describeAs(effect string) (string, string) {
	detail := plural(len(c.Acts), "action") + " " + effect
	if c.Slot != "" {
		return "slot/" + c.Slot, "its own set " + c.Set + ": " + detail
	}
	return "policy/" + c.Set, detail
}

// AdoptPolicySet gives each act of a set a policy, unless it has one. It never changes a policy, so it cannot weaken any.
// For a slot, it also gives the cluster a policy on removing nodes: see GuardsNodes.
type AdoptPolicySet struct{ PolicySetChange }

func (c *AdoptPolicySet) Kind() string               { return policyAdoptSet }
func (c *AdoptPolicySet) describe() (string, string) { return c.describeAs("with a policy") }

func (c *AdoptPolicySet) rules() rules {
	return scriptable(ofSlot(c.Slot), effects{is: []string{policySet}})
}

func (c *AdoptPolicySet) validate() error {
	if set, err := PolicySetNamed(c.Set); err == nil && !slices.Equal(c.Acts, set.Acts(c.Slot)) {
		return Errorf(Invalid, "these are not the actions of the set %s", c.Set)
	}
	return c.PolicySetChange.validate()
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *AdoptPolicySet) allowed(s *State, _ Meta) error {
	if c.Slot != "" {
		if _, err := s.slot(c.Slot); err != nil {
			return err
		}
	}
	return CheckPolicySet(s, c.Slot)
}

func (c *AdoptPolicySet) apply(s *State, m Meta) error {
	for _, act := range c.Acts {
		if err := s.ensurePolicy(c.Slot, act, m); err != nil {
			return err
		}
	}
	return s.ensurePolicy("", "node.remove", m)
}

// ensurePolicy gives an act the policy of a set, unless it has one.
func (s *State) ensurePolicy(label, act string, m Meta) error {
	if _, covered := s.Policy(label, act); covered {
		return nil
	}
	p := policyOfSets(label, act)
	return (&SetPolicy{Act: act, Needs: p.Needs, Role: p.Role, Slot: label}).apply(s, m)
}

// LeavePolicySet removes policies of a set. That needs the approvals of each of them.
type LeavePolicySet struct{ PolicySetChange }

func (c *LeavePolicySet) Kind() string               { return policyLeaveSet }
func (c *LeavePolicySet) describe() (string, string) { return c.describeAs("without a policy") }

func (c *LeavePolicySet) rules() rules {
	return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Acts...))
}

// allowed refuses the command if one of its policies was changed or removed while it waited. A stricter one must not end unnoticed.
// Nor must one that has become necessary in that time.
func (c *LeavePolicySet) allowed(s *State, _ Meta) error {
	for _, act := range c.Acts {
		if p, _ := s.Policy(c.Slot, act); !AsInSets(p) {
			return refuse("set-changed", act)
		}
		if s.outlastsSet(c.Slot, act) {
			return refuse("set-policy-needed", act)
		}
	}
	return nil
}

func (c *LeavePolicySet) apply(s *State, m Meta) error {
	for _, act := range c.Acts {
		if err := (&RemovePolicy{Act: act, Slot: c.Slot}).apply(s, m); err != nil {
			return err
		}
	}
	return nil
}
