package base

import (
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// Errors of this package's own.
var (
	errNoSession    = httperr.New(http.StatusUnauthorized, api.Denied, "nobody is logged in")
	errMustChange   = errors.New("the password of this account is temporary: change it first")
	errNeedsPasskey = errors.New("this cluster requires a login with a passkey or certificate")
)

// ErrUnconfirmed leads a company login to the page that asks for its passkey.
var ErrUnconfirmed = httperr.New(http.StatusForbidden, api.Denied, "this needs more than the company login: confirm it with your passkey first")

// ErrTooFast refuses an address that has made too many attempts.
var ErrTooFast = httperr.TooManyAttempts(authn.TryInterval)

// Explain returns what the person is told about an error, and logs what that hides.
func (c *Call) Explain(err error) httperr.Response { return httpserve.Report(c, c.Console.Log, err) }

// ErrorPage answers an error as a page, or sends people who are not logged in to where they can be.
func ErrorPage(c *Call, err error) {
	if c.Response().Committed {
		c.Explain(err)
		return
	}
	switch {
	case httperr.Approval(err) != "":
		err = c.toApproval(err)
	case needsReview(err):
		err = c.askReview(err)
	case c.Answer != nil:
		c.collectError(err)
		return
	case errors.Is(err, errNoSession):
		err = c.toLogin()
	case errors.Is(err, errMustChange):
		err = c.toOwnAccount("you have to change your temporary password first")
	case errors.Is(err, errNeedsPasskey):
		err = c.toOwnAccount("it needs a login with a passkey or certificate")
	case errors.Is(err, ErrUnconfirmed):
		err = c.ToConfirmation()
	case c.Member != nil && c.Member.StillMember() != nil && c.Request().Method == http.MethodGet && c.Request().URL.Path != "/removed":
		err = c.SeeOther("/removed")
	default:
		err = c.ShowError(c.Explain(c.nameMissingRole(err)))
	}
	if err == nil {
		return
	}
	c.Console.Log.Error("an error page was not shown", "error", err)
	if !c.Response().Committed {
		_ = c.String(http.StatusInternalServerError, "An internal error. The node's log has details.\n")
	}
}

// toApproval leads whoever did something that needs approval to the request for it. That is no error:
// people whose work waits for others should not be told that something went wrong.
func (c *Call) toApproval(err error) error {
	e, _ := errors.AsType[*model.Error](err)
	c.Console.Saved.Save(c.Member.State(), e.Approval, c.Request().URL.EscapedPath(), c.Form)
	if c.Answer != nil {
		c.Answer.Approval = e.Approval
	}
	return c.Done(paths.Approval(e.Approval), words.Sentence(e.Message))
}

// ShowError shows the page of an error.
func (c *Call) ShowError(v httperr.Response) error {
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
	return c.ShowWithStatus(v.Status, Page{Name: "error", Title: title, Data: ErrorView{v.Status, v.Message}})
}

// An ErrorView is the data of the page of an error.
type ErrorView struct {
	Status  int
	Message string
}
