package review

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

const slot = "Slot01"

var (
	longAgo = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)
	console = fsm.Actor{Kind: fsm.ByConsole, Name: "root"}.Unreviewed()

	firstKey  = statetest.Key(slot, 0, longAgo) // key-0001
	secondKey = statetest.Key(slot, 1, longAgo) // key-0002
)

// healthy returns a cluster with one slot in generated mode. Each node has both keys, and a backup of them.
func healthy(nodes int) *fsm.State { return statetest.New(nodes, 1, 2, longAgo) }

// changed returns a copy of a state. change must replace the maps that it changes.
func changed(s *fsm.State, change func(*fsm.State)) *fsm.State {
	next := *s
	change(&next)
	return &next
}

func withSlot(s *fsm.State, change func(*fsm.Slot)) *fsm.State {
	next := s.Slots[slot]
	change(&next)
	return changed(s, func(s *fsm.State) { s.Slots = statetest.Set(s.Slots, slot, next) })
}

// withMode gives all tokens of the slot an authentication mode.
func withMode(s *fsm.State, mode string) *fsm.State {
	return withSlot(s, func(slot *fsm.Slot) {
		for node, seat := range slot.Seats {
			seat.Mode = mode
			slot.Seats = statetest.Set(slot.Seats, node, seat)
		}
	})
}

func withoutKey(s *fsm.State, node string, key fsm.Held) *fsm.State {
	return statetest.WithInventory(s, slot, node, func(inv *fsm.Inventory) { *inv = inv.WithoutKey(key.Fingerprint) })
}

func withoutBackups(s *fsm.State) *fsm.State {
	return changed(s, func(s *fsm.State) { s.Backup.Keys = nil })
}

// withAccount adds an account with one role, which is limited to slots if there are any.
func withAccount(s *fsm.State, name, role string, slots ...string) *fsm.State {
	account := fsm.Account{Name: name, Roles: []fsm.RoleGrant{{Role: role, Slots: slots}}}
	return changed(s, func(s *fsm.State) { s.Accounts = statetest.Set(s.Accounts, name, account) })
}

// act returns the first record of an action on the slot's token.
func act(name string) *fsm.BeginAct {
	return &fsm.BeginAct{ID: strings.Repeat("a", 26), Act: name, Object: "slot/" + slot, Slot: slot, Permission: fsm.MayManageSlots}
}

func setMode(mode string) *fsm.BeginAct {
	begin := act("slot.set-mode")
	begin.Mode = mode
	return begin
}

func destroy(key fsm.Held) *fsm.DestroyKey {
	return &fsm.DestroyKey{Slot: slot, Key: key.Fingerprint, Label: key.Label}
}

// fakePeers says which nodes are offline, and which have the owner key.
type fakePeers struct{ offline, owners []string }

func (p fakePeers) Answers(node string) bool { return !slices.Contains(p.offline, node) }

func (p fakePeers) HoldsOwner(node string) (holds, known bool) {
	known = p.Answers(node)
	return known && slices.Contains(p.owners, node), known
}

// fakeLog has the state of the leader, or nil if that cannot be reached.
type fakeLog struct{ current *fsm.State }

func (l fakeLog) CatchUp(context.Context) bool { return l.current != nil }
func (l fakeLog) State() *fsm.State            { return l.current }

// gateOf returns a gate on node1, whose state is current and whose peers answer.
func gateOf(s *fsm.State) Gate {
	return Gate{Node: "node1", Peers: fakePeers{}, Log: fakeLog{s}}
}

// dryRun returns the review of a command from the console of node1.
func dryRun(t *testing.T, s *fsm.State, cmd fsm.Command) Review {
	t.Helper()
	return dryRunAt(t, gateOf(s), cmd, console)
}

func dryRunAt(t *testing.T, g Gate, cmd fsm.Command, caller fsm.Caller) Review {
	t.Helper()
	g.DryRun = true
	err := g.Log.State().Review(t.Context(), cmd, g.Guard(caller))
	r, stopped := Of(err)
	if !stopped {
		t.Fatalf("the dry run of %s has no review: %v", cmd.Kind(), err)
	}
	return r
}

// compare returns the review of a command that leads from one state to another.
func compare(before, after *fsm.State) Review {
	c := comparison{Preview: fsm.Preview{Before: before, After: after, Slot: slot}, now: time.Now(), peers: fakePeers{}}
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
