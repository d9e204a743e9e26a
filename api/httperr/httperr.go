// Package httperr maps errors to the HTTP status, API code and message that a caller gets. Pages and the API share it.
//
// Only errors that are written for users keep their text. Any other becomes an internal error, because its text may contain paths or
// other details of the node.
package httperr

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/labstack/echo/v4"
)

// A Response describes an error to the caller.
type Response struct {
	Status     int
	Code       api.Code
	Message    string        // empty for an internal error
	RetryAfter time.Duration // zero if not known
}

// An Error is an error whose text is meant for the caller.
type Error struct {
	Status     int
	Code       api.Code
	RetryAfter time.Duration
	Err        error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// New returns an error whose text is meant for the caller.
func New(status int, code api.Code, format string, args ...any) error {
	return &Error{Status: status, Code: code, Err: fmt.Errorf(format, args...)}
}

// Invalid returns an error that says what is wrong with a request.
func Invalid(format string, args ...any) error {
	return New(http.StatusBadRequest, api.Invalid, format, args...)
}

// NotFound returns an error that says what does not exist.
func NotFound(format string, args ...any) error {
	return New(http.StatusNotFound, api.NotFound, format, args...)
}

// TooManyAttempts returns the error for an address that has tried too many passwords or tokens.
func TooManyAttempts(retryAfter time.Duration) error {
	return &Error{http.StatusTooManyRequests, api.Throttled, retryAfter, errors.New("too many attempts from your address: wait a moment and try again")}
}

// Expose lets the caller see the text of any error. It is for administrators who need to know why the setup of a node fails.
func Expose(err error) error {
	if err == nil || classify(err).Code != api.Internal {
		return err
	}
	return &Error{Status: http.StatusConflict, Code: api.Refused, Err: err}
}

// loginQueueWait is roughly the time needed to check the passwords of a full login queue.
const loginQueueWait = 5 * time.Second

// Classify returns the response for err.
func Classify(err error) Response {
	if r := classify(err); r.Code != api.Internal {
		return r
	}
	return classifyOutage(err)
}

func classify(err error) Response {
	text := err.Error()
	if e, ok := errors.AsType[*Error](err); ok {
		return Response{e.Status, e.Code, text, e.RetryAfter}
	}
	if e, ok := errors.AsType[*signing.Error](err); ok {
		return Response{e.Status, api.Code(e.Code), text, e.Retry}
	}
	if _, ok := errors.AsType[backups.DestinationError](err); ok {
		return Response{http.StatusConflict, api.Destination, text, 0}
	}
	if e, ok := errors.AsType[*people.WaitError](err); ok {
		return Response{http.StatusTooManyRequests, api.Throttled, text, time.Until(e.Until)}
	}

	if e, ok := errors.AsType[*model.Error](err); ok {
		if r, known := clusterResponses[e.Code]; known {
			r.Message = text
			return r
		}
	}

	if _, ok := errors.AsType[syncpkg.Kind](err); ok {
		return Response{http.StatusUnprocessableEntity, api.BadPackage, text, 0}
	}
	if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return Response{http.StatusRequestEntityTooLarge, api.Invalid, fmt.Sprintf("the request is too large: the limit is %d KiB", e.Limit>>10), 0}
	}
	if e, ok := errors.AsType[*echo.HTTPError](err); ok {
		return classifyEcho(e)
	}
	return classifySentinel(err)
}

var clusterResponses = map[model.Code]Response{
	model.Invalid:       {Status: http.StatusBadRequest, Code: api.Invalid},
	model.Denied:        {Status: http.StatusForbidden, Code: api.Denied},
	model.NotFound:      {Status: http.StatusNotFound, Code: api.NotFound},
	model.Conflict:      {Status: http.StatusConflict, Code: api.Conflict},
	model.Expired:       {Status: http.StatusConflict, Code: api.Expired},
	model.Upgrade:       {Status: http.StatusConflict, Code: api.Upgrade},
	model.Full:          {Status: http.StatusConflict, Code: api.Full},
	model.NeedsApproval: {Status: http.StatusConflict, Code: api.NeedsApproval},
	model.Changed:       {Status: http.StatusConflict, Code: api.Changed},
	model.NoLeader:      {Status: http.StatusServiceUnavailable, Code: api.NoLeader},
	model.Uncertain:     {Status: http.StatusServiceUnavailable, Code: api.Uncertain},
	model.Behind:        {Status: http.StatusServiceUnavailable, Code: api.Behind},
}

