// The agent rejects some PKCS#11 calls itself, without asking a node. A return value cannot say why, so this file keeps the reasons
// for "keyferry-client status", for each Unix user.

package failover

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// RefusedHere is the code of a Failure that the agent has decided without a node.
const RefusedHere p11client.Code = "refused_by_agent"

const (
	maxRefusals     = 500 // of all users together; one user has at most maxFailures
	maxReasonLength = 400 // a reason can quote a label that a program has chosen
)

// Refused implements p11client.Slot.
func (s *Slot) Refused(ctx context.Context, function, reason string) {
	f := Failure{Time: time.Now(), Count: 1, User: p11client.UserOf(ctx), Operation: function, Code: RefusedHere,
		Message: text.Clip(reason, maxReasonLength, "...")}
	s.mu.Lock()
	defer s.mu.Unlock()

	var ofUser []int // indexes, the oldest first
	for i, earlier := range s.refusals {
		if earlier.User == f.User {
			ofUser = append(ofUser, i)
		}
	}

	// The new entry replaces an equal one, or else the oldest if a limit is reached.
	repeated := slices.IndexFunc(s.refusals, f.repeats)
	switch {
	case repeated >= 0:
		f.Count += s.refusals[repeated].Count
		s.refusals = slices.Delete(s.refusals, repeated, repeated+1)
	case len(ofUser) >= maxFailures:
		s.refusals = slices.Delete(s.refusals, ofUser[0], ofUser[0]+1)
	case len(s.refusals) >= maxRefusals:
		s.refusals = slices.Delete(s.refusals, 0, 1)
	}
	s.refusals = append(s.refusals, f)
}

// FailuresFor returns Failures and the refusals that the user of ctx may see, the oldest first. Refusals reveal what a program
// looks for, so only its user, root and the agent's own user see them.
func (s *Slot) FailuresFor(ctx context.Context) []Failure {
	all := s.Failures()
	user := p11client.UserOf(ctx)

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.refusals {
		if user == 0 || user == f.User || int(user) == os.Geteuid() {
			all = append(all, f)
		}
	}
	slices.SortStableFunc(all, func(a, b Failure) int { return a.Time.Compare(b.Time) })
	return all
}
