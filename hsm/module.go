package hsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/keyferry/keyferry/internal/retry"
)

// Config says which module to run, and how.
type Config struct {
	Name     string            // for messages
	Path     string            // of the PKCS#11 library
	Env      map[string]string // what the library reads from its environment
	Secrets  map[string]string // like Env, but not where other processes can read it
	Files    map[string][]byte // files in memory, by the variable of the environment that has their names
	InitArgs string            // reserved argument of C_Initialize; NSS needs one
	Command  []string          // starts a child; default is WorkerProgram with the argument hsm-worker
	Lock     string            // a file that only one child at a time may hold; none when empty
	Log      *slog.Logger

	// CallBudget is how many PKCS#11 calls a second background work may make. Zero means that of the profile.
	CallBudget int
	// Patience, when it is set, shortens the deadlines after which a module counts as hung.
	Patience time.Duration
	// Changed is told when the module comes up, goes down, or loses a token that was logged in. It
	// must not call back into the module.
	Changed func(Event)
	// Written is told when somebody has written to the files of the module, where it has any. This program may have done it.
	// serial is that of the token, or empty if it may be any.
	Written func(serial string)
	// Fault stands around each call when it is set: tests let calls fail before or after they happen.
	Fault func(op string, call func() error) error

	hush func(text []byte) // takes codes out of what the module prints
}

// Event is a change that nobody asked for.
type Event struct {
	Up     bool
	Serial string // the token that is not open any more, or is again; empty for the module itself
	Err    error  // why, when it is down or closed; with Up, the token is still open and has refused its code elsewhere
}

// Module runs one PKCS#11 library in a child process.
type Module struct {
	cfg  Config
	stop context.CancelFunc
	done chan struct{}

	mu       sync.Mutex
	up       *process          // nil while there is no child
	failing  error             // why the last start failed
	changed  chan struct{}     // closed and replaced when anything here changes
	busy     int               // leases given out
	jobs     int               // those of them that are for jobs
	draining bool              // a restart waits for busy to fall to zero
	held     map[string][]byte // serial -> code of tokens to log in again after a restart
	shut     map[string]shut   // by serial: tokens that did not open
	known    map[string]string // serial -> label, of tokens whose address is stored
	outdated map[string]error  // by serial: how open tokens refused the code that is held
	epoch    uint64

	listings map[string]Objects     // by serial; guarded by mu
	cursors  map[string]poll.Cursor // by serial: where the next poll continues; guarded by mu

	budget budget
	calls  atomic.Uint64 // see Calls

	endsInDerive atomic.Int32 // see deriveIsFatal

	fresh  freshInfo
	cache  cacheState
	lacks  missingFunctions
	secret redactor
	doubts chan struct{} // whether all tokens are open that should be
	wrote  chan struct{} // so others may have been overlooked

	restarts atomic.Int32 // calls of Restart that wait
	watched  atomic.Bool  // see files.go
	profile  atomic.Pointer[Profile]
	loaded   loadedKey

	tokenProfiles sync.Map // *Profile by address; see learnTokenProfiles
}

// Start starts the child and returns at once; calls wait until it is up.
func Start(cfg Config) *Module {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Changed == nil {
		cfg.Changed = func(Event) {}
	}
	ctx, stop := context.WithCancel(context.Background())
	m := &Module{cfg: cfg, stop: stop, done: make(chan struct{}), changed: make(chan struct{}), held: map[string][]byte{},
		shut: map[string]shut{}, known: map[string]string{}, outdated: map[string]error{}, doubts: make(chan struct{}, 1), wrote: make(chan struct{}, 1)}
	m.cfg.Log, m.cfg.hush = cfg.Log.With("module", cfg.Name), m.redact
	m.listings = map[string]Objects{}
	m.cursors = map[string]poll.Cursor{}
	m.budget.line = make(chan struct{}, 1)
	m.SetCallBudget(cfg.CallBudget)
	m.cache.wake = make(chan struct{}, 1)
	go func() {
		defer close(m.done)
		var work sync.WaitGroup
		defer work.Wait()
		work.Go(func() { m.reopen(ctx) })
		work.Go(func() { m.showOverlooked(ctx) })
		work.Go(func() { m.watchFiles(ctx) })
		work.Go(func() { m.followCache(ctx) })
		m.supervise(ctx)
	}()
	return m
}

