package httperr

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/labstack/echo/v4"
)

// Each kind of error has its status and code, and only text written for people is shown.
func TestClassify(t *testing.T) {
	clusterError := func(c model.Code) error {
		return fmt.Errorf("nothing was done: %w", &model.Error{Code: c, Message: "the reason"})
	}

	for _, c := range []struct {
		err    error
		status int
		code   api.Code
	}{
		{clusterError(model.Invalid), 400, "invalid"},
		{clusterError(model.Denied), 403, "denied"},
		{clusterError(model.NotFound), 404, "not_found"},
		{clusterError(model.Conflict), 409, "conflict"},
		{clusterError(model.Expired), 409, "expired"},
		{clusterError(model.NoLeader), 503, "no_leader"},
		{clusterError(model.Uncertain), 503, "uncertain"},
		{clusterError(model.Behind), 503, "behind"},
		{clusterError(model.Upgrade), 409, "upgrade"},
		{clusterError(model.Full), 409, "full"},
		{clusterError(model.NeedsApproval), 409, "needs_approval"},
		{clusterError(model.Changed), 409, "changed"},
		{clusterError(model.Internal), 500, "internal"},
		{&syncpkg.Error{Kind: syncpkg.ErrExpired, Err: errors.New("the reason")}, 422, "package"},
		{fmt.Errorf("a reason: %w", &hsm.Error{Code: hsm.Down}), 503, "unavailable"},
		{&hsm.Error{Code: hsm.Timeout}, 503, "unavailable"},
		{&hsm.Error{Code: hsm.Device, RV: 5}, 503, "unavailable"},
		{&hsm.Error{Code: hsm.Internal}, 500, "internal"},
		{&people.WaitError{Until: time.Now().Add(time.Minute)}, 429, "throttled"},
		{people.ErrLogin, 401, "denied"},
		{node.ErrNotMember, 409, "not_member"},
		{TooManyAttempts(time.Second), 429, "throttled"},
		{NotFound("no such thing"), 404, "not_found"},
		{echo.ErrNotFound, 404, "not_found"},
		{echo.ErrMethodNotAllowed, 405, "invalid"},
		{&http.MaxBytesError{}, 413, "invalid"},
		{context.DeadlineExceeded, 503, "unavailable"},
		{&fs.PathError{Op: "write", Path: "/secret/path", Err: syscall.ENOSPC}, 507, "disk_full"},
		{&fs.PathError{Op: "write", Path: "/secret/path", Err: syscall.EIO}, 500, "disk_error"},
		{errors.New("the disk is on fire"), 500, "internal"},
		{fmt.Errorf("open /secret/path: %w", errors.New("no")), 500, "internal"},
	} {
		v := Classify(c.err)
		if v.Status != c.status || v.Code != c.code {
			t.Errorf("%v: %d %s, want %d %s", c.err, v.Status, v.Code, c.status, c.code)
		}
		if (v.Message == "") != (c.code == "internal") {
			t.Errorf("%v: the message is %q", c.err, v.Message)
		}
	}

	if v := Classify(&people.WaitError{Until: time.Now().Add(time.Minute)}); v.RetryAfter < 50*time.Second {
		t.Errorf("to try again after %v", v.RetryAfter)
	}
	if v := Classify(Expose(errors.New("the disk is on fire"))); v.Code != "refused" || v.Message != "the disk is on fire" {
		t.Errorf("Expose: %+v", v)
	}
	if err := clusterError(model.Invalid); Expose(err) != err || Expose(nil) != nil {
		t.Error("Expose changes what is told anyway")
	}
}

// An expected failure says what has failed, and never where files are.
func TestExpectedFailures(t *testing.T) {
	disk := func(err error) error { return &fs.PathError{Op: "write", Path: "/secret/node.db", Err: err} }
	for _, c := range []struct {
		err  error
		code api.Code
		says string
	}{
		{disk(syscall.ENOSPC), api.DiskFull, "write node.db"},
		{disk(syscall.EDQUOT), api.DiskFull, "is full"},
		{disk(syscall.EROFS), api.DiskError, "read-only"},
		{disk(syscall.EACCES), api.DiskError, "serve --check"},
		{&hsm.Error{Code: hsm.NoToken, Object: "token 12"}, api.Unavailable, "the step: token 12"},
		{&link.DialError{Node: "node2", Err: syscall.ECONNREFUSED}, api.Unavailable, "node2"},
		{&link.DialError{Node: "node2", Err: context.DeadlineExceeded}, api.Unavailable, "node2"},
		{errs.Mark(errs.ErrNoAnswer, "node2: %w", context.DeadlineExceeded), api.Unavailable, "the step: node2"},
		{errs.Mark(errs.ErrUnavailable, "it is closed"), api.Unavailable, "the step: it is closed"},
		{errs.Mark(errs.ErrNoAnswer, "node2 broke off"), api.Uncertain, "node2 broke off"},
		{os.ErrDeadlineExceeded, api.Uncertain, "timed out"},
		{context.Canceled, api.Uncertain, "interrupted"},
	} {
		r := Classify(fmt.Errorf("the step: %w", c.err))
		if r.Code != c.code || !strings.Contains(r.Message, c.says) || strings.Contains(r.Message, "secret") {
			t.Errorf("%v: %+v", c.err, r)
		}
	}

	if r := Classify(Expose(disk(syscall.EROFS))); r.Code != api.Refused || !strings.Contains(r.Message, "/secret/node.db") {
		t.Errorf("during setup: %+v", r)
	}
}
