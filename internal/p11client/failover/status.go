package failover

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// A NodeState is the answer of one node to Probe.
type NodeState struct {
	Name, Address string
	Welcome       p11client.Welcome
	Err           error // a *p11client.Error if the node has answered
	Took          time.Duration
	Previous      bool // it knows only the previous certificate
}

// Probe asks all nodes for their state now.
func (s *Slot) Probe(ctx context.Context) []NodeState {
	all, _ := s.members()
	states := make([]NodeState, len(all))
	var wg sync.WaitGroup
	for i, n := range all {
		wg.Go(func() {
			start := time.Now()
			w, err := n.hello(ctx, RetryTimeout)
			s.mu.Lock()
			defer s.mu.Unlock()
			states[i] = NodeState{Name: n.name, Address: n.routes[0].Address, Welcome: w, Err: err, Took: time.Since(start),
				Previous: n.certificate() != s.client.Load().Certificate}
			if answered(err) {
				states[i].Address = n.address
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
	Message   string         `json:"message"`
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
	f := Failure{Time: time.Now(), Count: 1, User: userOf(ctx), Operation: op, Code: p11client.CodeOf(err), Message: err.Error()}
	news := true
	s.mu.Lock()
	if i := slices.IndexFunc(s.failures, func(g Failure) bool { return g.User == f.User && g.Operation == op && g.Message == f.Message }); i >= 0 {
		f.Count += s.failures[i].Count
		news = !f.Time.Truncate(time.Minute).Equal(s.failures[i].Time.Truncate(time.Minute))
		s.failures = slices.Delete(s.failures, i, i+1)
	}
	s.failures = append(s.failures[max(len(s.failures)-maxFailures+1, 0):], f)
	s.mu.Unlock()
	if news {
		s.config.Log.Warn("a request has failed", "operation", op, "uid", f.User, "code", f.Code, "error", f.Message, "count", f.Count)
	}
	return err
}

type userKey struct{}

// WithUser marks requests as those of a local user.
func WithUser(ctx context.Context, uid uint32) context.Context {
	return context.WithValue(ctx, userKey{}, uid)
}

func userOf(ctx context.Context) uint32 {
	uid, _ := ctx.Value(userKey{}).(uint32)
	return uid
}
