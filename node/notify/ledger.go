package notify

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A ledger records the problems, and which recipient was told of which. Its record of one occurrence of a problem is a notice, which
// goes through these stages:
//
//   - It begins when a node first finds the problem.
//   - It is raised once the problem has lasted long enough to be reported. Told lists the recipients that have received it.
//   - It ends once the problem has been resolved for long enough. Owed lists the recipients that have yet to receive the end.
//   - It is dropped when no recipient is owed its end.
//
// If only one node can see a problem, that node is the witness of the notice, and only the witness can say that it is resolved.
//
// The functions in this file read no clock and do no I/O.

// A ledger is a copy of model.Notices that may be changed. The slices in its entries are shared with the original.
type ledger model.Notices

func newLedger(n model.Notices) *ledger {
	l := &ledger{Version: n.Version, Recipients: slices.Clone(n.Recipients), List: map[string]model.Notice{}}
	maps.Copy(l.List, n.List)
	return l
}

// changes returns the commands that turn before into l. Removals come first, to make room.
func (l *ledger) changes(before model.Notices) (list []*commands.RecordNotices) {
	var last *commands.RecordNotices
	command := func() *commands.RecordNotices {
		if last == nil || len(last.Put)+len(last.Drop) == model.MaxNoticeChanges {
			last = &commands.RecordNotices{Version: before.Version + uint64(len(list)), Recipients: l.Recipients}
			list = append(list, last)
		}
		return last
	}

	if !slices.EqualFunc(l.Recipients, before.Recipients, func(a, b model.NoticeRecipient) bool { return reflect.DeepEqual(a, b) }) {
		command()
	}

	for key := range before.List {
		if _, stays := l.List[key]; !stays {
			c := command()
			c.Drop = append(c.Drop, key)
		}
	}

	for key, n := range l.List {
		if !reflect.DeepEqual(n, before.List[key]) {
			c := command()
			c.Put = append(c.Put, n)
		}
	}
	return list
}

// open returns the notices that have not ended, by ID.
func (l *ledger) open() map[string]model.Notice {
	open := map[string]model.Notice{}
	for _, n := range l.List {
		if n.Ended.IsZero() {
			open[n.ID] = n
		}
	}
	return open
}

func (l *ledger) recipient(name string) *model.NoticeRecipient {
	if i := slices.IndexFunc(l.Recipients, func(r model.NoticeRecipient) bool { return r.Name == name }); i >= 0 {
		return &l.Recipients[i]
	}
	return nil
}

var severities = []string{"info", "warn", "bad"}

// rank returns a higher number for a more urgent severity, and -1 for an unknown one.
func rank(severity string) int { return slices.Index(severities, severity) }

// wants reports whether a recipient gets a notice. A recipient always gets the notice that it is failing itself: there is then always
// something to retry, and only a successful delivery ends that problem.
func wants(r model.NoticeRecipient, n model.Notice) bool {
	if n.Kind == KindApproval {
		return r.Approvals
	}
	return rank(n.Severity) >= rank(r.Severity) || aboutItself(r, n)
}

func aboutItself(r model.NoticeRecipient, n model.Notice) bool {
	return n.Kind == KindRecipient && n.Subject == r.Name
}

// Failing reports whether a recipient has failed so often that this is a problem.
func Failing(r model.NoticeRecipient) bool { return r.Failures >= 4 }

// A clusterReport combines the reports of the nodes in one round.
type clusterReport struct {
	now            time.Time
	nodeRecipients map[string][]NodeRecipient // of each node that has answered
	found          []Problem                  // the most urgent first
	resolved       map[string]bool            // by ID
	gone           func(node string) bool     // whether a node is no longer a member
	admits         func(Problem) bool         // whether a notice for it may begin, or be raised, in this ledger
}

