package review

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

var (
	harmlessCommand = &commands.SetRotation{Slot: slot, Days: 30}
	riskyCommand    = &commands.RemoveNode{Node: "node3"} // its consequences are of the kinds Keys and Final
	refusedCommand  = &commands.RemoveNode{Node: "node9"}
)

func TestGateStopsUntilConsequencesAreConfirmed(t *testing.T) {
	s := healthy(3)
	shown := dryRun(t, s, riskyCommand).Digest
	another := dryRun(t, s, &commands.RemoveNode{Node: "node2"}).Digest
	final := []local.Consequence{{Kind: local.Final, Subject: "Token 1", Text: "It is erased", Field: "erase"}}

	for _, c := range []struct {
		name    string
		cmd     commands.Command
		seen    string
		further bool
		known   []local.Consequence
		dryRun  bool
		stops   bool
	}{
		{name: "no consequences", cmd: harmlessCommand},
		{name: "nothing confirmed", cmd: riskyCommand, stops: true},
		{name: "the review was seen", cmd: riskyCommand, seen: shown},
		{name: "another review was seen", cmd: riskyCommand, seen: another, stops: true},
		{name: "a local consequence", cmd: harmlessCommand, known: final, stops: true},
		{name: "a local next step", cmd: harmlessCommand, known: []local.Consequence{{Kind: local.Next}}},
		{name: "a local consequence that the review did not have", cmd: riskyCommand, seen: shown, known: final, stops: true},
		{name: "a further node", cmd: riskyCommand, further: true},
		{name: "a further node with a local consequence", cmd: riskyCommand, further: true, known: final, stops: true},
		{name: "dry run without consequences", cmd: harmlessCommand, dryRun: true, stops: true},
		{name: "dry run of a review that was seen", cmd: riskyCommand, seen: shown, dryRun: true, stops: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(s)
			g.Seen = c.seen
			g.Further = c.further
			g.DryRun = c.dryRun

			caller := g.Guard(console)
			if err := local.Confirm(caller, c.known...); err != nil {
				t.Fatalf("a request with a review needs no field: %v", err)
			}

			err := caller.Review(t.Context(), s, c.cmd)
			if _, stopped := Of(err); stopped != c.stops || (!stopped && err != nil) {
				t.Errorf("got %v, want a review: %t", err, c.stops)
			}
		})
	}
}

// The request must not stop halfway, so the review at its first command covers the announced ones too.
func TestAnnouncedCommandsAreReviewed(t *testing.T) {
	s := healthy(3)
	g := gateOf(s)
	caller := g.Guard(console)
	local.Announce(caller, destroy(firstKey), destroy(secondKey))

	r, _ := Of(caller.Review(t.Context(), s, destroy(firstKey)))
	checkSays(t, r, Final, "Key key-0002", "destroyed on every node")
	if n := strings.Count(r.Paragraph(), "Key key-0001: It is destroyed"); n != 1 {
		t.Errorf("the first key is listed %d times", n)
	}
	if r.Digest == dryRun(t, s, destroy(firstKey)).Digest {
		t.Error("the review of the first command confirms both")
	}
}

// Only the review stands in for the field that confirms a local consequence.
func TestLocalConsequenceWithoutAReview(t *testing.T) {
	s := healthy(3)
	erased := local.Consequence{Kind: local.Final, Subject: "Token 1", Text: "It is erased", Field: "erase"}
	if err := local.Confirm(console, erased); err == nil {
		t.Error("a script is not refused")
	}

	late := gateOf(s).Guard(console)
	if err := late.Review(t.Context(), s, harmlessCommand); err != nil {
		t.Fatal(err)
	}
	if err := local.Confirm(late, erased); err == nil {
		t.Error("a request that is past its review is not refused")
	}

	refused := gateOf(s).Guard(console)
	local.Show(refused, erased)
	if err := refused.Review(t.Context(), s, refusedCommand); err == nil {
		t.Error("a command that could not be previewed goes on, although nobody has seen its local consequence")
	}

	g := gateOf(s)
	g.DryRun = true
	dry := g.Guard(console)
	local.Show(dry, erased)
	r, _ := Of(dry.Review(t.Context(), s, harmlessCommand))
	checkSays(t, r, Final, "Token 1", "It is erased.")
	if !slices.Equal(r.Confirm, []string{"erase"}) {
		t.Errorf("the dry run names the fields %q", r.Confirm)
	}
}

// An action must not stop halfway, and one that was stopped must not go on with its next command.
func TestFirstCommandDecidesForTheRequest(t *testing.T) {
	s := healthy(3)
	for _, c := range []struct {
		name          string
		first, second commands.Command
		stops         bool
	}{
		{"the first passes", harmlessCommand, riskyCommand, false},
		{"the first is stopped", riskyCommand, harmlessCommand, true},
		{"reloading a module does not count", act("module.reload"), riskyCommand, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			caller := gateOf(s).Guard(console)
			_ = caller.Review(t.Context(), s, c.first)

			err := caller.Review(t.Context(), s, c.second)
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
	if err := g.Guard(console).Review(t.Context(), s, refusedCommand); err != nil {
		t.Errorf("a request: got %v, want it to pass", err)
	}

	g.DryRun = true
	if err := g.Guard(console).Review(t.Context(), s, refusedCommand); !errors.Is(err, model.NotFound) {
		t.Errorf("a dry run: got %v, want the refusal", err)
	}
}

// A node that is behind may refuse a command that the leader would carry out.
func TestStaleStateLetsNothingPassUnreviewed(t *testing.T) {
	stale := healthy(2) // node3 has not joined yet

	g := gateOf(healthy(3))
	err := g.Guard(console).Review(t.Context(), stale, riskyCommand)
	r, _ := Of(err)
	checkSays(t, r, Final, "Node node3", "Leaves the cluster")

	g.Log = fakeLog{}
	if err := g.Guard(console).Review(t.Context(), stale, riskyCommand); !errors.Is(err, model.NoLeader) {
		t.Errorf("without a leader: got %v, want a refusal", err)
	}
}

func TestCommandForASlotThatIsNotKnownYetIsReviewed(t *testing.T) {
	stale := statetest.New(1, 0, 0, longAgo)

	err := gateOf(healthy(1)).Guard(console).Review(t.Context(), stale, &commands.SetIsolation{Slot: slot, Isolated: true})
	if _, stopped := Of(err); !stopped {
		t.Errorf("a command that only an outdated state refuses is not reviewed: %v", err)
	}
}

func TestReviewLeavesTheStateUnchanged(t *testing.T) {
	s := healthy(3)
	before := s.Hash()
	for _, cmd := range []commands.Command{riskyCommand, destroy(firstKey), setMode(model.Manual), act("seat.remove")} {
		r := dryRun(t, s, cmd)
		if s.Hash() != before {
			t.Fatalf("the review of %s has changed the state", r.Action)
		}
	}
}
