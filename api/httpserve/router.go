// Package httpserve has the request handling that pages and the API share: logging, limits, authorization and downloads.
package httpserve

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/labstack/echo/v4"
)

// Config configures a router.
type Config struct {
	Log           *slog.Logger
	WebURL        string                     // of this node's console
	ClientAddress func(*http.Request) string // for RealIP
}

// NewRouter returns a router that logs each request, turns panics into errors, and refuses changes
// that other sites make a browser send. It passes all errors to onError.
func NewRouter(cfg Config, onError echo.HTTPErrorHandler) *echo.Echo {
	e := echo.New()
	e.IPExtractor = cfg.ClientAddress
	e.HTTPErrorHandler = onError
	e.Use(logRequests(cfg.Log), recoverPanics, sameOrigin(cfg.WebURL))
	return e
}

// quietKey is a key of the Echo context.
const quietKey = "httpserve quiet"

// LogQuietly logs a request at the debug level, like those that change nothing.
func LogQuietly(c echo.Context) { c.Set(quietKey, true) }

// loggedPath returns the beginning of the path. Queries are not logged, because users type names into filters.
func loggedPath(r *http.Request) string {
	const most = 200
	path := []rune(authn.Redact(r.URL.Path))
	if len(path) > most {
		path = append(path[:most-1], '…')
	}
	return string(path)
}

// logRequests also sends errors, so that it can log the status that the caller gets.
func logRequests(log *slog.Logger) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			began := time.Now()
			c.Response().Header().Set("Cache-Control", "no-store")
			if err := next(c); err != nil {
				c.Error(err)
			}

			r := c.Request()
			level := slog.LevelInfo
			if r.Method == http.MethodGet || r.Method == http.MethodHead || c.Get(quietKey) != nil {
				level = slog.LevelDebug
			}

			actor := ""
			if caller, known := c.Get(callerKey).(knownCaller); known {
				actor = caller.actor.String() + caller.actor.Via()
			}
			log.Log(r.Context(), level, "request", "method", r.Method, "path", loggedPath(r),
				"status", c.Response().Status, "from", c.RealIP(), "actor", actor, "took", time.Since(began).Round(time.Millisecond))
			return nil
		}
	}
}

func recoverPanics(next echo.HandlerFunc) echo.HandlerFunc {
	return func(c echo.Context) (err error) {
		defer func() {
			switch v := recover(); v {
			case nil:
			case http.ErrAbortHandler:
				panic(v)
			default:
				err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
			}
		}()
		return next(c)
	}
}

var errCrossOrigin = httperr.New(http.StatusForbidden, api.Denied,
	"this request came from a page of another site, so nothing was done: open WebConf on this node and try again there")

// sameOrigin treats the other nodes of the cluster as other sites.
func sameOrigin(webURL string) echo.MiddlewareFunc {
	protection := http.NewCrossOriginProtection()
	// Without Sec-Fetch-Site, Origin is compared with Host, which proxies rewrite. An invalid URL adds no origin.
	_ = protection.AddTrustedOrigin(originOf(webURL))
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(c echo.Context) error {
			if protection.Check(c.Request()) != nil {
				return errCrossOrigin
			}
			return next(c)
		}
	}
}

// originOf returns the origin of a URL as browsers write it.
func originOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), ":443")
}

// Report returns the response for err, and sets Retry-After. It logs an internal error with a reference that the message repeats, and
// writes a refusal for lack of permission to the audit log.
func Report(c echo.Context, log *slog.Logger, err error) httperr.Response {
	r := httperr.Classify(err)
	r.Message = Hidden(c).Redact(authn.Redact(r.Message))
	SetRetryAfter(c, r.RetryAfter)
	recordDenial(c, err, r)
	if r.Code == api.DiskFull || r.Code == api.DiskError { // the message lacks the path
		log.Error("a file cannot be used", "method", c.Request().Method, "path", loggedPath(c.Request()), "error", err)
	}
	if r.Code != api.Internal {
		return r
	}
	if c.Request().Context().Err() != nil {
		log.Debug("the client went away", "error", err)
		return r
	}

	reference := rand.Text()[:8]
	r.Message = "an internal error: the node's log has details under the reference " + reference
	log.Error("internal error", "reference", reference, "method", c.Request().Method, "path", loggedPath(c.Request()), "error", err)
	return r
}

// SetRetryAfter tells programs when to try again, unless d is zero.
func SetRetryAfter(c echo.Context, d time.Duration) {
	if d > 0 {
		c.Response().Header().Set("Retry-After", strconv.Itoa(int(d.Seconds())+1))
	}
}
