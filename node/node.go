package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/slots/cardworker"
)

// Config says what a node is made of.
type Config struct {
	Name    string // of the node, in the cluster
	Dir     string // of its data
	Version string // of the program

	PeerListen  string // host:port where other nodes connect
	PeerAddress string // host:port under which they reach it
	WebURL      string // https URL of its WebConf

	ClientAddress string // host:port under which PKCS#11 clients reach its WebConf; empty: as in WebURL
	OwnAddress    string // host:port under which programs on this machine reach it; empty: as for other clients

	// StartAgent starts the process that serves the clients on this node. It is nil if something else does, such as systemd.
	StartAgent func() error

	PasskeyDomain string // of which passkeys are; empty: none

	RefuseForwarded bool // people who are logged in on other nodes cannot use this one

	Modules     []ModuleConfig
	Libraries   []libraries.Listed // of which people may register modules, besides those in the usual places
	AdminModule string             // which module holds the admin token; the first one when empty
	Seal        nodekey.SealConfig
	RestartDir  string   // commands that restart applications
	Units       []string // systemd units that may be restarted as applications
	Syslog      audit.SyslogConfig
	Audit       audit.Retention
	CodesDir    string // codes for applications; on a file system in memory
	Kubernetes  []apps.KubernetesConfig
	Webhooks    []apps.WebhookConfig
	Backups     []backups.DestinationConfig
	Allowed     outbound.Allowed // for destinations and recipients that people add
	BackupQuiet time.Duration    // how long nothing must change before a backup follows a change; 0: the default

	// Cards are the smart card readers on this node. The node sets Log and Own.
	Cards cardworker.Config

	// Swappable is why codes in this process's memory may get into the machine's swap; empty where they cannot.
	Swappable string

	Command []string // how HSM workers are started; see hsm.Config
	Log     *slog.Logger

	WeakHashes bool // passwords are hashed at the lowest cost: for tests, which log in often

	ClockLimit time.Duration // how far another node's clock may be off before nothing is certified; ClockLimit when 0

	// Now is the clock by which this node signs and judges; time.Now when nil. Tests set it wrong.
	Now func() time.Time

	// Protocol is what this node speaks with others; model.Protocol when 0. Tests have it take part as an older program.
	Protocol int

	// Fault stands around steps that change something, when it is set: tests end the process there.
	Fault func(step string)

	// Write stands around each write to a disk or a token, when it is set: tests end the process there, or let it fail.
	Write func(place string, write func() error) error

	// LibraryOwner is whose libraries count as root's: tests that are not root have their own.
	LibraryOwner int

	// SnapshotEvery is that of the cluster.Config.
	SnapshotEvery time.Duration

	// Heartbeat and Silence are those of the cluster.Config. Tests on busy machines lengthen them.
	Heartbeat, Silence time.Duration

	// Notify is how long notifications wait; notify.Default when zero. Tests shorten it.
	Notify notify.Timing

	// SelfTest stands around the automatic self-test of a module's library, when it is set: tests share one result among their nodes.
	SelfTest func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error)
}

// unhindered is Config.Write where nobody sets it.
func unhindered(_ string, write func() error) error { return write() }

// ModuleConfig is one PKCS#11 module of the node.
type ModuleConfig struct {
	Name     string
	Path     string
	Env      map[string]string
	InitArgs string

	CallBudget int // see hsm.Config
}

// Node is one appliance with its HSM.
type Node struct {
	cfg    Config
	log    *slog.Logger
	store  *store.Store
	sealer *nodekey.Key

	started   time.Time
	reporter  atomic.Pointer[notify.Reporter]
	console   atomic.Pointer[http.Handler] // for forwarded requests
	api       atomic.Pointer[http.Handler] // for forwarded calls
	findings  atomic.Pointer[func(*Member) *acts.PeerProblems]
	registry  *modules.Registry
	outbound  *outbound.Local
	entrance  *Entrance
	codes     *startCodes
	unsealing sync.Mutex // one try at a time
	tries     guess.Record

	real atomic.Pointer[rehearse.Real] // see IsRehearsal

	behind  bool // see datadir.Report
	resumed bool // it was a member before it started

	dissolving atomic.Bool // see Member.Dissolve
	dissolved  chan struct{}
	dissolve   func() // closes dissolved, once

	reloadable reloadable // locked before mu

	mu       sync.Mutex
	modules  []*hsm.Module // see running; replaced, never changed
	member   *Member
	unsealed chan struct{}        // closed when there is a member, or could be one
	sessions people.SessionKeeper // the console, once it is there
	healths  map[string]modules.Health
}

