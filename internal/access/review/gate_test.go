package review

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

var (
	harmlessCommand = &fsm.SetRotation{Slot: slot, Days: 30}
	riskyCommand    = &fsm.RemoveNode{Node: "node3"} // its consequences are of the kinds Keys and Final
	refusedCommand  = &fsm.RemoveNode{Node: "node9"}
)

func TestGateStopsUntilConsequencesAreConfirmed(t *testing.T) {
	s := healthy(3)
	shown := dryRun(t, s, riskyCommand).Digest
	another := dryRun(t, s, &fsm.RemoveNode{Node: "node2"}).Digest

	for _, c := range []struct {
		name      string
		cmd       fsm.Command
		seen      string
		confirmed []Kind
		dryRun    bool
		stops     bool
	}{
		{name: "no consequences", cmd: harmlessCommand},
		{name: "nothing confirmed", cmd: riskyCommand, stops: true},
		{name: "the review was seen", cmd: riskyCommand, seen: shown},
		{name: "another review was seen", cmd: riskyCommand, seen: another, stops: true},
		{name: "the request confirms all kinds", cmd: riskyCommand, confirmed: []Kind{Keys, Final}},
		{name: "the request confirms one kind", cmd: riskyCommand, confirmed: []Kind{Final}, stops: true},
		{name: "dry run without consequences", cmd: harmlessCommand, dryRun: true, stops: true},
		{name: "dry run of a review that was seen", cmd: riskyCommand, seen: shown, dryRun: true, stops: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(s)
			g.Seen = c.seen
			g.Confirmed = c.confirmed
			g.DryRun = c.dryRun

			err := s.Review(g.Guard(t.Context()), c.cmd, console)
			if _, stopped := Of(err); stopped != c.stops || (!stopped && err != nil) {
				t.Errorf("got %v, want a review: %t", err, c.stops)
			}
		})
	}
}

// An action must not stop halfway, and one that was stopped must not go on with its next command.
func TestFirstCommandDecidesForTheRequest(t *testing.T) {
	s := healthy(3)
	for _, c := range []struct {
		name          string
		first, second fsm.Command
		stops         bool
	}{
		{"the first passes", harmlessCommand, riskyCommand, false},
		{"the first is stopped", riskyCommand, harmlessCommand, true},
		{"reloading a module does not count", act("module.reload"), riskyCommand, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx := gateOf(s).Guard(t.Context())
			_ = s.Review(ctx, c.first, console)

			err := s.Review(ctx, c.second, console)
			if _, stopped := Of(err); stopped != c.stops {
				t.Errorf("the second command: got %v, want a review: %t", err, c.stops)
			}
		})
	}
}

func TestDryRunDoesNotReloadAModule(t *testing.T) {
	checkWarns(t, dryRun(t, healthy(1), act("module.reload")), "The consequences are not known")
}

// The gate authorizes nothing: the cluster refuses the command, and records that. Only a dry run must not get there.
func TestRefusalIsLeftToTheCluster(t *testing.T) {
	s := healthy(3)
	g := gateOf(s)
	if err := s.Review(g.Guard(t.Context()), refusedCommand, console); err != nil {
		t.Errorf("a request: got %v, want it to pass", err)
	}

	g.DryRun = true
	if err := s.Review(g.Guard(t.Context()), refusedCommand, console); !errors.Is(err, fsm.NotFound) {
		t.Errorf("a dry run: got %v, want the refusal", err)
	}
}

// A node that is behind may refuse a command that the leader would carry out.
func TestStaleStateLetsNothingPassUnreviewed(t *testing.T) {
	stale := healthy(2) // node3 has not joined yet

	g := gateOf(healthy(3))
	err := stale.Review(g.Guard(t.Context()), riskyCommand, console)
	r, _ := Of(err)
	checkSays(t, r, Final, "Node node3", "Leaves the cluster")

	g.Log = fakeLog{}
	if err := stale.Review(g.Guard(t.Context()), riskyCommand, console); !errors.Is(err, fsm.NoLeader) {
		t.Errorf("without a leader: got %v, want a refusal", err)
	}
}

func TestReviewLeavesTheStateUnchanged(t *testing.T) {
	s := healthy(3)
	before := s.Hash()
	for _, cmd := range []fsm.Command{riskyCommand, destroy(firstKey), setMode(fsm.Manual), act("seat.remove")} {
		r := dryRun(t, s, cmd)
		if s.Hash() != before {
			t.Fatalf("the review of %s has changed the state", r.Action)
		}
	}
}
