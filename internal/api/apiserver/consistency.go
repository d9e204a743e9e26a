package apiserver

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/acts"
)

// catchUpTimeout limits a request's wait for changes made on other nodes. They usually arrive within a round trip.
const catchUpTimeout = time.Second

// catchUp lets a caller read its own writes, whichever node has made them. A node without a leader
// answers from its local state, and marks the response as stale.
func (c *call) catchUp() {
	ctx, cancel := context.WithTimeout(c.ctx, catchUpTimeout)
	defer cancel()
	c.stale = !c.m.CatchUp(ctx)
}

// awaitIndex fails if the node does not reach the log index that the caller demands.
func (c *call) awaitIndex() error {
	text := c.http.Request().Header.Get(api.IndexHeader)
	if text == "" {
		return nil
	}
	demanded, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return httperr.Invalid("the header %s must be a number from an earlier response", api.IndexHeader)
	}
	reached := func(s *cluster.State) bool { return s.Index >= demanded }
	if !reached(acts.AwaitState(c.ctx, c.m.Cluster, catchUpTimeout, reached)) {
		return errBehind
	}
	return nil
}

var errBehind = &httperr.Error{Status: http.StatusServiceUnavailable, Code: api.Behind, RetryAfter: time.Second,
	Err: errors.New("this node has not received the change that the header " + api.IndexHeader + " names: try again, or ask another node")}

// announceIndex tells an authorized caller which state the response is based on.
func (c *call) announceIndex() {
	r := c.http.Response()
	r.Before(func() {
		r.Header().Set(api.IndexHeader, strconv.FormatUint(c.m.State().Index, 10))
		if c.stale {
			r.Header().Set(api.StaleHeader, "true")
		}
	})
}
