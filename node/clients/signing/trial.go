package signing

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A trial tests the mechanisms for data keys on a slot's token. That creates temporary keys, so it runs once, when a client needs it.
type trial struct {
	mu   sync.Mutex
	last *trialRun
}

type trialRun struct {
	serial string
	done   chan struct{}
	passed []hsm.Mechanism
	err    error
}

const (
	trialPause = 5 * time.Second        // before a test without a result is repeated
	trialWait  = 300 * time.Millisecond // less than a program waits for a Welcome
)

// result returns the mechanisms that have passed. The test continues if ctx ends.
func (t *trial) result(ctx context.Context, token *hsm.Token) ([]hsm.Mechanism, error) {
	t.mu.Lock()
	if t.last == nil || t.last.serial != token.Serial {
		t.last = &trialRun{serial: token.Serial, done: make(chan struct{})}
		go t.run(context.WithoutCancel(ctx), t.last, token)
	}
	r := t.last
	t.mu.Unlock()
	select {
	case <-r.done:
		return r.passed, r.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (t *trial) run(ctx context.Context, r *trialRun, token *hsm.Token) {
	defer close(r.done)
	forget := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.last == r {
			t.last = nil
		}
	}
	if r.passed, r.err = token.DataKeyMechanisms(ctx); r.err != nil {
		time.AfterFunc(trialPause, forget)
	} else if len(r.passed) == 0 { // the device may have failed as a whole
		time.AfterFunc(catalogEvery, forget)
	}
}

// withTested replaces the mechanisms for data keys that a token lists by those that have passed their test, for a client
// that may use some.
func (s *Signing) withTested(ctx context.Context, c model.Client, listed *p11client.Abilities) *p11client.Abilities {
	if listed == nil || (!c.May(model.RightDerive) && !c.May(model.RightWrap)) {
		return listed
	}

	token, err := s.slots.Token(c.Slot)
	if err != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, trialWait)
	defer cancel()
	passed, _ := s.cacheFor(c.Slot).trial.result(ctx, token) // or else a later Welcome has them

	a := *listed
	a.Mechanisms = maps.Clone(a.Mechanisms)
	for number, scheme := range p11client.DataKeySchemes {
		delete(a.Mechanisms, number)
		if slices.Contains(passed, hsm.Mechanism(scheme)) {
			a.Mechanisms[number] = p11client.Sizes{}
		}
	}
	return &a
}
