package webconf

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/api/apiserver"
	"github.com/keyferry/keyferry/internal/backups/change"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/status/notify/source"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/internal/web/proxies"
	"github.com/keyferry/keyferry/internal/web/webcert"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/labstack/echo/v4"
	"github.com/unrolled/secure"
)

// Config is what a Server needs.
type Config struct {
	Node *node.Node
	Log  *slog.Logger // nil: no log

	Certificate *webcert.Store // of the console, from files; nil: it has only the node's own

	Reloader Reloader // nil: there is no configuration file

	RecentLog fmt.Stringer // the last lines of Log, for support bundles; may be nil
}

// A Reloader reads the configuration file of the daemon again.
type Reloader = apiserver.Reloader

// Server serves the console and the API of one node. The caller makes the listeners.
type Server struct {
	node     *node.Node
	log      *slog.Logger
	api      *apiserver.Server
	views    *views
	static   *static
	sessions *authn.Sessions
	starts   *authn.Store[startState] // of browsers that make this node a member
	tries    *authn.Throttle
	pending  *authn.Pending
	now      situation.Source
	kept     savedForms
	reviewed pendingForms
	changing change.Held
	runs     forward.Runs
	streams  streams
	running  context.Context // ends with EndStreams
	stop     context.CancelFunc

	forwarded *echo.Echo       // for people who are logged in on other nodes
	routes    map[string]route // of the console, by key

	certificate *webcert.Store
	proxies     atomic.Pointer[proxies.Trusted]
}

// New prepares the console.
func New(cfg Config) (*Server, error) {
	if cfg.Node == nil {
		return nil, errors.New("webconf needs a node")
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Certificate == nil {
		cfg.Certificate = webcert.NewStore(cfg.Node.Name(), cfg.Node.WebURL(), cfg.Log)
	}
	files, err := newStatic()
	if err != nil {
		return nil, fmt.Errorf("static files: %w", err)
	}
	s := &Server{
		node: cfg.Node, log: cfg.Log.With("part", "webconf"), views: newLazyViews(files), static: files,
		sessions: authn.NewSessions(cfg.Node), starts: authn.NewStore[startState]("start-"+cfg.Node.Name(), nil), tries: authn.NewThrottle(),
	}
	s.running, s.stop = context.WithCancel(context.Background())
	s.certificate, s.now.Console = cfg.Certificate, cfg.Certificate
	s.pending = authn.NewPending(s.sessions.CookieName())
	cfg.Node.KeepSessions(s.sessions)
	s.api = apiserver.New(apiserver.Config{
		Node: cfg.Node, Log: s.log, Situation: &s.now, Running: s.running, Reloader: cfg.Reloader, RecentLog: cfg.RecentLog,
		Certificate: cfg.Certificate, Fingerprint: s.fingerprintAtURL, BehindProxy: func() bool { return len(s.trusted()) > 0 }, ClientAddress: s.clientAddress,
		ClientCertificate: s.clientCertificate,
	})
	s.serveForwarded(consoleRoutes())
	source.Attach(cfg.Node, &s.now, cfg.Log.With("part", "notify"))
	return s, nil
}

// Handler is the console and the API for other machines, to be served as HTTPServer does. A node that belongs to no cluster has only
// the pages that change this.
func (s *Server) Handler() http.Handler {
	console, start := secure.New(headers()).Handler(s.router(consoleRoutes(), (*call).fromBrowser, errorPage)), s.startHandler()
	programs := s.api.NetworkHandler()
	health := s.Health()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if client, forwarded := s.client(r); forwarded {
			countFor(r, client)
		}
		if isHealthCheck(r) {
			health.ServeHTTP(w, r)
			return
		}
		if strings.HasPrefix(r.URL.Path+"/", api.Prefix+"/") {
			programs.ServeHTTP(w, r)
			return
		}
		if s.forNew(r) {
			start.ServeHTTP(w, r)
			return
		}
		console.ServeHTTP(w, r)
	})
}

// API is the JSON API, to be served on a Unix socket whose file permissions say who may use it. The
// http.Server needs ConnContext, so that the audit trail can name who asked.
func (s *Server) API() http.Handler {
	return s.api.SocketHandler()
}

// ConnContext, as the ConnContext of the http.Server on the Unix socket, remembers which user of this
// machine is at the other end.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	return apiserver.ConnContext(ctx, c)
}

// fileOf returns a handler that sends the file of an operation of the API.
func fileOf[Q any](op api.Op[Q, api.File]) func(*call) error {
	return func(c *call) error { return c.srv.api.ServeFile(c.Context, c.m, c.actor, op.Operation) }
}

// headers are what browsers are told of every answer.
func headers() secure.Options {
	return secure.Options{
		ContentSecurityPolicy:     policy,
		STSSeconds:                365 * 24 * 3600,
		FrameDeny:                 true,
		ContentTypeNosniff:        true,
		ReferrerPolicy:            "same-origin",
		CrossOriginOpenerPolicy:   "same-origin",
		CrossOriginResourcePolicy: "same-origin",
		PermissionsPolicy:         "camera=(), microphone=(), geolocation=(), payment=(), usb=()",
	}
}

// router builds an Echo from a table of routes. who finds out who asks; fail answers what went wrong.
func (s *Server) router(routes []route, who func(*call) error, fail func(*call, error)) *echo.Echo {
	e := httpserve.NewRouter(httpserve.Config{Log: s.log, WebURL: s.node.WebURL(), ClientAddress: s.clientAddress}, func(err error, ec echo.Context) {
		c, ok := ec.Get(callKey).(*call)
		if !ok {
			c = &call{Context: ec, srv: s}
		}
		fail(c, err)
	})
	e.Use(s.identified(who))
	for _, r := range routes {
		e.Add(r.method, r.path, s.guard(r))
	}
	return e
}

// identified finds out who asks, before anything else is decided.
func (s *Server) identified(who func(*call) error) echo.MiddlewareFunc {
	return func(next echo.HandlerFunc) echo.HandlerFunc {
		return func(ec echo.Context) error {
			c := &call{Context: ec, srv: s}
			ec.Set(callKey, c)
			m, err := s.node.Member()
			if err != nil && !errors.Is(err, node.ErrNotMember) && !errors.Is(err, nodekey.ErrSealed) {
				return err
			}
			c.m, c.alone = m, err
			if err := who(c); err != nil {
				return err
			}
			c.m = httpserve.View(ec, c.m, c.actor)
			defer func() { httpserve.LogActor(ec, c.actor) }()
			return next(ec)
		}
	}
}

// guard holds a route to its limits before its handler runs.
func (s *Server) guard(r route) echo.HandlerFunc {
	return func(ec echo.Context) error {
		c := ec.Get(callKey).(*call)
		httpserve.LimitBody(c, r.body)
		if err := httpserve.UnescapeParams(c); err != nil {
			return err
		}
		if err := httpserve.CheckVisible(c, c.m); err != nil {
			return err
		}
		c.needs = r.permission
		err := c.authorize(r.permission, c.slotOf())
		if c.afterRemoval(r) && !errors.Is(err, errNoSession) {
			return c.m.StillMember()
		}
		if err != nil {
			return err
		}
		if c.beginReview(); r.readsForm() {
			if err := c.parseForm(); err != nil {
				return err
			}
			if c.cancelsReview() {
				return c.cancelReview()
			}
			if err := c.resumeReviewed(); err != nil {
				return err
			}
			if err := c.checkForm(); err != nil {
				return err
			}
		}
		return r.run(c)
	}
}
