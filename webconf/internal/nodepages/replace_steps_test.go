package nodepages

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

// The replaced node had the owner key, and a token in a shared slot.
func TestStepsOfAReplacement(t *testing.T) {
	now := time.Now()
	shared := model.Seat{Mode: model.Shared}
	seats := map[string]model.Seat{"node1": shared, "node2": shared}
	s := &situation.Situation{Now: now, OwnerKeyNode: "node1", State: &state.State{
		Nodes: map[string]model.Node{"node1": {}, "node2": {}}, Slots: map[string]model.Slot{"ca": {Seats: seats}}}}
	l := coverage.Losses{Node: "node1", Member: true}

	all := []string{"Remove node1.", "Replace the owner of the cluster.", "Invite node1.", "Join the new machine to the cluster.",
		"Create its slots.", "Copy the keys.", "Share slot ca again.", "Check the result."}
	openFrom := func(first string) {
		t.Helper()
		var open []string
		for _, step := range replacingSteps(s, l) {
			if !step.Done {
				open = append(open, step.Do)
			}
		}
		if want := all[slices.Index(all, first):]; !slices.Equal(open, want) {
			t.Errorf("open are %q, want %q", open, want)
		}
	}
	record := func(act, object string) {
		s.State.Audit = append(s.State.Audit, model.Entry{Time: now, Act: act, Object: object, Result: model.Done})
	}
	invite := func(created time.Time) {
		s.State.Invites = map[string]model.Invite{"hash": {Node: "node1", Created: created, Expires: now.Add(time.Hour)}}
	}

	openFrom("Remove node1.")

	l.Member = false
	delete(seats, "node1")
	record("node.remove", "node/node1")
	invite(now.Add(-time.Minute))
	openFrom("Replace the owner of the cluster.")

	s.OwnerKeyNode = "node2"
	record(commands.ActOwnerReplaced, "owner/new")
	openFrom("Invite node1.")
	if owner := replacingSteps(s, l)[1]; owner.Do != all[1] || !owner.Done {
		t.Errorf("the step for the owner is %+v", owner)
	}

	invite(now.Add(time.Second))
	openFrom("Join the new machine to the cluster.")

	l.Member, l.Answers = true, true
	s.State.Nodes["node1"] = model.Node{Joined: now}
	openFrom("Create its slots.")

	seats["node1"] = model.Seat{Mode: model.Manual}
	s.Coverage = []coverage.KeyCoverage{{Nodes: map[string]coverage.Presence{"node1": coverage.Unknown}}}
	openFrom("Copy the keys.")

	s.Coverage[0].Nodes["node1"] = coverage.Present
	openFrom("Share slot ca again.")

	seats["node1"] = shared
	openFrom("Check the result.")
}

func TestReplacementJoinsKeyDomains(t *testing.T) {
	seats := map[string]model.Seat{"node1": {}}
	s := &situation.Situation{Node: "node2", State: &state.State{
		Slots: map[string]model.Slot{"ca": {Seats: seats, Domain: model.Domain{ID: "d"}}, "plain": {Seats: seats}}}}
	r := replacement{s: s, node: "node1", member: true, answers: true, entered: true}

	if labels := r.domainSlots(); !slices.Equal(labels, []string{"ca"}) {
		t.Errorf("the slots with a step are %q", labels)
	}
	if got := r.joinDomain("ca"); got.Done || got.Path != "/on/node1/slots/ca/domain" {
		t.Errorf("outside the domain: %+v", got)
	}

	seats["node1"] = model.Seat{Wrapping: model.Wrapping{Domain: "d"}}
	if got := r.joinDomain("ca"); !got.Done {
		t.Errorf("in the domain: %+v", got)
	}
}