// ErrNotMember says that the node belongs to no cluster yet.
var ErrNotMember = errors.New("this node does not belong to a cluster yet: run \"keyferry init\" on the first node, or \"keyferry join\" on any other. " +
	"To use a browser, run \"keyferry setup-code\"")

// Open starts the node's modules and, where it belongs to a cluster already, its part in that.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.ClockLimit = cmp.Or(cfg.ClockLimit, ClockLimit)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Fault == nil {
		cfg.Fault = func(string) {}
	}
	if cfg.Write == nil {
		cfg.Write = unhindered
	}
	if len(cfg.Modules) == 0 {
		return nil, errors.New("the configuration has no PKCS#11 module")
	}
	found, err := checkFiles(cfg)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Join(cfg.Dir, "packages"), 0o700); err != nil {
		return nil, fmt.Errorf("data directory: %w", err)
	}
	s, err := store.Open(cfg.Dir, cfg.Write)
	if err != nil {
		return nil, err
	}
	keysync.ForgetHalves(filepath.Join(cfg.Dir, "packages"), s)
	if err := checkName(s, cfg); err != nil {
		s.Close()
		return nil, err
	}
	sealer, err := nodekey.Open(cfg.Dir, cfg.Seal)
	if err != nil {
		s.Close()
		return nil, err
	}
	n := &Node{cfg: cfg, started: time.Now(), log: cfg.Log, store: s, sealer: sealer, unsealed: make(chan struct{}), codes: &startCodes{store: s},
		healths: map[string]modules.Health{}}
	n.dissolved = make(chan struct{})
	n.dissolve = sync.OnceFunc(func() { close(n.dissolved) })
	n.reloadable.cfg, n.behind = cfg, found.Behind
	n.loadRehearsal()
	n.outbound = outbound.Open(cfg.Name, cfg.Dir, cfg.Allowed)
	n.entrance, n.registry = newEntrance(n), newRegistry(n)
	for _, m := range cfg.Modules {
		n.healths[m.Name] = modules.Health{Since: time.Now()}
		n.modules = append(n.modules, hsm.Start(n.moduleConfig(m)))
	}
	if why := sealer.Where().Sealed; why != "" {
		n.log.Error("this node is sealed: its slots stay closed, and it takes no part in its cluster", "why", why, "next", "keyferry unseal")
		n.startSealedProbe()
		return n, nil
	}
	if err := n.resume(ctx); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// resume takes up the node's part in its cluster, where it has one.
func (n *Node) resume(ctx context.Context) error {
	n.registry.StartAll()
	rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single)
	if err == nil && rec.Leaving {
		err = n.startOver(&rec)
	}
	if err == nil && rec.Rejoining != nil {
		err = n.finishRejoin(&rec)
	}
	if err == nil && rec.Restoring != nil {
		err = n.finishRestore(&rec)
	}
	if errors.Is(err, store.ErrAbsent) || err == nil && !rec.Complete {
		n.log.Info("this node is new", "next", "keyferry setup-code, to continue in a browser; or keyferry init, or keyferry join")
		n.opened()
		return nil
	}
	if err != nil {
		return err
	}
	n.resumed = true
	if err := n.enter(ctx, rec, false); err != nil {
		return err
	}
	n.opened()
	return nil
}

// opened tells who waits for it that the node is not sealed any more.
func (n *Node) opened() {
	n.mu.Lock()
	defer n.mu.Unlock()
	select {
	case <-n.unsealed:
	default:
		close(n.unsealed)
	}
}

