package notify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	maxBatch   = 100 // in one batch
	maxSenders = 3   // nodes that try in one attempt
)

// An attempt delivers the due notices to one recipient.
type attempt struct {
	recipient string
	senders   []string
	notices   []model.Notice
	messages  []OutgoingMessage // one for each notice
}

// plan returns the attempts that are due according to the ledger.
func (b *tracker) plan(s NodeState) (list []attempt) {
	l := newLedger(b.store.read())
	at := time.Now()
	t := b.r.timing
	for _, r := range l.Recipients {
		if b.busy[r.Name] || b.retries.of(r.Name).paused(at) {
			continue
		}

		// A recipient that forgets open problems gets them again after a failure, and in the last round before its interval is over.
		repeat := r.Repeat > 0 && (r.Failures > 0 || at.Sub(b.repeated[r.Name]) > r.Repeat-t.Every)
		due := l.due(r, repeat)
		retry := b.retries.of(r.Name)
		wait := r.Next.Sub(at)

		// After a failure, wait until r.Next, unless the messages or the recipient's settings have changed. A wait longer than MaxRetry
		// means that a clock was set back, and is ignored.
		if len(due) == 0 || (wait > 0 && wait <= t.MaxRetry && !retry.changed(due)) {
			continue
		}
		if r.Failures > 0 && retry.renewedBy != "" { // try first the node that has reloaded or tested the recipient
			r.By = retry.renewedBy
			r.Failures = 0
		}
		if retry.resumeOn != "" {
			r.By = retry.resumeOn
			r.Failures = 0
		}

		retry.begin(due)
		a := attempt{recipient: r.Name, senders: senders(r, b.r.node, s.Answering), notices: due}
		for _, n := range a.notices {
			a.messages = append(a.messages, b.newOutgoingMessage(n, s.Cluster))
		}

		b.busy[r.Name] = true
		if repeat {
			b.repeated[r.Name] = at
		}
		list = append(list, a)
	}

	return list
}

// senders returns the nodes to try: first the one that succeeded last, then this one. The selection rotates after a failure.
func senders(r model.NoticeRecipient, self string, answering []string) []string {
	var nodes []string
	for _, node := range slices.Concat([]string{r.By, self}, r.Nodes) {
		if slices.Contains(r.Nodes, node) && !slices.Contains(nodes, node) && (node == self || slices.Contains(answering, node)) {
			nodes = append(nodes, node)
		}
	}
	if len(nodes) <= maxSenders {
		return nodes
	}
	return slices.Concat(nodes, nodes)[max(r.Failures, 0)*maxSenders%len(nodes):][:maxSenders]
}

// newOutgoingMessage builds the message for a notice, with the text from the last check or, if that did not find it, the text
// for its kind.
func (b *tracker) newOutgoingMessage(n model.Notice, clusterName string) OutgoingMessage {
	f, found := b.found[n.ID]
	if !found || !n.Ended.IsZero() {
		f = Problem{Wording: b.r.host.Describe(n)}
	}
	if n.Removed != "" {
		f.Wording.Text += fmt.Sprintf(" This is no longer watched, because %s is no longer a member of the cluster.", n.Removed)
	}
	return OutgoingMessage{Labeled: f.Labeled, Message: Message{ID: n.ID, Kind: n.Kind, Severity: n.Severity, Cluster: clusterName, Node: n.Node,
		Subject: n.Subject, Text: f.Wording.Text, Remedy: f.Wording.Remedy, URL: f.Wording.URL, Began: n.Began, Ended: n.Ended}}
}

// run sends the messages in batches. When a node fails, the next one continues, unless the recipient has asked for a pause, or
// the node has reached some of its addresses.
func (a attempt) run(ctx context.Context, r *Reporter) result {
	res := result{recipient: a.recipient}
	done := 0
	for senders := a.senders; len(senders) > 0 && done < len(a.messages) && res.pause == 0 && res.resumeOn == ""; {
		node := senders[0]
		messages := a.messages[done:min(done+maxBatch, len(a.messages))]
		accepted := len(messages)
		if err := r.deliver(ctx, node, Batch{a.recipient, messages}); err != nil {
			r.log.Debug(`a node has not delivered a notification: "keyferry notifications" shows the cause`, "recipient", a.recipient, "node", node)
			stop, _ := errors.AsType[Interrupted](err) // its numbers can come from another node, so they are limited below
			accepted = min(stop.Accepted, len(messages)-1)
			senders = senders[1:]
			res.pause = min(max(stop.Pause, 0), MaxPause)
			res.pausedNode = node
			if stop.Uneven {
				res.resumeOn = node
			}
		}

		if accepted > 0 {
			res.by = node
			done += accepted
		}
	}

	res.accepted = a.notices[:done]
	res.failed = done < len(a.messages)
	res.at = now()
	return res
}

// retries tracks, by recipient, the changes since its last attempt. The backoff after a failure applies only while there are
// none. It is not in the ledger, so a new leader retries immediately.
type retries map[string]*retry

type retry struct {
	tried     map[messageKey]bool  // in the last attempt
	renewed   map[string]time.Time // NodeRecipient.Renewed by node; only compared with itself, since clocks differ
	renewedBy string               // a node that has reloaded or successfully tested the recipient since the last attempt
	resumeOn  string               // see result.resumeOn

	pausedUntil map[string]time.Time // by node: the end of a pause that the recipient has asked for; nothing shortens it
}

// messageKey identifies the content of a message.
type messageKey struct {
	key, severity string
	ended         bool
}

func messageKeyOf(n model.Notice) messageKey {
	return messageKey{n.Key(), n.Severity, !n.Ended.IsZero()}
}

func (all retries) of(recipient string) *retry {
	if all[recipient] == nil {
		all[recipient] = &retry{renewed: map[string]time.Time{}, pausedUntil: map[string]time.Time{}}
	}
	return all[recipient]
}

// recordRenewals records reloads and successful tests.
func (all retries) recordRenewals(byNode map[string][]NodeRecipient) {
	for node, recipients := range byNode {
		for _, recipient := range recipients {
			if r := all.of(recipient.Name); !r.renewed[node].Equal(recipient.Renewed) {
				r.renewed[node] = recipient.Renewed
				r.renewedBy = node
			}
		}
	}
}

// recordPauses replaces the pauses of a node with those that it has reported at that time. This is how a new leader learns of them.
func (all retries) recordPauses(node string, report Report, at time.Time) {
	for _, r := range all {
		delete(r.pausedUntil, node)
	}
	for recipient, left := range report.Pauses {
		all.of(recipient).pausedUntil[node] = at.Add(min(left, MaxPause))
	}
}

func (r *retry) paused(at time.Time) bool {
	for _, until := range r.pausedUntil {
		if until.After(at) {
			return true
		}
	}
	return false
}

// changed reports whether an attempt with these notices would differ from the last one.
func (r *retry) changed(due []model.Notice) bool {
	return r.renewedBy != "" || slices.ContainsFunc(due, func(n model.Notice) bool { return !r.tried[messageKeyOf(n)] })
}

func (r *retry) begin(due []model.Notice) {
	r.tried = map[messageKey]bool{}
	r.renewedBy = ""
	for _, n := range due {
		r.tried[messageKeyOf(n)] = true
	}
}
