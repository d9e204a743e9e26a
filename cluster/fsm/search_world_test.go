//go:build !race

package fsm_test

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A world is the replicated state and the search's own record of what is outside it. Moves change a copy.
type world struct {
	s *state.State
	facts
}

// facts are written by the moves alone, and never derived from what the cluster says about access.
type facts struct {
	tokens  []token
	escrow  object   // the root key, as it was taken into escrow
	backups []backup // that the coalition can open

	logins   []string         // accounts that the coalition can log in to
	bound    []string         // company accounts, as which the coalition can appear because it administers the identity provider
	api      []apiToken       // that the coalition has created
	admitted []string         // accounts that may work with the root key; nil: all
	stranger [len(nodes)]bool // the machine under this name did not have the root key at first

	ruled []model.Policy // of the set that was adopted before the search

	opener string // the account that has opened the last export, if that needed no approval

	kept keepsake // see search_handouts_test.go

	recoveryCode bool  // the coalition has the current one
	done         gains // by earlier moves, where they leave no other trace
}

// An apiToken acts for an account. It stays in the record when the cluster ends it, so that moves are still tried with it.
type apiToken struct {
	account, id string
	roles       []model.RoleGrant
}

// actors are the names under which the coalition makes moves: its logins, and the IDs of its API tokens.
func (w *world) actors() []string {
	names := slices.Concat(w.logins, w.forgedNames())
	for _, name := range w.bound {
		names = append(names, name+byProvider)
	}
	for _, t := range w.api {
		names = append(names, t.id)
	}
	return names
}

func (w *world) apiToken(id string) (apiToken, bool) {
	i := slices.IndexFunc(w.api, func(t apiToken) bool { return t.id == id })
	if i < 0 {
		return apiToken{}, false
	}
	return w.api[i], true
}

func (w *world) actor(name string) model.Actor {
	if t, ok := w.apiToken(name); ok {
		return model.Actor{Kind: model.ByAccount, Name: t.account, Token: t.id}
	}
	if name, forged := strings.CutSuffix(name, byProvider); forged {
		return model.Actor{Kind: model.ByAccount, Name: name, ProviderOnly: true}
	}
	return account(name)
}

// The first two nodes have hardware HSMs. The third has a software module, and reaches the HSM of the first over the network.
var nodes = [...]string{"node1", "node2", "node3"}

const (
	node1 = iota
	node2
	node3
	nowhere = -1
)

// Slots. spare does not exist at first.
const (
	ca    = "ca"
	test  = "test"
	vault = "vault"
	spare = "spare"
)

var labels = []string{ca, test, vault, spare}

// Keys, as indexes and by fingerprint. root is the guarded one.
const (
	root = iota
	web
	master
)

var prints = [...]string{"fp-root", "fp-web", "fp-master"}

// A token is a token in an HSM, whether or not a slot has it.
type token struct {
	serial   string
	hsm      int  // the node that it is attached to, or nowhere
	level    int  // as the security officers have judged it before the search; 0 for later tokens
	known    bool // the coalition knows its code
	theirs   bool // the coalition has initialized it, so it can set another code with the SO PIN
	original bool // it had the root key at first
	keys     [len(prints)]object
	seats    [len(nodes)]seat

	importKey importKey
}

// An object is a key on a token. The zero value means that the key is not there.
type object struct {
	label, id string
	certified string // the purpose that its certificate states; empty without one
}

func (o object) there() bool { return o.label != "" }

// A seat is a node's record of a token.
type seat struct {
	slot   string // empty: nothing
	mode   string
	stored bool // the node has the code: in generated mode, or kept besides people
	left   bool // the slot was removed, and the node has kept the code

	from model.List[string] // the origins of its keys when it came
}

// A backup is the root key in a backup file.
type backup struct {
	node, level int
	slot, use   string
	key         object
}

func (t token) reachedBy(node int) bool { return t.hsm == node || (t.hsm == node1 && node == node3) }

func (t token) module() string {
	if t.hsm == node3 {
		return "softhsm2"
	}
	return "hardware"
}

// A place is a token that a node has in a slot.
type place struct {
	token, node int
	slot        string
}

func (p place) String() string { return p.slot + " on " + nodes[p.node] }

func (w *world) places() (list []place) {
	for i := range w.tokens {
		for node, seat := range w.tokens[i].seats {
			if seat.slot != "" && !seat.left {
				list = append(list, place{i, node, seat.slot})
			}
		}
	}
	return list
}

func (w *world) placesIn(slot string) []place {
	return slices.DeleteFunc(w.places(), func(p place) bool { return p.slot != slot })
}

func (w *world) placesWith(key int) []place {
	return slices.DeleteFunc(w.places(), func(p place) bool { return !w.has(p, key) })
}

func (w *world) has(p place, key int) bool { return w.tokens[p.token].keys[key].there() }

func (w *world) seatAt(p place) seat { return w.tokens[p.token].seats[p.node] }

// members are the nodes of the cluster.
func (w *world) members() (list []int) {
	for node, name := range nodes {
		if _, member := w.s.Nodes[name]; member {
			list = append(list, node)
		}
	}
	return list
}

// vacancies are the members that have no token in a slot.
func (w *world) vacancies(slot string) []int {
	taken := w.placesIn(slot)
	return slices.DeleteFunc(w.members(), func(node int) bool {
		return slices.ContainsFunc(taken, func(p place) bool { return p.node == node })
	})
}

// slots are the labels in use.
func (w *world) slots() []string {
	return slices.DeleteFunc(slices.Clone(labels), func(label string) bool { _, there := w.s.Slots[label]; return !there })
}

// edit returns a token to change. Other worlds share the old array.
func (w *world) edit(i int) *token {
	w.tokens = slices.Clone(w.tokens)
	return &w.tokens[i]
}

// setCode gives a token a new code, which the coalition knows or not. What other nodes have stored no longer opens it.
func (w *world) setCode(p place, mode string, known bool) {
	t := w.edit(p.token)
	for node := range t.seats {
		t.seats[node].stored = false
	}
	t.known = known
	t.seats[p.node].mode = mode
	t.seats[p.node].stored = mode == model.Generated
}

// plus returns a sorted copy of list that includes name.
func plus(list []string, name string) []string {
	return slices.Compact(slices.Sorted(slices.Values(append(slices.Clip(list), name))))
}

func minus(list []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == name })
}
