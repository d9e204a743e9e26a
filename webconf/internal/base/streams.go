package base

import "sync"

// /coverage/events is a stream of server-sent events (WHATWG HTML, section 9.2) that says when coverage changes, and how many keys
// there are. It is a released route. Pages do not use it, because they also show what changes without an event.

// streams counts who is listening.
type streams struct {
	mu    sync.Mutex
	all   int
	bySes map[string]int // by session
}

// Enter makes room for one more, or says that there is none.
func (s *streams) Enter(session string) (leave func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all >= MostStreams || s.bySes[session] >= MostSessionStreams {
		return nil, false
	}
	if s.bySes == nil {
		s.bySes = map[string]int{}
	}
	s.all++
	s.bySes[session]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all--
		if s.bySes[session]--; s.bySes[session] == 0 {
			delete(s.bySes, session)
		}
	}, true
}

// Count tells how many there are.
func (s *streams) Count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}
