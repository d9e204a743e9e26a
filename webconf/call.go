package webconf

import (
	"cmp"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/labstack/echo/v4"
)

// A call is one request as handlers see it: who asks, and the member of the cluster that answers.
type call struct {
	echo.Context
	srv     *Server
	m       *node.Member                // nil before the node is a member; then only public routes of the API are reached
	alone   error                       // why it is none: it is new, or sealed
	actor   cluster.Actor               // empty when nobody is logged in
	session *authn.Session[authn.Login] // of the console
	start   *authn.Session[startState]  // of the first start
	started bool                        // the one-time code of a new node was entered in this browser
	now     *situation.Situation        // see look
	keys    bool                        // the page shows something of now's comparison
	form    *form                       // that was read
	files   map[string][]byte           // those chosen in a small form, by field
	needs   cluster.Permission          // of the route
	review  forward.Reviewing

	on        string            // the other node whose answer is shown
	via       *forward.Incoming // if the person is logged in on another node; there is no session then
	answer    *forward.Answer   // if it is collected, and not written to a browser
	collected page              // the page in answer
}

const callKey = "keyferry call"

// authorize tells whether the actor may use a route. What counts is decided again where a command is
// applied; this answers sooner and in better words. slot is as for cluster.Authorize.
func (c *call) authorize(p cluster.Permission, slot string) error {
	switch {
	case p == public, p == started && c.started:
		return nil
	case p == started:
		return errNoCode
	case c.m == nil:
		return c.alone
	case c.actor.Kind == "":
		return errNoSession
	case p == loggedIn:
		return nil
	}
	if c.actor.Kind == cluster.ByAccount && c.m.State().Accounts[c.actor.Name].MustChange {
		return errMustChange
	}
	return httpserve.Authorize(c.m, c.actor, p, slot)
}

// afterRemoval tells whether a route is none that a node still has when it was removed from its cluster.
func (c *call) afterRemoval(r route) bool {
	return c.m != nil && c.m.StillMember() != nil && r.permission != public && r.path != "/removed" && r.path != "/logout"
}

// may tells whether the actor has a permission, so that a page offers nothing that would be refused.
func (c *call) may(p cluster.Permission, slot string) bool { return c.authorize(p, slot) == nil }

// slotOf is the slot that a route is about: the one in its path, or one that its handler finds out.
func (c *call) slotOf() string { return cmp.Or(c.Param("label"), cluster.AnySlot) }

// redirect sends the browser to a page of this console by GET.
func (c *call) redirect(path string) error {
	if c.answer != nil {
		c.answer.Status, c.answer.Redirect = http.StatusSeeOther, path
		return nil
	}
	return c.Redirect(http.StatusSeeOther, path)
}

// patience lets this request take longer than the server's timeouts allow others.
func (c *call) patience(d time.Duration) { httpserve.ExtendDeadline(c, d) }

// glance returns the situation of the node, the same for everything in one answer. It is for callers that use nothing of the
// comparison of keys, certificates and backups, which may be missing.
func (c *call) glance() *situation.Situation {
	if c.now == nil {
		c.now = c.srv.now.Glance(c.m)
	}
	return c.now
}

// look is glance for a page that shows the comparison. If that is not current, render says so. The answer to a form cannot be
// fetched again, so it waits.
func (c *call) look() *situation.Situation {
	if c.Request().Method != http.MethodGet {
		return c.await()
	}
	c.keys = true
	return c.glance()
}

// await is look for a confirmation or a file: it waits for a current comparison.
func (c *call) await() *situation.Situation {
	if c.now == nil || c.now.Comparing {
		c.now = c.srv.now.Look(c.m)
	}
	return c.now
}
