package describecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/plan"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

const (
	// awaitOthers limits the wait for another command that works on the same object. Small HSMs take minutes for an RSA key.
	awaitOthers = 5 * time.Minute
	// awaitState limits the wait for an object that the cluster has, and that its lists do not show yet.
	awaitState = 2 * time.Second

	pause = 200 * time.Millisecond
)

// A run is one diff or apply.
type run struct {
	app                  *base.App
	want                 description.Description
	prune, askAgain, yes bool

	cluster plan.Cluster
	plan    plan.Plan
	earlier map[string]bool // the IDs of the requests for approval that the run has begun with

	attempts map[string]attempt // by the ID of the step
	made     []Change
	shown    map[string]bool // the digests of the reviews that the person has seen
	declined error           // set once the person has refused a change
}

// An attempt is the last call for a step.
type attempt struct {
	err   error
	first time.Time // when the step was first tried
	after int       // how many changes were made before it
}

func (r *run) replan(ctx context.Context) error {
	cluster, err := readFor(ctx, r.app, r.want)
	if err != nil {
		return err
	}

	r.cluster = cluster
	r.plan = plan.New(cluster, r.want, r.prune)
	r.spareNewRequests()
	return nil
}

// spareNewRequests keeps a run from withdrawing requests that were made since it has begun. Otherwise two runs with different files
// would undo each other without end.
func (r *run) spareNewRequests() {
	if r.earlier == nil {
		r.earlier = map[string]bool{}
		for _, request := range r.cluster.Requests {
			r.earlier[request.ID] = true
		}
	}
	r.plan.Steps = slices.DeleteFunc(r.plan.Steps, func(s plan.Step) bool { return s.Action == plan.Withdraw && !r.earlier[s.Withdraws] })
}

func (r *run) apply(ctx context.Context) error {
	if slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Invalid != nil }) {
		r.print(r.preview(ctx))
		return errors.New("nothing was changed, because the file has an error: correct the changes that are refused")
	}
	if err := r.confirmPlan(ctx); err != nil {
		return err
	}

	if err := r.converge(api.RequestOnce(ctx)); err != nil {
		r.app.Result = Report{Changes: append([]Change{}, r.made...)}
		return err
	}

	left := Report{Notes: r.plan.Notes}
	for _, s := range r.plan.Steps {
		left.Changes = append(left.Changes, r.outcome(s))
	}

	r.print(left)
	r.app.Result = Report{Changes: append(append([]Change{}, r.made...), left.Changes...), Notes: left.Notes}
	if len(left.Changes) > 0 {
		return fmt.Errorf("the cluster still differs from the file in %s: apply it again when they can be made", base.Count(len(left.Changes), "change"))
	}
	return r.app.Say(nil, matches)
}

// converge makes one stage of steps after the other, and plans again after each. So the last plan has exactly what is left, also if
// another apply runs at the same time.
func (r *run) converge(ctx context.Context) error {
	for {
		steps := r.due(r.isUntried)
		switch {
		case len(steps) > 0:
		case slices.ContainsFunc(r.plan.Steps, r.mayBeRace):
			if err := retry.Sleep(ctx, pause); err != nil {
				return err
			}
			steps = r.due(r.wasBusy)
		default:
			if steps = r.due(r.failedBeforeAChange); len(steps) == 0 {
				return nil
			}
		}

		for _, s := range steps {
			if err := r.try(ctx, s); err != nil {
				return err
			}
		}
		if err := r.replan(ctx); err != nil {
			return err
		}
	}
}

// due returns the steps of the first stage that has any which can be made, and for which which is true.
func (r *run) due(which func(plan.Step) bool) (steps []plan.Step) {
	for _, s := range r.plan.Steps {
		if len(steps) > 0 && s.Stage != steps[0].Stage {
			break
		}
		if s.Call != nil && s.Invalid == nil && s.After == "" && !r.wasRejected(s) && which(s) {
			steps = append(steps, s)
		}
	}
	return steps
}

func (r *run) isUntried(s plan.Step) bool {
	_, tried := r.attempts[s.ID()]
	return !tried
}

// wasBusy reports whether nothing was done because of another command, so that a further attempt may succeed.
func (r *run) wasBusy(s plan.Step) bool {
	a := r.attempts[s.ID()]
	return api.CodeOf(a.err) == api.Changed && time.Since(a.first) < awaitOthers
}

// mayBeRace reports whether another command may be making a step.
func (r *run) mayBeRace(s plan.Step) bool {
	a := r.attempts[s.ID()]
	refusal, refused := errors.AsType[*api.Error](a.err)
	if !refused || s.After != "" || r.waitingRequest(s) != "" || r.isBlocked(s) {
		return false
	}

	exists := refusal.Code == api.Conflict || refusal.Reason == acts.KeyExists
	return r.wasBusy(s) || (exists && time.Since(a.first) < awaitState)
}

// failedBeforeAChange reports whether a later change may have removed the reason why a step has failed.
func (r *run) failedBeforeAChange(s plan.Step) bool {
	a := r.attempts[s.ID()]
	return a.err != nil && a.after < len(r.made) && r.waitingRequest(s) == ""
}

// try makes a step. It returns an error only if the whole run must end.
func (r *run) try(ctx context.Context, s plan.Step) error {
	change := changeOf(s)
	warnings, err := s.Call(ctx, r.app.Node.Reviewing(r.reviewer(&change)).Accepting(r.app.Loss, nil))
	r.attempts[s.ID()] = attempt{err: err, first: cmp.Or(r.attempts[s.ID()].first, time.Now()), after: len(r.made)}

	switch code := api.CodeOf(err); {
	case err == nil:
		change.State = stateDone
		change.Then = s.Then
		change.Warnings = warnings
		r.made = append(r.made, change)
		r.printChange(change)
	case r.declined != nil:
		return r.declined
	case code == "", code == api.NoLeader, code == api.Unauthenticated: // each further call would fail too
		return fmt.Errorf("%s: %w", base.Printable(s.Title()), err)
	}
	return nil
}