// Close ends everything, in the reverse order of its start: first what makes new work, then the
// cluster, then the modules, last the store that they all write to.
func (n *Node) Close() {
	n.entrance.close()
	n.mu.Lock()
	m := n.member
	n.mu.Unlock()
	if m != nil {
		m.close()
	}
	for _, mod := range n.runningModules() {
		mod.Close()
	}
	n.store.Close()
}

// Name is the node's name.
func (n *Node) Name() string { return n.cfg.Name }

// Version is the program's version.
func (n *Node) Version() string { return n.cfg.Version }

// Uptime is how long the node has been running.
func (n *Node) Uptime() time.Duration { return time.Since(n.started) }

// Member returns the node's part in a cluster, or ErrNotMember.
func (n *Node) Member() (*Member, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.member == nil && n.sealer.Where().Sealed != "" {
		return nil, nodekey.ErrSealed
	}
	if n.member == nil {
		return nil, ErrNotMember
	}
	return n.member, nil
}

// Unsealed is closed once there is something to show to browsers: the node is a member, or is new and can
// become one.
func (n *Node) Unsealed() <-chan struct{} { return n.unsealed }

// module finds a module by name. Without one it is the first.
func (n *Node) module(name string) (*hsm.Module, error) {
	list := n.runningModules()
	if name == "" {
		return list[0], nil
	}
	i := slices.IndexFunc(list, func(m *hsm.Module) bool { return m.Name() == name })
	if i < 0 {
		if n.registry.Disabled(name) {
			return nil, errs.Mark(errs.ErrUnavailable, "module %s is not running: %w", name, modules.ErrDisabled)
		}
		return nil, errs.Mark(errs.ErrUnavailable, "there is no PKCS#11 module %q on node %s", name, n.cfg.Name)
	}
	return list[i], nil
}

func (n *Node) adminModule() (*hsm.Module, error) {
	return n.module(n.cfg.AdminModule)
}

// moduleChanged keeps track of which modules run. It is called by the module and must not call it.
func (n *Node) moduleChanged(name string, e hsm.Event) {
	n.mu.Lock()
	if e.Serial == "" {
		n.healths[name] = modules.Health{Up: e.Up, Err: e.Err, Since: time.Now()}
	}
	m := n.member
	n.mu.Unlock()
	if m != nil {
		if e.Serial != "" && m.Identity.IsOn(name, e.Serial) {
			m.Identity.note(e.Err)
		}
		if e.Serial == "" && !e.Up {
			m.events.ModuleFailed(name, e.Err)
		}
		m.Slots.ModuleChanged(name, e)
		m.Keys.Written(name, e.Serial) // a new child has no listing yet, and a failure is reported sooner
	}
}

// moduleWritten has the open slots of a module looked at.
func (n *Node) moduleWritten(name, serial string) {
	n.mu.Lock()
	m := n.member
	n.mu.Unlock()
	if m != nil {
		m.Keys.Written(name, serial)
	}
}

// Swappable is why codes in memory may get into the machine's swap; empty where they cannot.
func (n *Node) Swappable() string { return n.cfg.Swappable }

// clusterDir is where Raft keeps its data.
func (n *Node) clusterDir() string { return filepath.Join(n.cfg.Dir, "cluster") }

// self is what the node says about itself to the cluster.
func (n *Node) self(rec identityRecord, key string) model.Node {
	return model.Node{
		Name: n.cfg.Name, Serial: rec.Serial, PeerAddress: n.cfg.PeerAddress, WebURL: n.cfg.WebURL,
		Version: n.cfg.Version, Protocol: cmp.Or(n.cfg.Protocol, model.Protocol), Identity: rec.Identity, Key: key, Protector: n.sealer.Protector(),
	}
}

// KeepSessions tells the node who knows its sessions. It is called once, before the console serves.
func (n *Node) KeepSessions(k people.SessionKeeper) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sessions = k
}

func (n *Node) keeper() people.SessionKeeper {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.sessions
}
