package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/config"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

func (a *app) serveCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run the daemon of this node",
		Long: `Run the daemon of this node until it gets SIGTERM or SIGINT.

A new node waits until it belongs to a cluster. To set it up in a browser, get a one-time code
with "keyferry first-code". Or run "keyferry init" on the first node, and "keyferry join" on all
others.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, err := config.Read(path)
			if err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return serve(ctx, cfg, a.err)
		},
	}
	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	return c
}

// serve runs a daemon until ctx ends. It starts what others need first, and stops in the reverse order:
// first nobody new is let in, then the node ends its work, last its modules. Tests change what the node is told.
func serve(ctx context.Context, cfg config.File, logTo io.Writer, tests ...func(*node.Config)) error {
	log, err := newLog(cfg.LogLevel, logTo)
	if err != nil {
		return err
	}
	if err := harden(); err != nil {
		return err
	}
	// 1. The node: its store, its modules and, if it is a member, its part in the cluster.
	nc := cfg.Node(version())
	nc.Log = log
	if err := hsm.LockMemory(); err != nil && hsm.Swaps() {
		log.Warn("codes in memory can be written to the swap space of this machine", "error", err)
		nc.Swappable = err.Error()
	}
	for _, change := range tests {
		change(&nc)
	}
	n, err := node.Open(ctx, nc)
	if err != nil {
		return err
	}
	defer n.Close()
	web, err := webconf.New(webconf.Config{Node: n, Log: log})
	if err != nil {
		return err
	}
	// 2. The Unix socket, by which a new node is made a member.
	socket, err := listenUnix(cfg.Socket)
	if err != nil {
		return err
	}
	failed := make(chan error, 3)
	api := &http.Server{Handler: web.API(), ConnContext: webconf.ConnContext, ReadHeaderTimeout: 10 * time.Second, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn)}
	api.RegisterOnShutdown(web.EndStreams)
	go func() { failed <- api.Serve(socket) }()
	defer shutDown(api)
	log.Info("keyferry is running", "node", n.Name(), "version", n.Version(), "socket", cfg.Socket)
	if cfg.Metrics != nil {
		metrics, err := listenMetrics(*cfg.Metrics, web, log)
		if err != nil {
			return err
		}
		go func() { failed <- metrics.serve() }()
		defer shutDown(metrics.server)
	}
	// 3. WebConf, once there is a certificate to show. A sealed node has none: it is sealed, too.
	select {
	case <-n.Unsealed():
	case err := <-failed:
		return err
	case <-ctx.Done():
		return nil
	}
	console, err := listenConsole(cfg.WebConf.Listen, web)
	if err != nil {
		return err
	}
	console.server.RegisterOnShutdown(web.EndStreams) // it is shut down first
	go func() { failed <- console.serve() }()
	defer shutDown(console.server)
	log.Info("WebConf is open", "url", cfg.WebConf.URL)
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
		log.Info("stopping")
		return nil
	}
}

type console struct {
	server   *http.Server
	listener net.Listener
}

// serve answers until the server is shut down.
func (c *console) serve() error {
	if c.server.TLSConfig == nil {
		return c.server.Serve(c.listener)
	}
	return c.server.ServeTLS(c.listener, "", "")
}

func listenConsole(address string, web *webconf.Server) (*console, error) {
	ln, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("WebConf cannot listen on %s: %w", address, err)
	}
	return &console{web.HTTPServer(), webconf.Crowd(ln)}, nil
}

// shutDown lets requests end, but not for long.
func shutDown(s *http.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if s.Shutdown(ctx) != nil {
		s.Close()
	}
}

// listenUnix takes the socket over from a daemon that has ended; one that runs keeps it.
func listenUnix(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	short, done, err := shortPath(path)
	if err != nil {
		return nil, err
	}
	defer done()
	if c, err := net.Dial("unix", short); err == nil {
		c.Close()
		return nil, fmt.Errorf("another daemon is using the socket %s", path)
	}
	ln, err := makeSocket(path)
	if err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	return ln, nil
}

// makeSocket makes a socket for its owner and group. It gets its permissions where nobody else comes, and its place then: a umask
// would also be that of the node, which is at work already, and of the workers that it starts.
func makeSocket(path string) (net.Listener, error) {
	private, err := os.MkdirTemp(filepath.Dir(path), ".socket-*")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(private)
	made := filepath.Join(private, "s")
	short, done, err := shortPath(made)
	if err != nil {
		return nil, err
	}
	defer done()
	ln, err := net.Listen("unix", short)
	if err != nil {
		return nil, err
	}
	ln.(*net.UnixListener).SetUnlinkOnClose(false) // it has another path by then
	if err = os.Chmod(made, 0o660); err == nil {
		err = os.Rename(made, path)
	}
	if err != nil {
		ln.Close()
		return nil, err
	}
	return ln, nil
}

// shortPath gives a socket a name that fits into sockaddr_un (108 bytes), however deep it lies.
func shortPath(path string) (short string, done func(), err error) {
	if len(path) < 100 {
		return path, func() {}, nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", nil, fmt.Errorf("socket: %w", err)
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)), func() { dir.Close() }, nil
}

// harden keeps the codes in this process's memory out of core files and other users' debuggers.
func harden() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl: %w", err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("setrlimit: %w", err)
	}
	return nil
}

func newLog(level string, to io.Writer) (*slog.Logger, error) {
	var l slog.Level
	if level != "" {
		if err := l.UnmarshalText([]byte(level)); err != nil {
			return nil, fmt.Errorf("log_level must be debug, info, warn or error, not %q", level)
		}
	}
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: l, ReplaceAttr: bounded})), nil
}

// mostLogged is how many bytes of one value are logged. The longest that says something is the trace of a panic.
const mostLogged = 4000

// bounded cuts long values: some hold what strangers have sent.
func bounded(_ []string, a slog.Attr) slog.Attr {
	if k := a.Value.Kind(); k != slog.KindString && k != slog.KindAny {
		return a
	}
	if s := a.Value.String(); len(s) > mostLogged {
		a.Value = slog.StringValue(strings.ToValidUTF8(s[:mostLogged], "") + "...")
	}
	return a
}
