// This file lets work that runs within its request show its progress as a job. Such work is reviewed, refused and answered like any
// other, and is often over at once. So it becomes a job only where it says that it may take long.

package acts

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/progress"
)

// A possibleJob is the work of one call of Run.
type possibleJob struct {
	jobs     *Jobs
	job      *Job
	end      func(error) // nil until it has become a job
	stage    string      // guarded by jobs.mu
	detaches chan string // see Detach; may be nil
}

type (
	possibleJobKey struct{}
	detachKey      struct{}
)

// Run calls f, which is listed as a job from the moment that it calls Become. kind is "create" or "test".
func (j *Jobs) Run(ctx context.Context, kind, object string, actor model.Actor, f func(context.Context) error) error {
	p := &possibleJob{jobs: j, job: &Job{Kind: kind, Object: object, Actor: actor, inRequest: true}}
	p.detaches, _ = ctx.Value(detachKey{}).(chan string)

	err := f(context.WithValue(ctx, possibleJobKey{}, p))
	if p.end != nil {
		p.end(err)
	}
	return err
}

// Become lists the work of Run as a job that begins with a stage, and returns a context whose progress that job shows. Call it after
// the act has begun, so that reviews and refusals leave no job.
func (j *Jobs) Become(ctx context.Context, stage string) context.Context {
	p, _ := ctx.Value(possibleJobKey{}).(*possibleJob)
	if p == nil {
		return ctx
	}

	if p.end == nil {
		p.end = j.begin(p.job)
		select {
		case p.detaches <- p.job.ID:
		default:
		}
	}

	p.show(progress.Report{Stage: stage})
	return progress.With(ctx, p.show)
}

// show gives each stage a line in the log, and counts the steps of the current one.
func (p *possibleJob) show(r progress.Report) {
	p.jobs.mu.Lock()
	isNew := r.Stage != p.stage
	p.stage = r.Stage
	p.jobs.mu.Unlock()

	job := Progress{p.jobs, p.job}
	job.At(r.Done, r.Total)
	if isNew {
		job.Say("%s", r.Stage)
	}
}

// Stage returns what a job that Run has started is doing, or "" for other jobs.
func (j Job) Stage() string {
	if len(j.Log) == 0 || (j.Kind != "create" && j.Kind != "test") {
		return ""
	}
	return j.Log[len(j.Log)-1].Text
}

// Running finds a running job of a kind on an object.
func (j *Jobs) Running(kind, object string) (Job, bool) {
	return j.find(func(job *Job) bool { return job.Kind == kind && job.Object == object })
}

// Detach calls f, and returns its error. But if f has become a job and has not ended within patience, Detach returns the ID of that
// job, which then continues without the request.
func (j *Jobs) Detach(request context.Context, patience time.Duration, f func(context.Context) error) (job string, err error) {
	became := make(chan string, 1)
	ended := make(chan error, 1)
	ctx, cancel := context.WithCancel(context.WithValue(context.WithoutCancel(request), detachKey{}, became))
	j.background(func() {
		defer cancel()
		defer context.AfterFunc(j.ctx, cancel)()
		ended <- f(ctx)
	})

	select {
	case err := <-ended:
		return "", err
	case <-request.Done():
		cancel()
		return "", <-ended
	case job = <-became:
	}

	select {
	case err := <-ended:
		return "", err
	case <-time.After(patience):
		return job, nil
	}
}
