package fsm

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

func testNotices() *commands.RecordNotices {
	return &commands.RecordNotices{
		Recipients: []model.NoticeRecipient{{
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
		Put: []model.Notice{{ID: "module_down-01", Kind: "module_down", Node: "node1", Subject: "hsm", Severity: "bad", Witness: "node1", Began: epoch, Raised: true,
			Notified: []string{"ops"}, Ended: epoch, Removed: "node1", Owed: []string{"ops"}}},
	}
}

func TestNoticesAreChangedInTurnAndBounded(t *testing.T) {
	first, err := commands.NoticesAfter(model.Notices{}, testNotices())
	if err != nil || len(first.List) != 1 {
		t.Fatal(first, err)
	}
	if _, err := commands.NoticesAfter(first, testNotices()); !errors.Is(err, model.Conflict) {
		t.Errorf("a change of an earlier version: %v", err)
	}
	if next, err := commands.NoticesAfter(first, &commands.RecordNotices{Version: 1, Drop: cow.SortedKeys(first.List)}); err != nil ||
		len(next.List) != 0 || len(first.List) != 1 {
		t.Errorf("after a drop: %v, before it: %v, %v", next, first, err)
	}

	many := &commands.RecordNotices{Version: 1}
	for i := range model.MaxNotices {
		many.Put = append(many.Put, model.Notice{ID: fmt.Sprint(i)})
	}

	if _, err := commands.NoticesAfter(first, many); !errors.Is(err, model.Full) {
		t.Errorf("too many: %v", err)
	}
}

func TestRestoreEndsWhatWasReported(t *testing.T) {
	told := model.Notice{ID: "told", Began: epoch, Raised: true, Notified: []string{"ops"}}
	owed := model.Notice{ID: "owed", Began: epoch, Raised: true, Ended: epoch.Add(time.Minute), Owed: []string{"pki"}}
	held := model.Notice{ID: "held", Began: epoch}
	before, err := commands.NoticesAfter(model.Notices{}, &commands.RecordNotices{Put: []model.Notice{told, owed, held}})
	if err != nil {
		t.Fatal(err)
	}

	at := epoch.Add(time.Hour)
	after := before.AfterRestore(at)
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
