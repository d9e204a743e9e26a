package review

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

const slot = "Slot01"

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	console = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})

	firstKey  = statetest.Key(slot, 0, longAgo) // key-0001
	secondKey = statetest.Key(slot, 1, longAgo) // key-0002
)

// healthy returns a cluster with one slot in generated mode. Each node has both keys, and a backup of them.
func healthy(nodes int) *state.State { return statetest.New(nodes, 1, 2, longAgo) }

// changed returns a copy of a state. change must replace the maps that it changes.
func changed(s *state.State, change func(*state.State)) *state.State {
	next := *s
	change(&next)
	return &next
}

func withSlot(s *state.State, change func(*model.Slot)) *state.State {
	next := s.Slots[slot]
	change(&next)
	return changed(s, func(s *state.State) { s.Slots = statetest.Set(s.Slots, slot, next) })
}

// withMode gives all tokens of the slot an authentication mode.
func withMode(s *state.State, mode string) *state.State {
	return withSlot(s, func(slot *model.Slot) {
		for node, seat := range slot.Seats {
			seat.Mode = mode
			slot.Seats = statetest.Set(slot.Seats, node, seat)
		}
	})
}

func withoutKey(s *state.State, node string, key model.Held) *state.State {
	return statetest.WithInventory(s, slot, node, func(inv *model.Inventory) { *inv = inv.WithoutKey(key.Fingerprint) })
}

func withoutBackups(s *state.State) *state.State {
	return changed(s, func(s *state.State) { s.Backup.Keys = nil })
}

// withAccount adds an account with one role, which is limited to slots if there are any.
func withAccount(s *state.State, name, role string, slots ...string) *state.State {
	account := model.Account{Name: name, Roles: []model.RoleGrant{{Role: role, Slots: slots}}}
	return changed(s, func(s *state.State) { s.Accounts = statetest.Set(s.Accounts, name, account) })
}

// act returns the first record of an action on the slot's token.
func act(name string) *commands.BeginAct {
	return &commands.BeginAct{ID: strings.Repeat("a", 26), Act: name, Object: "slot/" + slot, Slot: slot, Permission: model.MayManageSlots}
}

func setMode(mode string) *commands.BeginAct {
	begin := act("slot.set-mode")
	begin.Mode = mode
	return begin
}

func destroy(key model.Held) *commands.DestroyKey {
	return &commands.DestroyKey{Slot: slot, Key: key.Fingerprint, Label: key.Label}
}

// fakePeers says which nodes are offline, and which have the owner key.
type fakePeers struct{ offline, owners []string }

func (p fakePeers) Answers(node string) bool { return !slices.Contains(p.offline, node) }

func (p fakePeers) HoldsOwner(node string) (holds, known bool) {
	known = p.Answers(node)
	return known && slices.Contains(p.owners, node), known
}

// fakeLog has the state of the leader, or nil if that cannot be reached.
type fakeLog struct{ current *state.State }

func (l fakeLog) CatchUp(context.Context) bool { return l.current != nil }
func (l fakeLog) State() *state.State          { return l.current }

// gateOf returns a gate on node1, whose state is current and whose peers answer.
func gateOf(s *state.State) Gate {
	return Gate{Node: "node1", Peers: fakePeers{}, Log: fakeLog{s}}
}

// dryRun returns the review of a command from the console of node1.
func dryRun(t *testing.T, s *state.State, cmd commands.Command) Review {
	t.Helper()
	return dryRunAt(t, gateOf(s), cmd, console)
}

func dryRunAt(t *testing.T, g Gate, cmd commands.Command, caller callers.Caller) Review {
	t.Helper()
	g.DryRun = true
	err := g.Guard(caller).Review(t.Context(), g.Log.State(), cmd)
	r, stopped := Of(err)
	if !stopped {
		t.Fatalf("the dry run of %s has no review: %v", cmd.Kind(), err)
	}
	return r
}

// compare returns the review of a command that leads from one state to another.
func compare(before, after *state.State) Review {
	c := comparison{Preview: state.Preview{Before: before, After: after, Slot: slot}, now: time.Now(), peers: fakePeers{}}
	return c.run()
}

// checkSays fails unless the consequences of a kind for a subject contain want. If want is empty, there must be none.
func checkSays(t *testing.T, r Review, kind Kind, subject, want string) {
	t.Helper()
	var texts []string
	for _, c := range r.Consequences {
		if c.Kind == kind && c.Subject == subject {
			texts = append(texts, c.Text)
		}
	}

	if !matches(strings.Join(texts, " "), want) {
		t.Errorf("%s of %q: got %q, want %q\nall consequences: %q", kind, subject, texts, want, r.Consequences)
	}
}

// checkWarns is checkSays for the warning.
func checkWarns(t *testing.T, r Review, want string) {
	t.Helper()
	if !matches(r.Warning, want) {
		t.Errorf("warning: got %q, want %q", r.Warning, want)
	}
}

func matches(got, want string) bool {
	if want == "" {
		return got == ""
	}
	return strings.Contains(got, want)
}
