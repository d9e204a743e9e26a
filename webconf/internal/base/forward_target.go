package base

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/labstack/echo/v4"
)

// The receiving end of a forwarded request. A user who is logged in on one node can use the pages of another under /on/NODE/. Such a request
// passes the same guard and handler as a browser's, but its response is collected in a forward.Answer, which the node of the login shows.

// RouteOf returns the route of the console for an escaped path, or the zero route.
func (s *Console) RouteOf(method, path string) Route {
	ec := s.forwarded.NewContext(nil, nil)
	s.forwarded.Router().Find(method, path, ec)
	return s.Routes[method+" "+ec.Path()]
}

// ServeForwarded lets other nodes forward requests to those of the routes that are forwardable. Call it once, before any request.
func (s *Console) ServeForwarded(routes []Route) {
	s.Routes = map[string]Route{}
	for _, r := range routes {
		s.Routes[r.Key()] = r
	}

	s.forwarded = s.ForwardedRouter(routes)
	s.Node.ServeForwarded(s.forwarded)
}

// ForwardedRouter returns the handler for requests that other nodes forward.
func (s *Console) ForwardedRouter(routes []Route) *echo.Echo {
	routes = slices.Clone(routes)
	for i, r := range routes {
		routes[i].Handle = func(c *Call) error {
			if !r.Forwards() {
				return httperr.New(http.StatusForbidden, api.Denied, "node %s does not offer this through another node", c.Member.Name())
			}
			if r.Method == http.MethodPost {
				if err := c.Member.Forward.Record(c.Request()); err != nil {
					return err
				}
			}
			return r.Handle(c)
		}
	}

	return s.Router(routes, (*Call).checkForwardedLogin, ErrorPage)
}

// checkForwardedLogin checks the login for which another node vouches.
func (c *Call) checkForwardedLogin() error {
	c.Via = forward.Received(c.Request())
	c.Answer = &c.Via.Answer
	if c.Member == nil {
		return c.NoMember
	}
	l := c.Via.Login
	if !(authn.Login{Hash: l.Hash, Epoch: l.Epoch}).ValidFor(c.Member.State().Accounts[l.Account]) {
		return httperr.New(http.StatusForbidden, api.Denied, "node %s does not accept your login: the account has changed, or its sessions were ended",
			c.Member.Name())
	}
	c.Actor = model.Actor{Kind: model.ByAccount, Name: l.Account, ProviderOnly: l.ProviderOnly}
	return nil
}

// collect stores a page as the answer. It renders the page only if the answer is for another node.
func (c *Call) collect(status int, p Page) error {
	answer := &forward.Page{Name: p.Name, Title: p.Title, Nav: p.Nav, Guide: p.Guide, Script: p.Script, Live: p.Live, Refresh: p.Refresh}
	for _, step := range p.Crumbs {
		answer.Crumbs = append(answer.Crumbs, forward.Link(step))
	}

	if p.Failed() {
		answer.Form = p.Form.Name
		for _, e := range p.Form.Errors {
			answer.Errors = append(answer.Errors, forward.FieldError(e))
		}
		c.collectCause(p.Form.cause)
	}

	if c.Via != nil {
		p.Frame = c.Frame(p)
		c.Console.Views.cores <- struct{}{}
		defer func() { <-c.Console.Views.cores }()
		f, err := c.Console.Views.RenderBlocks(p)
		if err != nil {
			return err
		}
		answer.Lead = string(f.Lead)
		answer.Actions = string(f.Actions)
		answer.Content = string(f.Content)
	}

	c.Answer.Status = status
	c.Answer.Page = answer
	c.Collected = p
	return nil
}

// collectError stores an error as the answer, in the words that an error page would use.
func (c *Call) collectError(err error) {
	if errors.Is(err, errMustChange) {
		err = httperr.New(http.StatusForbidden, api.Denied, "%w", err)
	}
	v := c.Explain(c.nameMissingRole(err))
	c.Answer.Status = v.Status
	c.Answer.Error = v.Message
	c.collectCause(err)
}

// collectCause records two facts about an error: whether a token has refused a code, so that the form is not sent to further nodes, and
// whether the action may have taken effect nevertheless.
func (c *Call) collectCause(err error) {
	if err == nil {
		return
	}
	c.Answer.WrongCode = errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked)
	c.Answer.Uncertain = errors.Is(err, context.DeadlineExceeded) || httperr.Classify(err).Code.IsUncertain()
}
