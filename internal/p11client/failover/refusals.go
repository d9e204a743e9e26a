package failover

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/sys/text"
)

// RefusedHere is the code of a Failure that the agent has decided without a node.
const RefusedHere p11client.Code = "refused_by_agent"

const (
	maxRefusals = 500 // of all users; each keeps maxFailures
	maxReason   = 400 // a reason can quote a program's label
)

// Refused implements p11client.Slot.
func (s *Slot) Refused(ctx context.Context, function, reason string) {
	f := Failure{Time: time.Now(), Count: 1, User: userOf(ctx), Operation: function, Code: RefusedHere, Message: text.Clip(reason, maxReason, "...")}
	s.mu.Lock()
	defer s.mu.Unlock()
	var own []int
	for i, g := range s.refusals {
		if g.User == f.User {
			own = append(own, i)
		}
	}
	drop := -1
	if at := slices.IndexFunc(own, func(i int) bool { return s.refusals[i].Operation == function && s.refusals[i].Message == f.Message }); at >= 0 {
		drop = own[at]
		f.Count += s.refusals[drop].Count
	} else if len(own) >= maxFailures {
		drop = own[0]
	} else if len(s.refusals) >= maxRefusals {
		drop = 0
	}
	if drop >= 0 {
		s.refusals = slices.Delete(s.refusals, drop, drop+1)
	}
	s.refusals = append(s.refusals, f)
}

// FailuresFor returns Failures and the refusals that the user of ctx may see, the oldest first. Refusals tell what a program
// looks for, so only its user and root see them.
func (s *Slot) FailuresFor(ctx context.Context) []Failure {
	all, user := s.Failures(), userOf(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.refusals {
		if user == 0 || user == f.User {
			all = append(all, f)
		}
	}
	slices.SortStableFunc(all, func(a, b Failure) int { return a.Time.Compare(b.Time) })
	return all
}
