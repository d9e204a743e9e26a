package model

import (
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
)

// SlotActs are the acts that a slot can have a policy on.
var SlotActs = []string{
	ActSlotCreate, ActSeatAdmit, ActSeatLevel, ActSlotSettings,
	ActSyncBuild, ActSlotSync, ActSyncRelease, ActKeysRestore, ActBackupRestore, ActEscrowRecover,
	ActCertificateIssue, ActCertificateRevoke, ActSigningAdd, ActKeyRemoveHere, ActKeyDestroy,
	ActSlotSetMode, ActSlotChangeCode, ActSlotRotate, "slot.rotation", ActSeatRemove,
	ActCustodyPut, "custody.request", ActCustodyRemove, ActExportOpen,
}

// SlotPolicyActs lists the kinds of acts that a slot can have a policy on.
func SlotPolicyActs() []PolicyAct {
	return slices.DeleteFunc(PolicyActs(), func(p PolicyAct) bool { return !slices.Contains(SlotActs, p.Act) })
}

func CheckSlotPolicy(label, act, role string) error {
	switch {
	case label == "":
		return nil
	case !slices.Contains(SlotActs, act):
		return Errorf(Invalid, "only the cluster can have a policy on the action %q, not a slot", Clip(act))
	case role != CryptoOfficer:
		return Errorf(Invalid, "the policy of a slot is approved by its own officers, so its role is %s", CryptoOfficer)
	}
	return CheckLabel(label)
}

func (s Slot) OwnPolicies() (list []Policy) {
	for _, act := range cow.SortedKeys(s.Policies) {
		list = append(list, s.Policies[act])
	}
	return list
}

// HasOwnRules reports whether a slot is isolated or has policies.
func (s Slot) HasOwnRules() bool { return s.Isolated || len(s.Policies) > 0 }

// An Audience says whom the isolation of a slot admits and excludes, whether or not it is isolated now.
type Audience struct {
	Slot     string   `json:"slot"`
	Isolated bool     `json:"isolated"`
	Members  []string `json:"members"`  // the accounts with a role that names the slot
	Excluded []string `json:"excluded"` // the accounts that work with the slot only while it is not isolated: their role is for all slots
}

// Restrictions are the settings that limit the use of a slot. A returning node sends them with its token (PutSeat).
type Restrictions struct {
	Cluster  string       `json:"cluster"` // its ID: the names of accounts mean nothing in another cluster
	Settings SlotSettings `json:"partition,omitzero"`
	Isolated bool         `json:"isolated,omitempty"`
	Policies []Policy     `json:"policies,omitempty"`
}
