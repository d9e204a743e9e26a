package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A Reporter handles notifications on one node: it answers the leader, sends on its behalf, and reports as its Role requires.
type Reporter struct {
	node   string
	host   Host
	timing Timing
	log    *slog.Logger

	mu                sync.Mutex
	fixed, added      []Recipient              // from the configuration file, and added for the whole cluster
	recipients        []Recipient              // of both kinds
	nodeRecipients    []NodeRecipient          // in the same order
	own               model.Notices            // the node's own ledger
	muted             bool                     // see Mute
	replicationFailed bool                     // the last change of the replicated ledger has failed
	absent            map[ledgerStore][]string // see Report.Absent
}

// NewReporter returns the reporter of a node, without recipients.
func NewReporter(node string, host Host, timing Timing, log *slog.Logger) *Reporter {
	r := &Reporter{node: node, host: host, timing: timing, log: log, absent: map[ledgerStore][]string{}}
	var err error
	if r.own, err = host.Kept(); err != nil {
		log.Warn("this node's record of notifications cannot be read, so some may be sent again", "error", err)
	}
	return r
}

// SetRecipients replaces the recipients of this node's configuration file.
func (r *Reporter) SetRecipients(list []Recipient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fixed = list
	r.combine()
}

// SetAdded replaces the recipients that people have added for the cluster.
func (r *Reporter) SetAdded(list []Recipient) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.added = list
	r.combine()
}

// Mute says whether the node has no recipients, whatever is set.
func (r *Reporter) Mute(muted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.muted = muted
	r.combine()
}

// combine derives r.nodeRecipients. Of two recipients with one name, that of the configuration file counts. The caller holds r.mu.
func (r *Reporter) combine() {
	before := r.nodeRecipients
	r.recipients = slices.Clone(r.fixed)
	r.nodeRecipients = nil
	for _, to := range r.added {
		if !slices.ContainsFunc(r.fixed, func(f Recipient) bool { return f.Name == to.Name }) {
			r.recipients = append(r.recipients, to)
		}
	}

	if r.muted {
		r.recipients = nil
	}

	for n, to := range r.recipients {
		recipient := NodeRecipient{Name: to.Name, Node: r.node, Kind: to.Kind, Where: to.Where, Severity: to.Severity, Approvals: to.Approvals,
			KeyLabels: to.KeyLabels, Repeat: to.Repeat, Renewed: now(), Added: n >= len(r.fixed), Since: to.Since}
		if to.Unusable != nil {
			recipient.Unusable = to.Unusable.Error()
		}
		if i := slices.IndexFunc(before, recipient.same); i >= 0 {
			recipient.Delivered = before[i].Delivered
			recipient.Failed = before[i].Failed
			recipient.Error = before[i].Error
			recipient.Partial = before[i].Partial
			recipient.pausedUntil = before[i].pausedUntil
		}
		r.nodeRecipients = append(r.nodeRecipients, recipient)
	}
}

// same reports whether o and p are the same recipient with the same destination, so that the results of one apply to the other.
func (o NodeRecipient) same(p NodeRecipient) bool {
	return o.Name == p.Name && o.Kind == p.Kind && o.Where == p.Where && o.Unusable == p.Unusable && o.Since.Equal(p.Since)
}

// NodeRecipients returns the recipients of this node.
func (r *Reporter) NodeRecipients() []NodeRecipient {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.nodeRecipients)
}

// Ledgers returns the replicated ledger and the node's own.
func (r *Reporter) Ledgers() []model.Notices {
	return []model.Notices{r.host.Shared(), r.ownLedger()}
}

func (r *Reporter) ownLedger() model.Notices {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.own
}

// Run reports until ctx ends.
func (r *Reporter) Run(ctx context.Context) {
	var books sync.WaitGroup
	books.Go(func() { (&tracker{r: r, store: replicatedStore{r}}).run(ctx) })
	books.Go(func() { (&tracker{r: r, store: localStore{r}}).run(ctx) })
	books.Wait()
}

// maxReported limits the problems in a Report, so that it fits into a node's reply.
const maxReported = 200

