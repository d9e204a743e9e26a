package node

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/notify"
)

const (
	problemsPath = "/node/v1/problems"
	notifyPath   = "/node/v1/notify"
)

// SetReporter sets the node's notification reporter. It is called once, before the console serves.
func (n *Node) SetReporter(r *notify.Reporter) {
	n.reporter.Store(r)
	n.applyConfig()
}

// Reporter returns the node's notification reporter, or nil before SetReporter.
func (n *Node) Reporter() *notify.Reporter { return n.reporter.Load() }

// NotifyTiming returns the delays of notifications.
func (n *Node) NotifyTiming() notify.Timing {
	if n.cfg.Notify == (notify.Timing{}) {
		return notify.Default
	}
	return n.cfg.Notify
}

// StoredCluster returns the name of the node's cluster, even while the node is sealed. member is false if it is new or was removed.
func (n *Node) StoredCluster() (name string, member bool) {
	rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single)
	return rec.ClusterName, err == nil && rec.Complete && !rec.Leaving && rec.Removed.IsZero()
}

// KeptNotices returns what KeepNotices has stored.
func (n *Node) KeptNotices() (model.Notices, error) {
	l, err := store.Get[model.Notices](n.store, store.Notices, store.Single)
	if errors.Is(err, store.ErrAbsent) {
		err = nil
	}
	return l, err
}

// KeepNotices stores the node's own ledger of notifications.
func (n *Node) KeepNotices(l model.Notices) error {
	return n.store.Put(store.Notices, store.Single, l)
}

// Problems asks another node for its recipients and problems.
func (p *Peers) Problems(ctx context.Context, node string, q notify.Query) (r notify.Report, err error) {
	err = p.Post(ctx, node, problemsPath, q, &r)
	return r, err
}

func (p *Peers) serveProblems(w http.ResponseWriter, r *http.Request) {
	var q notify.Query
	if reporter := p.reporterFor(w, r, &q); reporter != nil {
		acts.Respond(w, http.StatusOK, reporter.Answer(q))
	}
}

type notifyAnswer struct {
	Delivered bool   `json:"delivered"`
	Error     string `json:"error,omitempty"`

	// See notify.Interrupted.
	Accepted int           `json:"accepted,omitempty"`
	Pause    time.Duration `json:"pause_ns,omitempty"`
	Uneven   bool          `json:"uneven,omitempty"`
}

// Notify has another node send messages to one of its recipients.
func (p *Peers) Notify(ctx context.Context, node string, batch notify.Batch) error {
	var a notifyAnswer
	if err := p.Post(ctx, node, notifyPath, batch, &a); err != nil || a.Delivered {
		return err
	}
	return notify.Interrupted{Err: errors.New(a.Error), Accepted: a.Accepted, Pause: a.Pause, Uneven: a.Uneven}
}

func (p *Peers) serveNotify(w http.ResponseWriter, r *http.Request) {
	var batch notify.Batch
	if reporter := p.reporterFor(w, r, &batch); reporter != nil {
		a := notifyAnswer{Delivered: true}
		if err := reporter.Send(r.Context(), batch); err != nil {
			stop, _ := errors.AsType[notify.Interrupted](err)
			a = notifyAnswer{Error: err.Error(), Accepted: stop.Accepted, Pause: stop.Pause, Uneven: stop.Uneven}
		}
		acts.Respond(w, http.StatusOK, a)
	}
}

// reporterFor decodes the request into question. It returns nil if it has responded with an error.
func (p *Peers) reporterFor(w http.ResponseWriter, r *http.Request, question any) *notify.Reporter {
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxAnswer)).Decode(question) != nil {
		http.Error(w, "the request cannot be read", http.StatusBadRequest)
		return nil
	}
	reporter := p.m.node.Reporter()
	if reporter == nil {
		http.Error(w, "this node is starting", http.StatusServiceUnavailable)
	}
	return reporter
}

const notificationTestAct = "notification.test"

// TestNotifications sends a test message to a recipient or, without a name, to all. It works without a majority, too.
func (m *Member) TestNotifications(ctx context.Context, caller callers.Caller, name string) (results []notify.TestResult, err error) {
	if err := m.host.Acts.CheckRehearsal(notificationTestAct); err != nil { // its reporter has no recipients
		return nil, err
	}

	reporter := m.node.Reporter()
	recipients := reporter.Overview(ctx).Recipients
	object := "notifications"
	if len(recipients) == 0 {
		return nil, acts.Refuse(`there are no recipients: add one in WebConf, or with "keyferry notifications recipients create"`)
	}
	if name != "" {
		recipients = slices.DeleteFunc(recipients, func(r notify.RecipientView) bool { return r.Name != name })
		object = "recipient/" + name
	}
	if len(recipients) == 0 {
		return nil, acts.Refusing(&model.Error{Code: model.NotFound,
			Message: `there is no recipient "` + acts.Line(name) + `": "keyferry notifications" lists them`})
	}

	err = m.host.Acts.DoLocally(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: notificationTestAct, Object: object}, func() error {
		results = reporter.Test(ctx, recipients, caller.Actor, m.node.cfg.WebURL+"/notifications")
		var failed []string
		for _, r := range results {
			if !r.Delivered {
				failed = append(failed, r.Recipient)
			}
		}
		if len(failed) > 0 { // the causes name addresses, which are not replicated
			return errors.New("not delivered to " + strings.Join(failed, ", "))
		}
		return nil
	})

	if results != nil {
		return results, nil
	}
	return nil, err
}
