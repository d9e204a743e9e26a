package model

import (
	"slices"
	"strings"
)

// Names of the sets of policies.
const (
	TwoPerson    = "two-person"
	TwoPersonAll = "two-person-all"
)

// A PolicySet is a choice of policies that are set together.
type PolicySet struct {
	Name, Title string
	AllActs     []string
}

// PolicySetTable has the sets. Each includes those before it.
var PolicySetTable = []PolicySet{
	{TwoPerson, "Two people for everything that gives away or destroys a key", KeyActs},
	{TwoPersonAll, "Two people for every action that can have a policy", AllPolicyActs()},
}

// KeyActs are the acts that give away or destroy a key, or that would let one person approve their own request for that.
// TestEveryActIsInTheSet has the reason for each act that is not here.
var KeyActs = []string{
	ActSlotCreate, ActSeatAdmit, ActSeatLevel, ActSlotSettings,
	ActSyncBuild, ActSlotSync, ActSyncRelease, ActKeysRestore, ActBackupRestore, ActEscrowRecover, ActExportOpen,
	ActSigningAdd, ActKeyRemoveHere, ActKeyDestroy,
	ActSlotSetMode, ActSlotChangeCode, "node.protect", ActSeatRemove, ActCustodyPut, "custody.request", ActCustodyRemove,
	ActTrustSet, ActInviteAdd, "node.remove", "node.identity", "owner.replace",
	ActAccountPut, ActAccountReset, "account.remove", ActAppPut,
	ActRecoveryCode, ActBackupCards, ActPolicySet,
}

// PolicySets lists the sets of policies. Each includes those before it.
func PolicySets() []PolicySet { return slices.Clone(PolicySetTable) }

// PolicySetNamed returns the set with a name. The error names the sets that exist.
func PolicySetNamed(name string) (PolicySet, error) {
	var names []string
	for _, set := range PolicySetTable {
		if set.Name == name {
			return set, nil
		}
		names = append(names, set.Name)
	}
	return PolicySet{}, Errorf(NotFound, "there is no set of policies %q: choose %s", Clip(name), strings.Join(names, " or "))
}

// Acts returns the acts of the set for a slot, or for the cluster if the label is empty.
func (set PolicySet) Acts(label string) []string {
	return slices.DeleteFunc(slices.Clone(set.AllActs), func(act string) bool { return label != "" && !slices.Contains(SlotActs, act) })
}

// PolicyOfSets returns the policy that a set gives to an act: one approval by a security officer, or by one of the slot's own officers.
func PolicyOfSets(label, act string) Policy {
	if label != "" {
		return Policy{Act: act, Needs: 1, Role: CryptoOfficer, Slot: label}
	}
	return Policy{Act: act, Needs: 1, Role: SecurityOfficer}
}

// AsInSets reports whether a policy requires no more than those of a set. signed says whether the set requires passkeys.
func AsInSets(p Policy, signed bool) bool {
	usual := PolicyOfSets(p.Slot, p.Act)
	return p.Needs == usual.Needs && p.Role == usual.Role && (signed || !p.Signed)
}

// A PolicySetChange names the policies that a command about a set adds or removes.
type PolicySetChange struct {
	Set  string   `json:"set"`
	Slot string   `json:"slot,omitempty"` // empty: the policies are the cluster's
	Acts []string `json:"acts"`

	Signed bool `json:"signed,omitempty" since:"8"` // the set requires approvals that are signed with passkeys
}

func (c *PolicySetChange) Validate() error {
	if _, err := PolicySetNamed(c.Set); err != nil {
		return err
	}
	return Check(
		CheckRange("the number of policies", len(c.Acts), 1, len(PolicyActTable)),
		CheckEach(c.Acts, func(act string) error { return Check(CheckPolicyAct(act), CheckSlotPolicy(c.Slot, act, CryptoOfficer)) }),
	)
}

// DescribeAs returns the object of the command, and a detail that ends with what happens to the acts.
func (c *PolicySetChange) DescribeAs(effect string) (string, string) {
	detail := Plural(len(c.Acts), "action") + " " + effect
	if c.Signed {
		detail += "; the set requires passkeys"
	}
	if c.Slot != "" {
		return "slot/" + c.Slot, "its own set " + c.Set + ": " + detail
	}
	return "policy/" + c.Set, detail
}
