package notify

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A tracker maintains one ledger: it polls the nodes, records problems that begin and end, sends the messages, and records the
// deliveries. Only run accesses its fields.
type tracker struct {
	r     *Reporter
	store ledgerStore

	absentSince map[string]time.Time // see ledger.updateNotices
	found       map[string]Problem   // by ID, from the last check
	nextCheck   time.Time
	lastTook    time.Duration        // of the last check
	repeated    map[string]time.Time // by recipient: when its open notices were last sent again
	retries     retries
	busy        map[string]bool // recipients with an attempt whose result is not in the ledger yet
	results     []result        // of finished attempts, until they are in the ledger
	ended       chan result     // receives the result of each attempt
}

const (
	// Checking 100,000 keys is slow, so the pause after a check is checkPauseFactor times its duration, up to maxPause.
	// Of the last two checks the shorter one counts, so that a single delay does not hold back notifications for minutes.
	checkPauseFactor = 30
	maxPause         = 5 * time.Minute

	// stopTimeout limits a stopping daemon's wait for running attempts, and again the time to record them.
	stopTimeout = 2 * time.Second
)

func (b *tracker) run(ctx context.Context) {
	b.repeated = map[string]time.Time{}
	b.busy = map[string]bool{}
	b.ended = make(chan result)
	b.retries = retries{}
	// Attempts outlive ctx, so that stop can wait for them.
	sending, abort := context.WithCancel(context.WithoutCancel(ctx))
	var attempts sync.WaitGroup
	defer attempts.Wait()
	defer abort()

	tick := time.NewTicker(b.r.timing.Every)
	defer tick.Stop()
	for {
		select {
		case res := <-b.ended:
			b.results = append(b.results, res)
			b.retries.of(res.recipient).resumeOn = res.resumeOn
			if res.pause > 0 { // the next check may be minutes away
				b.retries.of(res.recipient).pausedUntil[res.pausedNode] = time.Now().Add(res.pause)
			}
			b.record(ctx)
		case <-tick.C:
			for _, a := range b.round(ctx) {
				attempts.Go(func() {
					select {
					case b.ended <- a.run(sending, b.r):
					case <-sending.Done():
					}
				})
			}
		case <-ctx.Done():
			b.stop(sending)
			return
		}
	}
}

