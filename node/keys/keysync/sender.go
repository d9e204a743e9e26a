// This file has the engine that copies keys automatically, with its main loop and scheduler, and the sending side. There is no
// coordinator: each node computes from the replicated state which keys are missing where, and whose turn it is to send them.

package keysync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// An engine copies keys automatically: it sends what other nodes lack when it is this node's turn, and imports the packages for this
// node (receiver.go). All its progress is in the replicated state or the journal, so a crash loses nothing.
type engine struct {
	h          *acts.Host
	deps       Deps
	trust      *trustChecker
	files      *Files
	builder    *Builder
	receipts   *Receipts
	imports    *Importer
	tasks      scheduler
	transferer transferer

	uptime uptime
}

// A transferer moves keys between tokens and package files. The engine implements it; simulations with more nodes than HSMs replace it.
type transferer interface {
	build(ctx context.Context, caller callers.Caller, o buildRequest, pr *acts.Progress) error
	bring(ctx context.Context, p model.Package) error
}

func (y *engine) build(ctx context.Context, caller callers.Caller, o buildRequest, pr *acts.Progress) error {
	return y.builder.build(ctx, caller, o, pr)
}

// Idle reports whether nothing is being sent and no nudge is pending.
func (y *engine) Idle() bool { return y.tasks.idle() }

// HasFailed sets the backoff of a package to the duration long, as if fetching the package had been failing for a while.
func (y *engine) HasFailed(p model.Package, long time.Duration) {
	y.tasks.mu.Lock()
	defer y.tasks.mu.Unlock()
	y.tasks.paused[backoffKey(p)] = backoffState{length: long}
}

// Nudge makes the engine check for work now.
func (y *engine) Nudge() { y.tasks.nudge() }

const (
	// sendPause and sendShare bound the cost of checking for work: the state may change many times a second.
	sendPause = 20 * time.Millisecond
	sendShare = 20          // a check of 5 ms is followed by a pause of 100 ms
	sendSaved = time.Second // idle time counts toward later pauses up to this, so one key does not wait at each step
	maxIdle   = time.Minute
	fullPause = 2 * time.Second // between checks of a full disk

	// takeoverDelay is the time that a possible sender of a key waits for each reachable sender that ranks before it.
	takeoverDelay = 10 * time.Second

	// maxAutoKeys bounds the keys of an automatic package, so that an interrupted receiver repeats little and others see progress.
	maxAutoKeys = 500
)

// scheduler tracks the engine's running tasks and their backoff.
type scheduler struct {
	mu      sync.Mutex
	wake    chan struct{}
	busy    map[string]bool                     // by "send/" or "receive/" and slot: one round at a time
	paused  map[string]backoffState             // backoff by the same keys, and by "package/" and SHA-256
	noticed map[string]map[model.Pair]time.Time // by slot: when this node first saw that a key is due
	census  map[string]*coverage.Census         // by slot
	tokens  map[string]*coverage.KnownTokens    // by slot
}

func newScheduler() scheduler {
	return scheduler{wake: make(chan struct{}, 1), busy: map[string]bool{}, paused: map[string]backoffState{},
		noticed: map[string]map[model.Pair]time.Time{}, census: map[string]*coverage.Census{}, tokens: map[string]*coverage.KnownTokens{}}
}

func (t *scheduler) nudge() { retry.Wake(t.wake) }

// begin starts f as the task with the name what. If that task is already running or backing off, begin starts nothing, and returns
// when the backoff ends.
func (t *scheduler) begin(run func(task func()), what string, f func() error) (again time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.paused[what]; t.busy[what] || time.Now().Before(p.until) {
		return p.until
	}

	t.busy[what] = true
	run(func() {
		err := f()
		t.ended(what, err, maxSendBackoff)
		t.mu.Lock()
		delete(t.busy, what)
		t.mu.Unlock()
		t.nudge()
	})

	return time.Time{}
}

func (t *scheduler) idle() bool { return len(t.wake) == 0 && t.running("send/") == 0 }

func (t *scheduler) isBusy(what string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.busy[what]
}

// running counts the running tasks whose name starts with kind.
func (t *scheduler) running(kind string) (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for what := range t.busy {
		if strings.HasPrefix(what, kind) {
			n++
		}
	}
	return n
}

// ended resets the backoff of a task after success, and doubles it after an error.
func (t *scheduler) ended(what string, err error, most time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.paused, what)
		return
	}
	p := t.paused[what]
	p.length = min(max(2*p.length, minBackoff), most)
	p.until = time.Now().Add(p.length)
	t.paused[what] = p
}

// pause returns the current backoff of a task.
func (t *scheduler) pause(what string) backoffState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.paused[what]
}

