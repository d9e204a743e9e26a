package notify

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// The rules by which a ledger changes. They read no clock and do no I/O.

// A ledger is a copy of cluster.Notices that may be changed. The slices in its entries are shared with the original.
type ledger cluster.Notices

func edit(n cluster.Notices) *ledger {
	l := &ledger{Version: n.Version, Recipients: slices.Clone(n.Recipients), List: map[string]cluster.Notice{}}
	maps.Copy(l.List, n.List)
	return l
}

// changes returns the commands that turn before into l. What makes room comes first.
func (l *ledger) changes(before cluster.Notices) (list []*cluster.RecordNotices) {
	var last *cluster.RecordNotices
	command := func() *cluster.RecordNotices {
		if last == nil || len(last.Put)+len(last.Drop) == cluster.MaxNoticeChanges {
			last = &cluster.RecordNotices{Version: before.Version + uint64(len(list)), Recipients: l.Recipients}
			list = append(list, last)
		}
		return last
	}
	if !slices.EqualFunc(l.Recipients, before.Recipients, func(a, b cluster.NoticeRecipient) bool { return reflect.DeepEqual(a, b) }) {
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
func (l *ledger) open() map[string]cluster.Notice {
	open := map[string]cluster.Notice{}
	for _, n := range l.List {
		if n.Ended.IsZero() {
			open[n.ID] = n
		}
	}
	return open
}

func (l *ledger) recipient(name string) *cluster.NoticeRecipient {
	if i := slices.IndexFunc(l.Recipients, func(r cluster.NoticeRecipient) bool { return r.Name == name }); i >= 0 {
		return &l.Recipients[i]
	}
	return nil
}

var severities = []string{"info", "warn", "bad"}

// rank is higher for what is more urgent, and -1 for what is no severity.
func rank(severity string) int { return slices.Index(severities, severity) }

// wants reports whether a recipient is told about a notice. It is always told of its own failure, so that a delivery can end that.
func wants(r cluster.NoticeRecipient, n cluster.Notice) bool {
	if n.Kind == KindApproval {
		return r.Approvals
	}
	return rank(n.Severity) >= rank(r.Severity) || aboutItself(r, n)
}

func aboutItself(r cluster.NoticeRecipient, n cluster.Notice) bool {
	return n.Kind == KindRecipient && n.Subject == r.Name
}

// Failing reports whether a recipient has failed so often that this is a problem.
func Failing(r cluster.NoticeRecipient) bool { return r.Failures >= 4 }

// An observation is what the nodes have said in one round.
type observation struct {
	now     time.Time
	outlets map[string][]Outlet // of each node that has answered
	found   []Finding           // the most urgent first
	over    map[string]bool     // by ID
	gone    func(node string) bool
	admits  func(Finding) bool // whether a notice for it may begin, or be raised, in this ledger
}

// meet brings the recipients up to date. A node that has not answered keeps those it had: they are owed messages all the same.
// Where the files of two nodes differ, a recipient gets what either asks for.
func (l *ledger) meet(o observation) {
	met := map[string]cluster.NoticeRecipient{}
	for _, r := range l.Recipients {
		r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), func(node string) bool {
			_, answered := o.outlets[node]
			return answered || o.gone(node)
		})
		if len(r.Nodes) == 0 {
			r.Severity, r.Approvals, r.Repeat = "bad", false, 0
		}
		met[r.Name] = r
	}
	for node, outlets := range o.outlets {
		for _, out := range outlets {
			r := met[out.Name]
			r.Name, r.Nodes, r.Approvals = out.Name, append(r.Nodes, node), r.Approvals || out.Approvals
			if r.Severity == "" || rank(out.Severity) < rank(r.Severity) {
				r.Severity = severities[max(0, rank(out.Severity))]
			}
			if r.Repeat == 0 || out.Repeat > 0 && out.Repeat < r.Repeat {
				r.Repeat = out.Repeat
			}
			met[r.Name] = r
		}
	}
	l.Recipients = nil
	for _, name := range slices.Sorted(maps.Keys(met)) {
		if r := met[name]; len(r.Nodes) > 0 && len(l.Recipients) < cluster.MaxRecipients {
			slices.Sort(r.Nodes)
			l.Recipients = append(l.Recipients, r)
		}
	}
}