// nodeRecipientReport returns the part of a Report that is about recipients.
func (r *Reporter) nodeRecipientReport() Report {
	report := Report{NodeRecipients: r.NodeRecipients(), Pauses: map[string]time.Duration{}}
	for _, recipient := range report.NodeRecipients {
		if left := time.Until(recipient.pausedUntil); left > 0 {
			report.Pauses[recipient.Name] = left
		}
	}
	return report
}

// Answer returns this node's recipients and problems, for another node.
func (r *Reporter) Answer(q Query) Report {
	report := r.nodeRecipientReport()
	if q.Look {
		report.Observation = r.host.Look(false, q.Open)
		report.Found = report.Found[:min(len(report.Found), maxReported)]
		return report
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, keys := range r.absent {
		report.Absent = append(report.Absent, keys...)
	}
	return report
}

const (
	queryTimeout = 5 * time.Second // for the report of a node
	sendTimeout  = time.Minute     // for one batch
)

// ask queries nodes concurrently, and returns the reports of those that answered.
func (r *Reporter) ask(ctx context.Context, questions map[string]Query) map[string]Report {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()

	var mu sync.Mutex
	var asked sync.WaitGroup
	reports := map[string]Report{}
	for node, q := range questions {
		asked.Go(func() {
			report, err := r.host.Ask(ctx, node, q)
			if err != nil {
				r.log.Debug("a node does not report its problems", "node", node, "error", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			reports[node] = report
		})
	}

	asked.Wait()
	return reports
}

// Send sends a batch of messages to a recipient of this node.
func (r *Reporter) Send(ctx context.Context, p Batch) error {
	r.mu.Lock()
	recipients := r.recipients
	current := slices.Clone(r.nodeRecipients)
	r.mu.Unlock()

	i := slices.IndexFunc(recipients, func(to Recipient) bool { return to.Name == p.Recipient })
	if i < 0 {
		return fmt.Errorf("node %s has no recipient %q", r.node, p.Recipient)
	}

	var messages []Message
	for _, l := range p.Messages {
		m := l.Message
		m.Sender = r.node
		if recipients[i].KeyLabels && l.Labeled.Text != "" {
			m.Text = l.Labeled.Text
			m.Remedy = l.Labeled.Remedy
		}
		messages = append(messages, m)
	}

	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	err := recipients[i].Unusable
	if err == nil {
		err = recipients[i].Send(ctx, messages)
	}

	_, partial := errors.AsType[Partial](err)
	test := slices.ContainsFunc(messages, func(m Message) bool { return m.Test })
	r.recordResult(current[i], err, partial, test)
	if partial && !test {
		return nil
	}
	return err
}

// recordResult records the result of an attempt, unless a reload has replaced the recipient meanwhile.
func (r *Reporter) recordResult(to NodeRecipient, err error, partial, test bool) {
	if err != nil { // its text names addresses and servers, which must stay out of logs and support bundles
		r.log.Warn(`a notification was not delivered: "keyferry notifications" shows the cause`, "recipient", to.Name)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.nodeRecipients, to.same)
	switch {
	case i < 0:
	case err != nil:
		r.nodeRecipients[i].Failed = now()
		r.nodeRecipients[i].Error = err.Error()
		r.nodeRecipients[i].Partial = partial
		if stop, _ := errors.AsType[Interrupted](err); stop.Pause > 0 {
			r.nodeRecipients[i].pausedUntil = time.Now().Add(min(stop.Pause, MaxPause))
		}
	default:
		r.nodeRecipients[i].Delivered = now()
		r.nodeRecipients[i].Failed = time.Time{}
		r.nodeRecipients[i].Error = ""
		r.nodeRecipients[i].Partial = false
		r.nodeRecipients[i].pausedUntil = time.Time{}
		if test {
			r.nodeRecipients[i].Renewed = now()
		}
	}
}

// deliver sends a batch through the given node.
func (r *Reporter) deliver(ctx context.Context, node string, p Batch) error {
	if node == r.node {
		return r.Send(ctx, p)
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout+queryTimeout)
	defer cancel()
	return r.host.Deliver(ctx, node, p)
}

// now returns the current time with the precision of a stored ledger.
func now() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }
