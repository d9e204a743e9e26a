package notify

import (
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
)

// An Overview is the state of notifications, for WebConf and the API.
type Overview struct {
	Recipients []RecipientView `json:"recipients"`
	Notices    []NoticeView    `json:"notices"` // oldest first
}

// A RecipientView is a recipient on all nodes.
type RecipientView struct {
	Name           string          `json:"name"`
	NodeRecipients []NodeRecipient `json:"nodes"`
	Offline        []string        `json:"offline_nodes,omitempty"` // offline nodes that had the recipient when they last answered
	Delivered      time.Time       `json:"delivered,omitzero"`      // when it last accepted a message
	By             string          `json:"delivered_by,omitempty"`
	Failures       int             `json:"failures"` // the number of failed attempts in a row
	Next           time.Time       `json:"next_attempt,omitzero"`
	Waiting        int             `json:"waiting"` // the number of messages that it has not received yet
}

// A NoticeView is a problem that is open, or whose end has not reached all recipients.
type NoticeView struct {
	ID       string    `json:"id"`
	Kind     string    `json:"kind"`
	Severity string    `json:"severity"`
	Text     string    `json:"text"`
	Began    time.Time `json:"began"`
	Ended    time.Time `json:"ended,omitzero"`
	Held     bool      `json:"held"`   // it has not lasted long enough to be reported
	Absent   bool      `json:"absent"` // the last check did not find it, and it ends unless it returns
	Notified []string  `json:"told,omitempty"`
	Waiting  []string  `json:"waiting_for,omitempty"` // recipients that have not received it yet
}

// Fails reports whether the recipient cannot be reached: its last attempt has failed, or no node that can send to it answers.
func (v RecipientView) Fails() bool {
	return v.Failures > 0 || !slices.ContainsFunc(v.NodeRecipients, func(o NodeRecipient) bool { return o.Unusable == "" }) ||
		slices.ContainsFunc(v.NodeRecipients, func(o NodeRecipient) bool { return o.Partial || o.Failed.After(v.Delivered) })
}

// Hindered reports whether a node cannot send to the recipient, or its last attempt has failed.
func (v RecipientView) Hindered() bool {
	return slices.ContainsFunc(v.NodeRecipients, func(o NodeRecipient) bool { return o.Unusable+o.Error != "" })
}

// Fixed reports whether the configuration file of a node names the recipient.
func (v RecipientView) Fixed() bool {
	return slices.ContainsFunc(v.NodeRecipients, func(o NodeRecipient) bool { return !o.Added })
}

// Due reports whether the next attempt is due. It may already be running.
func (v RecipientView) Due() bool { return !v.Next.IsZero() && !v.Next.After(time.Now()) }

// State describes the delivery status of the notice.
func (v NoticeView) State() string {
	told := strings.Join(v.Notified, ", ")
	waiting := strings.Join(v.Waiting, ", ")
	switch {
	case !v.Ended.IsZero():
		return "Ended; not yet delivered to " + waiting
	case v.Absent && v.Held:
		return "No longer seen; will not be reported unless it returns"
	case v.Absent:
		return "Over; its end will be reported unless it returns"
	case v.Held:
		return "Will be reported if it lasts"
	case told != "" && waiting != "":
		return "Delivered to " + told + "; not yet to " + waiting
	case told != "":
		return "Delivered to " + told
	case waiting != "":
		return "Not yet delivered to " + waiting
	}

	return "No recipient asks for this"
}

// Overview combines the ledgers with the nodes' reports on their recipients.
func (r *Reporter) Overview(ctx context.Context) Overview {
	s := r.host.NodeState()
	reports := r.collectReports(ctx, s)
	views := recipientViews{}
	absent := map[string]bool{}
	for _, node := range slices.Sorted(maps.Keys(reports)) {
		for _, key := range reports[node].Absent {
			absent[key] = true
		}
		for _, recipient := range reports[node].NodeRecipients {
			v := views.view(recipient.Name)
			v.NodeRecipients = append(v.NodeRecipients, recipient)
			v.delivered(recipient.Delivered, node)
		}
	}

	o := Overview{Recipients: []RecipientView{}, Notices: []NoticeView{}}
	for _, notices := range r.Ledgers() {
		l := newLedger(notices)
		waiting := views.addLedger(l, s, reports)
		for _, n := range slices.SortedFunc(maps.Values(l.List), oldestFirst) {
			wanted := len(n.Notified) > 0 || slices.ContainsFunc(l.Recipients, func(to model.NoticeRecipient) bool { return wants(to, n) })
			o.Notices = append(o.Notices, NoticeView{n.ID, n.Kind, n.Severity, r.host.Describe(n).Text, n.Began, n.Ended,
				wanted && !n.Raised, wanted && absent[n.Key()], n.Notified, waiting[n.Key()]})
		}
	}

	for _, name := range slices.Sorted(maps.Keys(views)) {
		o.Recipients = append(o.Recipients, *views[name])
	}
	slices.SortStableFunc(o.Notices, func(a, b NoticeView) int { return a.Began.Compare(b.Began) })
	return o
}

