package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/config"
	"github.com/keyferry/keyferry/internal/support"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/internal/webcert"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/webconf"
	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
)

func (a *app) serveCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run the daemon of this node",
		Long: `Run the daemon of this node until it gets SIGTERM or SIGINT. SIGHUP reloads the configuration.

A new node waits until it belongs to a cluster. To set it up in a browser, get a one-time code
with "keyferry first-code". Or run "keyferry init" on the first node, and "keyferry join" on all
others.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			return serve(ctx, path, a.err)
		},
	}
	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	return a.checkFlag(c, &path)
}

// A daemon is a node with its listeners.
type daemon struct {
	path    string // of the configuration file
	log     *slog.Logger
	level   slog.LevelVar
	systemd systemd
	node    *node.Node
	web     *webconf.Server
	metrics *metricsServer
	webCert *webcert.Store

	reloading sync.Mutex  // held while settings or the status for systemd change
	cfg       config.File // in effect
}

// serve runs a daemon until ctx ends. It starts what others need first, and stops in the reverse order:
// first nobody new is let in, then the node ends its work, last its modules. Tests change what the node is told.
func serve(ctx context.Context, path string, logTo io.Writer, tests ...func(*node.Config)) error {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP) // one that arrives during the start waits
	defer signal.Stop(hangup)
	cfg, err := config.Read(path)
	if err != nil {
		return err
	}
	level, err := cfg.Level()
	if err != nil {
		return err
	}
	d := &daemon{path: path, cfg: cfg}
	d.level.Set(level)
	recent := new(support.Log)
	d.log = newLog(&d.level, io.MultiWriter(recent, logTo))
	d.systemd = findSystemd(d.log)
	if err := tryPorts(cfg); err != nil {
		return err
	}
	if err := harden(); err != nil {
		return err
	}
	// 1. The node: its store, its modules and, if it is a member, its part in the cluster.
	nc := cfg.Node(version())
	nc.Log = d.log
	if err := hsm.LockMemory(); err != nil && hsm.Swaps() {
		d.log.Warn("codes in memory can be written to the swap space of this machine", "error", err)
		nc.Swappable = err.Error()
	}
	for _, change := range tests {
		change(&nc)
	}
	if d.node, err = node.Open(ctx, nc); err != nil {
		return err
	}
	defer d.node.Close()
	d.webCert = webcert.NewStore(d.node.Name(), d.node.WebURL(), d.log)
	if d.web, err = webconf.New(webconf.Config{Node: d.node, Log: d.log, Reloader: d, RecentLog: recent, Certificate: d.webCert}); err != nil {
		return err
	}
	d.configure()
	defer d.report(ctx)()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go d.webCert.Watch(ctx)
	return d.listen(ctx, hangup)
}

// tryPorts fails before the node starts: a node restarts its applications, and would do so each time that systemd tries again.
func tryPorts(cfg config.File) error {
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

// report sends notifications until the function that it returns is called.
func (d *daemon) report(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() { d.node.Reporter().Run(ctx) })
	return func() {
		cancel()
		reporter.Wait()
	}
}

// listen answers until ctx ends or a listener fails.
func (d *daemon) listen(ctx context.Context, hangup <-chan os.Signal) error {
	cfg, failed := d.cfg, make(chan error, 2)
	// 2. The Unix socket, by which a new node is made a member, and the metrics.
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
	api := &http.Server{Handler: d.web.API(), ConnContext: webconf.ConnContext, ReadHeaderTimeout: 10 * time.Second, ErrorLog: slog.NewLogLogger(d.log.Handler(), slog.LevelWarn)}
	api.RegisterOnShutdown(d.web.EndStreams)
	go func() { failed <- api.Serve(socket) }()
	defer shutDown(api)
	d.log.Info("keyferry is running", "node", d.node.Name(), "version", d.node.Version(), "socket", cfg.Socket)
	unsealed := d.node.Unsealed()
	select {
	case <-unsealed: // it is ready when WebConf is
	default:
		d.started()
	}
	for {
		select {
		case <-unsealed: // 3. WebConf, once there is a certificate to show. A sealed node has none.
			unsealed = nil
			console, err := listenConsole(cfg.WebConf.Listen, d.web)
			if err != nil {
				return err
			}
			console.server.RegisterOnShutdown(d.web.EndStreams) // it is shut down first
			go func() { failed <- console.serve() }()
			defer shutDown(console.server)
			d.log.Info("WebConf is open", "url", cfg.WebConf.URL)
			d.started()
		case <-hangup:
			d.Reload(ctx, cluster.Actor{Kind: cluster.ByConsole, Name: "SIGHUP"}) // which logs its result
		case err := <-failed:
			return err
		case <-ctx.Done():
			d.log.Info("stopping")
			d.systemd.stopping()
			return nil
		}
	}
}

// started tells systemd that the daemon answers, after any reload that is under way.
func (d *daemon) started() {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.ready()
}

// ready tells systemd that the daemon answers, and what it waits for. It does not claim that all is well: "keyferry status" knows that.
// The caller holds d.reloading.
func (d *daemon) ready() {
	status := "WebConf is at " + d.cfg.WebConf.URL + `. For problems, run "keyferry status".`
	if _, err := d.node.Member(); errors.Is(err, nodekey.ErrSealed) {
		status = `Sealed: run "keyferry unseal".`
	}
	switch r := d.node.LastReload(); {
	case r.Error != "":
		status += " The last reload changed nothing: " + acts.Line(r.Error)
	case !r.Time.IsZero():
		status += " Reloaded. " + reloadWords(r) + " " + acts.Line(strings.Join(r.Unusable, "; "))
	}
	d.systemd.ready(status)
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

func newLog(level slog.Leveler, to io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: level, ReplaceAttr: bounded}))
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
