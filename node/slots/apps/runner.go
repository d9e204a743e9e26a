package apps

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A runner restarts applications one at a time, in dependency order, and retries failures. Its callbacks do the restarting.
type runner struct {
	apps  func() map[string]model.App // of this node
	waits func(name string) string    // what one waits for before it can be started
	// run restarts one application in the name of actor. tried is false where that was not permitted.
	run func(ctx context.Context, app model.App, caller callers.Caller, run model.Run) (tried bool, err error)
	// report reports that an application was not restarted.
	report func(ctx context.Context, app string, run model.Run)
	// takeTurn takes this node's turn among the nodes, or returns why it has to wait. waiting announces such a wait.
	takeTurn func(ctx context.Context, app string, u urgency, since time.Time) Hold
	waiting  func(ctx context.Context, app string)
	self     model.Actor

	busy chan struct{} // holds one element while a restart runs
	wake chan struct{}

	mu      sync.Mutex
	plans   map[string]plan // by application
	failing map[string]bool // its last restart failed, or was skipped
	lastID  uint64
}

// A plan is a scheduled restart.
type plan struct {
	id      uint64 // a newer plan replaces an older one
	reason  string
	try     int // from 1
	due     time.Time
	blocked bool      // until its dependencies are up
	since   time.Time // the first call of debounce for it

	urgency   urgency
	hold      Hold      // why it waits for other nodes
	heldSince time.Time // when it was first due
}

// holdPoll is the polling interval of a restart that waits for other nodes, because their health is not part of the state.
const holdPoll = 500 * time.Millisecond

// retryDelays are the delays between attempts. A transient failure passes within them; any other needs an operator.
var retryDelays = []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute}

var restartTries = 1 + len(retryDelays)

func newRunner() *runner {
	return &runner{busy: make(chan struct{}, 1), wake: make(chan struct{}, 1), plans: map[string]plan{}, failing: map[string]bool{}}
}

// schedule schedules an immediate restart of applications. It replaces their earlier plans.
func (r *runner) schedule(u urgency, reason string, names ...string) {
	if len(names) == 0 {
		return
	}
	r.mu.Lock()
	for _, name := range names {
		r.put(name, plan{reason: reason, try: 1, due: time.Now(), urgency: u})
	}
	r.mu.Unlock()
	r.nudge()
}

const (
	keysSettle   = 3 * time.Second // the quiet period before a restart for new keys
	keysMaxDelay = time.Minute     // the longest delay if keys keep arriving
)

// debounce schedules a restart of applications for when the calls stop.
func (r *runner) debounce(reason string, names ...string) {
	now := time.Now()
	r.mu.Lock()
	for _, name := range names {
		p := plan{reason: reason, try: 1, due: now.Add(keysSettle), since: now}
		if old, ok := r.plans[name]; ok && !old.since.IsZero() {
			p.since = old.since
			if limit := old.since.Add(keysMaxDelay); limit.Before(p.due) {
				p.due = limit
			}
		}
		r.put(name, p)
	}
	r.mu.Unlock()
	r.nudge()
}

// put stores a plan under a new id. It keeps the urgency and the wait of the plan that it replaces. The caller holds mu.
func (r *runner) put(name string, p plan) plan {
	old := r.plans[name]
	p.urgency, p.hold, p.heldSince = max(p.urgency, old.urgency), old.hold, old.heldSince
	r.lastID++
	p.id = r.lastID
	r.plans[name] = p
	return p
}

func (r *runner) nudge() { retry.Wake(r.wake) }

// next returns the time of an application's next automatic attempt, or the zero time.
func (r *runner) next(name string) (again time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.plans[name]; ok && !p.blocked && p.hold == (Hold{}) {
		return p.due
	}
	return time.Time{}
}

// held returns why the restart of an application waits for other nodes, or the zero Hold.
func (r *runner) held(name string) Hold {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.plans[name].hold
}

// runNow restarts applications at once, in dependency order, and returns the results.
func (r *runner) runNow(ctx context.Context, reason string, names []string) []acts.RestartResult {
	results := []acts.RestartResult{}
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return results
	}
	for _, name := range inOrder(r.apps(), names) {
		if why := r.waits(name); why != "" {
			results = append(results, acts.RestartResult{App: name, Detail: "it is waiting for " + why + ", then it is restarted"})
			continue
		}
		r.mu.Lock()
		p := r.put(name, plan{reason: reason, try: 1})
		r.mu.Unlock()
		results = append(results, r.runPlan(ctx, name, p))
	}
	return results
}

// force restarts one application at a user's request, whatever it waits for.
func (r *runner) force(ctx context.Context, caller callers.Caller, name, reason string) (acts.RestartResult, error) {
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return acts.RestartResult{}, ctx.Err()
	}
	r.mu.Lock()
	before, planned := r.plans[name]
	p := r.put(name, plan{reason: reason, try: 1})
	r.mu.Unlock()
	res, tried, err := r.attempt(ctx, name, caller, p)
	if !tried { // restore the previous plan
		r.mu.Lock()
		if r.plans[name].id == p.id {
			delete(r.plans, name)
			if planned {
				r.plans[name] = before
			}
		}
		r.mu.Unlock()
		r.nudge()
	}
	return res, err
}

// loop carries out plans until ctx ends.
func (r *runner) loop(ctx context.Context) {
	for {
		next := r.runDue(ctx)
		var alarm <-chan time.Time
		if !next.IsZero() {
			alarm = time.After(time.Until(next))
		}
		select {
		case <-r.wake:
		case <-alarm:
		case <-ctx.Done():
			return
		}
	}
}

