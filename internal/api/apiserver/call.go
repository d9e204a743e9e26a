package apiserver

import (
	"cmp"
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/labstack/echo/v4"
)

// A call is one request, as its handler sees it.
type call struct {
	ctx   context.Context
	actor cluster.Actor
	cfg   *Config
	http  echo.Context

	m         *node.Member // nil only for an operation with Always set, or a public one
	notMember error        // why m is nil: the node is new or sealed

	stale    bool // the node could not catch up with a leader
	fromPage bool // the body is a form of the console, not the operation's
}

// authorize checks a permission. A handler calls it if the path does not name the slot that a request is about.
func (c *call) authorize(p cluster.Permission, slot string) error {
	if c.m == nil {
		return c.notMember
	}
	if err := c.m.StillMember(); err != nil {
		return err
	}
	return httpserve.Authorize(c.m, c.actor, p, slot)
}

func (c *call) authorizeOperation(op *api.Operation) error {
	return c.authorize(op.May, cmp.Or(c.http.Param("slot"), cluster.AnySlot))
}

// situation returns the current state of the node and the cluster, with their problems.
func (c *call) situation() *situation.Situation { return c.cfg.Situation.Look(c.m) }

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
