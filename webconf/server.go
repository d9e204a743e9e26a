package webconf

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/apiserver"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/api/proxies"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/source"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/unrolled/secure"
)

// Config is what a Server needs.
type Config struct {
	Node *node.Node
	Log  *slog.Logger // nil: no log

	Certificate *webcert.Store // of the console, from files; nil: it has only the node's own

	Reloader apiserver.Reloader // nil: there is no configuration file

	RecentLog fmt.Stringer // the last lines of Log, for support bundles; may be nil
}

// Server serves the console and the API of one node. The caller makes the listeners.
type Server struct {
	console *base.Console
	stop    context.CancelFunc // ends the streams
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

	running, stop := context.WithCancel(context.Background())
	console, err := base.NewConsole(running, base.Config{
		Node:        cfg.Node,
		Log:         cfg.Log.With("part", "webconf"),
		Certificate: cfg.Certificate,
		Reloader:    cfg.Reloader,
		RecentLog:   cfg.RecentLog,
		Functions:   templateFunctions(),
	})
	if err != nil {
		stop()
		return nil, err
	}

	console.ServeForwarded(consoleRoutes())
	source.Attach(cfg.Node, &console.Situations, cfg.Log.With("part", "notify"))
	return &Server{console: console, stop: stop}, nil
}

// Handler is the console and the API for other machines, to be served as HTTPServer does. A node that belongs to no cluster has only
// the pages that change this.
func (s *Server) Handler() http.Handler {
	console, start := secure.New(headers()).Handler(s.console.Router(consoleRoutes(), (*base.Call).FromBrowser, base.ErrorPage)), s.startHandler()
	programs := s.console.API.NetworkHandler()
	health := s.Health()
	return httpserve.Linger(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if client, forwarded := s.console.Client(r); forwarded {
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
	}))
}

// API is the JSON API, to be served on a Unix socket whose file permissions say who may use it. The
// http.Server needs ConnContext, so that the audit trail can name who asked.
func (s *Server) API() http.Handler {
	return httpserve.Linger(s.console.API.SocketHandler())
}

// ConnContext, as the ConnContext of the http.Server on the Unix socket, remembers which user of this
// machine is at the other end.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	return apiserver.ConnContext(ctx, c)
}

// headers are what browsers are told of every answer.
func headers() secure.Options {
	return secure.Options{
		ContentSecurityPolicy:     base.NoScriptPolicy,
		STSSeconds:                365 * 24 * 3600,
		FrameDeny:                 true,
		ContentTypeNosniff:        true,
		ReferrerPolicy:            "same-origin",
		CrossOriginOpenerPolicy:   "same-origin",
		CrossOriginResourcePolicy: "same-origin",
		PermissionsPolicy:         "camera=(), microphone=(), geolocation=(), payment=(), usb=()",
	}
}

// EndLapsedRisks keeps the accepted risks current until ctx ends, from the same source as the pages.
func (s *Server) EndLapsedRisks(ctx context.Context, log *slog.Logger) {
	readiness.EndLapsed(ctx, s.console.Node, &s.console.Situations, log)
}

// EndStreams ends what waits for news, so that a shutdown need not wait for it. Call it once, when the server stops.
func (s *Server) EndStreams() { s.stop() }

// TrustProxies replaces the reverse proxies that may name the address of a client.
func (s *Server) TrustProxies(t proxies.Trusted) { s.console.TrustProxies(t) }
