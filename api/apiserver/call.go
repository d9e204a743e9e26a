package apiserver

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/labstack/echo/v4"
)

// A call is one request, as its handler sees it.
type call struct {
	ctx   context.Context
	actor model.Actor
	asked callers.Caller // what the request asks for, without the actor: see caller
	cfg   *Config
	http  echo.Context

	m         *node.Member // nil only for an operation with Always set, or a public one
	notMember error        // why m is nil: the node is new or sealed

	stale    bool // the node could not catch up with a leader
	fromPage bool // the body is a form of WebConf, not the operation's
	dryRun   bool // the response is a review
}

// caller returns the actor with what the request asks for.
func (c *call) caller() callers.Caller { return c.asked.As(c.actor) }

// authorize checks a permission. A handler calls it if the path does not name the slot that a request is about.
func (c *call) authorize(p model.Permission, slot string) error {
	if c.m == nil {
		return c.notMember
	}
	if err := c.m.StillMember(); err != nil {
		return err
	}
	return httpserve.Authorize(c.m, c.actor, p, slot)
}

func (c *call) authorizeOperation(op *api.Operation) error {
	if !c.servesJob(op) {
		return c.authorize(op.May, cmp.Or(c.http.Param("slot"), model.AnySlot))
	}

	if err := c.m.StillMember(); err != nil {
		return err
	}
	s := c.m.Cluster.State()
	return state.AuthorizeRoles(s, c.actor, c.m.Name(), op.May, s.Clients[s.TokenClient(c.actor)].Slot)
}

// servesJob reports whether the caller has an API token for one client, and the call is among those for such a token.
func (c *call) servesJob(op *api.Operation) bool {
	if c.m == nil || !op.ForJobs {
		return false
	}

	client := c.m.State().TokenClient(c.actor)
	return client != "" && cmp.Or(c.http.Param("name"), client) == client
}

// situation returns the current state of the node and the cluster, with their problems.
func (c *call) situation() *situation.Situation { return c.cfg.Situation.Current(c.m) }

// extendDeadline lets the request take d from now.
func (c *call) extendDeadline(d time.Duration) { httpserve.ExtendDeadline(c.http, d) }

// pending converts an error that reports a request for approval to part of a response. It returns any other error.
func pending(err error) (api.Pending, error) {
	if err == nil || httperr.Approval(err) == "" {
		return api.Pending{}, err
	}
	return api.Pending{Waits: err.Error(), Approval: httperr.Approval(err)}, nil
}

// waitTime converts a requested wait in seconds to a duration of at most api.MaxWait.
func waitTime(seconds uint64) time.Duration {
	return time.Duration(min(seconds, uint64(api.MaxWait/time.Second))) * time.Second
}

// orEmpty returns a list that is encoded as [] instead of null.
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

// setIfGiven changes a field if the request has a value for it.
func setIfGiven[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}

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
	reached := func(s *state.State) bool { return s.Index >= demanded }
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
