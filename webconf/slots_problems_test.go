package webconf

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// saidOf returns the problems of a situation, and how many slots are closed.
func saidOf(v *situation.Situation) (said []string, count string) {
	for _, p := range v.Problems() {
		said = append(said, p.Severity+": "+p.Text+" "+p.Path)
	}
	closed, onPurpose := v.ClosedSeats()
	if closed == onPurpose {
		return said, fmt.Sprint(closed, " mute")
	}
	return said, fmt.Sprint(closed, " warn")
}

// TestClosedSlots: each node tells of the closed slots of all nodes that answer; of those that somebody closed on purpose
// without an alarm.
func TestClosedSlots(t *testing.T) {
	for _, c := range []struct {
		name, menu string
		change     func(v *situation.Situation)
		want       []string
	}{
		{"all open", "0 mute", func(v *situation.Situation) {}, nil},
		{"on other nodes", "2 warn", func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "")
			pagetest.CloseSeat(v, "Slot01", "node3", model.Manual, "")
		}, []string{"bad: Slot Slot01 is closed on node2 and node3: waiting for its authentication code. /slots?open=activation"}},
		{"here alone", "1 warn", func(v *situation.Situation) { pagetest.CloseSeat(v, "Slot01", "node1", model.Manual, "") },
			[]string{"bad: Slot Slot01 is closed on node1: waiting for its authentication code. /slots/Slot01/activate"}},
		{"several", "3 warn", func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot01", "node1", model.Manual, "")
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "")
			pagetest.CloseSeat(v, "Slot02", "node3", model.Manual, "")
		}, []string{"bad: 2 slots are closed: Slot01 on node1 and node2; Slot02 on node3. /slots?open=activation"}},
		{"custodians", "1 warn", func(v *situation.Situation) { pagetest.CloseSeat(v, "Slot02", "node2", model.Shared, "") },
			[]string{"bad: Slot Slot02 is closed on node2: waiting for its custodians. /slots?open=activation"}},
		{"on purpose", "1 mute", func(v *situation.Situation) { pagetest.CloseSeat(v, "Slot02", "node2", model.Manual, "account/anna") },
			[]string{"info: Slot Slot02 is closed on node2. /slots?open=activation"}},
		{"one of two on purpose", "2 warn", func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "")
			pagetest.CloseSeat(v, "Slot02", "node2", model.Manual, "account/anna")
		}, []string{"bad: Slot Slot01 is closed on node2: waiting for its authentication code. /slots?open=activation",
			"info: Slot Slot02 is closed on node2. /slots?open=activation"}},
		{"no person can open it", "0 mute", func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot02", "node2", model.Generated, "")
		}, []string{"bad: Slot Slot02 is not working on node2:  /on/node2/slots/Slot02/token"}},
		{"on a node that does not answer", "0 mute", func(v *situation.Situation) {
			pagetest.CloseSeat(v, "Slot01", "node2", model.Manual, "")
			v.Seen["node2"] = acts.Seen{Last: v.Now.Add(-time.Hour)}
		}, []string{"warn: Node node2 is offline, last seen 60 min ago. /cluster"}},
	} {
		v := pagetest.PlainSituation(3, 2, 4)
		c.change(v)
		pagetest.BackUp(v.State)
		if said, menu := saidOf(v); strings.Join(said, "\n") != strings.Join(c.want, "\n") || menu != c.menu {
			t.Errorf("%s: %s in the menu, and\n%s\nwant %s, and\n%s", c.name, menu, strings.Join(said, "\n"), c.menu, strings.Join(c.want, "\n"))
		}
		if a := base.HeaderCountsOf(v, v.Alerts(), model.Actor{}); (a.Alerts == 1) != (len(c.want) > 0 && !strings.HasPrefix(c.want[0], situation.Info)) ||
			a.Alerts > 1 {
			t.Errorf("%s: the header counts %d alerts", c.name, a.Alerts)
		}
	}
}

// TestReportProblems: what a node could not find out or tell the others is said with since when, why, and what to do.
func TestReportProblems(t *testing.T) {
	v := pagetest.PlainSituation(3, 2, 4)
	late := func(name string, list ...acts.Overdue) {
		s := v.Seen[name]
		for i := range list {
			list[i].Since = v.Now.Add(-3 * time.Minute)
		}
		s.Health.Overdue = list
		v.Seen[name] = s
	}

	late("node1", acts.Overdue{What: acts.DueKeys, Name: "CA", Why: "CKR_DEVICE_ERROR", Cause: acts.CauseHSM},
		acts.Overdue{What: acts.DueKeys, Name: "TLS", Why: "CKR_DEVICE_ERROR", Cause: acts.CauseHSM},
		acts.Overdue{What: acts.DueSlot, Name: "CA", Why: "nobody leads", Cause: acts.CauseMajority})
	late("node2", acts.Overdue{What: acts.DueKeys, Name: "CA", Why: "key type is too long", Cause: acts.CauseCluster},
		acts.Overdue{What: acts.DueAudit, Why: "nobody leads", Cause: acts.CauseMajority},
		acts.Overdue{What: acts.DueReceipts, Why: "nobody leads", Cause: acts.CauseMajority})
	said, _ := saidOf(v)
	want := []string{
		"bad: The keys of slots CA and TLS on node1 cannot be listed: CKR_DEVICE_ERROR. /slots",
		"bad: node1 cannot report anything to the other nodes: nobody leads. /cluster",
		"bad: The keys of slot CA on node2 cannot be listed: key type is too long. /on/node2/slots",
		"bad: node2 cannot report anything to the other nodes: nobody leads. /cluster",
	}
	if strings.Join(said, "\n") != strings.Join(want, "\n") {
		t.Errorf("it says\n%s\nwant\n%s", strings.Join(said, "\n"), strings.Join(want, "\n"))
	}

	if p := v.Problems()[0]; !strings.Contains(p.Remedy, "The problem started 3 min ago") || !strings.Contains(p.Remedy, "Check that the HSM is connected") {
		t.Errorf("what to do: %s", p.Remedy)
	}

	v.Status.Quorum = false // of which this node says more than that nothing can be told
	if said, _ := saidOf(v); len(said) != 3 || !strings.Contains(said[0], "cannot reach a majority") {
		t.Errorf("without a majority it says\n%s", strings.Join(said, "\n"))
	}
	if got := scrape(t, metricsOf(v))["keyferry_overdue_seconds{name=CA node=node1 what=keys}"]; got != 180 {
		t.Errorf("by the metrics it is so for %v s", got)
	}
}
