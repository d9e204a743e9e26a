package restoreflow

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
)

const (
	pause      = time.Second      // between rounds: cards and tokens answer without a change of state
	settleTime = 30 * time.Second // for the result of an action to show in the state
)

// A task is an action for a slot, or for one of its keys.
type task struct {
	slotKey
	action Action
}

// An attempt is the result of a task. Only a person or an approval makes the flow repeat it.
type attempt struct {
	ended    time.Time
	problem  string
	approval string // the request that it waits for
}

func attemptOf(err error) attempt {
	a := attempt{ended: time.Now()}
	if e, ok := errors.AsType[*model.Error](err); ok && e.Code == model.NeedsApproval && e.Approval != "" {
		a.approval = e.Approval
	} else if err != nil {
		a.problem = err.Error()
	}
	return a
}

// A round derives the steps from the state and the session as they are at one moment. It has no codes.
type round struct {
	f *Flow
	m *Member
	s *state.State

	session
	unlocked bool     // a recovery code has been entered
	entered  []string // the slots with an authentication code
	busy     []Step
	started  int
	files    []*file

	uses     cardUses           // of the slots whose next step can be taken
	cards    *restore.Opened    // the request that waits for cards
	answered bool               // the cards have opened a backup key, which waits to be used
	key      *restore.SharedKey // that key while it is used; closed otherwise
}

func (f *Flow) newRound(m *Member) *round {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := &round{f: f, m: m, session: f.session, busy: f.busy, unlocked: len(f.session.codes) > 0, entered: slices.Collect(maps.Keys(f.session.slotCodes))}
	r.codes = nil
	r.slotCodes = nil
	r.lead = r.lead.withoutCodes()
	r.attempts = maps.Clone(r.attempts)
	r.started = f.started
	r.key = new(restore.SharedKey)
	if m != nil {
		r.s = m.State()
	}
	return r
}

// update changes the session, unless it has ended or another person has taken over. It reports whether it did.
func (r *round) update(change func(*session)) bool {
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	same := r.f.session.end == r.end && r.f.session.actor == r.actor
	if same {
		change(&r.f.session)
	}
	return same
}

func (r *round) record(t task, a attempt) { r.update(func(s *session) { s.attempts[t] = a }) }

// Run takes the steps until the restore is finished, and then deletes the files. Enter must have been called.
func (f *Flow) Run(ctx context.Context) {
	defer f.Stop()
	f.mu.Lock()
	m := f.member
	f.mu.Unlock()

	var leading sync.WaitGroup
	defer leading.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	leading.Go(func() { f.leadOthers(ctx, m) })

	for ctx.Err() == nil {
		if s := m.State(); s.Nodes[m.Name()].Status == model.Connected && !s.Unfinished() {
			if err := f.files.removeAll(); err != nil {
				m.Log.Error("the backups for the restore cannot be deleted", "error", err)
			}
			return
		}
		if !f.newRound(m).advance(ctx) {
			_ = retry.SleepOr(ctx, pause, f.wake) // the loop checks ctx
		}
	}
}

// advance takes one step, and reports whether there was one.
func (r *round) advance(ctx context.Context) bool {
	if (r.actor.Kind == "" && !r.unlocked) || r.f.expectsFiles() {
		return false
	}

	list, err := r.f.files.list()
	if err != nil { // View reports it
		return false
	}
	if r.compare(ctx, list) {
		return true
	}
	if r.actor.Kind == "" {
		return false
	}

	v := View{Restored: true, Steps: r.steps(ctx, list)}
	if r.answered {
		served := slices.DeleteFunc(v.Steps, func(s Step) bool { return !r.open.covers(s) })
		return r.work(served, func() { r.useKey(ctx) })
	}
	if v.Complete() {
		r.finish()
		return false
	}

	steps := slices.DeleteFunc(slices.Clone(v.Steps), func(s Step) bool { return s.State != Pending })
	if len(steps) == 0 {
		return false
	}

	first := slices.MinFunc(steps, func(a, b Step) int { return r.order(a) - r.order(b) })
	if r.order(first) >= 0 && slices.ContainsFunc(v.Steps, func(s Step) bool { return s.State == Working && s.Action != Copy }) {
		return false // another token is about to be ready
	}
	if first.Action != Import {
		return r.work([]Step{first}, func() { r.take(ctx, first) })
	}
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.from != first.from })
	return r.work(steps, func() { r.importKeys(ctx, steps) })
}

