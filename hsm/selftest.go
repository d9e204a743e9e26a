package hsm

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/internal/progress"
)

// yieldInterval is how often a running self-test checks whether a restart of the module waits for it, and reports its progress.
const yieldInterval = time.Second

// A test is a long operation that stops for a restart of the module, and begins again.
type test struct {
	op    string
	name  string // for errors
	stage string // for reports of progress; empty if the child does not count its steps
}

var (
	fullTest   = test{OpSelfTest, "self-test", "Testing the HSM"}
	shortTest  = test{OpRecheck, "self-test", "Testing the HSM with session keys"}
	domainTest = test{op: OpProveDomain, name: "test for key domains"}
)

// selfTest runs the self-test of the token.
func (t *Token) selfTest(ctx context.Context) (SelfTestReply, error) {
	crashed := false
	r, err := runTest[SelfTestReply](ctx, t, fullTest, func(fatal FatalSteps) any {
		crashed = len(fatal) > 0
		return TestArgs{t.Serial, fatal}
	})

	for i, a := range r.Abilities {
		r.Abilities[i].Crashed = crashed && !a.OK
	}
	return r, err
}

// runTest runs a test of a token. The test can take minutes, and an activation that needs a restart of the module must not fail
// because of it. So the test stops for each restart, and begins again. It also begins again after a crash of the child, and
// args then gets the steps to leave out.
func runTest[R any](ctx context.Context, t *Token, which test, args func(FatalSteps) any) (none R, _ error) {
	var crashed crashes
	for began := time.Now(); time.Since(began) < selfDeadline; {
		if which.stage != "" {
			progress.Stage(ctx, which.stage)
		}
		r, yielded, err := testUntilRestart[R](ctx, t, which, args(crashed.steps))
		if CodeOf(err) == Down && crashed.retry(err) {
			continue
		}
		if !yielded {
			return r, err
		}
	}
	return none, &Error{Code: Timeout, Object: t.name(), Detail: "its " + which.name + " was interrupted by restarts of the module"}
}

// testUntilRestart runs a test once. yielded reports that it was stopped to let the module restart.
func testUntilRestart[R any](ctx context.Context, t *Token, which test, args any) (r R, yielded bool, err error) {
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
			t.reportSteps(ctx, l, which)
		}
	})

	r, err = call[R](ctx, l, which.op, args, selfDeadline)
	if CodeOf(err) == Down {
		m.retire(l.p)
	}
	return r, CodeOf(err) == Stale && (stopped.Load() || m.restarts.Load() > 0), err // another token's test may have stopped all
}

// reportSteps asks the child how far a test is, if anybody wants to know.
func (t *Token) reportSteps(ctx context.Context, l *lease, which test) {
	if which.stage == "" || !progress.Wanted(ctx) {
		return
	}
	steps, err := call[progress.Report](ctx, l, OpTestProgress, TokenArgs{t.Serial}, selfDeadline)
	if err == nil && steps.Total > 0 { // the test itself reports errors
		steps.Stage = which.stage
		progress.Send(ctx, steps)
	}
}
