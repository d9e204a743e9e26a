package fsm

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// rules are what a command declares about itself. Authorization, approvals, isolation and the audit log read the rules, and so need no
// lists of commands. Every node must decide alike, so the rules of a released command change only with a new protocol.
//
// Policies are set on the names of acts, such as "key.destroy". A command "amounts to" an act if it can have the same result, and then
// needs the approvals of that act's policy too.
//
// Create rules with personal, scriptable or report, which make each command state its scope and, unless it is a report, its effects.
type rules struct {
	scope
	effects
	may         Permission // set if the permission depends on the command's fields; otherwise the table kinds has it
	scriptable  bool       // an API token may send it
	nodeRefusal error      // the refusal for a node that has the permission, where a person must decide
}

// personal declares a command that no API token may send. Use it for every command that creates or changes a credential, or gives
// equivalent access: the thief of a token would keep that access after the token is revoked.
func personal(s scope, e effects) rules { return rules{scope: s, effects: e} }

// scriptable declares a command that a person or their API token may send.
func scriptable(s scope, e effects) rules { return rules{scope: s, effects: e, scriptable: true} }

// report declares a command that only nodes send. No policy applies to it.
func report(s scope) rules { return rules{scope: s} }

// notByNodes returns the rules with the refusal that a node gets if it sends the command in its own name.
func (r rules) notByNodes(refusal error) rules {
	r.nodeRefusal = refusal
	return r
}

// A scope is what a command concerns. The slots of its object, such as an application, are added from the State.
type scope struct {
	slot  string   // the slot that the command is about; a role for this slot is enough to send it
	slots []string // further slots, which its actor must be allowed to see
	keys  []string // fingerprints, for approvers and the audit log
	nodes []string // a waiting request ends when one of them is removed

	related string         // see Scope.Related
	client  *SigningClient // as the command creates or changes it; its audit entries name that client's keys
}

// noScope is for a command that names no slot, key or member.
var noScope scope

// ofSlot is the scope of a command for which a role for its slot is enough.
func ofSlot(slot string, keys ...string) scope { return scope{slot: slot, keys: keys} }

// ofClient is the scope of a command that creates or changes a signing client.
func ofClient(client SigningClient) scope { return scope{slot: client.Slot, client: &client} }

// naming is the scope of a command about a slot whose permission is for the whole cluster.
func naming(slot string, keys ...string) scope { return scope{slots: []string{slot}, keys: keys} }

func ofKey(fingerprint string) scope { return scope{keys: []string{fingerprint}} }

func ofNodes(nodes ...string) scope { return scope{nodes: nodes} }

// ofRoles is the scope of a command that names roles: its actor must see their slots.
func ofRoles(roles []RoleGrant) (s scope) {
	for _, r := range roles {
		s.slots = append(s.slots, r.Slots...)
	}
	return s
}

// on returns the scope with the nodes that the command names.
func (s scope) on(nodes ...string) scope {
	s.nodes = nodes
	return s
}

// effects are what a command can do that comparing the access in two States does not show (access_widening.go).
type effects struct {
	is      []string                    // the acts whose policies apply, instead of its own name
	also    []string                    // further acts that it amounts to
	alsoNow func(*State, Meta) []string // like also, for acts that depend on the State
	alsoIn  func(*State) []string       // slots outside its scope whose own policies apply
	removes seats                       // the tokens that leave their slots

	ownPolicies []string // the acts of the policies of its slot that it changes

	access func(*State, Meta) []access.Change // returns the access that it adds, instead of a comparison of two States
	sends  bool                               // keys go to the nodes of its scope

	loss lossRules // how a loss of keys by the command is treated: see loss.go

	account *PutAccount        // an account as it will be
	opens   func(Actor) string // the account to which its actor can then log in, or ""
	passkey string             // the account that gets a passkey
	secret  bool               // it enables a secret that programs may present to any node while it waits

	// A command with random bytes, such as the hash of a new password, differs each time. Its request replaces the requester's
	// earlier ones of its kind that renew the same thing.
	renews string

	uses  func(kind string) []string // for a kind of key: the slot must allow one of these uses
	kinds func(*State) []string      // the kinds to check, if not those of the keys in its scope
	right string                     // what a PKCS#11 client needs for it; if empty, no client may send it
}

// noEffects is for a command to which only its own policy applies, and the policies on any access that it widens.
var noEffects effects

// destroyActs are the acts whose policies apply to a command that gives up a key for good.
var destroyActs = []string{keyDestroy, keyRemoveHere}

// addsNoAccess is an effects.access for a command that never counts as adding access.
func addsNoAccess(*State, Meta) []access.Change { return nil }

// seats names the token of a node in one slot, or in all. If node is empty, it is the node that sends the command.
type seats struct {
	slot, node string
	all        bool
}

// removal returns the acts whose policies apply to removing the token from the slot with a label, or nil if t names no token of that
// slot. The token's keys become unavailable in the slot, and a code that custodians have shared can no longer be rebuilt.
func (t seats) removal(s *State, label string, m Meta) []string {
	node := cmp.Or(t.node, m.Node)
	seat, seated := s.Slots[label].Seats[node]
	if !seated || (!t.all && t.slot != label) {
		return nil
	}
	acts := []string{seatRemove}
	if s.Keys[label][node].List().Len() > 0 {
		acts = append(acts, keyRemoveHere, keyDestroy)
	}
	if seat.Mode == Shared || seat.Next > 0 {
		acts = append(acts, custodyRemove)
	}
	return acts
}

// ownActs returns the acts whose policies apply to a command in every State.
func ownActs(cmd Command) []string {
	if is := cmd.rules().is; is != nil {
		return slices.Clip(is)
	}
	return []string{actName(cmd)}
}

// furtherActs returns the acts that a command amounts to besides its own.
func (s *State) furtherActs(r rules, m Meta) (acts []string) {
	if s.replays(noFurtherActs) {
		return nil
	}
	if r.removes != (seats{}) {
		for _, label := range sorted(s.Slots) {
			acts = append(acts, r.removes.removal(s, label, m)...)
		}
	}
	acts = append(acts, r.also...)
	if r.alsoNow != nil {
		acts = append(acts, r.alsoNow(s, m)...)
	}
	return acts
}
