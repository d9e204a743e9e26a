package base

import (
	"errors"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/labstack/echo/v4"
)

// Router builds an Echo from a table of routes. who finds out who asks; fail answers what went wrong.
func (s *Console) Router(routes []Route, who func(*Call) error, fail func(*Call, error)) *echo.Echo {
	e := httpserve.NewRouter(httpserve.Config{Log: s.Log, WebURL: s.Node.WebURL(), ClientAddress: s.clientAddress}, func(err error, ec echo.Context) {
		c, ok := ec.Get(callKey).(*Call)
		if !ok {
			c = &Call{Context: ec, Console: s}
		}
		fail(c, err)
	})
	e.Use(s.identified(who))
	for _, r := range routes {
		e.Add(r.Method, r.Path, s.guard(r))
	}
	return e
}

// identified finds out who asks, before anything else is decided.
func (s *Console) identified(who func(*Call) error) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(ec echo.Context) error {
			c := &Call{Context: ec, Console: s}
			ec.Set(callKey, c)
			m, err := s.Node.Member()
			if err != nil && !errors.Is(err, node.ErrNotMember) && !errors.Is(err, nodekey.ErrSealed) {
				return err
			}
			c.Member, c.NoMember = m, err
			if err := who(c); err != nil {
				return err
			}
			c.Member = httpserve.View(ec, c.Member, c.Actor)
			httpserve.Identify(ec, c.Member, c.Actor)
			defer func() { httpserve.Identify(ec, c.Member, c.Actor) }() // a login changes the actor
			return next(ec)
		}
	}
}

// guard holds a route to its limits before its handler runs.
func (s *Console) guard(r Route) echo.HandlerFunc {
	return func(ec echo.Context) error {
		c := ec.Get(callKey).(*Call)
		httpserve.LimitBody(c, r.Body)
		if err := httpserve.UnescapeParams(c); err != nil {
			return err
		}
		if err := httpserve.CheckVisible(c, c.Member); err != nil {
			return err
		}
		c.needs = r.Permission
		c.addsKey = r.addsKey
		err := c.Authorize(r.Permission, c.slotOf())
		if c.afterRemoval(r) && !errors.Is(err, errNoSession) {
			return c.Member.StillMember()
		}
		if err != nil {
			return err
		}
		if err := c.CheckConfirmed(r.Permission); err != nil {
			return err
		}
		if c.beginReview(); r.ReadsForm() {
			return r.answerForm(c)
		}
		return r.runOnce(c)
	}
}

// answerForm reads a small form, and handles it unless it repeats an earlier one.
func (r Route) answerForm(c *Call) error {
	if err := c.parseForm(); err != nil {
		return err
	}
	if c.cancelsReview() {
		return c.AnswerOnce(c.cancelReview)
	}

	jobPage, done := r.submit(c)
	defer done()
	if jobPage != "" {
		return c.SeeOther(jobPage)
	}

	return c.AnswerOnce(func() error {
		if err := c.resumeReviewed(); err != nil {
			return err
		}
		if err := c.checkForm(); err != nil {
			return err
		}
		return r.runOnce(c)
	})
}
