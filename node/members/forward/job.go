// This file runs an action on several nodes as a job, for pages, commands and the API alike. The job does not depend on the request that
// has started it.

package forward

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Plan describes an action on several nodes.
type Plan struct {
	Act    string // its name in the audit log
	Object string // likewise; empty if it is about the nodes themselves
	Actor  model.Actor
	Nodes  []string // in the order of their turns

	// TriesCode says that the action has an authentication code that tokens check.
	TriesCode bool

	// Turn carries out the action on one node.
	Turn func(ctx context.Context, node string) Result

	// Trivial reports whether the results say only that the request was not accepted. They then leave no job in the list. It may be nil.
	Trivial func([]Result) bool

	// Wipe clears the secrets after the last turn. It may be nil.
	Wipe func()
}

// A Job is a Plan that has been started. It has no secret.
type Job struct {
	ID       string
	Finished <-chan struct{}

	actor model.Actor

	mu      sync.Mutex
	results []Result
	changed time.Time
}

// Results returns a result for each node, and the time of the last change.
func (j *Job) Results() ([]Result, time.Time) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.results), j.changed
}

func (j *Job) publish(results []Result) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.results = slices.Clone(results)
	j.changed = time.Now()
}

// Start carries out a plan as a job.
func (p *Peer) Start(plan Plan) *Job {
	if plan.Object == "" {
		plan.Object = "cluster/" + acts.Line(p.h.State().Cluster.Name)
	}

	job := &Job{actor: plan.Actor}
	job.publish(queued(plan.Nodes))
	started := p.h.Jobs.StartOnNodes(plan.Act, plan.Object, plan.Actor, func(ctx context.Context, progress *acts.Progress) error {
		if plan.Wipe != nil {
			defer plan.Wipe()
		}
		return p.run(ctx, plan, job, progress)
	})
	job.ID = started.ID
	job.Finished = started.Finished()

	p.jobsMu.Lock()
	defer p.jobsMu.Unlock()
	p.jobs = append(slices.Delete(p.jobs, 0, max(0, len(p.jobs)+1-maxRuns)), job)
	return job
}

func queued(nodes []string) (results []Result) {
	for _, node := range nodes {
		results = append(results, Result{Node: node, Outcome: Queued})
	}
	return results
}

var errInterrupted = errors.New("the node has stopped in the middle of this job")

// run gives one node after the other its turn, so that each sees the earlier changes. The remaining nodes are skipped once a node has a
// question, or its token has refused the code or may have. So a typing error uses up an attempt on only one token.
func (p *Peer) run(ctx context.Context, plan Plan, job *Job, progress *acts.Progress) error {
	results := queued(plan.Nodes)
	ended := 0
	publish := func() {
		job.publish(results)
		progress.Turns(turnsOf(results))
		progress.At(ended, len(results))
	}

	guess.InTurn(plan.Nodes, func(node string) bool {
		results[ended].Outcome = Running
		publish()
		done, left := split(results)
		progress.Checkpoint(turnsOf(ifInterrupted(results)), done, left)
		p.deps.Announce(ctx)
		if ctx.Err() != nil {
			return true
		}

		result := p.takeTurn(ctx, plan, node).halting(plan.TriesCode)
		results[ended] = result
		ended++
		return ctx.Err() != nil || result.Halts != ""
	})

	done, left := split(results)
	if ctx.Err() != nil && len(left) > 0 {
		results = ifInterrupted(results)
		publish()
		progress.Checkpoint(turnsOf(results), done, left)
		progress.Interrupt()
		return errInterrupted
	}

	for i := ended; i < len(results); i++ {
		results[i].Outcome = Skipped
		results[i].Lines = []string{results[ended-1].Halts}
	}

	publish()
	progress.Finish(plan.Trivial == nil || !plan.Trivial(results))
	p.deps.Announce(ctx)

	if slices.ContainsFunc(results, hasFailed) {
		return fmt.Errorf("it is not done on %s", text.And(left))
	}
	return nil
}

// hasFailed is false for a turn that waits for approval, which is not an error.
func hasFailed(r Result) bool {
	return !slices.Contains([]Outcome{Done, Unchanged, Waiting}, r.Outcome)
}

// takeTurn recovers from a panic, which must not end the daemon, as in a request.
func (p *Peer) takeTurn(ctx context.Context, plan Plan, node string) (result Result) {
	defer func() {
		if v := recover(); v != nil {
			p.h.Log.Error("a job for several nodes has failed", "panic", v, "stack", string(debug.Stack()))
			result = Result{Node: node, Outcome: Unknown, Halts: NotTriedAfter(node)}
		}
	}()
	return plan.Turn(ctx, node)
}

// NotTriedAfter is Result.Halts for a node on whose success the others depend.
func NotTriedAfter(node string) string { return "not tried, because it has not succeeded on " + node }

// halting adds the reasons to skip the remaining nodes that follow from the outcome.
func (r Result) halting(triesCode bool) Result {
	switch {
	case r.Review != nil:
		r.Halts = "There are further consequences on " + r.Node + ". Try again to review them."
		r.Outcome = Skipped
		r.Lines = []string{r.Halts}
	case triesCode && (r.Outcome == Unknown || r.Outcome == Failed):
		r.Halts = guess.NotTried
	}
	return r
}

// ifInterrupted returns the results that hold if the job goes no further.
func ifInterrupted(results []Result) []Result {
	results = slices.Clone(results)
	for i, r := range results {
		switch r.Outcome {
		case Running:
			results[i].Outcome = Unknown
		case Queued:
			results[i].Outcome = Skipped
			results[i].Lines = []string{"not tried, because the job was interrupted"}
		}
	}
	return results
}

// split returns the nodes that are in the requested state, and the others.
func split(results []Result) (done, left []string) {
	for _, r := range results {
		if r.Outcome == Done || r.Outcome == Unchanged {
			done = append(done, r.Node)
		} else {
			left = append(left, r.Node)
		}
	}
	return done, left
}

// turnsOf returns what everybody may know of some results.
func turnsOf(results []Result) (turns []acts.Turn) {
	for _, r := range results {
		turn := acts.Turn{Node: r.Node, Result: string(r.Outcome)}
		if r.Outcome != Done {
			turn.Detail = acts.Line(strings.Join(r.Lines, " "))
		}
		if r.Outcome == Waiting {
			turn.Request = r.Next
		}
		turns = append(turns, turn)
	}
	return turns
}

// WithAnswers adds the answers of the nodes to a job that the actor has started with calls of the API.
func (p *Peer) WithAnswers(job acts.Job, actor model.Actor) acts.Job {
	p.jobsMu.Lock()
	defer p.jobsMu.Unlock()
	at := slices.IndexFunc(p.jobs, func(j *Job) bool { return j.ID == job.ID && j.actor == actor })
	if at < 0 {
		return job
	}

	results, _ := p.jobs[at].Results()
	job.Turns = slices.Clone(job.Turns)
	for i := range job.Turns {
		job.Turns[i].Status = results[i].Status
		job.Turns[i].Answer = results[i].JSON
	}
	return job
}