// follow begins, raises and ends notices. quiet has, by key, since when a problem has been absent; follow returns it for the
// next round. It is not in the ledger, so a new leader waits the whole time again. left counts the findings that had no room.
func (l *ledger) follow(o observation, t Timing, quiet map[string]time.Time) (next map[string]time.Time, left int) {
	open, found := l.open(), map[string]bool{}
	for _, f := range o.found {
		n, known := open[f.ID]
		switch {
		case o.gone(f.Node), !n.Raised && !o.admits(f):
			continue
		case !known && len(open) >= room(f.Severity):
			left++
			continue
		case !known:
			n = cluster.Notice{ID: f.ID, Kind: f.Kind, Node: f.Node, Subject: f.Subject, Severity: f.Severity, Began: o.now}
		case rank(f.Severity) > rank(n.Severity):
			n.Severity, n.Told = f.Severity, nil
		}
		if !known || o.over[f.ID] || o.gone(n.Witness) {
			n.Witness = f.Witness
		}
		// A beginning in the future is by the clock of another leader.
		n.Raised = n.Raised || o.now.Sub(n.Began).Abs() >= t.hold(f)
		open[f.ID], l.List[n.Key()], found[f.ID] = n, n, true
	}
	next = map[string]time.Time{}
	for id, n := range open {
		since := cmp.Or(quiet[n.Key()], o.now)
		switch {
		case found[id]:
		case o.gone(n.Node) || o.gone(n.Witness):
			n.Removed = cmp.Or(n.Witness, n.Node)
			l.end(n, o.now)
		case n.Raised && !o.over[id]: // out of sight is not over
		case n.Kind == KindApproval || o.now.Sub(since) >= t.Clear:
			l.end(n, since)
		default:
			next[n.Key()] = since
		}
	}
	return next, left
}

// room is how many notices may be open when one of a severity begins. It keeps room for more urgent ones, and for ends.
func room(severity string) int { return cluster.MaxNotices * (2 + rank(severity)) / 5 }

// hold is how long a problem must last to be reported.
func (t Timing) hold(f Finding) time.Duration {
	switch {
	case f.Kind == KindApproval:
		return 0
	case f.Passing:
		return t.Passing
	case f.Severity == "bad":
		return t.Bad
	}
	return t.Other
}

// end owes the end to all who know of the notice or should: its beginning may have arrived without that being recorded.
func (l *ledger) end(n cluster.Notice, at time.Time) {
	if n.Ended = at; at.Before(n.Began) {
		n.Ended = n.Began
	}
	for _, r := range l.Recipients {
		if n.Raised && (wants(r, n) || slices.Contains(n.Told, r.Name)) {
			n.Owed = append(slices.Clip(n.Owed), r.Name)
		}
	}
	l.List[n.Key()] = n
}

// tidy drops what nobody is owed, and the oldest ends if there is no room. It returns how many ends are lost by that.
func (l *ledger) tidy(now time.Time, t Timing) (lost int) {
	unknown := func(name string) bool { return l.recipient(name) == nil }
	var ended []cluster.Notice
	for key, n := range l.List {
		n.Told, n.Owed = without(n.Told, unknown), without(n.Owed, unknown)
		l.List[key] = n
		switch {
		case len(l.Recipients) == 0, !n.Ended.IsZero() && len(n.Owed) == 0:
			delete(l.List, key)
		case !n.Ended.IsZero():
			ended = append(ended, n)
		}
	}
	slices.SortFunc(ended, func(a, b cluster.Notice) int { return a.Ended.Compare(b.Ended) })
	for _, n := range ended {
		if len(l.List) > cluster.MaxNotices || now.Sub(n.Ended) > t.Expire {
			delete(l.List, n.Key())
			lost++
		}
	}
	return lost
}

// without returns names without some. It leaves the slice as it is.
func without(names []string, drop func(string) bool) []string {
	if !slices.ContainsFunc(names, drop) {
		return names
	}
	if names = slices.DeleteFunc(slices.Clone(names), drop); len(names) == 0 {
		return nil
	}
	return names
}

// due lists what a recipient has to be told, oldest first; with repeat, also what it knows.
func (l *ledger) due(r cluster.NoticeRecipient, repeat bool) (list []cluster.Notice) {
	for _, n := range l.List {
		again := repeat || Failing(r) && aboutItself(r, n)
		if slices.Contains(n.Owed, r.Name) || n.Raised && n.Ended.IsZero() && wants(r, n) && (again || !slices.Contains(n.Told, r.Name)) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, oldestFirst)
	return list
}

func oldestFirst(a, b cluster.Notice) int {
	return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID))
}

// A result is how one attempt to deliver has ended.
type result struct {
	recipient string
	accepted  []cluster.Notice // as they were when they were sent
	by        string
	failed    bool
	at        time.Time
}

// note records a result. A repetition that succeeds changes nothing, so that it costs no entry in the replicated log.
func (l *ledger) note(res result, t Timing) {
	r := l.recipient(res.recipient)
	if r == nil {
		return
	}
	news := r.Failures > 0
	for _, sent := range res.accepted {
		n, there := l.List[sent.Key()]
		switch {
		case there && !sent.Ended.IsZero():
			n.Owed = without(n.Owed, func(name string) bool { return name == r.Name })
		case there && n.Severity == sent.Severity && !slices.Contains(n.Told, r.Name):
			n.Told = append(slices.Clip(n.Told), r.Name)
		default:
			continue
		}
		l.List[n.Key()], news = n, true
	}
	if news && len(res.accepted) > 0 {
		r.Delivered, r.By = res.at, res.by
	}
	if !res.failed {
		r.Failures, r.Next = 0, time.Time{}
		return
	}
	r.Next = res.at.Add(min(t.Retry<<min(r.Failures, 16), t.MaxRetry, cmp.Or(r.Repeat, t.MaxRetry)))
	r.Failures++
}