// Close ends the child. Calls in flight fail.
func (m *Module) Close() {
	m.stop()
	<-m.done
}

// Name is the module's name in the configuration.
func (m *Module) Name() string { return m.cfg.Name }

// Path is the file of the module's library.
func (m *Module) Path() string { return m.cfg.Path }

// PID is the child's process id, 0 while there is none.
func (m *Module) PID() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.up == nil {
		return 0
	}
	return m.up.cmd.Process.Pid
}

// update changes the module's state and wakes everybody who waits for a change.
func (m *Module) update(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	close(m.changed)
	m.changed = make(chan struct{})
}

// supervise keeps a child running until the module is closed.
func (m *Module) supervise(ctx context.Context) {
	again := retry.Backoff{First: restartBackoff, Most: restartMost}
	for ctx.Err() == nil {
		p, tokens, err := m.begin(ctx)
		if errors.Is(err, errEnded) {
			continue
		}
		if err != nil {
			pause := again.Next()
			m.cfg.Log.Error("HSM worker does not start", "error", err, "again in", pause)
			m.update(func() { m.failing = err })
			m.cfg.Changed(Event{Err: err})
			_ = retry.Sleep(ctx, pause) // the loop looks at ctx
			continue
		}
		m.update(func() { m.up, m.failing, m.draining = p, nil, false })
		m.cfg.Changed(Event{Up: true})
		for _, e := range tokens {
			m.cfg.Changed(e)
		}
		select {
		case <-p.gone:
		case <-ctx.Done():
		}
		m.update(func() { m.up = nil })
		why := p.end()
		if p.fatalCall().Function == "C_DeriveKey" {
			m.endsInDerive.Add(1)
		}
		if ctx.Err() == nil && !p.asked.Load() {
			m.cfg.Log.Error("HSM worker ended", "why", why)
			m.cfg.Changed(Event{Err: &Error{Code: Down, Detail: why}})
		}
		if p.asked.Load() || p.worked.Load() || p.fatalCall().Step != "" { // a test leaves out its fatal steps
			again.Reset()
			continue
		}
		// A child that dies before it was of use will die again: do not spin.
		_ = again.Wait(ctx)
	}
	m.update(func() { m.failing = &Error{Code: Down, Object: m.cfg.Name, Detail: "it was shut down"} })
}

// errEnded says that a child ended while it opened a token. The next one leaves that token alone.
var errEnded = errors.New("a token ended the HSM worker")

// begin starts a child, opens the module in it and logs in the tokens that were open. It returns those that did not open,
// and those that have opened after they did not.
func (m *Module) begin(ctx context.Context) (*process, []Event, error) {
	m.mu.Lock()
	m.epoch++
	epoch := m.epoch
	held, was := slices.Collect(maps.Keys(m.held)), maps.Clone(m.shut)
	m.mu.Unlock()
	p, err := startProcess(m.cfg, epoch)
	if err != nil {
		return nil, nil, err
	}
	l := &lease{m: m, p: p, free: true}
	args := OpenArgs{Path: m.cfg.Path, InitArgs: m.cfg.InitArgs, Epoch: epoch, Files: m.cfg.Folder(), Journal: m.cfg.Lock, Room: m.cfg.rewrittenFolder(),
		Fatal: p.fatalFile, DeriveIsFatal: m.deriveIsFatal()}
	info, err := call[Info](ctx, l, OpOpen, args, openDeadline)
	if err != nil {
		why := p.end()
		if CodeOf(err) == Down && fatalCallOf(err).Function == "" {
			err = fmt.Errorf("%w: %s", err, why)
		}
		return nil, nil, err
	}
	p.overlooks = info.Overlooks
	m.learnCache(ctx, l, info)
	var tokens []Event
	for _, serial := range held {
		code, still := m.Token(serial).Code()
		if !still { // a code that was forgotten meanwhile is wiped, and would count as a wrong one
			continue
		}
		err := m.resting(serial)
		tried := err == nil
		if tried {
			err = m.openAgain(ctx, l, serial, code)
		}
		clear(code)
		if tried && unanswered(err) {
			p.end()
			return nil, nil, errEnded
		}
		if err != nil || was[serial].why != nil {
			tokens = append(tokens, Event{Up: err == nil, Serial: serial, Err: err})
		}
	}
	return p, tokens, nil
}