// updateRecipients updates the recipients. A node that has not answered keeps its recipients, because their messages are still due.
// If the configurations of two nodes differ, a recipient gets the messages that either selects.
func (l *ledger) updateRecipients(o clusterReport) {
	met := map[string]model.NoticeRecipient{} // the new recipients, by name
	for _, r := range l.Recipients {
		r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), func(node string) bool {
			_, answered := o.nodeRecipients[node]
			return answered || o.gone(node)
		})
		// Start from the narrowest selection, which the reports below widen.
		if len(r.Nodes) == 0 {
			r.Severity = "bad"
			r.Approvals = false
			r.Repeat = 0
		}
		met[r.Name] = r
	}

	for node, recipients := range o.nodeRecipients {
		for _, recipient := range recipients {
			r := met[recipient.Name]
			r.Name = recipient.Name
			r.Nodes = append(r.Nodes, node)
			r.Approvals = r.Approvals || recipient.Approvals
			if r.Severity == "" || rank(recipient.Severity) < rank(r.Severity) {
				r.Severity = severities[max(0, rank(recipient.Severity))]
			}
			if r.Repeat == 0 || (recipient.Repeat > 0 && recipient.Repeat < r.Repeat) {
				r.Repeat = recipient.Repeat
			}
			if recipient.Since.After(r.Delivered) { // the last delivery was made with earlier settings
				r.Delivered = time.Time{}
				r.By = ""
			}

			if r.Delivered.IsZero() && !recipient.Delivered.IsZero() { // record a test message, which the node forgets when it restarts
				r.Delivered = recipient.Delivered
				r.By = node
			}
			met[r.Name] = r
		}
	}

	l.Recipients = nil
	for _, name := range slices.Sorted(maps.Keys(met)) {
		if r := met[name]; len(r.Nodes) > 0 && len(l.Recipients) < model.MaxRecipients {
			slices.Sort(r.Nodes)
			l.Recipients = append(l.Recipients, r)
		}
	}
}

// updateNotices begins, raises and ends notices.
//
// quiet says, by the key of an open notice, since when its problem has been absent. The caller passes next as quiet in the following
// round. These times are not in the ledger, so a new leader waits the whole of t.Clear again. left counts the problems for which the
// ledger had no room.
func (l *ledger) updateNotices(o clusterReport, t Timing, quiet map[string]time.Time) (next map[string]time.Time, left int) {
	open := l.open()
	found := map[string]bool{}
	for _, f := range o.found {
		n, known := open[f.ID]
		switch {
		case o.gone(f.Node), !n.Raised && !o.admits(f):
			continue
		case !known && len(open) >= openLimit(f.Severity):
			left++
			continue
		case !known:
			n = model.Notice{ID: f.ID, Kind: f.Kind, Node: f.Node, Subject: f.Subject, Severity: f.Severity, Began: o.now}
		case rank(f.Severity) > rank(n.Severity):
			n.Severity = f.Severity
			n.Notified = nil // all recipients are told again, with the higher severity
		}

		// The witness changes only if the former one no longer sees the problem, or is no longer a member.
		if !known || o.resolved[f.ID] || o.gone(n.Witness) {
			n.Witness = f.Witness
		}

		// A start time in the future comes from another leader's clock.
		n.Raised = n.Raised || o.now.Sub(n.Began).Abs() >= t.reportDelay(f)
		open[f.ID] = n
		l.List[n.Key()] = n
		found[f.ID] = true
	}

	next = map[string]time.Time{}
	for id, n := range open {
		since := cmp.Or(quiet[n.Key()], o.now)
		switch {
		case found[id]:
		case o.gone(n.Node) || o.gone(n.Witness):
			n.Removed = cmp.Or(n.Witness, n.Node)
			l.end(n, o.now)
		case n.Raised && !o.resolved[id]: // a problem that is not observed may still exist
		case n.Kind == KindApproval || o.now.Sub(since) >= t.Clear:
			l.end(n, since)
		default:
			next[n.Key()] = since
		}
	}

	return next, left
}

// openLimit returns the limit of open notices for a new one of this severity. It leaves room for more urgent notices, and for ends.
func openLimit(severity string) int { return model.MaxNotices * (2 + rank(severity)) / 5 }

// reportDelay returns how long a problem must last to be reported.
func (t Timing) reportDelay(f Problem) time.Duration {
	switch {
	case f.Kind == KindApproval:
		return 0
	case f.Severity == "bad":
		return t.Bad
	}
	return t.Other
}

