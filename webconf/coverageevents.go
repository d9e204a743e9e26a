package webconf

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// /coverage/events is a stream of server-sent events (WHATWG HTML, section 9.2) that says when coverage changes, and how many keys
// there are. It is a released route. Pages do not use it, because they also show what changes without an event.

// streams counts who is listening.
type streams struct {
	mu    sync.Mutex
	all   int
	bySes map[string]int // by session
}

// enter makes room for one more, or says that there is none.
func (s *streams) enter(session string) (leave func(), ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all >= mostStreams || s.bySes[session] >= mostSessionStreams {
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

// count tells how many there are.
func (s *streams) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all
}

// EndStreams ends what waits for news, so that a shutdown need not wait for it. Call it once, when the server stops.
func (s *Server) EndStreams() { s.stop() }

// coverageEvents tells of each change of coverage, as long as the session lasts.
func coverageEvents(c *call) error {
	leave, ok := c.srv.streams.enter(c.session.ID())
	if !ok {
		return httperr.New(http.StatusTooManyRequests, api.Throttled, "%d pages of one session, and %d in all, are kept up to date at a time", mostSessionStreams, mostStreams)
	}
	defer leave()
	told, _ := strconv.ParseUint(c.QueryParam("turn"), 10, 64) // what the page shows; anything else makes it look again
	if last := c.Request().Header.Get("Last-Event-ID"); last != "" {
		told, _ = strconv.ParseUint(last, 10, 64)
	}
	h := c.Response().Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("X-Accel-Buffering", "no") // or nginx would hold the events back
	c.Response().WriteHeader(http.StatusOK)
	if err := c.event(": listening\n\n"); err != nil {
		return nil // the page is gone, and nobody is there to be told
	}
	over, wrote := time.After(streamLife), time.Now()
	for {
		_, changed := c.m.Cluster.Watch()
		if !c.stillLoggedIn() {
			_ = c.event("event: end\ndata: {}\n\n")
			return nil
		}
		_, summary, turn := c.srv.now.Coverage(c.m)
		text := ""
		switch {
		case turn != told:
			b, err := json.Marshal(map[string]int{"keys": summary.Keys, "gaps": summary.Gaps, "alone": len(summary.Alone), "unknown": summary.Unknown})
			if err != nil {
				return err
			}
			text, told = fmt.Sprintf("id: %d\nevent: news\ndata: %s\n\n", turn, b), turn
		case time.Since(wrote) > streamBeat:
			text = ": still here\n\n"
		}
		if text != "" {
			if err := c.event(text); err != nil {
				return nil
			}
			wrote = time.Now()
		}
		select {
		case <-time.After(streamPause):
		case <-c.Request().Context().Done():
			return nil
		}
		select {
		case <-changed:
		case <-time.After(streamLook): // which nodes answer, and whether the session goes on
		case <-over:
			return nil // the browser asks again
		case <-c.srv.running.Done():
			return nil
		case <-c.Request().Context().Done():
			return nil
		}
	}
}

// event writes a part of a stream. Who does not take it in time has gone.
func (c *call) event(text string) error {
	rc := http.NewResponseController(c.Response())
	_ = rc.SetReadDeadline(time.Time{}) // nothing more comes
	_ = rc.SetWriteDeadline(time.Now().Add(3 * streamBeat))
	if _, err := c.Response().Write([]byte(text)); err != nil {
		return err
	}
	return rc.Flush()
}

// stillLoggedIn tells whether the session of a request that lasts goes on, with the rights that it needs.
func (c *call) stillLoggedIn() bool {
	a := c.m.State().Accounts[c.actor.Name]
	return c.session.Active() && c.session.Data.ValidFor(a) && c.m.StillMember() == nil && c.may(cluster.MayView, cluster.AnySlot)
}
