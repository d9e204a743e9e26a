package auditpages

import (
	"testing"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestAuditRows: an act is one row, under way or ended, on whichever page its two entries are.
func TestAuditRows(t *testing.T) {
	v := pagetest.WithHistory(pagetest.PlainSituation(1, 0, 0), 30, "text")
	var seen []uint64
	before, pages := uint64(0), 0
	for {
		rows, more := AuditRowsOf(v.State, auditlog.Filter{}, before, 7)
		for _, r := range rows {
			seen = append(seen, r.Seq)
			if r.Act == "slot.activate" && r.Result != model.Started && r.Began.IsZero() {
				t.Errorf("the act that ended with entry %d does not say when it began", r.Seq)
			}
		}
		if pages++; !more {
			break
		}
		before = rows[len(rows)-1].Seq
	}
	// 120 times an act and a note; the first act is still under way.
	if want := 240; len(seen) != want || pages != (want+6)/7 {
		t.Errorf("%d rows on %d pages, want %d", len(seen), pages, want)
	}
	for i := 1; i < len(seen); i++ {
		if seen[i] >= seen[i-1] {
			t.Fatalf("entry %d comes after %d", seen[i], seen[i-1])
		}
	}
	for filter, want := range map[auditlog.Filter]int{{Result: model.Started}: 1, {Result: model.Failed}: 40, {Text: "ACTIVATED"}: 120,
		{Text: "no such thing"}: 0, {Text: "text", Result: model.Refused}: 40} {
		if rows, _ := AuditRowsOf(v.State, filter, 0, 1000); len(rows) != want {
			t.Errorf("%+v: %d rows, want %d", filter, len(rows), want)
		}
	}
}
