package fsm

import (
	"slices"
	"time"
)

// Policy says how many people have to approve an act of one kind before it is done.
type Policy struct {
	Act   string    `json:"act"`   // the kind of action, such as "node.remove"; see PolicyActs
	Needs int       `json:"needs"` // how many people must approve, in addition to the requester; at least 1
	Role  string    `json:"role"`  // the role that each of them must have
	Set   time.Time `json:"set"`   // when it was last changed
	By    string    `json:"by"`

	Version uint64 `json:"version"` // increases with each change; see replacing

	Signed bool `json:"signed,omitempty"` // approvals count only with the signature of the person's passkey

	Slot string `json:"slot,omitempty"` // the slot whose own policy it is, and whose own officers approve; empty for the cluster
}

// PolicyAct is a kind of act that a policy can be about. For a command the name is its kind, for an act on
// an HSM the one that BeginAct gives.
type PolicyAct struct {
	Act, Words string
}

// policyActs is the table of them, in the order in which people read it. What is not here is done without
// approval, so that opening a slot, and the way out of a disorder, never wait for somebody.
var policyActs = []PolicyAct{
	{slotCreate, "Create slot"},
	{seatAdmit, "Admit node to a slot"},
	{seatLevel, "Set security level of a token"},
	{slotPartition, "Set allowed purposes and accounts of a slot"},
	{syncBuild, "Create package"},
	{slotSync, "Change key synchronization of a slot"},
	{syncRelease, "Release keys"},
	{"keys.restore", "Restore removed keys on a node"},
	{backupRestore, "Restore keys from a backup"},
	{escrowRecover, "Recover key from escrow"},
	{exportOpen, "Open export of keys"},
	{certificateIssue, "Create certificate"},
	{certificateRevoke, "Revoke certificate"},
	{signingAdd, "Add client"},
	{keyRemoveHere, "Remove key from one node"},
	{keyDestroy, "Destroy key on every node"},
	{slotSetMode, "Change mode of a slot"},
	{"slot.change-code", "Change authentication code of a slot"},
	{"slot.rotate", "Replace generated code now"},
	{"slot.rotation", "Change schedule for replacing authentication codes"},
	{"node.protect", "Change protection of stored codes"},
	{seatRemove, "Remove slot from a node"},
	{"custody.put", "Set custodians of a slot"},
	{"custody.request", "Replace custodians or leave shared mode"},
	{"custody.remove", "Remove custodians of a slot"},
	{"trust.set", "Change trust between nodes"},
	{"invite.add", "Invite node"},
	{"node.remove", "Remove node"},
	{"node.identity", "Replace identity of a node"},
	{"owner.replace", "Replace owner of the cluster"},
	{"account.put", "Create, change or disable account"},
	{"account.reset", "Set temporary password"},
	{"account.remove", "Remove account"},
	{"factor.certificate", "Register certificate for an account"},
	{factorPasskey, "Add passkey to an account"},
	{"app.put", "Add or change application"},
	{"app.remove", "Remove application"},
	{recoveryCode, "Create or replace recovery code"},
	{backupCards, "Choose smart cards for backups"},
	{destinationSet, "Add, change or remove a destination for backups"},
	{recipientSet, "Add, change or remove a recipient of notifications"},
	{policySet, "Set or remove policy"},
}

const (
	policySet   = "policy.set" // also for removing one
	slotSetMode = "slot.set-mode"
	slotSync    = "slot.sync"
	slotCreate  = "slot.create"
	seatAdmit   = "seat.admit"
	seatLevel   = "seat.level"

	slotPartition = "slot.partition"

	syncBuild = "sync.build"

	factorPasskey = "factor.passkey"

	certificateIssue = "certificate.issue"

	keyRemoveHere = "key.remove-here"
	keyDestroy    = "key.destroy"
	syncRelease   = "sync.release"
	keysKeep      = "keys.keep"
	keyFollow     = "key.follow"

	keysRestore     = "keys.restore"
	backupRestore   = "backup.restore"
	slotChangeCode  = "slot.change-code"
	slotRotate      = "slot.rotate"
	custodyPut      = "custody.put"
	custodyRemove   = "custody.remove"
	accountPut      = "account.put"
	accountReset    = "account.reset"
	factorCertified = "factor.certificate"
	appPut          = "app.put"
	inviteAdd       = "invite.add"
	trustSet        = "trust.set"
)

// PolicyActs lists the kinds of acts that people can make a policy about.
func PolicyActs() []PolicyAct {
	return slices.Clone(policyActs)
}

// PlainAct returns the name by which people know an act that can have a policy. It returns any other act as it is.
func PlainAct(act string) string {
	for _, p := range policyActs {
		if p.Act == act {
			return p.Words
		}
	}
	return act
}

// maxNeeds bounds the people that an act waits for: more than that never come together in time.
const maxNeeds = 10

func checkPolicyAct(act string) error {
	if !slices.ContainsFunc(policyActs, func(p PolicyAct) bool { return p.Act == act }) {
		return Errorf(Invalid, "no policy can be about the action %q", clip(act))
	}
	return nil
}

