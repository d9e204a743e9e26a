// The retry policy: this file tracks how one request has fared on each node, and decides which node to ask next, when to ask it, and
// when to give up.

package failover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// The wait before a node that has failed is asked again doubles from firstBackoff to maxBackoff.
const (
	firstBackoff = 25 * time.Millisecond
	maxBackoff   = 500 * time.Millisecond
)

// A retryState holds the progress of one request on all nodes.
type retryState struct {
	nodes     []*node // those that may still be asked
	byNode    map[*node]*nodeProgress
	start     time.Time
	overruled bool // a refusal was ignored, because its node is behind; that happens only once
}

// A nodeProgress holds the progress of one request on one node.
type nodeProgress struct {
	running       bool  // an attempt has no result yet
	queuePosition int   // of that attempt: see addPending
	err           error // of the last attempt that has failed
	backoff       time.Duration
	retryAt       time.Time
}

func newRetryState(nodes []*node) *retryState {
	r := &retryState{nodes: nodes, byNode: map[*node]*nodeProgress{}, start: time.Now()}
	for _, n := range nodes {
		r.byNode[n] = new(nodeProgress)
	}
	return r
}

// retryAfter returns the wait that a node has asked for in its error, or zero.
func retryAfter(err error) time.Duration {
	if e, ok := err.(*p11client.Error); ok {
		return e.Retry
	}
	return 0
}

// isPermanent reports whether it is useless to ask a node again after this error.
func isPermanent(err error) bool {
	e, ok := err.(*p11client.Error)
	return ok && (e.Lasting || e.Code == p11client.NoKey || e.Code == p11client.Unsupported)
}

// recordFailure records that the request has failed on n. It returns nil if the request should go on, and otherwise its final error.
func (r *retryState) recordFailure(ctx context.Context, s *Slot, kind requestKind, n *node, err error) error {
	state := r.byNode[n]
	state.running = false
	state.err = err
	state.backoff = min(max(2*state.backoff, firstBackoff), maxBackoff)
	state.retryAt = time.Now().Add(max(state.backoff, retryAfter(err)))

	if !isRefusal(err) {
		if r.throttledTooLong() || r.allFailedPermanently() {
			return r.finalError()
		}
		return nil
	}

	// A refusal is final, unless n may have given it only because it is behind. Then the nodes with newer metadata decide.
	if r.overruled || !dependsOnMetadata(p11client.CodeOf(err)) {
		return err
	}
	r.nodes = nodesAhead(ctx, n, r.nodes)
	if len(r.nodes) == 0 {
		return err
	}
	r.overruled = true

	s.mu.Lock()
	defer s.mu.Unlock()
	n.statsFor(kind).avoidUntil = time.Now().Add(avoidDuration)
	return nil
}

func (r *retryState) allFailedPermanently() bool {
	for _, n := range r.nodes {
		if !isPermanent(r.byNode[n].err) {
			return false
		}
	}
	return true
}

// allFailed reports whether each node has failed or is down. The caller holds slot.mu.
func (r *retryState) allFailed() bool {
	for _, n := range r.nodes {
		if r.byNode[n].err == nil && !n.isDown() {
			return false
		}
	}
	return true
}

// nextNode returns the node to ask now, or nil if the request should wait. lowest is the result of lowestLatency, and waited is the
// time since a node was last asked. The caller holds slot.mu.
func (r *retryState) nextNode(s *Slot, kind requestKind, lowest time.Duration, now time.Time, waited time.Duration) *node {
	anyRunning := false
	allSilent := true // of the nodes with a running attempt
	hedgeAfter := max(hedgeDelay, 3*lowest)
	for _, n := range r.nodes {
		state := r.byNode[n]
		if !state.running {
			continue
		}
		anyRunning = true
		allSilent = allSilent && n.isSilent(kind, lowest, now)
		hedgeAfter = max(hedgeAfter, 2*lowest*time.Duration(state.queuePosition)) // a longer queue explains a longer wait
	}

	next := choose(r.nodes, kind, lowest, now, func(n *node) bool {
		state := r.byNode[n]
		if state.running || now.Before(state.retryAt) {
			return false
		}
		return !anyRunning || !n.isDown()
	})

	switch {
	case next == nil:
		return nil
	case !anyRunning: // a retry
		return next
	case allSilent && !next.isSilent(kind, lowest, now): // a failover
		return next
	case waited >= hedgeAfter && s.hedgeCredit >= hedgeCost: // a hedged request
		s.hedgeCredit -= hedgeCost
		return next
	}
	return nil
}

// nextCheckIn returns when to call nextNode again: when a backoff ends or a node becomes silent, and after minSilence at the latest.
// The caller holds slot.mu.
func (r *retryState) nextCheckIn(kind requestKind, lowest time.Duration, now time.Time) time.Duration {
	wait := minSilence
	for _, n := range r.nodes {
		at := r.byNode[n].retryAt
		if r.byNode[n].running {
			at = n.silentSince.Add(n.silenceLimit(kind, lowest))
		}
		if at.After(now) {
			wait = min(wait, at.Sub(now))
		}
	}
	return wait
}

// finalError returns an error with each node's reason. It has their code if they agree.
func (r *retryState) finalError() error {
	var reasons []string
	var codes []p11client.Code
	noCurve := true
	keepsUsage := false
	for _, n := range r.nodes {
		err := cmp.Or(r.byNode[n].err, errNoAnswer)
		reasons = append(reasons, fmt.Sprintf("%s: %v", n.name, err))
		codes = append(codes, p11client.CodeOf(err))
		noCurve = noCurve && p11client.LacksCurve(err)
		keepsUsage = keepsUsage || p11client.KeepsUsage(err)
	}
	slices.Sort(codes)
	codes = slices.Compact(codes)

	code := p11client.Unavailable
	switch {
	case len(codes) == 1:
		code = codes[0]
	case slices.Equal(codes, []p11client.Code{p11client.NoKey, p11client.Unsupported}):
		code = p11client.Unsupported // the reason of the nodes that have the key
	}

	final := p11client.Errorf(code, "no node could do it (%s)", strings.Join(reasons, "; "))
	final.NoCurve = noCurve && code == p11client.Unsupported
	final.KeepsUsage = keepsUsage
	return final
}
