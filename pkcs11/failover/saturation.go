package failover

import "time"

// probePause is how long a node that has had a queue is not tried with more requests.
const probePause = 5 * time.Second

// A saturation estimates how many requests of one kind a node answers at once. Neither its HSM nor its processors say that.
type saturation struct {
	capacity int
	queuedAt time.Time // when an answer last showed a queue
}

// room returns how many requests the node may have. The one beyond its capacity shows whether it manages more.
func (s *saturation) room(now time.Time) int {
	if s.mayProbe(now) {
		return s.capacity + 1
	}
	return max(s.capacity, 1)
}

func (s *saturation) mayProbe(now time.Time) bool { return now.Sub(s.queuedAt) >= probePause }

// learn records whether the request at a position has waited for others.
func (s *saturation) learn(position int, queued bool, now time.Time) {
	switch {
	case queued && position == 1: // it was late for another reason
	case queued:
		s.capacity = min(s.capacity, position-1)
		s.queuedAt = now
	case s.mayProbe(now): // during a queue, a quick answer may only have come at a lucky moment
		s.capacity = max(s.capacity, position)
	}
}