// take takes a step other than an import, and records its result.
func (r *round) take(ctx context.Context, s Step) {
	if err := r.askIfNeeded(ctx, s, s.do(ctx)); !errors.Is(err, errAsked) {
		r.record(s.task(), attemptOf(err))
	}
}

// finish forgets the codes once this node has all keys. A leader keeps them for the other nodes, and ends the flow for all.
func (r *round) finish() {
	r.update(func(s *session) {
		if s.leader != nil {
			s.clearCodes()
		}
	})
	r.f.stopIf(func(s *session) bool { return s.lead == nil && s.leader == nil })
}

// order puts new tokens first, because they restart the module. Imports and steps with smart cards follow the others, so that a file or a
// backup key is opened once for all its slots.
func (r *round) order(s Step) int {
	switch lock := r.lockOf(s); {
	case s.Action == Compare:
		return -3
	case s.Action == Create:
		return -2
	case s.Action == Import || lock != nil:
		return cardUse{action: s.Action, lock: lock, from: s.from}.rank(r.s.Backup, r.files)
	}
	return -1
}

func (s Step) task() task { return task{slotKey{slot: s.Slot}, s.Action} }

// work shows steps as running while do runs.
func (r *round) work(steps []Step, do func()) bool {
	if !r.update(func(*session) {
		r.f.busy = steps
		r.f.started++
	}) {
		return false
	}
	do()
	r.f.mu.Lock()
	defer r.f.mu.Unlock()
	r.f.busy = nil
	return true
}

// withSlotCode gives use the code that was entered for a slot. It is used once, unless the action has only asked for approval.
func (r *round) withSlotCode(label string, use func(code []byte) error) error {
	var code []byte
	r.update(func(s *session) { code = s.slotCodes[label]; delete(s.slotCodes, label) })
	if len(code) == 0 {
		return errors.New("the authentication code was not entered")
	}
	defer clear(code)
	err := use(bytes.Clone(code))
	r.update(func(s *session) {
		if errors.Is(err, model.NeedsApproval) && s.slotCodes[label] == nil {
			s.slotCodes[label] = bytes.Clone(code)
		}
	})
	return err
}

// after returns a step with the state that follows from a, the last attempt at it: waiting for approval, failed, or still working.
func (r *round) after(step Step, a attempt) Step {
	if a.approval != "" && step.State == Pending {
		switch request, err := r.m.Approvals.Get(r.actor, a.approval); {
		case err == nil && request.Ready() && time.Since(a.ended) > pause:
			return step
		case err == nil && request.Ready():
		case err == nil && request.State == model.ApprovalWaiting && !request.Outdated:
			step.State = Waiting
			step.Need = Approval
			step.Approval = a.approval
			step.Text += fmt.Sprintf(" This has %d of %s.", request.Has, text.Plural(request.Needs, "approval"))
			a.problem = request.Stalled
			if r.actor.Kind == model.ByConsole {
				step.Text += " It needs one fewer if a crypto officer continues in WebConf."
			}
			step = r.withDisabledApprovers(step)
		case err == nil && request.Result != "":
			a.problem = fmt.Sprintf("its request for approval is %s (%s): continue to ask again", request.State, request.Result)
		default:
			a.problem = "its request for approval has ended: continue to ask again"
		}
	}

	if a.problem != "" {
		step.Problems = append(step.Problems, a.problem)
	}

	switch {
	case step.State != Pending || a.ended.IsZero():
	case a.problem != "":
		step.State = Failed
	case time.Since(a.ended) < settleTime:
		step.State = Working
	default:
		step.State = Waiting
		step.Need = Person
		step.Problems = []string{"this takes longer than usual: check the slot and the alerts"}
	}

	return step
}
