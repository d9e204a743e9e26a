// This file provides what "keyferry-client status" shows: the state of each node, and the latest requests that have failed.

package failover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A NodeState is the answer of one node to Probe.
type NodeState struct {
	Name, Address string
	Welcome       p11client.Welcome
	Err           error // a *p11client.Error if the node has answered
	Took          time.Duration
	Previous      bool // the node knows only the client's previous certificate
}

// Probe asks all nodes for their state now.
func (s *Slot) Probe(ctx context.Context) []NodeState {
	nodes := s.allNodes()
	states := make([]NodeState, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			start := time.Now()
			r := n.exchangeHello(ctx, RetryTimeout)

			s.mu.Lock()
			defer s.mu.Unlock()
			states[i] = NodeState{Name: n.name, Address: n.routes[0].Address, Welcome: r.reply, Err: r.err, Took: time.Since(start),
				Previous: r.err == nil && r.exchange.certificate != s.client.Load().Certificate}
			if nodeAnswered(r.err) {
				states[i].Address = n.lastAddress
			}
		})
	}

	wg.Wait()
	return states
}

// A Failure records a failed request of a program.
type Failure struct {
	Time      time.Time      `json:"time"` // of the last occurrence
	Count     int            `json:"count"`
	User      uint32         `json:"uid"`
	Operation string         `json:"operation"`
	Code      p11client.Code `json:"code"`
	Message   string         `json:"message" isolation:"message"`
}

// repeats reports whether f is another occurrence of an earlier failure.
func (f Failure) repeats(earlier Failure) bool {
	return earlier.User == f.User && earlier.Operation == f.Operation && earlier.Message == f.Message
}

const maxFailures = 10

// Failures returns the latest failures, the oldest first.
func (s *Slot) Failures() []Failure {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.failures)
}

// recordFailure records the final error of a request, if it has one, and returns it. Repetitions are counted, and logged once a minute.
func (s *Slot) recordFailure(ctx context.Context, op string, err error) error {
	if err == nil || ctx.Err() == context.Canceled {
		return err
	}
	f := Failure{Time: time.Now(), Count: 1, User: p11client.UserOf(ctx), Operation: op, Code: p11client.CodeOf(err), Message: err.Error()}

	loggedThisMinute := false
	s.mu.Lock()
	if i := slices.IndexFunc(s.failures, f.repeats); i >= 0 {
		f.Count += s.failures[i].Count
		loggedThisMinute = f.Time.Truncate(time.Minute).Equal(s.failures[i].Time.Truncate(time.Minute))
		s.failures = slices.Delete(s.failures, i, i+1)
	}
	s.failures = appendBounded(s.failures, f, maxFailures)
	s.mu.Unlock()

	if !loggedThisMinute {
		s.config.Log.Warn("a request has failed", "operation", op, "uid", f.User, "code", f.Code, "error", f.Message, "count", f.Count)
	}
	return err
}

// appendBounded appends item to list, and drops the oldest items so that at most limit remain.
func appendBounded[T any](list []T, item T, limit int) []T {
	excess := max(len(list)+1-limit, 0)
	return append(list[excess:], item)
}

// WithUser returns a context for the requests of the Unix user uid.
func WithUser(ctx context.Context, uid uint32) context.Context {
	return p11client.WithUser(ctx, uid)
}
