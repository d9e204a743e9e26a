package hsm

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// yieldInterval is how often a running self-test checks whether a restart of the module waits for it.
const yieldInterval = time.Second

// selfTest runs the self-test of the token. The test can take minutes, and an activation that needs a restart of the module must not fail
// because of it. So the test stops for each restart, and begins again. It also begins again after one crash of the child.
func (t *Token) selfTest(ctx context.Context) (SelfTestReply, error) {
	crashed := false
	for began := time.Now(); time.Since(began) < selfDeadline; {
		r, yielded, err := t.selfTestUntilRestart(ctx)
		if CodeOf(err) == Down && !crashed {
			crashed = true
		} else if !yielded {
			return r, err
		}
	}
	return SelfTestReply{}, &Error{Code: Timeout, Object: t.name(), Detail: "its self-test was interrupted by restarts of the module"}
}

// selfTestUntilRestart runs the self-test once. yielded reports that it was stopped to let the module restart.
func (t *Token) selfTestUntilRestart(ctx context.Context) (r SelfTestReply, yielded bool, err error) {
	m := t.module
	l, err := m.enter(ctx)
	if err != nil {
		return r, false, err
	}
	defer l.leave()

	var watching sync.WaitGroup
	defer watching.Wait()
	done := make(chan struct{})
	defer close(done)

	var stopped atomic.Bool
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(yieldInterval):
			}
			if m.restarts.Load() > 0 {
				stopped.Store(true)
				call[Empty](ctx, l, OpStopTests, Empty{}, selfDeadline) // otherwise the restart waits
			}
		}
	})

	r, err = call[SelfTestReply](ctx, l, OpSelfTest, TokenArgs{t.Serial}, selfDeadline)
	if CodeOf(err) == Down {
		m.retire(l.p)
	}
	return r, CodeOf(err) == Stale && (stopped.Load() || m.restarts.Load() > 0), err // another token's test may have stopped all
}
