package webconf

import (
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Errors of this package's own.
var (
	errNoSession  = httperr.New(http.StatusUnauthorized, api.Denied, "nobody is logged in")
	errMustChange = errors.New("the password of this account is temporary: change it first")
	errTooFast    = httperr.TooManyAttempts(authn.TryInterval)
)

// settle returns what the person is told about an error, and logs what that hides.
func (c *call) settle(err error) httperr.Response { return httpserve.Report(c, c.srv.log, err) }

// errorPage answers an error as a page, or sends people who are not logged in to where they can be.
func errorPage(c *call, err error) {
	if c.Response().Committed {
		c.settle(err)
		return
	}
	switch {
	case httperr.Approval(err) != "":
		err = c.toApproval(err)
	case needsReview(err):
		err = c.askReview(err)
	case c.answer != nil:
		c.collectError(err)
		return
	case errors.Is(err, errNoSession):
		err = c.toLogin()
	case errors.Is(err, errMustChange):
		err = c.redirect("/account")
	case c.m != nil && c.m.StillMember() != nil && c.Request().Method == http.MethodGet && c.Request().URL.Path != "/removed":
		err = c.redirect("/removed")
	default:
		err = c.showError(c.settle(c.nameMissingRole(err)))
	}
	if err == nil {
		return
	}
	c.srv.log.Error("an error page was not shown", "error", err)
	if !c.Response().Committed {
		_ = c.String(http.StatusInternalServerError, "An internal error. The node's log has details.\n")
	}
}

// toApproval leads whoever did something that needs approval to the request for it. That is no error:
// people whose work waits for others should not be told that something went wrong.
func (c *call) toApproval(err error) error {
	e, _ := errors.AsType[*cluster.Error](err)
	c.srv.kept.save(c.m.State(), e.Approval, c.Request().URL.EscapedPath(), c.form)
	if c.answer != nil {
		c.answer.Approval = e.Approval
	}
	return c.done(paths.Approval(e.Approval), words.Sentence(e.Message))
}

// showError shows the page of an error.
func (c *call) showError(v httperr.Response) error {
	titles := map[int]string{
		http.StatusBadRequest: "Invalid request", http.StatusForbidden: "Not allowed", http.StatusNotFound: "Not found",
		http.StatusConflict: "Not possible now", http.StatusRequestTimeout: "Request timed out", http.StatusRequestEntityTooLarge: "Too large",
		http.StatusUnprocessableEntity: "Not accepted", http.StatusTooManyRequests: "Too many attempts",
		http.StatusServiceUnavailable: "Temporarily unavailable", http.StatusInternalServerError: "Internal error",
	}
	title := titles[v.Status]
	if title == "" {
		title = http.StatusText(v.Status)
	}
	return c.render(v.Status, page{Name: "error", Title: title, Data: errorView{v.Status, v.Message}})
}

type errorView struct {
	Status  int
	Message string
}
