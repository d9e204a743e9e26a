package fsm

import (
	"slices"
	"strings"
)

// Actor is who acts: a person with an account, root on the node's command line, a PKCS#11 client, or the node itself.
// The web layer of the node where the person is logged in vouches for the name.
type Actor struct {
	Kind string `json:"kind"` // ByAccount, ByConsole, ByClient or ByNode
	Name string `json:"name"` // account name, user name on the node, client name, or node name

	Token string `json:"token,omitempty"` // ID of the API token with which a program acts for the account
}

// Kinds of actors.
const (
	ByAccount = "account" // logged in with an account of the cluster
	ByConsole = "console" // on the Unix socket of a node, where file permissions decide
	ByNode    = "node"    // the daemon by itself
	ByClient  = "client"  // a PKCS#11 client
)

// String is how the actor shows up beside what it made. It leaves out the API token, so it must not be read back to act.
func (a Actor) String() string { return a.Kind + "/" + a.Name }

// Via returns the words that follow the name of an actor with an API token, with a leading space. It is empty for other actors.
func (a Actor) Via() string {
	if a.Token == "" {
		return ""
	}
	return " with API token " + a.Token
}

// owner returns the actor without its API token: the person who answers for it.
func (a Actor) owner() Actor { return Actor{Kind: a.Kind, Name: a.Name} }

// speaksFor reports whether a is the other actor, or the person whose API token that is.
func (a Actor) speaksFor(other Actor) bool { return a == other || a == other.owner() }

// by reads what String wrote.
func by(s string) Actor {
	kind, name, _ := strings.Cut(s, "/")
	return Actor{Kind: kind, Name: name}
}

func (a Actor) validate() error {
	if a.Token != "" {
		return check(checkOneOf("kind of actor with an API token", a.Kind, ByAccount), checkAccountName(a.Name), checkAPITokenID(a.Token))
	}
	switch a.Kind {
	case ByAccount:
		return checkAccountName(a.Name)
	case ByNode:
		return checkName("node name", a.Name)
	case ByClient:
		return checkName("name of the client", a.Name)
	}
	return check(checkOneOf("kind of actor", a.Kind, ByAccount, ByConsole, ByNode), checkLine("actor name", a.Name, 64))
}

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

// grant says who has a permission.
type grant struct {
	roles    []string // accounts with one of these roles
	some     bool     // it is about no slot, and a role for some slots is enough
	slots    bool     // it is about one slot at a time, so a role for some slots gives it for those
	everyone bool     // every account, whatever its roles
	operator bool     // also backup operators, whom refusals do not name
	inPerson bool     // never with an API token
	console  bool     // people at a node's console
	node     bool     // a node's daemon by itself
}

var (
	officers = []string{SecurityOfficer, CryptoOfficer}
	users    = []string{CryptoOfficer, CryptoUser}
)

// grants is the table of all permissions. The console has each that a person can have: whoever is root on
// a node can replace this program, so a refusal there would keep nobody out, and it is the way back when
// the last security officer is locked out. What is done there is audited under the name of the node.
var grants = map[Permission]grant{
	MayCreateCluster:  {console: true, node: true},
	MayManageNodes:    {roles: []string{SecurityOfficer}, console: true},
	MayManageTrust:    {roles: []string{SecurityOfficer}, console: true},
	MayManageAccounts: {roles: []string{SecurityOfficer}, console: true},
	MayManageCodes:    {roles: []string{SecurityOfficer}, console: true},
	MayManageSlots:    {roles: []string{CryptoOfficer}, slots: true, console: true},
	MayActivate:       {roles: users, slots: true, console: true},
	MayTendCodes:      {roles: officers, slots: true, console: true, node: true},
	MayManageKeys:     {roles: []string{CryptoOfficer}, slots: true, console: true},
	MaySynchronize:    {roles: []string{CryptoOfficer}, slots: true, console: true, node: true},
	MayManageApps:     {roles: []string{CryptoOfficer}, console: true},
	MayRestartApps:    {roles: users, console: true, node: true},
	MayView:           {roles: Approvers(), some: true, operator: true, console: true},
	MayExportAudit:    {roles: []string{SecurityOfficer, Auditor}, console: true},
	MayKeepAccount:    {everyone: true, inPerson: true, console: true}, // for its own account; for others', see State.own
	MayTellSeat:       {roles: officers, slots: true, console: true, node: true},
	MayAdmit:          {node: true},
	MayReport:         {node: true},
	MayEndAct:         {everyone: true, console: true, node: true},

	MayRevokeTokens: {everyone: true, console: true}, // for others', see RevokeAPIToken

	MayManagePolicies: {roles: []string{SecurityOfficer}, console: true},
	MayApprove:        {roles: Approvers(), some: true, inPerson: true},
	MayWithdraw:       {roles: Approvers(), some: true, console: true},

	MayManageBackups: {roles: []string{SecurityOfficer}, console: true},
	MayMakeBackups:   {roles: append(slices.Clip(officers), BackupOperator), console: true, node: true},
	MayDrill:         {roles: officers, console: true},

	MayManageEscrow: {roles: []string{SecurityOfficer}, console: true},
	MayRecover:      {roles: officers, slots: true, console: true},

	MayCloseExports: {roles: officers, slots: true, console: true},
}

