package acts

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// TestJobIsThereAtItsEnd looks a job up again and again while it ends and moves to the store.
func TestJobIsThereAtItsEnd(t *testing.T) {
	db, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	jobs := newJobs(&Host{Store: db, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(jobs.Close)
	for i := range 50 {
		end := make(chan struct{})
		job := jobs.Start("build", "slot/CA", model.Actor{}, func(context.Context, *Progress) error {
			<-end
			return errors.New("it failed")
		})
		close(end)
		for state := JobRunning; state == JobRunning; {
			found, err := jobs.Get(job.ID)
			if err != nil {
				t.Fatalf("job %d: %v", i, err)
			}
			state = found.State
		}
		if list, err := jobs.List(); err != nil || len(list) != i+1 {
			t.Fatalf("after job %d: %d jobs, %v", i, len(list), err)
		}
		<-job.done
	}
}

// The loops of a stopping node still start jobs. The race detector reports it if they may not.
func TestJobStartsDuringClose(t *testing.T) {
	db, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })

	for range 20 {
		jobs := newJobs(&Host{Store: db, Log: slog.New(slog.DiscardHandler)})
		started := make(chan *Job, 2)
		start := func() {
			started <- jobs.Start("build", "slot/CA", model.Actor{}, func(ctx context.Context, _ *Progress) error {
				<-ctx.Done()
				return ctx.Err()
			})
		}

		go start()
		jobs.Close()
		start()
		both := []*Job{<-started, <-started}

		jobs.Close()
		for _, job := range both {
			if job.State != JobFailed {
				t.Fatalf("after Close, a job is %s", job.State)
			}
		}
	}
}