// SetPolicy makes a policy, or changes one. To change one takes what it asks for itself, besides what
// the policy on policies asks for.
type SetPolicy struct {
	Act      string  `json:"act"`
	Needs    int     `json:"needs"`
	Role     string  `json:"role"`
	Replaces *uint64 `json:"replaces,omitempty"` // the version that its author saw
	Signed   bool    `json:"signed,omitempty"`
	Slot     string  `json:"slot,omitempty"` // empty: the policy is the cluster's
}

func (c *SetPolicy) Kind() string { return policySet }
func (c *SetPolicy) rules() rules { return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act)) }

// policyChange returns the effects of changing policies. That of a slot leaves the cluster's policy on the same act as it is.
func policyChange(label string, acts ...string) effects {
	if label != "" {
		return effects{is: []string{policySet}, ownPolicies: acts}
	}
	return effects{is: append([]string{policySet}, acts...)}
}
func (c *SetPolicy) describe() (string, string) {
	how := ""
	if c.Signed {
		how = ", signed with passkeys"
	}
	return describePolicy(c.Slot, c.Act, "needs "+plural(c.Needs, "approval")+" by "+c.Role+how)
}

func (c *SetPolicy) validate() error {
	return check(checkPolicyAct(c.Act), checkRange("the number of approvals", c.Needs, 1, maxNeeds), checkOneOf("role", c.Role, Approvers()...),
		checkSlotPolicy(c.Slot, c.Act, c.Role))
}

// allowed runs before policies are checked, so that nobody approves a policy that would then be refused. An author who has not seen
// the current policy is told that first.
func (c *SetPolicy) allowed(s *State, m Meta) error {
	if s.replays(policiesCheckedLate) {
		return nil
	}
	return check(s.unchanged(c), c.apply(s.scratchCopy(), m))
}

func (c *SetPolicy) apply(s *State, m Meta) error {
	p := Policy{Act: c.Act, Needs: c.Needs, Role: c.Role, Set: m.Time, By: m.Actor.String(), Version: s.Index, Signed: c.Signed, Slot: c.Slot}
	if c.Slot != "" {
		return s.putSlotPolicy(p, m)
	}
	others := s.approvers(p)
	if m.Actor.Kind == ByAccount {
		others = slices.DeleteFunc(others, func(name string) bool { return name == m.Actor.Name })
	}
	switch n, able := len(others), s.changeable(p); {
	case n < c.Needs && c.Signed:
		return refuse("too-few-passkeys", n, c.Role, c.Needs)
	case n < c.Needs:
		return refuse("too-few-approvers", legacyCount(n, plural(n, "account")), c.Role, c.Needs)
	case !able && c.Signed:
		return refuse("policy-for-ever-signed", c.Needs, c.Role)
	case !able:
		return refuse("policy-for-ever", legacyCount(c.Needs, plural(c.Needs, "approval")), c.Role)
	}
	if !s.isApproverRole(c.Role) {
		s.dropForeignCertificates(c.Role, m)
	}
	s.Policies = with(s.Policies, c.Act, p)
	return nil
}

// RemovePolicy ends a policy: its acts need no approval any more.
type RemovePolicy struct {
	Act      string  `json:"act"`
	Replaces *uint64 `json:"replaces,omitempty"` // the version that its author saw
	Slot     string  `json:"slot,omitempty"`     // empty: the policy is the cluster's
}

func (c *RemovePolicy) Kind() string               { return "policy.remove" }
func (c *RemovePolicy) rules() rules               { return scriptable(ofSlot(c.Slot), policyChange(c.Slot, c.Act)) }
func (c *RemovePolicy) describe() (string, string) { return describePolicy(c.Slot, c.Act, "") }

func (c *RemovePolicy) validate() error {
	return check(checkPolicyAct(c.Act), checkSlotPolicy(c.Slot, c.Act, CryptoOfficer))
}

func (c *RemovePolicy) apply(s *State, _ Meta) error {
	if _, ok := s.Policy(c.Slot, c.Act); !ok {
		return refuse("no-such-policy", c.Act)
	}
	if slot, own := s.Slots[c.Slot]; own {
		slot.Policies = orNil(without(slot.Policies, c.Act))
		s.Slots = with(s.Slots, c.Slot, slot)
		return nil
	}
	s.Policies = without(s.Policies, c.Act)
	return nil
}

// GuardsTravel tells whether a policy asks that people approve that keys travel. A new slot then begins by hand, since
// its keys would travel without that otherwise.
func (s *State) GuardsTravel() bool {
	return s.CoveredAct(slotSync) || s.CoveredAct(syncRelease) || s.CoveredAct(syncBuild)
}

// CoveredAct tells whether a policy is about an act on an HSM. Without a quorum nobody can approve, so such
// an act is not done then.
func (s *State) CoveredAct(act string) bool {
	_, ok := s.Policies[act]
	return ok
}
