package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// The audit log takes so many denied commands of one actor within a period. It has a limited size, so whoever could add entries at will
// could push others out.
const (
	MaxDenials   = 10
	DenialPeriod = 10 * time.Minute
)

// LogsDenial reports whether the audit log takes another denied command of an actor, with an alert. An account shares its allowance with its
// API tokens. Each kind of alert has its own, so that one kind hides no other.
func (s *State) LogsDenial(m model.Meta, alert string) bool {
	if s.Replays(earlier.DenialsUnlimited) || m.Actor.Kind == model.ByNode {
		return true
	}

	count := 0
	for i := range slices.Backward(s.Audit) {
		e := &s.Audit[i]
		if age := m.Time.Sub(e.Time); age.Abs() >= DenialPeriod { // also after the leader's clock was set back
			break
		}
		if e.Alert == alert && e.Actor.Owner() == m.Actor.Owner() {
			count++
		}
	}
	return count < MaxDenials
}
