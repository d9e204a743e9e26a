package model

import "slices"

// Roles of accounts.
const (
	SecurityOfficer = "security-officer" // people, roles, trust, nodes, who holds which code
	CryptoOfficer   = "crypto-officer"   // slots, keys, packages, applications
	CryptoUser      = "crypto-user"      // opens slots, restarts applications
	Auditor         = "auditor"          // looks at everything
	BackupOperator  = "backup-operator"  // creates backups, and takes them away
)

// Roles lists the roles in the order in which people read them.
func Roles() []string { return append(Approvers(), BackupOperator) }

// Approvers lists the roles that can approve. Refusals name them, so this list stays as programs before protocol 3 have it.
func Approvers() []string { return []string{SecurityOfficer, CryptoOfficer, CryptoUser, Auditor} }

// Permission names a group of acts. The names are in the log (BeginAct): they are never reused.
type Permission string

// Permissions.
const (
	MayCreateCluster  Permission = "cluster.create"
	MayManageNodes    Permission = "nodes.manage"    // invite, remove, replace an identity
	MayManageTrust    Permission = "trust.manage"    // who takes packages from whom
	MayManageAccounts Permission = "accounts.manage" // make, change and remove accounts; who has which role
	MayManageCodes    Permission = "codes.manage"    // decide who holds the code of a slot: modes, custodians, rotation
	MayManageSlots    Permission = "slots.manage"    // initialize tokens, change codes
	MayActivate       Permission = "slots.activate"  // open slots, and close them
	MayTendCodes      Permission = "codes.tend"      // try stored codes, replace generated ones; nodes do so by themselves
	MayManageKeys     Permission = "keys.manage"     // make and destroy keys
	MaySynchronize    Permission = "keys.sync"       // make and import packages; nodes do so by themselves, and what follows from orders and policies
	MayManageApps     Permission = "apps.manage"     // say which applications there are
	MayRestartApps    Permission = "apps.restart"    // restart one, with the codes it gets; nodes do so by themselves
	MayView           Permission = "view"            // look at everything
	MayExportAudit    Permission = "audit.export"    // take the audit trail away
	MayKeepAccount    Permission = "account.own"     // change how one logs in, and end one's own sessions
	MayTellSeat       Permission = "seats.tell"      // say what a node has in a slot, after an act that made it so
	MayAdmit          Permission = "node.admit"      // let in a node that knows a one-time code
	MayReport         Permission = "node.report"     // a node tells about itself
	MayEndAct         Permission = "act.end"         // say how an act ended

	MayRevokeTokens Permission = "api-tokens.revoke" // revoke one's own API tokens; a token, only itself

	MayManagePolicies Permission = "policies.manage"    // say which acts need the approval of others
	MayApprove        Permission = "approvals.decide"   // approve or reject; which requests, the policies say
	MayWithdraw       Permission = "approvals.withdraw" // take one's own request back

	MayManageBackups Permission = "backups.manage" // create the recovery code, say when backups are created
	MayMakeBackups   Permission = "backups.make"   // create a backup, and take it away; it says nothing without the recovery code
	MayDrill         Permission = "backups.drill"  // try whether the keys of a backup can be restored, which takes the recovery code

	MayManageEscrow Permission = "escrow.manage"  // create master escrow keys, say which is used, end the escrow of a key
	MayRecover      Permission = "escrow.recover" // ask others to let a key come back from escrow

	MayCloseExports Permission = "exports.close" // close an export of keys; opening one takes MayManageCodes
)

// PermissionHolders says who has a permission.
type PermissionHolders struct {
	Roles    []string // accounts with one of these roles
	Some     bool     // it is about no slot, and a role for some slots is enough
	Slots    bool     // it is about one slot at a time, so a role for some slots gives it for those
	Everyone bool     // every account, whatever its roles
	operator bool     // also backup operators, whom refusals do not name
	InPerson bool     // never with an API token
	Provider bool     // also with nothing but the login of the identity provider, which its administrator can forge
	Console  bool     // people at a node's console
	Node     bool     // a node's daemon by itself
}

var (
	OfficerRoles = []string{SecurityOfficer, CryptoOfficer}
	users        = []string{CryptoOfficer, CryptoUser}
)

