package webconf

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

func notificationPages(now time.Time, text string) []base.Page {
	before := now.Add(-5 * time.Minute)
	o := notify.Overview{
		Recipients: []notify.RecipientView{
			{Name: "on-call", Delivered: before, By: "node1", Offline: []string{"node3"}, NodeRecipients: []notify.NodeRecipient{
				{Node: "node1", Kind: "mail", Where: text, Severity: "warn", Approvals: true, Delivered: before},
				{Node: "node2", Kind: "mail", Where: text, Severity: "bad"}}},
			{
				Name:     "chat",
				Failures: 5,
				Next:     now.Add(3 * time.Minute),
				Waiting:  2,
				NodeRecipients: []notify.NodeRecipient{{Node: "node1", Kind: "slack", Where: "hooks.slack.com", Severity: "info", KeyLabels: true,
					Failed: before, Error: text}},
			},
		},
		Notices: []notify.NoticeView{
			{ID: "slot_closed-0123456789ab", Text: text, Began: before, Notified: []string{"on-call"}, Waiting: []string{"chat"}},
			{ID: "node_offline-0123456789ab", Text: "Node node3 is offline.", Began: before, Held: true},
		},
	}
	return []base.Page{
		alertpages.NotificationsPageOf(notify.Overview{}, nil, nil),
		alertpages.NotificationsPageOf(o, nil, []notify.TestResult{
			{Recipient: "on-call", Node: "node1", Delivered: true},
			{Recipient: "chat", Node: "node1", Error: text},
		}),
	}
}

// The page of one node shows and tests the recipients of another. The recipients here are stand-ins.
func TestNotificationsByPages(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	nodes[0].administrator(t)
	b := nodes[0].loggedIn(t)
	b.get("/notifications").wants(t, http.StatusOK, "No recipients yet", "Add recipient")
	b.post("/notifications/test").wants(t, http.StatusConflict, "no recipients")

	got := make(chan notify.Message, 1)
	nodes[1].web.console.Node.Reporter().SetRecipients([]notify.Recipient{
		{Name: "ops", Kind: "mail", Where: "ops@example.org", Severity: "warn", Send: func(_ context.Context, m []notify.Message) error { got <- m[0]; return nil }},
		{
			Name:     "chat",
			Kind:     "slack",
			Where:    "chat.example.org",
			Severity: "warn",
			Send:     func(context.Context, []notify.Message) error { return errors.New("chat.example.org answers 410") },
		},
	})
	eventually(t, "node1 knows the recipients of node2", func() bool { return strings.Contains(b.get("/notifications").body, "ops@example.org") })
	b.get("/notifications").wants(t, http.StatusOK, "Nothing delivered yet")
	b.post("/notifications/test", "recipient", "ops").wants(t, http.StatusOK, "to ops from node2. Its server has accepted")
	if m := <-got; !m.Test || m.Sender != "node2" || m.Cluster != "ca-prod" {
		t.Errorf("%+v", m)
	}

	failed := b.post("/notifications/test", "recipient", "chat")
	failed.wants(t, http.StatusOK, "Not delivered", "from node2: chat.example.org answers 410", "Fails")
	if strings.Contains(failed.body, "Chat.example.org") {
		t.Error("a host name is capitalized")
	}

	b.post("/notifications/test", "recipient", "other").wants(t, http.StatusNotFound, "no recipient")
	audit := b.get("/audit")
	audit.wants(t, http.StatusOK, "Test message sent", "not delivered to chat")
	if strings.Contains(audit.body, "example.org") {
		t.Error("the audit log has the address of a recipient")
	}
}

func TestNextAttemptIsNeverPast(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	for wait, due := range map[time.Duration]bool{-6 * time.Second: true, time.Hour: false} {
		o := notify.Overview{Recipients: []notify.RecipientView{{Name: "ops", Failures: 1, Next: time.Now().Add(wait)}}}
		p := alertpages.NotificationsPageOf(o, nil, nil)
		p.Permits = func(model.Permission, string) bool { return true }
		html, err := draw(views, p)
		if err != nil || strings.Contains(string(html), "next attempt now") != due {
			t.Errorf("in %v: %v\n%s", wait, err, html)
		}
	}
}
