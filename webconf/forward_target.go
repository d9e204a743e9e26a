package webconf

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// A forwarded request passes the same guard and handler as a browser's, and its response is collected in an Answer.

func (s *Server) serveForwarded(routes []route) {
	routes, s.routes = slices.Clone(routes), map[string]route{}
	for i, r := range routes {
		s.routes[r.key()] = r
		routes[i].handle = func(c *call) error {
			if !r.forwards() {
				return httperr.New(http.StatusForbidden, api.Denied, "node %s does not offer this through another node", c.m.Name())
			}
			if r.method == http.MethodPost {
				if err := c.m.Forward.Record(c.Request()); err != nil {
					return err
				}
			}
			return r.handle(c)
		}
	}
	s.forwarded = s.router(routes, (*call).checkForwardedLogin, errorPage)
	s.node.ServeForwarded(s.forwarded)
}

// checkForwardedLogin checks the login for which another node vouches.
func (c *call) checkForwardedLogin() error {
	c.via = forward.Received(c.Request())
	c.answer = &c.via.Answer
	if c.m == nil {
		return c.alone
	}
	l := c.via.Login
	if !(authn.Login{Hash: l.Hash, Epoch: l.Epoch}).ValidFor(c.m.State().Accounts[l.Account]) {
		return httperr.New(http.StatusForbidden, api.Denied, "node %s does not accept your login: the account has changed, or its sessions were ended", c.m.Name())
	}
	c.actor = cluster.Actor{Kind: cluster.ByAccount, Name: l.Account}
	return nil
}

// collect stores a page as the answer. It renders the page only if the answer is for another node.
func (c *call) collect(status int, p page) error {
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
	if c.via != nil {
		p.frame = c.frame(p)
		c.srv.views.cores <- struct{}{}
		defer func() { <-c.srv.views.cores }()
		f, err := c.srv.views.renderBlocks(p)
		if err != nil {
			return err
		}
		answer.Lead, answer.Actions, answer.Content = string(f.Lead), string(f.Actions), string(f.Content)
	}
	c.answer.Status, c.answer.Page, c.collected = status, answer, p
	return nil
}

func (c *call) collectError(err error) {
	if errors.Is(err, errMustChange) {
		err = httperr.New(http.StatusForbidden, api.Denied, "%w", err)
	}
	v := c.settle(c.nameMissingRole(err))
	c.answer.Status, c.answer.Error = v.Status, v.Message
	c.collectCause(err)
}

// collectCause records what an error means for the form's result and for its other nodes.
func (c *call) collectCause(err error) {
	if err == nil {
		return
	}
	c.answer.WrongCode = errors.Is(err, hsm.WrongCode) || errors.Is(err, hsm.CodeLocked)
	c.answer.Uncertain = errors.Is(err, context.DeadlineExceeded) ||
		slices.Contains([]api.Code{api.Internal, api.Uncertain, api.Behind, api.DiskFull, api.DiskError}, httperr.Classify(err).Code)
}
