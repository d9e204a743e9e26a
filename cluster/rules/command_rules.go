package rules

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Rules are what a command declares about itself. Authorization, approvals, isolation and the audit log read the rules, and so need no
// lists of commands. Every node must decide alike, so the rules of a released command change only with a new protocol.
//
// Policies are set on the names of acts, such as "key.destroy". A command "amounts to" an act if it can have the same result, and then
// needs the approvals of that act's policy too.
//
// Create rules with personal, requestable, scriptable or report, which make each command state its scope and, unless it is a report, its effects.
type Rules struct {
	scope
	effects
	may         model.Permission // set if the permission depends on the command's fields; otherwise commands.Kinds has it
	Scriptable  bool             // an API token may send it
	Requestable bool             // an API token may ask people to approve it
	NodeRefusal error            // the refusal for a node that has the permission, where a person must decide

	job       string // the client whose API token may send it, although that has no permission
	approvers bool   // see aboutApprovers
}

// personal declares a command that no API token may send. Use it for every command that creates or changes a credential, or gives
// equivalent access: the thief of a token would keep that access after the token is revoked.
func personal(s scope, e effects) Rules { return Rules{scope: s, effects: e} }

// requestable declares a personal command for which an API token may ask: see accounts_requests.go.
func requestable(s scope, e effects) Rules { return Rules{scope: s, effects: e, Requestable: true} }

// scriptable declares a command that a person or their API token may send.
func scriptable(s scope, e effects) Rules { return Rules{scope: s, effects: e, Scriptable: true} }

// report declares a command that only nodes send. No policy applies to it.
func report(s scope) Rules { return Rules{scope: s} }

// notByNodes returns the rules with the refusal that a node gets if it sends the command in its own name.
func (r Rules) notByNodes(refusal error) Rules {
	r.NodeRefusal = refusal
	return r
}

// A scope is what a command concerns. The slots of its object, such as an application, are added from the State.
type scope struct {
	Slot  string   // the slot that the command is about; a role for this slot is enough to send it
	Slots []string // further slots, which its actor must be allowed to see
	Keys  []string // fingerprints, for approvers and the audit log
	Nodes []string // a waiting request ends when one of them is removed

	related string        // see Scope.Related
	client  *model.Client // as the command creates or changes it; its audit entries name that client's keys
}

// noScope is for a command that names no slot, key or member.
var noScope scope

// ofSlot is the scope of a command for which a role for its slot is enough.
func ofSlot(slot string, keys ...string) scope { return scope{Slot: slot, Keys: keys} }

// ofClient is the scope of a command that creates or changes a signing client.
func ofClient(client model.Client) scope { return scope{Slot: client.Slot, client: &client} }

// naming is the scope of a command about a slot whose permission is for the whole cluster.
func naming(slot string, keys ...string) scope { return scope{Slots: []string{slot}, Keys: keys} }

func ofKey(fingerprint string) scope { return scope{Keys: []string{fingerprint}} }

func ofNodes(nodes ...string) scope { return scope{Nodes: nodes} }

// ofRoles is the scope of a command that names roles: its actor must see their slots.
func ofRoles(roles []model.RoleGrant) (s scope) {
	for _, r := range roles {
		s.Slots = append(s.Slots, r.Slots...)
	}
	return s
}

// on returns the scope with the nodes that the command names.
func (s scope) on(nodes ...string) scope {
	s.Nodes = nodes
	return s
}

// effects are what a command can do that comparing the access in two States does not show (CompareAccess).
type effects struct {
	Is      []string                                // the acts whose policies apply, instead of its own name
	also    []string                                // further acts that it amounts to
	alsoNow func(*state.State, model.Meta) []string // like also, for acts that depend on the State
	AlsoIn  func(*state.State) []string             // slots outside its scope whose own policies apply
	Removes seats                                   // the tokens that leave their slots

	OwnPolicies []string // the acts of the policies of its slot that it changes

	Access func(*state.State) []access.Change // returns the access that it adds, instead of a comparison of two States
	sends  bool                               // keys go to the nodes of its scope

	forTwo string // the act as which it needs a second security officer, even without a policy: see second_officer.go

	Loss state.LossRules // how a loss of keys by the command is treated: see loss.go

	Account  *commands.PutAccount                 // an account as it will be
	opens    func(model.Actor) string             // the account to which its actor can then log in, or ""
	removes  string                               // the account that ends
	Passkey  string                               // the account that gets a passkey
	collects func(*state.State, model.Actor) bool // whether it needs no approval: see accounts_requests.go
	Secret   bool                                 // it enables a secret that programs may present to any node while it waits

	// A command with random bytes, such as the hash of a new password, differs each time. Its request replaces the requester's
	// earlier ones of its kind that renew the same thing.
	Renews string

	Uses  func(kind string) []string  // for a kind of key: the slot must allow one of these uses
	kinds func(*state.State) []string // the kinds to check, if not those of the keys in its scope
	right string                      // what a PKCS#11 client needs for it; if empty, no client may send it
}

// noEffects is for a command to which only its own policy applies, and the policies on any access that it widens.
var noEffects effects

// destroyActs are the acts whose policies apply to a command that gives up a key for good.
var destroyActs = []string{model.ActKeyDestroy, model.ActKeyRemoveHere}

// addsNoAccess is an effects.Access for a command that never counts as adding access.
func addsNoAccess(*state.State) []access.Change { return nil }

// forCommand returns f with c as its first argument, for the effects that depend on the State.
func forCommand[C commands.Command, T any](c C, f func(C, *state.State) T) func(*state.State) T {
	return func(s *state.State) T { return f(c, s) }
}

// seats names the token of a node in one slot, or in all. If node is empty, it is the node that sends the command.
type seats struct {
	slot, node string
	all        bool
}

// Removal returns the acts whose policies apply to removing the token from the slot with a label, or nil if t names no token of that
// slot. The token's keys become unavailable in the slot, and a code that custodians have shared can no longer be rebuilt.
func (t seats) Removal(s *state.State, label string, m model.Meta) []string {
	node := cmp.Or(t.node, m.Node)
	seat, seated := s.Slots[label].Seats[node]
	if !seated || (!t.all && t.slot != label) {
		return nil
	}
	acts := []string{model.ActSeatRemove}
	if s.Keys[label][node].List().Len() > 0 {
		acts = append(acts, model.ActKeyRemoveHere, model.ActKeyDestroy)
	}
	if seat.Mode == model.Shared || seat.Next > 0 {
		acts = append(acts, model.ActCustodyRemove)
	}
	return acts
}

// FurtherActs returns the acts that a command amounts to besides its own.
func FurtherActs(s *state.State, r Rules, m model.Meta) (acts []string) {
	if s.Replays(earlier.NoFurtherActs) {
		return nil
	}
	if r.Removes != (seats{}) {
		for _, label := range cow.SortedKeys(s.Slots) {
			acts = append(acts, r.Removes.Removal(s, label, m)...)
		}
	}
	acts = append(acts, r.also...)
	if r.alsoNow != nil {
		acts = append(acts, r.alsoNow(s, m)...)
	}
	return acts
}
