package fsm

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func testNotices() *RecordNotices {
	return &RecordNotices{
		Recipients: []NoticeRecipient{{
			Name:      "ops",
			Nodes:     []string{"node1"},
			Severity:  "warn",
			Approvals: true,
			Repeat:    time.Minute,
			Delivered: epoch,
			By:        "node1",
			Failures:  1,
			Next:      epoch,
		}},
		Put: []Notice{{ID: "module_down-01", Kind: "module_down", Node: "node1", Subject: "hsm", Severity: "bad", Witness: "node1", Began: epoch, Raised: true,
			Told: []string{"ops"}, Ended: epoch, Removed: "node1", Owed: []string{"ops"}}},
	}
}

func TestNoticesAreChangedInTurnAndBounded(t *testing.T) {
	first, err := Notices{}.With(testNotices())
	if err != nil || len(first.List) != 1 {
		t.Fatal(first, err)
	}
	if _, err := first.With(testNotices()); !errors.Is(err, Conflict) {
		t.Errorf("a change of an earlier version: %v", err)
	}
	if next, err := first.With(&RecordNotices{Version: 1, Drop: sorted(first.List)}); err != nil || len(next.List) != 0 || len(first.List) != 1 {
		t.Errorf("after a drop: %v, before it: %v, %v", next, first, err)
	}

	many := &RecordNotices{Version: 1}
	for i := range MaxNotices {
		many.Put = append(many.Put, Notice{ID: fmt.Sprint(i)})
	}

	if _, err := first.With(many); !errors.Is(err, Full) {
		t.Errorf("too many: %v", err)
	}
}

func TestRestoreEndsWhatWasReported(t *testing.T) {
	told := Notice{ID: "told", Began: epoch, Raised: true, Told: []string{"ops"}}
	owed := Notice{ID: "owed", Began: epoch, Raised: true, Ended: epoch.Add(time.Minute), Owed: []string{"pki"}}
	held := Notice{ID: "held", Began: epoch}
	before, err := Notices{}.With(&RecordNotices{Put: []Notice{told, owed, held}})
	if err != nil {
		t.Fatal(err)
	}

	at := epoch.Add(time.Hour)
	after := before.afterRestore(at)
	if len(after.List) != 2 || after.Version == 0 { // a snapshot omits a ledger without a version
		t.Fatalf("%+v", after)
	}
	if n := after.List[told.Key()]; !n.Ended.Equal(at) || fmt.Sprint(n.Owed) != "[ops]" {
		t.Errorf("the open notice: %+v", n)
	}
	if n := after.List[owed.Key()]; !n.Ended.Equal(owed.Ended) || fmt.Sprint(n.Owed) != "[pki]" {
		t.Errorf("the notice that had ended: %+v", n)
	}
}