// Permissions is the table of all permissions. The console has each that a person can have: whoever is root on
// a node can replace this program, so a refusal there would keep nobody out, and it is the way back when
// the last security officer is locked out. What is done there is audited under the name of the node.
var Permissions = map[Permission]PermissionHolders{
	MayCreateCluster:  {Console: true, Node: true},
	MayManageNodes:    {Roles: []string{SecurityOfficer}, Console: true},
	MayManageTrust:    {Roles: []string{SecurityOfficer}, Console: true},
	MayManageAccounts: {Roles: []string{SecurityOfficer}, Console: true},
	MayManageCodes:    {Roles: []string{SecurityOfficer}, Console: true},
	MayManageSlots:    {Roles: []string{CryptoOfficer}, Slots: true, Console: true},
	MayActivate:       {Roles: users, Slots: true, Provider: true, Console: true},
	MayTendCodes:      {Roles: OfficerRoles, Slots: true, Console: true, Node: true},
	MayManageKeys:     {Roles: []string{CryptoOfficer}, Slots: true, Console: true},
	MaySynchronize:    {Roles: []string{CryptoOfficer}, Slots: true, Console: true, Node: true},
	MayManageApps:     {Roles: []string{CryptoOfficer}, Console: true},
	MayRestartApps:    {Roles: users, Provider: true, Console: true, Node: true},
	MayView:           {Roles: Approvers(), Some: true, operator: true, Provider: true, Console: true},
	MayExportAudit:    {Roles: []string{SecurityOfficer, Auditor}, Provider: true, Console: true},
	MayKeepAccount:    {Everyone: true, InPerson: true, Console: true}, // for its own account; for others', see State.FindManagedAccount
	MayTellSeat:       {Roles: OfficerRoles, Slots: true, Console: true, Node: true},
	MayAdmit:          {Node: true},
	MayReport:         {Node: true},
	MayEndAct:         {Everyone: true, Console: true, Node: true},

	MayRevokeTokens: {Everyone: true, Console: true}, // for others', see commands.RevokeAPIToken

	MayManagePolicies: {Roles: []string{SecurityOfficer}, Console: true},
	MayApprove:        {Roles: Approvers(), Some: true, InPerson: true},
	MayWithdraw:       {Roles: Approvers(), Some: true, Console: true},

	MayManageBackups: {Roles: []string{SecurityOfficer}, Console: true},
	MayMakeBackups:   {Roles: append(slices.Clip(OfficerRoles), BackupOperator), Console: true, Node: true},
	MayDrill:         {Roles: OfficerRoles, Console: true},

	MayManageEscrow: {Roles: []string{SecurityOfficer}, Console: true},
	MayRecover:      {Roles: OfficerRoles, Slots: true, Console: true},

	MayCloseExports: {Roles: OfficerRoles, Slots: true, Console: true},
}

// AnySlot asks State.Authorize whether there is a slot for which the actor has the permission. It is no label.
const AnySlot = "\x00"

// Whose are the roles that give a permission.
func (g PermissionHolders) Whose() []string {
	if g.operator {
		return append(slices.Clip(g.Roles), BackupOperator)
	}
	return g.Roles
}

// A Right is one line of what people may do: a permission and who has it.
type Right struct {
	Permission Permission
	Roles      []string
	PerSlot    bool // a role for some slots gives it for those
	Everyone   bool // with an account, whatever its roles
	Console    bool // also people at a node's console
}

// Rights lists the permissions that people can have, in the order in which people read them.
func Rights() []Right {
	var list []Right
	for _, p := range []Permission{
		MayView, MayManageAccounts, MayManagePolicies, MayApprove, MayManageNodes, MayManageTrust,
		MayManageCodes, MayManageSlots, MayTendCodes, MayActivate, MayManageKeys, MaySynchronize, MayManageApps, MayRestartApps,
		MayExportAudit, MayManageBackups, MayMakeBackups, MayDrill, MayManageEscrow, MayRecover, MayCloseExports,
		MayWithdraw, MayKeepAccount, MayRevokeTokens,
	} {
		g := Permissions[p]
		list = append(list, Right{p, slices.Clone(g.Whose()), g.Slots, g.Everyone, g.Console})
	}
	return list
}

// CheckPermission tells whether p is a permission.
func CheckPermission(p Permission) error {
	if _, ok := Permissions[p]; !ok {
		return Errorf(Invalid, "there is no permission %q", Clip(string(p)))
	}
	return nil
}