// resetBackoff resets the backoff of the given tasks.
func (t *scheduler) resetBackoff(what ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range what {
		delete(t.paused, w)
	}
}

// retryAll allows every task to retry immediately, but keeps the lengths of their backoffs.
func (t *scheduler) retryAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for what, p := range t.paused {
		t.paused[what] = backoffState{length: p.length}
	}
}

// Bounds of the backoff. Each attempt to send, destroy or seal is audited, and a token that always refuses must not fill the log.
// Attempts to fetch a file are not audited.
const (
	minBackoff      = time.Second
	maxFetchBackoff = time.Minute
	maxSendBackoff  = 30 * time.Minute
)

// Run watches the state and starts the work that is due, until ctx is done.
func (y *engine) Run(ctx context.Context) {
	wasFull := false
	var pace pace
	task := y.h.Work.Begin("synchronization")
	defer task.End()

	for {
		task.Resume()
		s, changed := y.h.Cluster.Watch()
		began := time.Now()
		next := began.Add(maxIdle)
		if isFull := y.deps.Full(); isFull {
			wasFull = true
			next = began.Add(fullPause)
		} else if wasFull { // retry what failed for lack of space
			wasFull = false
			y.tasks.retryAll()
		}

		if y.h.Cluster.Status().Quorum {
			for _, at := range []time.Time{y.receiveDue(ctx, s), y.sendDue(ctx, s), y.startDestroyAndSeal(ctx, s), y.startDueDeletions(ctx, s), y.dataDue(ctx, s)} {
				if !at.IsZero() && at.Before(next) {
					next = at
				}
			}
		} else {
			y.uptime.interruptAll()
			next = began.Add(time.Second)
		}

		task.Pause(func() bool { return y.h.State() != s || y.tasks.running("") > 0 || len(y.tasks.wake) > 0 })
		if retry.Sleep(ctx, pace.after(began, time.Now())) != nil {
			return
		}

		select {
		case <-changed:
		case <-y.tasks.wake:
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return
		}
	}
}

// A pace spaces the checks for work.
type pace struct {
	rest   retry.Rest
	rested time.Time // when the pauses for all checks so far end
}

// after returns the pause after a check. After a quiet time it is negative.
func (p *pace) after(began, ended time.Time) time.Duration {
	pause := max(p.rested.Sub(began), -sendSaved) + max(sendPause, p.rest.After(ended.Sub(began), sendShare))
	p.rested = ended.Add(pause)
	return pause
}

// sendDue starts a round in each slot in which it is this node's turn, and returns when to check again.
func (y *engine) sendDue(ctx context.Context, s *state.State) (again time.Time) {
	later := func(at time.Time) { again = retry.Soonest(again, at) }
	maps.DeleteFunc(y.tasks.census, func(label string, _ *coverage.Census) bool {
		slot := s.Slots[label]
		return !slot.Sync.ByItself() || !y.deps.Slots.IsOpen(label)
	})

	for label, slot := range s.Slots {
		if !y.deps.Slots.IsOpen(label) {
			y.tasks.resetBackoff("send/"+label, "destroy/"+label, "seal/"+label, "follow/"+label) // retry as soon as it reopens
			continue
		}
		if !slot.Sync.ByItself() || y.tasks.isBusy("send/"+label) { // the engine wakes up when that round ends
			continue
		}
		due, at := y.dueItems(s, label)
		later(at)
		y.dropUnaddressable(s, label, due)
		if len(due) > 0 {
			later(y.tasks.begin(y.h.Go, "send/"+label, func() error { return y.sendRound(ctx, label, due) }))
		}
	}

	return again
}

// A sendItem is a key to send, or only its later certificates.
type sendItem struct {
	key   string // fingerprint
	certs bool
}

// dropUnaddressable removes from due the nodes that cannot receive a package now, so that they do not block others. That includes
// nodes that would refuse a package because their clock is wrong, which WebConf reports on every node. The removed nodes are checked
// again on each change of state, and each minute.
func (y *engine) dropUnaddressable(s *state.State, label string, due map[sendItem][]string) {
	problems := map[sendItem]string{} // by node
	for what, nodes := range due {
		due[what] = slices.DeleteFunc(nodes, func(name string) bool {
			to := sendItem{name, what.certs}
			problem, known := problems[to]
			if !known {
				_, problem = y.trust.receiver(s, label, name, what.certs)
				if y.deps.Peers.Seen(name).Clock.Past(syncpkg.MaxSkew) {
					problem = "its clock is wrong"
				}
				problems[to] = problem
			}
			return problem != ""
		})
		if len(due[what]) == 0 {
			delete(due, what)
		}
	}
}

