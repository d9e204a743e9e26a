package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func closes(name string) step {
	return step{"node1", anna, &commands.CloseClient{Name: name, Slot: "payments", Reason: "compromised"}}
}

func opening(s *state.State, name string, seconds int) *commands.OpenClient {
	return &commands.OpenClient{Name: name, Slot: "payments", Seconds: seconds, Reason: "release 2.4", Replaces: s.Clients[name].Version}
}

func approved(t *testing.T, s *state.State, id string, cmd commands.Command) *state.State {
	t.Helper()
	wantReason(t, "without approval", s, step{"node1", anna, cmd}, "needs-approval")
	s = play(t, s, asks(id, "node1", anna, cmd), approves("vera", id, "node1", anna, cmd))
	if a := s.Approvals[id]; a.State != model.ApprovalUsed {
		t.Fatalf("the request is %s: %s", a.State, a.Result)
	}
	return s
}

// closedClient returns a cluster with a policy on clients, and the closed client "ci" for the key "test".
func closedClient(t *testing.T) *state.State {
	add := clientFor("test")
	add.Closed = true
	return approved(t, guardedClients(t), "add", add)
}

// passing lets time pass, in which nothing is recorded. Each log index of a test is one second.
func passing(s *state.State, seconds uint64) *state.State {
	later := *s
	later.Index += seconds
	return &later
}

func TestOpeningNeedsApproval(t *testing.T) {
	closed := closedClient(t)
	if c := closed.Clients["ci"]; !c.Closed || c.InDoubt() || len(closed.ClientsClosedByEvents()) > 0 {
		t.Fatalf("a client that was created closed: %+v", c)
	}
	wantReason(t, "resuming", closed, step{"node1", anna, &commands.ReopenClient{Name: "ci", Slot: "payments"}}, "needs-approval")

	open := opening(closed, "ci", 1800)
	s := passing(play(t, closed, asks("open", "node1", anna, open)), 3600)
	if detail := s.Approvals["open"].Detail; detail != "open for 30 minutes; reason: release 2.4" {
		t.Errorf("approvers read %q", detail)
	}
	s = play(t, s, approves("vera", "open", "node1", anna, open))
	period := s.Clients["ci"]
	if !period.InPeriod() || !period.OpenUntil.Equal(Clock(s).Add(30*time.Minute)) {
		t.Fatalf("approved at %v: %+v", Clock(s), period)
	}

	for _, seconds := range []int{1800, 0} {
		longer := approved(t, s, "longer", opening(s, "ci", seconds)).Clients["ci"]
		if longer.Closed || longer.Switched.Index == period.Switched.Index || longer.InPeriod() != (seconds > 0) {
			t.Errorf("extended to %d seconds: %+v", seconds, longer)
		}
	}

	shortened := play(t, s, step{"node1", anna, opening(s, "ci", 60)})
	if c := shortened.Clients["ci"]; !c.OpenUntil.Equal(Clock(shortened).Add(time.Minute)) || c.Switched != period.Switched {
		t.Errorf("shortened: %+v", c)
	}
	wantReason(t, "after a period that no node has ended", passing(s, 1800), step{"node1", anna, opening(s, "ci", 1)}, "needs-approval")

	endless := approved(t, closed, "endless", opening(closed, "ci", 0))
	wantReason(t, "an open client", endless, step{"node1", anna, opening(s, "ci", 0)}, "signing-active")
	wantReason(t, "giving it an end", endless, step{"node1", anna, opening(s, "ci", 60)}, "")
	wantReason(t, "closing it", endless, closes("ci"), "")

	for _, seconds := range []int{-1, 30*86400 + 1} {
		wantCode(t, opening(s, "ci", seconds).Validate(), model.Invalid)
	}
}

func TestClosingEndsRequestsToOpen(t *testing.T) {
	closed := closedClient(t)
	for _, cmd := range []commands.Command{opening(closed, "ci", 1800), &commands.ReopenClient{Name: "ci", Slot: "payments"}} {
		s := play(t, closed, asks("open", "node1", anna, cmd), closes("ci"))
		wantReason(t, cmd.Kind(), s, approves("vera", "open", "node1", anna, cmd), "request-ended")
	}
}

func TestClosedClientGainsNothingUnapproved(t *testing.T) {
	s := closedClient(t)
	change := &commands.ChangeClient{Name: "ci", Slot: "payments", Keys: []string{"test", "release"}, Uses: []string{model.UseOther},
		Until: s.Clients["ci"].Until, PerMinute: 60, Replaces: s.Clients["ci"].Version}
	rename := keyAct(commands.ActKeyRename, model.ActKey{Fingerprint: "key-2", Label: "release"}, func(c *commands.BeginAct) { c.Renamed.Label = "test" })
	wantReason(t, "giving a key its name", s, rename, "needs-approval")

	open := opening(s, "ci", 1800)
	s = approved(t, play(t, s, asks("open", "node1", anna, open)), "change", change)
	s = play(t, s, approves("vera", "open", "node1", anna, open))
	if c := s.Clients["ci"]; !c.Closed || len(c.Keys) != 2 || s.Approvals["open"].State != model.ApprovalFailed {
		t.Errorf("changed after the request to open it, which is %s: %+v", s.Approvals["open"].State, c)
	}
}