// stop records completed deliveries, so that the next leader does not repeat them.
func (b *tracker) stop(ctx context.Context) {
	over := time.After(stopTimeout)
	for waits := true; waits && len(b.results) < len(b.busy); {
		select {
		case res := <-b.ended:
			b.results = append(b.results, res)
		case <-over:
			waits = false
		}
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	b.record(ctx)
}

// round brings the ledger up to date, and returns the attempts that are due.
func (b *tracker) round(ctx context.Context) []attempt {
	b.record(ctx)
	s := b.r.host.NodeState()
	d := b.store.duty(s)
	// This node is not responsible for the ledger, or there is no recipient anywhere.
	if d == idle || len(b.r.NodeRecipients())+len(s.Notifying)+len(b.store.read().Recipients) == 0 {
		for _, res := range b.results { // the next leader resends deliveries that could not be recorded
			delete(b.busy, res.recipient)
		}
		b.found = nil
		b.results = nil
		b.setAbsent(nil)
		clear(b.repeated)
		clear(b.retries)
		return nil
	}

	if !time.Now().Before(b.nextCheck) {
		b.check(ctx, s, d)
	}
	if s = b.r.host.NodeState(); b.store.duty(s) == idle { // leadership was lost meanwhile
		return nil
	}
	return b.plan(s)
}

// change edits the ledger, and reports whether that was written.
func (b *tracker) change(ctx context.Context, before model.Notices, edits func(*ledger)) bool {
	l := newLedger(before)
	edits(l)
	lost := l.prune(now(), b.r.timing)
	if err := b.store.write(ctx, l.changes(before)); err != nil {
		b.r.log.Warn("notifications cannot be recorded", "error", err)
		return false
	}
	if lost > 0 {
		b.r.log.Warn("the ends of problems are given up, because a recipient has failed for too long", "count", lost)
	}
	return true
}

// record stores the results of attempts, even after the node has lost leadership. A recipient gets no further messages until its result
// is stored.
func (b *tracker) record(ctx context.Context) {
	if len(b.results) == 0 || !b.change(ctx, b.store.read(), func(l *ledger) {
		for _, res := range b.results {
			l.recordResult(res, b.r.timing)
		}
	}) {
		return
	}
	for _, res := range b.results {
		delete(b.busy, res.recipient)
	}
	b.results = nil
}

// check checks the cluster for problems and updates the ledger.
func (b *tracker) check(ctx context.Context, s NodeState, d duty) {
	before := b.store.read()
	elsewhere := b.store.elsewhere()
	o := b.observe(ctx, s, d, newLedger(before).open())
	// A problem is left to the other ledger if that has already told a recipient of it. Otherwise the node's duty decides.
	o.admits = func(f Problem) bool {
		own := f.Node == b.r.node || f.Witness == b.r.node
		return len(elsewhere[f.ID].Notified) == 0 && (d == reportAll || (d == reportOwn && own))
	}

	b.retries.recordRenewals(o.nodeRecipients)
	b.found = map[string]Problem{}
	for _, f := range slices.Backward(o.found) {
		b.found[f.ID] = f
	}

	b.change(ctx, before, func(l *ledger) {
		l.updateRecipients(o)
		l.dropDuplicates(elsewhere)
		if s.Role == Outside {
			for _, n := range l.open() {
				n.Removed = b.r.node
				l.end(n, o.now)
			}
		}

		quiet, left := l.updateNotices(o, b.r.timing, b.absentSince)
		b.setAbsent(quiet)
		if left > 0 {
			b.r.log.Warn("there are too many problems to report them all; the most urgent come first", "left out", left)
		}
		if d == finish && len(l.List) == 0 {
			l.Recipients = nil
		}
	})
}

// setAbsent keeps the times since which problems are absent for the next check, and gives their keys to the Reporter for pages.
func (b *tracker) setAbsent(quiet map[string]time.Time) {
	b.r.mu.Lock()
	defer b.r.mu.Unlock()
	b.absentSince = quiet
	b.r.absent[b.store] = slices.Collect(maps.Keys(quiet))
}

// observe polls this node and the others. Only the witness of a notice can report that it is resolved.
func (b *tracker) observe(ctx context.Context, s NodeState, d duty, open map[string]model.Notice) clusterReport {
	witnessed := map[string][]model.Notice{}
	for _, n := range open {
		node := n.Witness
		if node == "" {
			node = b.r.node
		}
		witnessed[node] = append(witnessed[node], model.Notice{ID: n.ID, Kind: n.Kind, Node: n.Node, Subject: n.Subject})
	}

	questions := map[string]Query{}
	for _, node := range s.Answering {
		// A node is asked for its problems if all are reported or it is a witness, and otherwise only if it has or had recipients.
		if look := d == reportAll || len(witnessed[node]) > 0; look || slices.Contains(s.Notifying, node) || b.hasRecipientOn(node) {
			questions[node] = Query{Look: look, Open: witnessed[node]}
		}
	}

	reports := b.r.ask(ctx, questions)
	began := time.Now()
	own := b.r.nodeRecipientReport()
	own.Observation = b.r.host.Look(d > finish || len(open) > 0, witnessed[b.r.node])
	reports[b.r.node] = own
	took := time.Since(began)
	b.nextCheck = began.Add(min(checkPauseFactor*min(took, b.lastTook), maxPause))
	b.lastTook = took

	o := clusterReport{now: now(), nodeRecipients: map[string][]NodeRecipient{}, resolved: map[string]bool{},
		gone: func(node string) bool { return node != "" && s.Members != nil && !slices.Contains(s.Members, node) }}
	for _, node := range append([]string{b.r.node}, s.Answering...) {
		report, answered := reports[node]
		if !answered {
			continue
		}
		o.nodeRecipients[node] = report.NodeRecipients
		o.found = append(o.found, report.Found...)
		b.retries.recordPauses(node, report, began)
		for _, n := range witnessed[node] {
			o.resolved[n.ID] = slices.Contains(report.Over, n.ID)
		}
	}

	slices.SortStableFunc(o.found, func(a, b Problem) int { return rank(b.Severity) - rank(a.Severity) })
	return o
}

// hasRecipientOn reports whether the ledger has a recipient that is configured on node.
func (b *tracker) hasRecipientOn(node string) bool {
	return slices.ContainsFunc(b.store.read().Recipients, func(r model.NoticeRecipient) bool { return slices.Contains(r.Nodes, node) })
}