// dueItems returns the keys of a slot that this node must send now, with their receivers, and when the next key is due.
func (y *engine) dueItems(s *state.State, label string) (due map[sendItem][]string, again time.Time) {
	me := y.h.Name()
	now := y.h.Now()
	was := y.tasks.noticed[label]
	seen := map[model.Pair]time.Time{}
	due = map[sendItem][]string{}
	if y.tasks.census[label] == nil {
		y.tasks.census[label] = coverage.NewCensus()
	}

	if idle, answered := y.tasks.census[label].Idle(s, label, me, now); idle {
		delete(y.tasks.noticed, label)
		if answered {
			again = now.Add(minBackoff)
		}
		return nil, again
	}

	for _, w := range y.tasks.census[label].Ways(s, label, s.Slots[label].Sync, now) {
		// The receiver has answered; if it does not report the key, the key becomes due again without a change of state.
		if _, answered := s.Packages[w.Package].Receipts[w.Node]; answered {
			again = retry.Soonest(again, now.Add(minBackoff))
		}

		rank := slices.Index(w.Senders, me)
		if w.State != coverage.WayDue || rank < 0 {
			continue
		}

		pair := model.Pair{Key: w.Key, Node: w.Node}
		first, known := was[pair]
		if !known {
			first = now
		}

		seen[pair] = first
		at := w.Next
		if at.After(first) { // after a failed package, the other senders wait for their turn again
			first = at
		}

		for _, before := range w.Senders[:rank] {
			if y.deps.Peers.Seen(before).Answers {
				first = first.Add(takeoverDelay)
			}
		}

		if rank > 0 && first.After(at) && first.After(now) {
			at = first
		}
		if at.After(now) {
			again = retry.Soonest(again, at)
			continue
		}
		what := sendItem{w.Key, w.Certs}
		due[what] = append(due[what], w.Node)
	}

	y.tasks.noticed[label] = seen
	return due, again
}

// sendRound creates the packages that are due: one for each group of receivers that lack the same keys or certificates.
func (y *engine) sendRound(ctx context.Context, label string, due map[sendItem][]string) error {
	type group struct {
		to    string
		certs bool
	}

	groups := map[group][]string{} // the keys
	for what, nodes := range due {
		for _, nodes := range byScheme(y.h.State().Slots[label], y.h.Name(), nodes, what.certs) {
			to := group{strings.Join(nodes, "\x00"), what.certs}
			groups[to] = append(groups[to], what.key)
		}
	}

	var errs []error
	for _, to := range slices.SortedFunc(maps.Keys(groups), func(a, b group) int { return strings.Compare(a.to, b.to) }) {
		keys := groups[to]
		slices.Sort(keys)
		for nodes := range slices.Chunk(strings.Split(to.to, "\x00"), syncpkg.MaxReceivers) {
			for chunk := range slices.Chunk(keys, maxAutoKeys) {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				errs = append(errs, y.send(ctx, nodes, buildRequest{slot: label, keys: chunk, certs: to.certs, auto: true}))
			}
		}
	}

	return errors.Join(errs...)
}

// send creates one package, in a job that the node owns.
func (y *engine) send(ctx context.Context, to []string, o buildRequest) error {
	s := y.h.State()
	for _, name := range to {
		r := coverage.Receiver{Node: name, Lacks: len(o.keys)}
		if r.Keys, r.Problem = y.trust.receiver(s, o.slot, name, o.certs); r.Problem != "" {
			return fmt.Errorf("node %s cannot receive: %s", name, r.Problem)
		}
		o.receivers = append(o.receivers, r)
	}

	what := acts.Plural(len(o.keys), "key")
	if o.certs {
		what = "certificates of " + what
	}

	job := y.h.Jobs.Start("build", "slot/"+o.slot, y.h.Self().Actor, func(ctx context.Context, pr *acts.Progress) error {
		build := acts.Act{Caller: y.h.Self(), Permission: model.MaySynchronize, Name: buildAct, Object: "slot/" + o.slot,
			Detail: what + " for " + receiverNames(o.receivers) + ", by the synchronization settings of the slot", Scope: model.NewScope(nil, o.keys...)}
		return y.h.Acts.Do(ctx, build, func() error {
			err := y.transferer.build(ctx, y.h.Self(), o, pr)
			if errors.Is(err, model.Conflict) {
				pr.Say("not needed: %v", err)
				return nil
			}
			return err
		})
	})

	done, err := y.h.Jobs.Wait(ctx, job)
	if err != nil {
		y.h.Log.Warn("keys that are due were not sent", "slot", o.slot, "job", done.ID, "error", err)
	}
	return err
}
