// Package cardworker gives the daemon the smart cards in the readers of its node. Each scan and each operation loads the PKCS#11
// library in a new child process, so a reader that hangs cannot stop the node, and no PIN or login outlives its operation.
package cardworker

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
)

// Config says how cards are reached.
type Config struct {
	Module  string            // PKCS#11 library; empty: the node has no readers
	Env     map[string]string // for the library
	Readers []string          // that may be used, by the beginning of their names; empty: all
	Command []string          // starts a worker; default: this program with the argument card-worker
	Log     *slog.Logger

	Own     func() Own    // may be nil
	Timeout time.Duration // for finding the cards, and again for the PIN and each key agreement; default: 20 seconds
}

// Own describes the node's own tokens, which must never be mistaken for a user's card.
type Own struct {
	Serials []string // as hsm.TokenInfo has them
	OnCards string   // name of a module whose tokens are in card readers, if there is one
}

const (
	defaultTimeout = 20 * time.Second
	padTimeouts    = 6           // a user at a PIN pad gets this many timeouts
	scanTTL        = time.Second // how long callers share the result of a scan
	maxOperations  = 4           // that run or wait
)

// Readers are the card readers of a node. Their errors are of type *reader.Error, except those of a context.
type Readers struct {
	turn       chan struct{} // full while a worker runs
	operations chan struct{} // has an element for each that runs or waits

	mu   sync.Mutex
	cfg  Config
	scan *scan // the last one, which may still run
}

// A scan is one listing of the cards.
type scan struct {
	done  chan struct{}
	cards []reader.Card
	err   error
	until time.Time // guarded by Readers.mu; zero while it runs
}

// New returns the readers for a configuration. It starts no worker.
func New(cfg Config) *Readers {
	r := &Readers{turn: make(chan struct{}, 1), operations: make(chan struct{}, maxOperations)}
	r.Configure(cfg)
	return r
}

func (cfg Config) withDefaults() Config {
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	if len(cfg.Command) == 0 {
		cfg.Command = []string{"/proc/self/exe", Command}
	}
	return cfg
}

// Configure sets the configuration of the next workers.
func (r *Readers) Configure(cfg Config) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cfg = cfg.withDefaults()
	r.scan = nil
}

func (r *Readers) config() Config {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cfg
}

// Enabled reports whether a module is configured.
func (r *Readers) Enabled() bool { return r.config().Module != "" }

// Cards lists the cards in the readers, also unreadable ones. The list may be a second old. During an operation, it is the one from
// before, or the error is reader.Busy.
func (r *Readers) Cards(ctx context.Context) ([]reader.Card, error) {
	l := r.currentScan()
	if l == nil {
		return nil, busyError()
	}
	select {
	case <-l.done:
		return slices.Clone(l.cards), l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// currentScan starts a scan if the last one is old and the readers are free.
func (r *Readers) currentScan() *scan {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.scan; l != nil && (l.until.IsZero() || time.Now().Before(l.until) || len(r.operations) > 0) {
		return l
	}
	if len(r.operations) > 0 {
		return nil
	}

	l := &scan{done: make(chan struct{})}
	cfg := r.cfg
	r.scan = l
	go func() {
		r.turn <- struct{}{}
		found, err := cfg.query(doList)
		l.cards = found.Cards
		l.err = err
		r.mu.Lock()
		l.until = time.Now().Add(scanTTL)
		r.mu.Unlock()
		<-r.turn
		close(l.done)
	}()

	return l
}

// Answer answers a request with the card that has this public key, and returns the text of the answer. It clears pin, which is empty
// for a PIN pad.
func (r *Readers) Answer(ctx context.Context, point, pin []byte, request card.Asked) (string, error) {
	return r.operate(ctx, workerRequest{Do: doAnswer, Card: point, Request: request.Text()}, pin, nil)
}

// ChangePIN gives the card with this ID or public key another PIN. It clears both PINs, which are empty for a PIN pad. After an error the
// card has its old PIN, unless the code is reader.Uncertain.
func (r *Readers) ChangePIN(ctx context.Context, id, old, next []byte) error {
	_, err := r.operate(ctx, workerRequest{Do: doChange, Card: id}, old, next)
	return err
}

// operate waits for its turn. From then on ctx is ignored, because the caller must learn what the card did.
func (r *Readers) operate(ctx context.Context, o workerRequest, pin, next []byte) (string, error) {
	defer clear(pin)
	defer clear(next)
	if max(len(pin), len(next)) > maxPIN {
		return "", reader.Errorf(reader.BadPIN, "no PIN was tried: no card has a PIN of more than %d characters", maxPIN)
	}
	if err := ctx.Err(); err != nil {
		return "", err
	}

	select {
	case r.operations <- struct{}{}:
		defer func() { <-r.operations }()
	default:
		return "", busyError()
	}

	cfg := r.config()
	select {
	case r.turn <- struct{}{}:
	case <-time.After(cfg.Timeout + 2*exitTimeout): // outlasts a scan that hangs
		return "", busyError()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	defer func() {
		r.mu.Lock()
		r.scan = nil // its retry counters are outdated
		r.mu.Unlock()
		<-r.turn
	}()
	return cfg.operate(o, pin, next)
}

func busyError() error {
	return reader.Errorf(reader.Busy, "the card readers of this node are in use: try again in a moment")
}
