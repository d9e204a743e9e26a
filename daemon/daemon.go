package daemon

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/support"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/datadir"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/webconf"
)

// Options are the settings of a daemon that do not come from its configuration file.
type Options struct {
	ConfigPath string    // the configuration file
	Version    string    // the version of the program
	Log        io.Writer // receives the log as text

	// AdjustNode, if not nil, changes the node's configuration before the node is opened. Tests inject faults with it.
	AdjustNode func(*node.Config)
}

// A daemon is a node with its listeners.
type daemon struct {
	path    string // of the configuration file
	version string
	log     *slog.Logger
	level   slog.LevelVar
	systemd systemd
	node    *node.Node
	web     *webconf.Server
	metrics *metricsServer
	webCert *webcert.Store

	reloading sync.Mutex  // held while settings or the status for systemd change
	cfg       config.File // the configuration in effect
}

// Run runs a daemon until ctx is done or a listener fails. It affects the whole process: it handles SIGHUP, disables core dumps,
// locks memory and removes NOTIFY_SOCKET from the environment.
func Run(ctx context.Context, opts Options) error {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP) // a signal during startup is handled afterwards
	defer signal.Stop(hangup)

	cfg, err := config.Read(opts.ConfigPath)
	if err != nil {
		return err
	}
	if err := datadir.RefuseRoot(cfg.DataDir); err != nil {
		return err
	}

	level, err := cfg.Level()
	if err != nil {
		return err
	}

	d := &daemon{path: opts.ConfigPath, version: opts.Version, cfg: cfg}
	d.level.Set(level)
	recent := new(support.Log)
	d.log = newLogger(&d.level, io.MultiWriter(recent, opts.Log))
	d.systemd = findSystemd(d.log)
	if err := checkPorts(cfg); err != nil {
		return err
	}
	if err := proc.ProtectMemory(); err != nil {
		return err
	}

	worker, _ := hsm.WorkerProgram() // opens it before an upgrade can replace it; each module logs the error
	d.log.Info("HSM modules run in child processes", "program", worker)

	for {
		if err := d.serve(ctx, opts, recent, hangup); !errors.Is(err, errDissolved) {
			return err
		}
		d.log.Info("this node has left its cluster, and starts again as a new one")
	}
}

// errDissolved says that the node has left a cluster whose only node it was.
var errDissolved = errors.New("the node has left its cluster")

// serve opens the node and serves it, until ctx is done, a listener fails or the node leaves its cluster.
func (d *daemon) serve(ctx context.Context, opts Options, recent *support.Log, hangup <-chan os.Signal) (err error) {
	// The node opens its store, its modules and, if it is a member, its part in the cluster.
	nc := d.cfg.Node(d.version)
	nc.Log = d.log
	nc.StartAgent = agentStarter(d.cfg.CodesDir)
	if err := hsm.LockMemory(); err != nil && hsm.Swaps() {
		d.log.Warn("codes in memory can be written to the swap space of this machine", "error", err)
		nc.Swappable = err.Error()
	}
	if opts.AdjustNode != nil {
		opts.AdjustNode(&nc)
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
	defer d.startNotifications(ctx)()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	go d.webCert.Watch(ctx)
	go proc.PaceGC(ctx)
	return d.listen(ctx, hangup)
}

// startNotifications sends notifications, and ends the acceptances that have lapsed, until stop is called.
func (d *daemon) startNotifications(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() { d.node.Reporter().Run(ctx) })
	reporter.Go(func() { d.web.EndLapsedRisks(ctx, d.log) })
	return func() {
		cancel()
		reporter.Wait()
	}
}