// AnySlot asks Authorize whether there is a slot for which the actor has the permission. It is no label.
const AnySlot = "\x00"

// Authorize tells whether actor a, working at node, has permission p in state s. A nil error means yes.
// slot is the label of the slot that the act is about, "" for an act that is not about one slot, or AnySlot.
// The decision that counts is made when a command is applied, on every replica alike; the web layer asks
// the same function first, to hide what would be refused.
//
// An actor with an API token needs the permission twice: for the account, and within the limits of the token. Authorize has no
// clock, so it compares the expiry with the last audit entry. Callers that know the time also call CheckAPIToken.
func Authorize(s *State, a Actor, node string, p Permission, slot string) error {
	g, known := grants[p]
	if !known {
		return refuse("no-permission", clip(string(p)))
	}
	if s.Cluster.ID == "" {
		if p == MayCreateCluster && (a.Kind == ByConsole || a.Kind == ByNode && a.Name == node) {
			return nil
		}
		return refuse("no-cluster")
	}
	if _, ok := s.Nodes[node]; !ok {
		return refuse("not-a-member", node)
	}
	if p == MayEndAct { // an act ends even if its token has ended first
		a = a.owner()
	}
	if err := s.CheckAPIToken(a, s.lastTime()); err != nil {
		return err
	}
	switch a.Kind {
	case ByConsole:
		if g.console {
			return nil
		}
	case ByNode:
		if a.Name != node {
			return refuse("speaks-for-another", node, a.Name)
		}
		if g.node {
			return nil
		}
	case ByClient:
		return s.authorizeClient(a, p, slot)
	case ByAccount:
		if err := s.authorizeAccount(a.Name, p, g, slot); err != nil || a.Token == "" {
			return err
		}
		return s.authorizeAPIToken(a, p, g, slot)
	}
	return refuse("not-permitted", a, p)
}

// authorizeAccount is Authorize for people.
func (s *State) authorizeAccount(name string, p Permission, g grant, slot string) error {
	account, ok := s.Accounts[name]
	switch {
	case !ok:
		return refuse("account-gone", name)
	case account.Disabled:
		return refuse("account-disabled", name)
	case g.everyone:
		return nil
	}
	if err := account.settled(); err != nil {
		return err
	}
	elsewhere := false
	for _, has := range account.Roles {
		if !slices.Contains(g.whose(), has.Role) {
			continue
		}
		if g.some || s.covers(has, g, slot) {
			return s.admits(name, p, slot)
		}
		elsewhere = true
	}
	if elsewhere && slot != "" && slot != AnySlot {
		return refuse("other-slots", name, p, slot)
	}
	if elsewhere {
		return refuse("some-slots", name, p)
	}
	if len(g.roles) == 0 {
		return refuse("no-person", name, p)
	}
	return refuse("no-role", name, p, roleList(g.roles))
}

// admits refuses an account that may not use the slot. Opening and closing it, and its codes, are for everybody with the role: programs use it.
func (s *State) admits(account string, p Permission, slot string) error {
	if p != MayManageSlots && p != MayManageKeys && p != MaySynchronize {
		return nil
	}
	return s.Slots[slot].Refuses(Actor{Kind: ByAccount, Name: account})
}

// whose are the roles that give a permission.
func (g grant) whose() []string {
	if g.operator {
		return append(slices.Clip(g.roles), BackupOperator)
	}
	return g.roles
}

// covers tells whether a role that an account has reaches an act with the permission g about slot.
func (s *State) covers(r RoleGrant, g grant, slot string) bool {
	if len(r.Slots) == 0 {
		return r.Reaches(s.Labeled(slot))
	}
	return g.slots && (slot == AnySlot || slices.Contains(r.Slots, slot))
}

// A Right is one line of what people may do: a permission and who has it.
type Right struct {
	Permission Permission
	Roles      []string
	PerSlot    bool // a role for some slots gives it for those
	Everyone   bool // with an account, whatever its roles
	Console    bool // also people at a node's console
}

// Rights lists the permissions that people can have, in the order of the constants.
func Rights() []Right {
	var list []Right
	for _, p := range []Permission{MayView, MayManageAccounts, MayManagePolicies, MayApprove, MayManageNodes, MayManageTrust, MayManageCodes, MayManageSlots, MayTendCodes, MayActivate,
		MayManageKeys, MaySynchronize, MayManageApps, MayRestartApps, MayExportAudit, MayManageBackups, MayMakeBackups, MayDrill, MayManageEscrow, MayRecover,
		MayCloseExports, MayWithdraw, MayKeepAccount, MayRevokeTokens} {
		g := grants[p]
		list = append(list, Right{p, slices.Clone(g.whose()), g.slots, g.everyone, g.console})
	}
	return list
}

// CheckPermission tells whether p is a permission.
func CheckPermission(p Permission) error {
	if _, ok := grants[p]; !ok {
		return Errorf(Invalid, "there is no permission %q", clip(string(p)))
	}
	return nil
}
