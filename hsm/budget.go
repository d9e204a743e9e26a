// This file keeps background work within a number of PKCS#11 calls a second. Cloud services have quotas, and each call to them is a
// round trip that costs this machine nothing, so time is no measure there.
//
// The open tokens of a module take turns to poll. Other background work runs when it is due, and is charged afterwards: its calls
// lengthen the next pauses a little, until they are paid. Only polls wait, and they hold no lock or lease meanwhile.

package hsm

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/keyferry/keyferry/internal/retry"
)

const (
	// networkBudget is the default for network HSMs. It allows a search every 1.3 seconds.
	networkBudget = 5
	// budgetMargin is the part of a budget that is planned. The rest covers charges that are not paid yet, and estimates.
	budgetMargin = 0.96
	// searchCalls is the usual cost of a search: C_FindObjectsInit, C_FindObjects twice, and C_FindObjectsFinal.
	searchCalls = 4
	// maxCompared limits the objects that one poll compares, so that the next search is not late.
	maxCompared = 32
	// minPollPause holds for any budget, and leaves room for other searches below the ten a second that CloudHSM allows.
	minPollPause = 250 * time.Millisecond
	// maxPollPause holds for any debt, so that no token is forgotten.
	maxPollPause = time.Minute
	// repayPeriod is about the time over which a charge is spread.
	repayPeriod = time.Minute
	// Descriptions of a module are charged with at most infoShare of the budget, on average over infoPeriod. That covers the health
	// checks, and keeps a program that asks all the time from using up the budget.
	infoPeriod = time.Minute
	infoShare  = 0.5
	// checkShare is the part of the budget for health checks.
	checkShare = 1.0 / 3
	// checkInterval is less than the average time between the health checks of a node.
	checkInterval = 8 * time.Second
)

// A budget schedules the polls of one module.
type budget struct {
	setting atomic.Int64  // calls a second; zero for the default of the profile
	line    chan struct{} // has room for one: the token whose turn is next

	mu        sync.Mutex
	next      time.Time // the earliest time for the next poll
	debt      float64   // calls that are charged, and not paid yet
	infoAt    time.Time // when infoCalls was last updated
	infoCalls float64   // what descriptions were charged, less their share of the time that has passed

	described atomic.Pointer[description] // the last one; nil after a failure
}

// A description is a result of Module.Info, and what it depends on.
type description struct {
	info Info
	at   time.Time
	pid  int
	open []string
}

// await waits for the next turn, and returns how many objects the poll may compare. limit is the budget in calls a second.
func (b *budget) await(ctx context.Context, limit int) (objects int, err error) {
	select {
	case b.line <- struct{}{}:
		defer func() { <-b.line }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}

	b.mu.Lock()
	next := b.next
	b.mu.Unlock()
	if err := retry.Sleep(ctx, time.Until(next)); err != nil {
		return 0, err
	}

	rate := budgetMargin * float64(limit)
	objects = min(max(1, int(rate*minPollPause.Seconds())-searchCalls), maxCompared)
	cost := float64(searchCalls + objects)

	b.mu.Lock()
	defer b.mu.Unlock()
	paid := min(b.debt*cost/(rate*repayPeriod.Seconds()), rate*maxPollPause.Seconds()-cost)
	b.debt -= paid
	b.next = time.Now().Add(max(minPollPause, time.Duration((cost+paid)/rate*float64(time.Second))))
	return objects, nil
}

// charge adds calls that have been made already.
func (b *budget) charge(calls int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.debt += float64(max(0, calls))
}

// infoCost returns the calls for a description of a module: C_GetInfo, C_GetSlotList twice, and two for each token.
func infoCost(tokens int) float64 { return float64(3 + 2*tokens) }

// checkPause returns how long health checks must share one description. It is zero if the budget covers one for each of them.
func checkPause(tokens, limit int) time.Duration {
	if limit == 0 {
		return 0
	}
	pause := time.Duration(infoCost(tokens) / (checkShare * float64(limit)) * float64(time.Second))
	if pause <= checkInterval {
		return 0
	}
	return pause
}

// chargeInfo charges a description of the module.
func (b *budget) chargeInfo(tokens, limit int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	rate := infoShare * float64(limit)
	b.infoCalls = max(0, b.infoCalls-rate*time.Since(b.infoAt).Seconds())
	b.infoAt = time.Now()
	if b.infoCalls < rate*infoPeriod.Seconds() {
		b.infoCalls += infoCost(tokens)
		b.debt += infoCost(tokens)
	}
}

// RecentInfo is Info for periodic health checks. If the module has too many tokens for its budget, it repeats the last answer for a
// while, but not after a failure, a restart, a login or a logout. It never waits for the budget.
func (m *Module) RecentInfo(ctx context.Context) (Info, error) {
	d := m.budget.described.Load()
	if d == nil || time.Since(d.at) >= checkPause(len(d.info.Tokens), m.CallBudget()) {
		return m.Info(ctx)
	}
	if d.pid == 0 || d.pid != m.PID() || !slices.Equal(d.open, m.openTokens()) {
		return m.Info(ctx)
	}

	info := d.info
	info.Tokens = slices.Clone(info.Tokens)
	return info, nil
}

// CallBudget returns how many PKCS#11 calls a second the module's background work may make on average, or zero if it has no budget.
// It does not block.
func (m *Module) CallBudget() int {
	return cmp.Or(int(m.budget.setting.Load()), m.Profile().CallBudget)
}

// SetCallBudget replaces Config.CallBudget while the module runs.
func (m *Module) SetCallBudget(calls int) { m.budget.setting.Store(int64(calls)) }

// Charge counts calls of background work toward the module's budget, if it has one.
func (m *Module) Charge(calls int) {
	if m.CallBudget() > 0 {
		m.budget.charge(calls)
	}
}

// Calls returns how many PKCS#11 calls all workers of the module have made, for any purpose. It does not block.
func (m *Module) Calls() uint64 { return m.calls.Load() }

// AwaitPoll waits until the budget allows another poll, and returns the number of objects for Token.Poll.
func (m *Module) AwaitPoll(ctx context.Context) (objects int, err error) {
	return m.budget.await(ctx, max(1, m.CallBudget()))
}

// Poll searches the token, and compares the next few of its objects with the listing. It changes no listing, and locks none while it
// calls the module. If differs is true, the listing of this generation may be out of date, and the caller should look.
func (t *Token) Poll(ctx context.Context, objects int) (generation uint64, differs bool, err error) {
	m := t.module
	m.mu.Lock()
	from := m.cursors[t.Serial]
	m.mu.Unlock()

	r, err := once[poll.Reply](ctx, m, poll.OpPoll, poll.Args{Serial: t.Serial, From: from, Objects: objects}, listDeadline)
	if err != nil {
		return 0, false, err
	}
	m.Charge(r.Calls - searchCalls - objects)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.cursors[t.Serial] = r.Next
	return r.Generation, r.Differs, nil
}
