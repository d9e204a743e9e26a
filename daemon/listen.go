package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/webconf"
)

// checkPorts runs before the node starts, because a starting node restarts its applications, and would on each retry by systemd.
func checkPorts(cfg config.File) error {
	try := func(what, address string) error {
		ln, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf(`%s cannot listen on %s: %w. Is the daemon running already? "keyferry serve --check" names the remedy`, what, address, err)
		}
		return ln.Close()
	}
	if err := try("WebConf", cfg.WebConf.Listen); err != nil || cfg.Metrics == nil {
		return err
	}
	return try("metrics", cfg.Metrics.Listen)
}

// listen serves until ctx ends, a listener fails or the node leaves its cluster.
func (d *daemon) listen(ctx context.Context, hangup <-chan os.Signal) error {
	cfg := d.cfg
	failed := make(chan error, 2)

	// The Unix socket comes first: a new node is made a member through it.
	socket, err := unixsock.Listen(cfg.Socket)
	if err != nil {
		return err
	}
	defer socket.Close()

	d.metrics = &metricsServer{web: d.web, log: d.log}
	if err := d.metrics.set(cfg.Metrics); err != nil {
		return err
	}
	defer d.metrics.set(nil)

	api := &http.Server{Handler: d.web.API(), ConnContext: webconf.ConnContext, ReadHeaderTimeout: 10 * time.Second,
		ErrorLog: slog.NewLogLogger(d.log.Handler(), slog.LevelWarn)}
	api.RegisterOnShutdown(d.web.EndStreams)
	go func() { failed <- api.Serve(socket) }()
	defer shutDown(api)

	d.log.Info("keyferry is running", "node", d.node.Name(), "version", d.node.Version(), "socket", cfg.Socket)
	unsealed := d.node.Unsealed()
	select {
	case <-unsealed: // readiness is reported once WebConf listens
	default:
		d.notifyReady()
	}

	for {
		select {
		case <-unsealed: // WebConf needs a certificate, and a sealed node has none
			unsealed = nil
			console, err := listenConsole(cfg.WebConf.Listen, d.web)
			if err != nil {
				return err
			}
			console.server.RegisterOnShutdown(d.web.EndStreams) // it is shut down first
			go func() { failed <- console.serve() }()
			defer shutDown(console.server)
			d.log.Info("WebConf is open", "url", cfg.WebConf.URL)
			d.notifyReady()
		case <-hangup:
			d.Reload(ctx, callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "SIGHUP"})) // logs its own result
		case <-d.node.Dissolved():
			return errDissolved
		case err := <-failed:
			return err
		case <-ctx.Done():
			d.log.Info("stopping")
			d.systemd.stopping()
			return nil
		}
	}
}

// A tcpServer is an HTTP server with its listener.
type tcpServer struct {
	server   *http.Server
	listener net.Listener
}

func (s *tcpServer) serve() error {
	if s.server.TLSConfig == nil {
		return s.server.Serve(s.listener)
	}
	return s.server.ServeTLS(s.listener, "", "")
}

func listenConsole(address string, web *webconf.Server) (*tcpServer, error) {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("WebConf cannot listen on %s: %w", address, err)
	}
	return &tcpServer{web.HTTPServer(), webconf.Crowd(ln)}, nil
}

// shutDown gives running requests five seconds to finish, then closes their connections.
func shutDown(s *http.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if s.Shutdown(ctx) != nil {
		s.Close()
	}
}
