package keypages

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// coverageEvents tells of each change of coverage, as long as the session lasts.
func coverageEvents(c *base.Call) error {
	leave, ok := c.Console.Streams.Enter(c.Session.ID())
	if !ok {
		return httperr.New(http.StatusTooManyRequests, api.Throttled, "%d pages of one session, and %d in all, are kept up to date at a time",
			base.MostSessionStreams, base.MostStreams)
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
	if err := sendEvent(c, ": listening\n\n"); err != nil {
		return nil // the page is gone, and nobody is there to be told
	}
	over, wrote := time.After(streamLife), time.Now()
	for {
		_, changed := c.Member.Cluster.Watch()
		if !stillLoggedIn(c) {
			_ = sendEvent(c, "event: end\ndata: {}\n\n")
			return nil
		}
		_, summary, turn := c.Console.Situations.Coverage(c.Member)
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
			if err := sendEvent(c, text); err != nil {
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
		case <-c.Console.Running.Done():
			return nil
		case <-c.Request().Context().Done():
			return nil
		}
	}
}

// sendEvent writes a part of a stream. Who does not take it in time has gone.
func sendEvent(c *base.Call, text string) error {
	rc := http.NewResponseController(c.Response())
	_ = rc.SetReadDeadline(time.Time{}) // nothing more comes
	_ = rc.SetWriteDeadline(time.Now().Add(3 * streamBeat))
	if _, err := c.Response().Write([]byte(text)); err != nil {
		return err
	}
	return rc.Flush()
}

// stillLoggedIn tells whether the session of a request that lasts goes on, with the rights that it needs.
func stillLoggedIn(c *base.Call) bool {
	a := c.Member.State().Accounts[c.Actor.Name]
	return c.Session.Active() && c.Session.Data.ValidFor(a) && c.Member.StillMember() == nil && c.May(model.MayView, model.AnySlot)
}