// collectReports returns the reports of this node and of the others that answer, by node.
func (r *Reporter) collectReports(ctx context.Context, s NodeState) map[string]Report {
	asked := s.Notifying
	if len(r.host.Shared().List) > 0 { // the leader knows which are absent, and it may have no recipient
		asked = s.Answering
	}

	questions := map[string]Query{}
	for _, node := range asked {
		questions[node] = Query{}
	}

	reports := r.ask(ctx, questions)
	reports[r.node] = r.Answer(Query{})
	return reports
}

// recipientViews holds the recipients of an Overview by name, while it is built.
type recipientViews map[string]*RecipientView

// view returns the view of a recipient, which it adds if necessary.
func (views recipientViews) view(name string) *RecipientView {
	if views[name] == nil {
		views[name] = &RecipientView{Name: name, NodeRecipients: []NodeRecipient{}}
	}
	return views[name]
}

// addLedger adds what a ledger says about its recipients. It returns the recipients that wait for each notice, by the notice's key.
func (views recipientViews) addLedger(l *ledger, s NodeState, reports map[string]Report) map[string][]string {
	waiting := map[string][]string{}
	for _, to := range l.Recipients {
		// A node counts as offline unless it has reported, or is online and has no recipients any more.
		offline := without(to.Nodes, func(node string) bool {
			_, answered := reports[node]
			return answered || (slices.Contains(s.Answering, node) && !slices.Contains(s.Notifying, node))
		})
		if views[to.Name] == nil && len(offline) == 0 { // a reload has just removed it
			continue
		}

		v := views.view(to.Name)
		v.Offline = slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.Offline, offline))))
		// The ledger's last delivery counts only if the recipient's settings were not saved after it.
		if !slices.ContainsFunc(v.NodeRecipients, func(o NodeRecipient) bool { return o.Since.After(to.Delivered) }) {
			v.delivered(to.Delivered, to.By)
		}
		if to.Failures > v.Failures {
			v.Failures = to.Failures
			v.Next = to.Next
		}

		for _, n := range l.due(to, false) {
			waiting[n.Key()] = append(waiting[n.Key()], to.Name)
			v.Waiting++
		}
	}
	return waiting
}

func (v *RecipientView) delivered(at time.Time, by string) {
	if at.After(v.Delivered) {
		v.Delivered = at
		v.By = by
	}
}

// A TestResult says whether a recipient has accepted a test message.
type TestResult struct {
	Recipient string `json:"recipient"`
	Node      string `json:"node,omitempty"` // the node that sent it
	Delivered bool   `json:"delivered"`
	Error     string `json:"error,omitempty"`
}

// Test sends a test message to each of the recipients: from this node if it has the recipient, otherwise from one that has.
// There is no second try, which would hide the failure.
func (r *Reporter) Test(ctx context.Context, recipients []RecipientView, by model.Actor, url string) []TestResult {
	m := Message{ID: "test-" + strings.ToLower(rand.Text()[:12]), Kind: "test", Severity: "info", Cluster: r.host.NodeState().Cluster,
		Began: now(), URL: url, Test: true,
		Text: by.Name + " has asked for this test message.", Remedy: "There is nothing to do."}

	results := make([]TestResult, len(recipients))
	var tests sync.WaitGroup
	for i, to := range recipients {
		res := &results[i]
		res.Recipient = to.Name
		if len(to.NodeRecipients) == 0 {
			res.Error = "no node that has this recipient is online"
			continue
		}

		res.Node = to.NodeRecipients[max(0, slices.IndexFunc(to.NodeRecipients, func(o NodeRecipient) bool { return o.Node == r.node }))].Node
		tests.Go(func() {
			err := r.deliver(ctx, res.Node, Batch{to.Name, []OutgoingMessage{{Message: m}}})
			res.Delivered = err == nil
			if err != nil {
				res.Error = err.Error()
			}
		})
	}

	tests.Wait()
	return results
}

// Conceal implements the filter for isolated slots, access.Filter. It returns the notice without the names that h hides, and reports
// whether the notice may be shown at all.
func (v NoticeView) Conceal(h access.Hidden) (NoticeView, bool) {
	hidden, recorded := h.Objects["notice/"+v.ID]
	shown := !hidden && !h.NamesSlot(v.Text) && (recorded || !h.Mentions(v.Text))
	v.Text = h.Redact(v.Text)
	return v, shown
}