// openAgain opens a token in a new child, with the code that it took before.
func (m *Module) openAgain(ctx context.Context, l *lease, serial string, code []byte) error {
	err := m.refusal(serial)
	if err == nil {
		_, err = call[Empty](ctx, l, OpLogin, CodeArgs{serial, m.label(serial), code}, codeDeadline)
	}
	if err != nil {
		m.cfg.Log.Error("token does not open again", "serial", serial, "error", err)
		m.stays(serial, err)
		signal(m.doubts) // who opens it again looks when that is due
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.shut, serial)
	return nil
}

func (m *Module) hold(serial string, code []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.held[serial])
	m.held[serial] = bytes.Clone(code)
	delete(m.outdated, serial)
	delete(m.shut, serial)
}

func (m *Module) forget(serial string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.held[serial])
	delete(m.held, serial)
	delete(m.outdated, serial)
	delete(m.shut, serial)
	delete(m.listings, serial)
}

// retire makes sure that a child which hangs or has died is given to nobody any more.
func (m *Module) retire(p *process) {
	m.update(func() {
		if m.up == p {
			m.up = nil
		}
	})
}

// guard runs a call through the fault hook, where there is one.
func (m *Module) guard(op string, f func() error) error {
	if m.cfg.Fault == nil {
		return f()
	}
	return m.cfg.Fault(op, f)
}

// repeatable are the operations that may be done twice. When the child ends during one of them, the
// next child is asked.
var repeatable = map[string]bool{OpInfo: true, OpObjects: true, OpGlance: true, OpGlanced: true, OpReread: true,
	OpNamed: true, OpHasID: true, OpFind: true, OpPublic: true, OpContents: true, OpSweep: true, OpCreates: true, OpCatalog: true,
	poll.OpPoll: true, poll.OpShows: true}

// once enters, calls and leaves.
func once[R any](ctx context.Context, m *Module, op string, args any, limit time.Duration) (R, error) {
	for again := repeatable[op]; ; again = false {
		l, err := m.enter(ctx)
		if err != nil {
			var none R
			return none, err
		}
		reply, err := call[R](ctx, l, op, args, limit)
		l.leave()
		if again && CodeOf(err) == Stale && m.Profile().Family == FamilySmartCardHSM { // the module must read the card again
			if l.p.asked.Load() { // another caller was first
				continue
			}
			if err := m.Restart(ctx); err != nil {
				return reply, err
			}
			continue
		}
		if !again || CodeOf(err) != Down {
			return reply, err
		}
		m.retire(l.p)
	}
}

// Restart ends the child when no call is in flight and waits for the next one. It is how a module is
// initialized anew: C_Finalize under running calls crashes real modules.
func (m *Module) Restart(ctx context.Context) error {
	if err := CheckRoom(m.cfg.rewrittenFolder()); err != nil && m.anyOpen() { // the next child could not open them again
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, drainDeadline)
	defer cancel()
	m.restarts.Add(1)
	defer m.restarts.Add(-1)
	m.mu.Lock()
	before := m.up
	m.draining = before != nil
	m.mu.Unlock()
	for {
		m.mu.Lock()
		up, busy, failing, changed := m.up, m.busy, m.failing, m.changed
		m.mu.Unlock()
		switch {
		case up != nil && up != before:
			return nil
		case up == nil && failing != nil:
			return &Error{Code: Down, Object: "module " + m.cfg.Name, Detail: failing.Error()}
		case up != nil && busy == 0:
			m.dismiss(up)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			m.update(func() { m.draining = false })
			return fmt.Errorf("module %s is busy: %w", m.cfg.Name, ctx.Err())
		}
	}
}

// dismiss ends a child that no call uses. A module that caches is finalized first: a TPM keeps the sessions of a process that was
// killed, and has only a few.
func (m *Module) dismiss(p *process) {
	p.asked.Store(true)
	// After a kill, pcscd resets a card under the next child, and the daemon of a proxy may still have the login.
	if m.caching() == caches || m.Profile().Family == FamilySmartCardHSM || m.Profile().proxied {
		p.conn.close()
	} else {
		p.kill()
	}
}

// exists is a small courtesy: a path that is not there gets a better message than dlopen's.
func exists(path string) error {
	if _, err := os.Stat(path); err != nil {
		return &Error{Code: ModuleNotLoaded, Object: path, Detail: "no such file; check the module's path in the configuration, and that its package is installed"}
	}
	return nil
}
