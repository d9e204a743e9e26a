package acts

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/node/base/store"
)

func emptyJobs(t *testing.T) *Jobs {
	db, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	jobs := newJobs(&Host{Store: db, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(jobs.Close)
	return jobs
}

func TestRefusalLeavesNoJob(t *testing.T) {
	jobs := emptyJobs(t)
	id, err := jobs.Detach(t.Context(), 0, func(ctx context.Context) error {
		return jobs.Run(ctx, "create", "slot/CA", model.Actor{}, func(context.Context) error { return Refuse("no") })
	})

	if list, _ := jobs.List(); id != "" || !IsRefusal(err) || len(list) > 0 {
		t.Errorf("job %q, error %v, list %v", id, err, list)
	}
}

func TestDetachedJobOutlivesItsRequest(t *testing.T) {
	jobs := emptyJobs(t)
	reported := make(chan struct{})
	proceed := make(chan struct{})
	work := func(ctx context.Context) error {
		ctx = jobs.Become(ctx, "Testing")
		progress.Send(ctx, progress.Report{Stage: "Testing", Done: 2, Total: 5})
		close(reported)
		<-proceed
		return errors.Join(ctx.Err(), errors.New("it failed"))
	}

	request, answer := context.WithCancel(t.Context())
	id, err := jobs.Detach(request, time.Millisecond, func(ctx context.Context) error { return jobs.Run(ctx, "test", "slot/CA", model.Actor{}, work) })
	answer()
	<-reported

	if job, _ := jobs.Running("test", "slot/CA"); err != nil || job.ID != id || job.Stage() != "Testing" || len(job.Log) != 1 || job.Done != 2 {
		t.Errorf("while it runs: %+v, %v", job, err)
	}
	if _, busy := jobs.On("slot/CA"); busy {
		t.Error("it holds up other work on the slot")
	}

	close(proceed)
	if job, err := jobs.Await(t.Context(), id); err != nil || job.State != JobFailed || job.Error != "it failed" {
		t.Errorf("at its end: %+v, %v", job, err)
	}
}
