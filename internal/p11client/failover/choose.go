package failover

import (
	"cmp"
	"time"
)

const (
	// A node is silent if it has pending requests, and has answered none for three times its latency.
	minSilence     = 50 * time.Millisecond
	unknownSilence = 250 * time.Millisecond // before anything was measured

	// hedgeDelay is the wait after which a second node is asked although the first answers other requests. That costs credit,
	// which each answer earns, so an overloaded cluster gets at most 5% more requests.
	hedgeDelay = 500 * time.Millisecond
	hedgeCost  = 20
	maxCredit  = 10 * hedgeCost

	maxKinds = 4096 // measured for each node
)

// A requestKind is a set of requests that take about the same time.
type requestKind struct{ op, key string }

// A latencyStats holds the statistics of one kind of request on one node.
type latencyStats struct {
	latency time.Duration // without waiting for other requests; zero if unknown
	at      time.Time
	avoid   time.Time // other nodes are preferred until this time
}

// The functions in this file require slot.mu to be held.

func (n *node) statsFor(k requestKind) *latencyStats {
	m := n.stats[k]
	if m == nil {
		if len(n.stats) >= maxKinds {
			clear(n.stats)
		}
		m = new(latencyStats)
		n.stats[k] = m
	}
	return m
}

// fastest returns the lowest latency among nodes, or zero if none is known.
func fastest(nodes []*node, k requestKind) (least time.Duration) {
	for _, n := range nodes {
		if l := n.statsFor(k).latency; l > 0 && (least == 0 || l < least) {
			least = l
		}
	}
	return least
}

// silence returns how long the node may answer nothing before it counts as silent. least is the result of fastest.
func (n *node) silence(k requestKind, least time.Duration) time.Duration {
	own := n.statsFor(k).latency
	if own == 0 {
		return max(unknownSilence, 3*least)
	}
	return max(minSilence, min(3*own, max(hedgeDelay, 3*least)))
}

func (n *node) silent(k requestKind, least time.Duration, now time.Time) bool {
	return !n.down.IsZero() || n.waiting > 0 && now.Sub(n.silentSince) >= n.silence(k, least)
}

// A rank orders nodes for a request. Lower is better.
type rank struct {
	trouble int
	load    time.Duration
	latency time.Duration
}

func (a rank) less(b rank) bool {
	return cmp.Or(cmp.Compare(a.trouble, b.trouble), cmp.Compare(a.load, b.load), cmp.Compare(a.latency, b.latency)) < 0
}

func (n *node) rank(k requestKind, least time.Duration, now time.Time) (r rank) {
	m := n.statsFor(k)
	switch {
	case !n.down.IsZero():
		r.trouble = 3
	case n.problem != "" || now.Before(m.avoid):
		r.trouble = 2
	case n.silent(k, least, now):
		r.trouble = 1
	}
	// A node that was slow gets another chance, for at most 1% of the time.
	if n.waiting > 0 || now.Sub(m.at) < max(time.Second, 100*m.latency) {
		r.latency = m.latency
	}
	// Small differences are noise, and would leave HSMs idle.
	r.load = time.Duration(n.waiting+1) * max(r.latency, 2*least, 1)
	return r
}

// choose returns the node that is likely to answer first, or nil if none is eligible.
func choose(nodes []*node, k requestKind, least time.Duration, now time.Time, eligible func(*node) bool) (chosen *node) {
	var best rank
	for _, n := range nodes {
		if eligible != nil && !eligible(n) {
			continue
		}
		if r := n.rank(k, least, now); chosen == nil || r.less(best) {
			chosen, best = n, r
		}
	}
	return chosen
}

// begin counts a request, and returns its place in the queue, from 1.
func (n *node) begin(now time.Time) (place int) {
	if n.waiting++; n.waiting == 1 {
		n.silentSince = now
	}
	return n.waiting
}

// succeeded records the answer to a request that begin has counted.
func (n *node) succeeded(k requestKind, sent, now time.Time, alone bool) {
	n.waiting--
	n.silentSince = now
	n.slot.credit = min(n.slot.credit+1, maxCredit)
	m, took := n.statsFor(k), max(now.Sub(sent), 1)
	switch {
	case m.latency == 0:
		m.latency = min(took, hedgeDelay) // it may have been frozen
	case took < m.latency:
		m.latency = (m.latency + took) / 2
	case alone: // otherwise the time may have been spent in a queue
		m.latency += (min(took, max(4*m.latency, minSilence)) - m.latency) / 4
	}
	m.at, m.avoid = now, time.Time{}
}
