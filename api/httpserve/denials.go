package httpserve

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/labstack/echo/v4"
)

// Most requests that lack a permission are refused before they become a command, so the state machine never sees them. Every error reaches
// its caller through Report, which therefore records these refusals for all pages and operations.

const callerKey = "httpserve caller"

// A knownCaller is the authenticated sender of a request.
type knownCaller struct {
	member *node.Member
	actor  model.Actor
}

// Identify says who has sent a request, for the node's log and for the audit log. m is nil on a node without a cluster.
func Identify(c echo.Context, m *node.Member, actor model.Actor) {
	if actor.Kind != "" {
		c.Set(callerKey, knownCaller{m, actor})
	}
}

// A hiddenSlotError refuses a request for an isolated slot. Its caller is told the same as for something that does not exist.
type hiddenSlotError struct {
	error
	slot string
}

func (e hiddenSlotError) Unwrap() error { return e.error }

// recordDenial records err if it refuses a known caller for lack of permission. r is the response for err.
func recordDenial(c echo.Context, err error, r httperr.Response) {
	hidden, isHidden := errors.AsType[hiddenSlotError](err)
	if r.Status != http.StatusForbidden && !isHidden {
		return
	}
	caller, known := c.Get(callerKey).(knownCaller)
	if !known || caller.member == nil {
		return
	}

	why := r.Message
	if isHidden {
		why = "the slot is isolated"
	}

	slot := cmp.Or(hidden.slot, c.Param("label"), c.Param("slot"))
	detail := fmt.Sprintf("%s %s, %s: %s", c.Request().Method, loggedPath(c.Request()), origin(c), why)
	caller.member.RecordDenial(caller.actor, slot, detail, err)
}

// origin says where a request has come from.
func origin(c echo.Context) string {
	if in := forward.Received(c.Request()); in != nil {
		return "through " + in.From
	}
	if _, socket := c.Request().Context().Value(http.LocalAddrContextKey).(*net.UnixAddr); socket {
		return "on the command line"
	}
	return "from " + c.RealIP()
}
