package signing

import (
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/guess"
)

const (
	freeGuesses = 10                     // per minute
	guessDelay  = 500 * time.Millisecond // after each further wrong PIN
	guessWait   = 2 * time.Second        // for the turn of a PIN

	maxProven = 4096 // connections of one client
)

// A pinGuard limits how fast the PIN of a client can be guessed, over any number of connections. PINs are checked in turn, and a wrong one
// keeps the turn for guessDelay once the free guesses are used up. A right one waits too, or a quick answer would reveal it. A connection that
// has proved the PIN does not wait: all programs share the client, and one with an outdated PIN must not slow down the others.
type pinGuard struct {
	turn  chan struct{}
	limit *guess.Limit[struct{}]

	mu     sync.Mutex
	proven map[string]bool // by the address and port of the connection
}

func newPINGuard() *pinGuard {
	rule := guess.Rule{Burst: freeGuesses, Interval: time.Minute / freeGuesses}
	return &pinGuard{turn: make(chan struct{}, 1), limit: guess.New[struct{}](rule, 0), proven: map[string]bool{}}
}

// mayAnswer waits until a connection may learn whether its PIN is right. It reports false if too many others are waiting.
func (g *pinGuard) mayAnswer(connection string, right bool, now time.Time) bool {
	if g.stillProven(connection, right) {
		return true
	}

	select {
	case g.turn <- struct{}{}:
		defer func() { <-g.turn }()
	case <-time.After(guessWait):
		return false
	}

	switch {
	case right:
		g.prove(connection)
	case !g.limit.Allow(struct{}{}, now):
		time.Sleep(guessDelay)
	}
	return true
}

// stillProven reports whether a connection has proved the PIN before, and does so again.
func (g *pinGuard) stillProven(connection string, right bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !right {
		delete(g.proven, connection)
	}
	return g.proven[connection]
}

func (g *pinGuard) prove(connection string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.proven) >= maxProven { // most have been closed, and the others prove the PIN again
		clear(g.proven)
	}
	g.proven[connection] = true
}
