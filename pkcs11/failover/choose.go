// Load balancing: this file measures the latency of each node, and chooses the node that is likely to answer a request first. It
// also decides when a node is silent, which means that it has requests pending and has answered none for too long.
//
// All functions here require Slot.mu to be held. Their parameter lowest is the result of lowestLatency.

package failover

import (
	"cmp"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	// A node is silent after three times its latency, but not before minSilence. While its latency is unknown, unknownSilence
	// is the minimum.
	minSilence     = 50 * time.Millisecond
	unknownSilence = 250 * time.Millisecond

	// A hedged request is a duplicate that goes to a second node, although the first still answers other requests. It is sent after
	// hedgeDelay at the earliest, and costs hedgeCost credits. Each answer earns one credit, so an overloaded cluster gets at most
	// 5% more requests.
	hedgeDelay     = 500 * time.Millisecond
	hedgeCost      = 20
	maxHedgeCredit = 10 * hedgeCost

	avoidDuration = time.Second // for which other nodes are preferred, after a node has failed a kind of request

	// One of so many requests does not prefer the agent's own node, or nobody would learn that another is much faster. It is a prime, so
	// that a program which takes turns with its keys compares each of them.
	compareEvery = 31

	maxRequestKinds = 4096 // for which one node has statistics
)

// A requestKind is a set of requests that take about the same time: those with one operation and one key.
type requestKind struct{ op, key string }

// A latencyStats holds the statistics of one kind of request on one node.
type latencyStats struct {
	latency    time.Duration // without the time in a queue; zero if unknown
	measuredAt time.Time
	avoidUntil time.Time // after a failure, other nodes are preferred until this time
	saturation
}

// statsFor returns the node's statistics for a kind of request, which it creates if necessary.
func (n *node) statsFor(kind requestKind) *latencyStats {
	stats := n.stats[kind]
	if stats == nil {
		if len(n.stats) >= maxRequestKinds {
			clear(n.stats)
		}
		stats = new(latencyStats)
		n.stats[kind] = stats
	}
	return stats
}

// lowestLatency returns the latency of the fastest node, or zero if none is known.
func lowestLatency(nodes []*node, kind requestKind) time.Duration {
	var lowest time.Duration
	for _, n := range nodes {
		latency := n.statsFor(kind).latency
		if latency > 0 && (lowest == 0 || latency < lowest) {
			lowest = latency
		}
	}
	return lowest
}

// silenceLimit returns how long the node may answer nothing before it counts as silent.
func (n *node) silenceLimit(kind requestKind, lowest time.Duration) time.Duration {
	latency := n.statsFor(kind).latency
	if latency == 0 {
		return max(unknownSilence, 3*lowest)
	}
	ceiling := max(hedgeDelay, 3*lowest)
	return max(minSilence, min(3*latency, ceiling))
}

// isSilent reports whether the node is down, or has pending requests and has answered none within its silenceLimit.
func (n *node) isSilent(kind requestKind, lowest time.Duration, now time.Time) bool {
	if n.isDown() {
		return true
	}
	return n.pending > 0 && now.Sub(n.silentSince) >= n.silenceLimit(kind, lowest)
}

// A penalty puts a node behind all nodes with a lower one, whatever their load.
type penalty int

const (
	noPenalty penalty = iota
	penaltySilent
	penaltyFailing // it cannot use the slot, or has just failed this kind of request
	penaltyDown
)

// A rank orders nodes for a request, by its fields from first to last. Lower is better.
type rank struct {
	penalty penalty
	load    time.Duration // the expected time for the pending requests and one more
	latency time.Duration
}

func (a rank) less(b rank) bool {
	return cmp.Or(cmp.Compare(a.penalty, b.penalty), cmp.Compare(a.load, b.load), cmp.Compare(a.latency, b.latency)) < 0
}

func (n *node) rank(kind requestKind, lowest time.Duration, now time.Time) rank {
	stats := n.statsFor(kind)
	r := rank{penalty: noPenalty}
	switch {
	case n.isDown():
		r.penalty = penaltyDown
	case n.problem != "" || now.Before(stats.avoidUntil):
		r.penalty = penaltyFailing
	case n.isSilent(kind, lowest, now):
		r.penalty = penaltySilent
	}

	// An old measurement of an idle node is ignored. So a node that was slow gets another chance, for at most 1% of the time.
	recent := now.Sub(stats.measuredAt) < max(time.Second, 100*stats.latency)
	if n.pending > 0 || recent {
		r.latency = stats.latency
	}

	// Latencies of up to twice the lowest count as equal: small differences are noise, and would leave HSMs idle.
	r.load = time.Duration(n.pending+1) * max(r.latency, 2*lowest, 1)

	comparing := n.slot.sent%compareEvery == compareEvery-1
	if n.own && !comparing && n.pending < stats.room(now) && r.latency <= 2*lowest { // it needs no network
		r.load = 0
	}
	return r
}

// choose returns the node that is likely to answer first, or nil if none is eligible. If eligible is nil, all are.
func choose(nodes []*node, kind requestKind, lowest time.Duration, now time.Time, eligible func(*node) bool) *node {
	var chosen *node
	var best rank
	for _, n := range nodes {
		if eligible != nil && !eligible(n) {
			continue
		}
		r := n.rank(kind, lowest, now)
		if chosen == nil || r.less(best) {
			chosen = n
			best = r
		}
	}
	return chosen
}

// addPending counts a new request, and returns its position among the node's pending requests, from 1.
func (n *node) addPending(now time.Time) int {
	n.slot.sent++
	n.pending++
	if n.pending == 1 {
		n.silentSince = now
	}
	return n.pending
}

// recordSuccess records the answer to a request that addPending has counted, and updates the statistics. position is the
// result of addPending.
func (n *node) recordSuccess(kind requestKind, sent, now time.Time, position int) {
	n.pending--
	n.silentSince = now
	n.slot.hedgeCredit = min(n.slot.hedgeCredit+1, maxHedgeCredit)

	stats := n.statsFor(kind)
	took := max(now.Sub(sent), 1)
	switch {
	case stats.latency == 0:
		stats.latency = min(took, hedgeDelay) // limited, because the node may have hung during this request
	case took < stats.latency:
		stats.latency = (stats.latency + took) / 2
	case position == 1: // otherwise the time may have been spent in a queue
		sample := min(took, max(4*stats.latency, minSilence))
		stats.latency += (sample - stats.latency) / 4
	}

	stats.learn(position, took > stats.latency*3/2, now)
	stats.measuredAt = now
	stats.avoidUntil = time.Time{}
}

// recordError records the failure of a request that addPending has counted.
func (n *node) recordError(kind requestKind, err error, now time.Time) {
	n.pending--
	switch {
	case isRefusal(err): // the node works, and the request is at fault
		n.silentSince = now
	case nodeAnswered(err) && p11client.CodeOf(err) != p11client.Busy:
		n.statsFor(kind).avoidUntil = now.Add(max(avoidDuration, retryAfter(err)))
	}
}
