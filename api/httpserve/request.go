package httpserve

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/labstack/echo/v4"
)

const (
	// BodyTimeout limits the reading of a form or a JSON body: 512 KiB at 250 kbit/s.
	BodyTimeout = 20 * time.Second

	// TransferTimeout limits an upload or a download: a package of 64 MiB at 1 Mbit/s.
	TransferTimeout = 10 * time.Minute

	// ModuleTimeout limits a request that loads a PKCS#11 library.
	ModuleTimeout = time.Minute

	// RestartTimeout exceeds the node's timeout for restarting an application. A rollout in Kubernetes takes minutes.
	RestartTimeout = 6 * time.Minute
)

// UnescapeParams decodes the path parameters. Echo leaves them escaped if the raw path differs, as for a label with a slash.
func UnescapeParams(c echo.Context) error {
	if c.Request().URL.RawPath == "" {
		return nil
	}
	values := slices.Clone(c.ParamValues())
	for i, v := range values {
		plain, err := url.PathUnescape(v)
		if err != nil {
			return httperr.Invalid("the address is not well-formed")
		}
		values[i] = plain
	}
	c.SetParamValues(values...)
	return nil
}

// LimitBody makes reads fail after limit bytes of the body, or at once if the request announces more.
func LimitBody(c echo.Context, limit int64) {
	r := c.Request()
	if r.ContentLength > limit {
		r.Body = oversized{r.Body, limit}
		return
	}
	r.Body = http.MaxBytesReader(c.Response().Writer, r.Body, limit)
}

// An oversized body is not read at all.
type oversized struct {
	io.Closer
	limit int64
}

func (o oversized) Read([]byte) (int, error) { return 0, &http.MaxBytesError{Limit: o.limit} }

// BufferBody reads a small body into memory, so that a slow client holds nothing that others need.
// The request's body then reads from the result.
func BufferBody(c echo.Context) ([]byte, error) {
	r := c.Request()
	control := http.NewResponseController(c.Response())
	_ = control.SetReadDeadline(time.Now().Add(BodyTimeout)) // see ExtendDeadline

	b, err := io.ReadAll(r.Body)
	_, tooLarge := errors.AsType[*http.MaxBytesError](err)
	switch {
	case err == nil:
		_ = control.SetReadDeadline(time.Time{}) // or it would cancel the handler
		r.Body = io.NopCloser(bytes.NewReader(b))
		return b, nil
	case tooLarge:
		return nil, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, httperr.New(http.StatusRequestTimeout, api.Invalid, "the upload was not complete within %s: send it again", words.Span(BodyTimeout))
	}

	return nil, httperr.Invalid("the upload was interrupted: send it again")
}

// DrainBody discards the rest of the body. Many clients read a response only after they have sent everything.
func DrainBody(c echo.Context) { _, _ = io.Copy(io.Discard, c.Request().Body) }

// ExtendDeadline gives a request d from now, instead of the server's timeouts.
func ExtendDeadline(c echo.Context, d time.Duration) {
	control := http.NewResponseController(c.Response())
	until := time.Now().Add(d)
	// A connection whose deadline cannot be set has none, or its own.
	_ = control.SetReadDeadline(until)
	_ = control.SetWriteDeadline(until)
}
