package hsm

import (
	"context"
	"sync"
	"time"
)

// A self-test can take minutes, and an activation must not fail for that. So the test gives way to a restart, and begins again.
const (
	mostYields    = 5
	yieldInterval = time.Second
)

func (t *Token) selfTest(ctx context.Context) (SelfTestReply, error) {
	for range mostYields {
		r, err := t.selfTestUntilRestart(ctx)
		if CodeOf(err) == Down {
			break
		}
		if CodeOf(err) != Stale {
			return r, err
		}
	}
	return once[SelfTestReply](ctx, t.module, OpSelfTest, TokenArgs{t.Serial}, selfDeadline)
}

func (t *Token) selfTestUntilRestart(ctx context.Context) (SelfTestReply, error) {
	m := t.module
	l, err := m.enter(ctx)
	if err != nil {
		return SelfTestReply{}, err
	}
	defer l.leave()
	var watching sync.WaitGroup
	defer watching.Wait()
	done := make(chan struct{})
	defer close(done)
	watching.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(yieldInterval):
			}
			m.mu.Lock()
			draining := m.draining
			m.mu.Unlock()
			if draining {
				call[Empty](ctx, l, OpStopTests, Empty{}, selfDeadline) // otherwise the restart waits
			}
		}
	})
	return call[SelfTestReply](ctx, l, OpSelfTest, TokenArgs{t.Serial}, selfDeadline)
}