func TestEndOfPeriod(t *testing.T) {
	s := closedClient(t)
	s = approved(t, s, "first", opening(s, "ci", 60))
	first := s.Clients["ci"]
	grant := func(now time.Time) access.Grant {
		grants := s.KeyAccess("key-1", now)
		return grants[slices.IndexFunc(grants, func(g access.Grant) bool { return g.Way == access.Client })]
	}
	if during, after := grant(Clock(s)), grant(first.OpenUntil); during.Closed || !during.OpenUntil.Equal(first.OpenUntil) || !after.Closed {
		t.Errorf("who can use the key during the period: %+v; afterwards: %+v", during, after)
	}

	ends := func(s *state.State) (n int) {
		for _, e := range s.Audit {
			if e.Act == model.ActSigningClose && e.Actor.Kind == model.ByNode && e.Detail == "its period ended at "+first.OpenUntil.Format(time.RFC3339) {
				n++
			}
		}
		return n
	}

	report := step{"node1", daemon1, &commands.EndPeriod{Client: "ci", Period: first.Switched.Index}}
	ended := play(t, passing(s, 60), report, report)
	if c := ended.Clients["ci"]; !c.Closed || c.InDoubt() || ends(ended) != 1 {
		t.Errorf("%d entries for the end of %+v", ends(ended), c)
	}

	next := play(t, approved(t, passing(s, 60), "second", opening(s, "ci", 60)), report)
	if c := next.Clients["ci"]; !c.InPeriod() || ends(next) != 1 {
		t.Errorf("a report after the next period has begun: %d entries, %+v", ends(next), c)
	}
}

func TestNothingElseOpensClient(t *testing.T) {
	add := &commands.AddClient{Client: pkcs11Client("app", model.RightSign, model.RightDelete), Closed: true}
	enrolled := play(t, clientsBase(t), step{"node1", anna, add}, enrolls("app"))
	code := newCode("app", "payments")
	code.Replaces = enrolled.Clients["app"].Version
	if c := play(t, enrolled, renews("app"), step{"node1", anna, code}).Clients["app"]; !c.Closed || !c.Enrolled() {
		t.Errorf("after enrolling, renewing and a new code: %+v", c)
	}

	inPeriod := play(t, enrolled, step{"node1", anna, opening(enrolled, "app", 1800)})
	destroy := step{"node1", enrolled.Clients["app"].Actor(), &commands.DestroyKey{Slot: "payments", Key: "key-1"}}
	wantReason(t, "a change while it is closed", enrolled, destroy, "signing-suspended")
	wantReason(t, "a change after its period", passing(inPeriod, 1800), destroy, "signing-suspended")

	for _, before := range []*state.State{enrolled, inPeriod} {
		forced := play(t, before, step{"node1", anna, &commands.ForceRule{Generation: "second"}})
		for node, s := range map[string]*state.State{"node1": forced, "node9": restoreOn(t, before, "node9", "anna")} {
			if c := s.Clients["app"]; !c.InDoubt() || !c.AwaitsDecision() {
				t.Errorf("on %s: %+v", node, c)
			}
			renewed := play(t, s, step{node, anna, code}).Clients["app"]
			if !renewed.Closed || renewed.InDoubt() || renewed.Enrolled() || renewed.Switched.By == "" || !renewed.OpenUntil.Equal(renewed.Switched.Time) {
				t.Errorf("with a new code on %s: %+v", node, renewed)
			}
			if c := play(t, s, step{node, anna, closes("app").cmd}).Clients["app"]; !c.InDoubt() || c.AwaitsDecision() {
				t.Errorf("kept closed on %s: %+v", node, c)
			}
		}
	}
}

func TestOpeningWithoutEndIsWiderThanBeforeRestore(t *testing.T) {
	for _, c := range []struct {
		closedBefore bool
		seconds      int
		wider        bool
	}{{true, 0, true}, {true, 1800, false}, {false, 0, false}} {
		lost := play(t, clientsBase(t), step{"node1", anna, &commands.AddClient{Client: pkcs11Client("app", model.RightSign), Closed: c.closedBefore}})
		s := restoreOn(t, lost, "node9", "anna")
		s = play(t, s, step{"node9", anna, opening(s, "app", c.seconds)})
		if wider := slices.ContainsFunc(s.Widenings("payments"), func(c access.Change) bool { return c.Way == access.Client }); wider != c.wider {
			t.Errorf("%+v: the checklist has %+v", c, s.Widenings("payments"))
		}
	}
}