// end queues the end for all recipients that got the notice or should have: a delivery may have succeeded without being recorded.
func (l *ledger) end(n model.Notice, at time.Time) {
	n.Ended = at
	if at.Before(n.Began) {
		n.Ended = n.Began
	}
	for _, r := range l.Recipients {
		if n.Raised && (wants(r, n) || slices.Contains(n.Notified, r.Name)) {
			n.Owed = append(slices.Clip(n.Owed), r.Name)
		}
	}
	l.List[n.Key()] = n
}

// prune drops notices that no recipient is waiting for, and the oldest ends if there is no room. It returns the number of lost ends.
func (l *ledger) prune(now time.Time, t Timing) (lost int) {
	unknown := func(name string) bool { return l.recipient(name) == nil }
	var ended []model.Notice
	for key, n := range l.List {
		n.Notified = without(n.Notified, unknown)
		n.Owed = without(n.Owed, unknown)
		l.List[key] = n
		switch {
		case len(l.Recipients) == 0, !n.Ended.IsZero() && len(n.Owed) == 0:
			delete(l.List, key)
		case !n.Ended.IsZero():
			ended = append(ended, n)
		}
	}

	slices.SortFunc(ended, func(a, b model.Notice) int { return a.Ended.Compare(b.Ended) })
	for _, n := range ended {
		if len(l.List) > model.MaxNotices || now.Sub(n.Ended) > t.Expire {
			delete(l.List, n.Key())
			lost++
		}
	}
	return lost
}

// without returns the names for which drop is false. It does not modify the slice.
func without(names []string, drop func(string) bool) []string {
	if !slices.ContainsFunc(names, drop) {
		return names
	}
	if names = slices.DeleteFunc(slices.Clone(names), drop); len(names) == 0 {
		return nil
	}
	return names
}

// due returns the notices to send to a recipient, oldest first: the ends that it is owed, and the raised notices that it wants and has
// not been told. With repeat, it includes open notices that were already sent.
func (l *ledger) due(r model.NoticeRecipient, repeat bool) (list []model.Notice) {
	for _, n := range l.List {
		again := repeat || (Failing(r) && aboutItself(r, n))
		if slices.Contains(n.Owed, r.Name) || (n.Raised && n.Ended.IsZero() && wants(r, n) && (again || !slices.Contains(n.Notified, r.Name))) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, oldestFirst)
	return list
}

func oldestFirst(a, b model.Notice) int {
	return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID))
}

// A result is the outcome of one delivery attempt.
type result struct {
	recipient string
	accepted  []model.Notice // as they were when they were sent
	by        string         // the node that sent the last accepted message
	failed    bool
	at        time.Time

	pause      time.Duration // that the recipient has asked for
	pausedNode string        // the node that it has asked

	resumeOn string // the node that has reached only some addresses, and so has to make the next attempt
}

// recordResult records a result. A repetition that succeeds changes nothing, so that it costs no entry in the replicated log.
func (l *ledger) recordResult(res result, t Timing) {
	r := l.recipient(res.recipient)
	if r == nil {
		return
	}

	news := r.Failures > 0 // whether the result changes the ledger
	for _, sent := range res.accepted {
		n, there := l.List[sent.Key()]
		switch {
		case there && !sent.Ended.IsZero():
			n.Owed = without(n.Owed, func(name string) bool { return name == r.Name })
		case there && n.Severity == sent.Severity && !slices.Contains(n.Notified, r.Name):
			n.Notified = append(slices.Clip(n.Notified), r.Name)
		default:
			continue
		}
		l.List[n.Key()] = n
		news = true
	}

	if news && len(res.accepted) > 0 {
		r.Delivered = res.at
		r.By = res.by
	}

	if !res.failed {
		r.Failures = 0
		r.Next = time.Time{}
		return
	}
	// The wait doubles with each failure, up to MaxRetry or the recipient's interval of repetition. A longer pause that the recipient
	// has asked for takes precedence.
	r.Next = res.at.Add(max(res.pause, min(t.Retry<<min(r.Failures, 16), t.MaxRetry, cmp.Or(r.Repeat, t.MaxRetry))))
	r.Failures++
}
