package model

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

	Version uint64 `json:"version"` // increases with each change; see cluster/rules/replaces.go

	Signed bool `json:"signed,omitempty"` // approvals count only with the signature of the person's passkey

	Slot string `json:"slot,omitempty"` // the slot whose own policy it is, and whose own officers approve; empty for the cluster
}

// PolicyAct is a kind of act that a policy can be about. For a command the name is its kind, for an act on
// an HSM the one that BeginAct gives.
type PolicyAct struct {
	Act, Words string
}

// PolicyActTable is the table of them, in the order in which people read it. What is not here is done without
// approval, so that opening a slot, and the way out of a disorder, never wait for somebody.
var PolicyActTable = []PolicyAct{
	{ActSlotCreate, "Create slot"},
	{ActSeatAdmit, "Admit node to a slot"},
	{ActSeatLevel, "Set security level of a token"},
	{ActSlotSettings, "Set allowed purposes and accounts of a slot"},
	{ActSyncBuild, "Create package"},
	{ActSlotSync, "Change key synchronization of a slot"},
	{ActSyncRelease, "Release keys"},
	{"keys.restore", "Restore removed keys on a node"},
	{ActBackupRestore, "Restore keys from a backup"},
	{ActEscrowRecover, "Recover key from escrow"},
	{ActExportOpen, "Open export of keys"},
	{ActCertificateIssue, "Create certificate"},
	{ActCertificateRevoke, "Revoke certificate"},
	{ActSigningAdd, "Add client"},
	{ActKeyRemoveHere, "Remove key from one node"},
	{ActKeyDestroy, "Destroy key on every node"},
	{ActSlotSetMode, "Change mode of a slot"},
	{"slot.change-code", "Change authentication code of a slot"},
	{"slot.rotate", "Replace generated code now"},
	{"slot.rotation", "Change schedule for replacing authentication codes"},
	{"node.protect", "Change protection of stored codes"},
	{ActSeatRemove, "Remove slot from a node"},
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
	{ActFactorPasskey, "Add passkey to an account"},
	{"app.put", "Add or change application"},
	{"app.remove", "Remove application"},
	{ActRecoveryCode, "Create or replace recovery code"},
	{ActBackupCards, "Choose smart cards for backups"},
	{ActDestinationSet, "Add, change or remove a destination for backups"},
	{ActRecipientSet, "Add, change or remove a recipient of notifications"},
	{ActPolicySet, "Set or remove policy"},
}

// The names of acts that are shared by several topics. PolicyActTable says which of them can have a policy.
const (
	ActPolicySet = "policy.set" // also for removing one

	ActSlotCreate     = "slot.create"
	ActSlotSettings   = "slot.partition"
	ActSlotSetMode    = "slot.set-mode"
	ActSlotChangeCode = "slot.change-code"
	ActSlotRotate     = "slot.rotate"
	ActSlotSync       = "slot.sync"

	ActSeatAdmit  = "seat.admit"
	ActSeatLevel  = "seat.level"
	ActSeatRemove = "seat.remove" // commands.RemoveSeat has the same name, so one policy covers both

	ActCustodyPut    = "custody.put"
	ActCustodyRemove = "custody.remove"

	ActSyncBuild     = "sync.build"
	ActSyncRelease   = "sync.release"
	ActKeysRestore   = "keys.restore"
	ActBackupRestore = "backup.restore"

	ActKeyRemoveHere = "key.remove-here"
	ActKeyDestroy    = "key.destroy"
	ActKeysKeep      = "keys.keep"
	ActKeyFollow     = "key.follow"
	ActDeleted       = "key.deleted" // by another program
	ActPostponed     = "key.postponed"

	ActCertificateIssue = "certificate.issue"
	ActSigningAdd       = "signing.add"
	ActSigningChange    = "signing.change"
	ActAppPut           = "app.put"

	ActAccountPut      = "account.put"
	ActAccountReset    = "account.reset"
	ActFactorPasskey   = "factor.passkey"
	ActFactorCertified = "factor.certificate"

	ActInviteAdd = "invite.add"
	ActTrustSet  = "trust.set"
)

// PolicyActs lists the kinds of acts that people can make a policy about.
func PolicyActs() []PolicyAct {
	return slices.Clone(PolicyActTable)
}

func AllPolicyActs() (acts []string) {
	for _, p := range PolicyActTable {
		acts = append(acts, p.Act)
	}
	return acts
}

// PlainAct returns the name by which people know an act that can have a policy. It returns any other act as it is.
func PlainAct(act string) string {
	for _, p := range PolicyActTable {
		if p.Act == act {
			return p.Words
		}
	}
	return act
}

func CheckPolicyAct(act string) error {
	if !slices.ContainsFunc(PolicyActTable, func(p PolicyAct) bool { return p.Act == act }) {
		return Errorf(Invalid, "no policy can be about the action %q", Clip(act))
	}
	return nil
}
