package base

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/labstack/echo/v4"
)

// A Call is one request as handlers see it: who asks, and the member of the cluster that answers.
type Call struct {
	echo.Context
	Console   *Console
	Member    *node.Member                // nil before the node is a member; then only public routes of the API are reached
	NoMember  error                       // why it is none: it is new, or sealed
	Actor     model.Actor                 // empty when nobody is logged in
	Session   *authn.Session[authn.Login] // of the console
	Start     *authn.Session[startState]  // of the first start
	Started   bool                        // the one-time code of a new node was entered in this browser
	Situation *situation.Situation        // see LoadSituation
	keys      bool                        // the page shows something of the comparison in Situation
	Form      *Form                       // that was read
	Files     map[string][]byte           // those chosen in a small form, by field
	needs     model.Permission            // of the route
	addsKey   bool                        // see Route.AddsLoginKey
	Review    forward.Reviewing
	asked     callers.Caller // the accepted loss and the review of a form, without the actor: see Caller

	submission *submission // if the form may start a job
	body       []byte      // of a small form: see BufferForm

	OnNode    string            // the other node whose answer is shown
	Via       *forward.Incoming // if the person is logged in on another node; there is no session then
	Answer    *forward.Answer   // if it is collected, and not written to a browser
	Collected Page              // the page in Answer
}

// Caller returns the actor with what the request asks for.
func (c *Call) Caller() callers.Caller { return c.asked.As(c.Actor) }

const callKey = "keyferry call"

// Authorize tells whether the actor may use a route. What counts is decided again where a command is
// applied; this answers sooner and in better words. slot is as for state.Authorize.
func (c *Call) Authorize(p model.Permission, slot string) error {
	switch {
	case p == Public, p == Started && c.Started:
		return nil
	case p == Started:
		return ErrNoCode
	case c.Member == nil:
		return c.NoMember
	case c.Actor.Kind == "":
		return errNoSession
	case p == LoggedIn:
		return nil
	}
	if c.Actor.Kind == model.ByAccount && c.Member.State().Accounts[c.Actor.Name].MustChange {
		return errMustChange
	}
	if c.LacksPasskey() && (p != model.MayKeepAccount || !c.addsFirstKey()) {
		return errNeedsPasskey
	}
	return httpserve.Authorize(c.Member, c.Actor.Owner(), p, slot) // see CheckConfirmed
}

// afterRemoval tells whether a route is none that a node still has when it was removed from its cluster.
func (c *Call) afterRemoval(r Route) bool {
	return c.Member != nil && c.Member.StillMember() != nil && r.Permission != Public && r.Path != "/removed" && r.Path != "/logout"
}

// May tells whether the actor has a permission, so that a page offers nothing that would be refused.
func (c *Call) May(p model.Permission, slot string) bool { return c.Authorize(p, slot) == nil }

// slotOf is the slot that a route is about: the one in its path, or one that its handler finds out.
func (c *Call) slotOf() string { return cmp.Or(c.Param("label"), model.AnySlot) }

// SeeOther sends the browser to a page of this console by GET.
func (c *Call) SeeOther(path string) error {
	if c.Answer != nil {
		c.Answer.Status, c.Answer.Redirect = http.StatusSeeOther, path
		return nil
	}
	return c.Redirect(http.StatusSeeOther, path)
}

// ExtendDeadline lets this request take longer than the server's timeouts allow others.
func (c *Call) ExtendDeadline(d time.Duration) { httpserve.ExtendDeadline(c, d) }

// Glance returns the situation of the node, the same for everything in one answer. It is for callers that use nothing of the
// comparison of keys, certificates and backups, which may be missing.
func (c *Call) Glance() *situation.Situation {
	if c.Situation == nil {
		c.Situation = c.Console.Situations.Glance(c.Member)
	}
	return c.Situation
}

// LoadSituation is Glance for a page that shows the comparison. If that is not current, Show says so. The answer to a form cannot be
// fetched again, so it waits.
func (c *Call) LoadSituation() *situation.Situation {
	if c.Request().Method != http.MethodGet {
		return c.Await()
	}
	c.keys = true
	return c.Glance()
}

// Await is LoadSituation for a confirmation or a file: it waits for a current comparison.
func (c *Call) Await() *situation.Situation {
	if c.Situation == nil || c.Situation.Comparing {
		c.Situation = c.Console.Situations.Current(c.Member)
	}
	return c.Situation
}

// AwaitJob returns a job as it is now or, with a wait, once it has ended.
func (c *Call) AwaitJob(id string, wait time.Duration) (acts.Job, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), wait)
	defer cancel()
	j, err := c.Member.Jobs.Await(ctx, id)
	if err != nil {
		return j, err
	}
	return httpserve.Filter(c, j)
}

// KeyInPath returns the slot and the fingerprint that the address names.
func (c *Call) KeyInPath() (slot, fingerprint string) {
	return c.Param("label"), c.Param("fingerprint")
}
