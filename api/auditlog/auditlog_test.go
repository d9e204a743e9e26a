package auditlog

import (
	"net/url"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestFilter(t *testing.T) {
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	entry := model.Entry{Seq: 7, Time: noon, Node: "node1", Actor: model.Actor{Kind: model.ByAccount, Name: "anna", Token: "ci.abcdefgh"}, Act: "slot.activate",
		Object: "slot/payments", Result: model.Refused, Detail: "wrong code", Alert: model.AlertDenied}
	for query, want := range map[string]bool{
		"": true, "who=anna": true, "who=ann": false, "node=node1": true, "node=node2": false, "act=slot.activate": true, "act=slot": false,
		"result=refused": true, "result=done": false, "alerts=1": true, "text=PAYMENTS": true, "text=x": false, "since=2026-03-01": true, "since=2026-03-02": false,
		"until=2026-03-01": true,
		"until=2026-02-28": false,
		"since=2026-03-01T12:00:00Z&until=2026-03-01T12:00:00Z": true,
		"until=2026-03-01T11:59:59Z":                            false,
		"text=+wrong+code+":                                     true,
	} {
		q, err := url.ParseQuery(query)
		if err != nil {
			t.Fatal(err)
		}

		f, err := ParseFilter(q)
		if err != nil {
			t.Fatal(err)
		}
		if got := f.Matches(entry, ""); got != want {
			t.Errorf("%s: %v", query, got)
		}

		again, err := ParseFilter(f.Query())
		if err != nil || again != f {
			t.Errorf("%s comes back as %s", query, f.Query().Encode())
		}
	}

	entry.Alert = ""
	if (Filter{Alerts: true}).Matches(entry, "") {
		t.Error("an entry without an alert is shown among alerts")
	}

	for _, bad := range []string{"since=x", "until=2026-13-01", "since=01.03.2026", "since=2026-03-02&until=2026-03-01"} {
		q, _ := url.ParseQuery(bad)
		if _, err := ParseFilter(q); err == nil {
			t.Errorf("%s is taken", bad)
		}
	}
}
