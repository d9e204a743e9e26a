// Package apiserver serves the operations of package api, on the node's Unix socket and over HTTPS.
//
// Each operation has one handler, a function from its request to its response. Authentication,
// authorization, limits, decoding and errors are the same for all, and are not the handler's concern.
package apiserver

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/labstack/echo/v4"
)

// Config holds the dependencies of a Server.
type Config struct {
	Node      *node.Node
	Log       *slog.Logger
	Situation *situation.Source // shared with the pages, so that keys are compared once
	Running   context.Context   // ends requests that wait when the node stops

	Certificate       *webcert.Store                        // of WebConf
	Fingerprint       func() (string, error)                // of the certificate that a browser gets at the node's URL
	BehindProxy       func() bool                           // reports whether reverse proxies are configured
	ClientCertificate func(*http.Request) *x509.Certificate // nil if there is none, or it is a proxy's
	ClientAddress     func(*http.Request) string            // considers trusted proxies

	Reloader  Reloader     // nil if there is no configuration file
	RecentLog fmt.Stringer // the last lines of Log; may be nil
}

// A Reloader reads the configuration file of the daemon again.
type Reloader interface {
	Reload(context.Context, callers.Caller) (node.Reloaded, error)
}

// A Server serves the API of one node.
type Server struct {
	cfg      Config
	routes   []route
	failures *authn.Throttle // of API tokens
}

// New returns a server for all operations. It also serves the calls that other nodes pass on to cfg.Node.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, routes: allRoutes(), failures: authn.NewThrottle()}
	cfg.Node.ServeForwardedCalls(s.forwardedHandler())
	return s
}

func allRoutes() []route {
	return slices.Concat(
		applicationRoutes(), approvalRoutes(), auditRoutes(), backupRoutes(), cardRoutes(), certificateRoutes(), crlRoutes(),
		clusterRoutes(), codeRoutes(), coverageRoutes(), custodyRoutes(), domainRoutes(), drillRoutes(), escrowRoutes(), exportRoutes(),
		hsmRoutes(), identityRoutes(), inventoryRoutes(), isolationRoutes(), jobRoutes(), keyRoutes(), notificationRoutes(), openAPIRoutes(), outboundRoutes(),
		providerRoutes(),
		keyImportRoutes(),
		packageRoutes(), peopleRoutes(), restoreRoutes(), restoreFlowRoutes(), settingsRoutes(), setupRoutes(), signingClientRoutes(),
		readinessRoutes(), signRoutes(), slotRoutes(), statusRoutes(), tokenRoutes(), waitingRoutes(),
	)
}

// newRouter returns a router for the routes that serves selects. admit authenticates and authorizes each call.
func (s *Server) newRouter(admit func(*call, *api.Operation) error, serves func(*api.Operation) bool) *echo.Echo {
	e := httpserve.NewRouter(httpserve.Config{Log: s.cfg.Log, WebURL: s.cfg.Node.WebURL(), ClientAddress: s.cfg.ClientAddress}, s.sendError)
	add := func(prefix string, r route) {
		e.Add(r.op.Method, prefix+r.op.Path, func(ec echo.Context) error {
			httpserve.LimitBody(ec, r.op.MaxBody)
			c, err := s.newCall(ec)
			if err != nil {
				return err
			}

			err = admit(c, r.op)
			httpserve.Identify(ec, c.m, c.actor)
			switch {
			case err != nil:
				return err
			case r.op.Consumes != "" && ec.Request().ContentLength > r.op.MaxBody:
				return &http.MaxBytesError{Limit: r.op.MaxBody}
			case c.m != nil && c.actor.Kind != "":
				if err := c.awaitIndex(); err != nil {
					return err
				}
				c.announceIndex()
			}

			return r.serve(c)
		})
	}

	mount := func(prefix string, r route) {
		add(api.Prefix+prefix, r)
		if r.op.Forwards() {
			add(api.Prefix+api.OnPrefix+":"+onParam+prefix, route{r.op, relay})
		}
	}

	for _, r := range s.routes {
		switch {
		case !serves(r.op):
		case r.op.IsRisky():
			mount("", r.reviewed())
			mount(api.DryRunPrefix, r.dryRun())
		default:
			mount("", r)
		}
	}

	return e
}

func (s *Server) newCall(ec echo.Context) (*call, error) {
	m, err := s.cfg.Node.Member()
	if err != nil && !errors.Is(err, node.ErrNotMember) && !errors.Is(err, nodekey.ErrSealed) {
		return nil, err
	}

	asked := callers.Caller{Once: ec.Request().Header.Get(api.OnceHeader) == "true"}
	asked = asked.AcceptLoss(ec.QueryParam(api.LossParam))
	return &call{http: ec, ctx: ec.Request().Context(), asked: asked, cfg: &s.cfg, m: m, notMember: err}, httpserve.UnescapeParams(ec)
}

// ServeFile lets a page of WebConf send the file of an operation to a logged-in user.
// The page's path must have the parameters of the operation's.
func (s *Server) ServeFile(ec echo.Context, m *node.Member, caller callers.Caller, op *api.Operation) error {
	c := &call{http: ec, ctx: ec.Request().Context(), cfg: &s.cfg, m: m, actor: caller.Actor, asked: caller, fromPage: true}
	if err := c.authorizeOperation(op); err != nil {
		return err
	}
	return s.routes[slices.IndexFunc(s.routes, func(r route) bool { return r.op == op })].serve(c)
}

func (s *Server) sendError(err error, ec echo.Context) {
	if errors.Is(err, echo.ErrNotFound) {
		err = httperr.NotFound(api.NoOperation)
	}

	r := httpserve.Report(ec, s.cfg.Log, err)
	if ec.Response().Committed {
		return
	}

	e := api.Error{Code: r.Code, Message: r.Message, Reason: acts.ReasonOf(err), Approval: httperr.Approval(err), Confirm: httperr.Unconfirmed(err),
		Loss: model.LossID(err)}
	if e.Approval != "" {
		setLocation(ec, "/approvals/"+e.Approval)
	}
	if err := ec.JSON(r.Status, api.ErrorResponse{Error: e}); err != nil {
		s.cfg.Log.Debug("a response was not sent", "error", err)
	}
}

// setLocation tells the caller what to poll.
func setLocation(ec echo.Context, path string) {
	ec.Response().Header().Set("Location", api.Prefix+path)
}

func openAPIRoutes() []route {
	return []route{handleFile(api.GetOpenAPI, getOpenAPI)}
}

func getOpenAPI(c *call, _ api.None) error {
	c.http.Response().Header().Set("Content-Type", api.JSON)
	http.ServeContent(c.http.Response(), c.http.Request(), "", time.Time{}, strings.NewReader(api.OpenAPI))
	return nil
}