// runDue runs the restarts that are due, and returns when the next one is.
func (r *runner) runDue(ctx context.Context) (next time.Time) {
	select {
	case r.busy <- struct{}{}:
		defer func() { <-r.busy }()
	case <-ctx.Done():
		return time.Time{}
	}
	for _, name := range inOrder(r.apps(), r.due()) {
		r.mu.Lock()
		p, planned := r.plans[name]
		r.mu.Unlock()
		switch {
		case !planned || ctx.Err() != nil:
		case r.waits(name) != "":
			r.drop(name, p) // it is restarted when its slots are opened
		default:
			r.runPlan(ctx, name, p)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.plans {
		if !p.blocked && (next.IsZero() || p.due.Before(next)) {
			next = p.due
		}
	}
	return next
}

// due returns the applications whose restart is due, and forgets removed ones.
func (r *runner) due() []string {
	apps := r.apps()
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.plans, func(name string, _ plan) bool {
		return apps[name].Restart.Kind == "" || apps[name].Restart.Kind == model.RestartNone
	})
	maps.DeleteFunc(r.failing, func(name string, _ bool) bool { _, ok := apps[name]; return !ok })
	var names []string
	for name, p := range r.plans {
		if p.blocked && r.failedDependency(apps[name]) == "" || !p.blocked && !p.due.After(time.Now()) {
			names = append(names, name)
		}
	}
	return names
}

// drop forgets a plan, unless a newer one has replaced it.
func (r *runner) drop(name string, p plan) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.plans[name].id == p.id {
		delete(r.plans, name)
	}
}

// failedDependency returns a dependency of app whose restart failed, or "". The caller holds mu.
func (r *runner) failedDependency(app model.App) string {
	i := slices.IndexFunc(app.After, func(name string) bool { return r.failing[name] })
	if i < 0 {
		return ""
	}
	return app.After[i]
}

// runPlan runs a plan, unless a dependency failed or it has to wait for other nodes.
func (r *runner) runPlan(ctx context.Context, name string, p plan) acts.RestartResult {
	app := r.apps()[name]
	r.mu.Lock()
	before := r.failedDependency(app)
	if before != "" {
		r.failing[name] = true
		p.blocked, p.hold = true, Hold{}
		if r.plans[name].id == p.id {
			r.plans[name] = p
		}
	}
	r.mu.Unlock()
	if before == "" {
		if h := r.await(ctx, app, p); h != (Hold{}) {
			return acts.RestartResult{App: name, Detail: "it is restarted later, because " + h.Cause}
		}
		res, _, _ := r.attempt(ctx, name, callers.Unreviewed(r.self), p)
		return res
	}
	res := acts.RestartResult{App: name, Detail: fmt.Sprintf("application %s, which must be running first, was not restarted", before)}
	r.report(ctx, name, model.Run{Detail: res.Detail, Reason: p.reason, Tries: restartTries})
	return res
}

// await takes the turn for a plan, or keeps the plan for later and returns why. An application does not overtake one
// that it starts after, unless it is more urgent.
func (r *runner) await(ctx context.Context, app model.App, p plan) (h Hold) {
	if p.heldSince.IsZero() {
		p.heldSince = time.Now()
	}
	r.mu.Lock()
	for _, name := range app.After {
		if first := r.plans[name]; first.hold != (Hold{}) && first.urgency >= p.urgency {
			h = Hold{Cause: fmt.Sprintf("it starts after application %s, which is not restarted yet", name)}
		}
	}
	r.mu.Unlock()
	if h == (Hold{}) {
		h = r.takeTurn(ctx, app.Name, p.urgency, p.heldSince)
	}
	if h == (Hold{}) {
		return h
	}
	r.waiting(ctx, app.Name)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.plans[app.Name].id == p.id {
		p.hold, p.blocked, p.due = h, false, time.Now().Add(holdPoll)
		r.plans[app.Name] = p
		r.nudge()
	}
	return h
}

// begin ends the wait of a plan. A later request counts as a new restart, of a running instance.
func (r *runner) begin(name string, p plan) plan {
	p.hold, p.heldSince = Hold{}, time.Time{}
	r.mu.Lock()
	defer r.mu.Unlock()
	if current, ok := r.plans[name]; ok {
		current.urgency, current.hold, current.heldSince = running, Hold{}, time.Time{}
		r.plans[name] = current
	}
	return p
}

// attempt restarts an application and plans the next try if that failed.
func (r *runner) attempt(ctx context.Context, name string, caller callers.Caller, p plan) (res acts.RestartResult, tried bool, err error) {
	app, ok := r.apps()[name]
	if !ok {
		r.drop(name, p)
		return res, false, acts.Refuse("application %q does not run on this node", name)
	}
	p = r.begin(name, p)
	tried, err = r.run(ctx, app, caller, model.Run{Reason: p.reason, Try: p.try, Tries: restartTries})
	res = acts.RestartResult{App: name, OK: err == nil}
	if err != nil {
		res.Detail = acts.Line(err.Error())
	}
	if !tried && caller.Actor != r.self {
		return acts.RestartResult{}, false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	newest := r.plans[name].id == p.id
	switch {
	case err == nil:
		delete(r.failing, name)
		if newest {
			delete(r.plans, name)
		}
		r.nudge() // others may have waited for it
	case newest && p.try < restartTries && ctx.Err() == nil:
		r.failing[name] = true
		p.due, p.try, p.blocked = time.Now().Add(retryDelays[p.try-1]), p.try+1, false
		p.urgency = max(p.urgency, maybeDown)
		r.plans[name] = p
		r.nudge()
	default:
		r.failing[name] = true
		if newest {
			delete(r.plans, name)
		}
	}
	return res, tried, err
}