func classifyEcho(e *echo.HTTPError) Response {
	r := Response{Status: e.Code, Code: api.Invalid, Message: http.StatusText(e.Code)}
	switch e.Code {
	case http.StatusNotFound:
		r.Code = api.NotFound
		r.Message = "there is no page at this address"
	case http.StatusMethodNotAllowed:
		r.Message = "this address does not support this method"
	case http.StatusBadRequest:
		if text, ok := e.Message.(string); ok {
			r.Message = text
		}
	}
	return r
}

func classifySentinel(err error) Response {
	text := err.Error()
	_, fromHSM := errors.AsType[*hsm.Error](err)
	switch {
	case errors.Is(err, people.ErrLogin), errors.Is(err, people.ErrCode), errors.Is(err, people.ErrTooLate):
		return Response{http.StatusUnauthorized, api.Denied, text, 0}
	case errors.Is(err, people.ErrCrowd):
		return Response{http.StatusServiceUnavailable, api.Unavailable, text, loginQueueWait}
	case errors.Is(err, node.ErrNotMember):
		return Response{http.StatusConflict, api.NotMember, text, 0}
	case errors.Is(err, nodekey.ErrSealed):
		return Response{http.StatusServiceUnavailable, api.Sealed, text, 0}
	case acts.IsRefusal(err):
		return Response{http.StatusConflict, api.Refused, text, 0}
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return Response{http.StatusInsufficientStorage, api.DiskFull,
			"the disk of this node is full: free some space, check whether the action was completed, and repeat it if not" + fileStep(err), 0}
	case errors.Is(err, syscall.EIO):
		return Response{http.StatusInternalServerError, api.DiskError,
			"the disk of this node failed to write: check whether the action was completed, and have the disk checked" + fileStep(err), 0}
	case errors.Is(err, hsm.Internal): // stays an internal error, unlike other errors of an HSM
	case fromHSM, errors.Is(err, context.DeadlineExceeded) && namesOutage(err):
		return Response{http.StatusServiceUnavailable, api.Unavailable, text, 0}
	case errors.Is(err, context.DeadlineExceeded):
		return Response{http.StatusServiceUnavailable, api.Unavailable, "the action took too long: try again, and check the node's log if it happens again", 0}
	}

	return Response{Status: http.StatusInternalServerError, Code: api.Internal}
}

// namesOutage reports whether the text of err tells users what is not available.
func namesOutage(err error) bool {
	_, unreachable := errors.AsType[*link.DialError](err)
	return unreachable || errors.Is(err, errs.ErrUnavailable) || errors.Is(err, errs.ErrNoAnswer)
}

// classifyOutage covers the expected failures that classify leaves as internal errors. They are separate so that Expose, which calls
// only classify, shows their whole text.
func classifyOutage(err error) Response {
	r := Response{Status: http.StatusServiceUnavailable, Code: api.Uncertain, Message: err.Error()}
	switch {
	case errors.Is(err, errs.ErrNoAnswer):
	case namesOutage(err):
		r.Code = api.Unavailable
	case errors.Is(err, context.Canceled):
		r.Message = "the action was interrupted, as when the node stops: check whether it was completed, and repeat it if not"
	case errors.Is(err, os.ErrDeadlineExceeded):
		r.Message = "a connection has timed out: check the network, and whether the action was completed"
	case errors.Is(err, syscall.EROFS):
		return Response{http.StatusInternalServerError, api.DiskError,
			"the disk of this node is read-only: have it checked and mounted for writing, then check whether the action was completed" + fileStep(err), 0}
	case errors.Is(err, fs.ErrPermission):
		return Response{http.StatusInternalServerError, api.DiskError,
			`this node may not use one of its files: run "keyferry serve --check" on it` + fileStep(err), 0}
	default:
		return Response{Status: http.StatusInternalServerError, Code: api.Internal}
	}

	return r
}

// fileStep names the operation that has failed, and its file without the directory.
func fileStep(err error) string {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Sprintf(" (failed: %s %s)", e.Op, filepath.Base(e.Path))
	}
	return ""
}

// Approval returns the ID of the request for approval that err reports, or "".
func Approval(err error) string {
	if e, ok := errors.AsType[*model.Error](err); ok && e.Code == model.NeedsApproval {
		return e.Approval
	}
	return ""
}

// Unconfirmed returns the fields that a request must set to true to avoid err.
func Unconfirmed(err error) (fields []string) {
	if u, ok := errors.AsType[*acts.Unconfirmed](err); ok {
		for _, n := range u.Needs {
			fields = append(fields, n.Field)
		}
	}
	return fields
}
