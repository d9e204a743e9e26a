package base

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// WaitForJob waits for a job, and returns an error if it fails. Progress goes to standard error.
func (a *App) WaitForJob(ctx context.Context, c *api.Client, job acts.Job) (acts.Job, error) {
	printed := 0
	for {
		for _, l := range job.Log[min(printed, len(job.Log)):] {
			fmt.Fprintln(a.Err, Printable(l.Text))
		}
		printed = len(job.Log)
		if job.State != acts.JobRunning {
			break
		}
		next, err := api.GetJob.Call(ctx, c, api.GetJobRequest{ID: job.ID, Wait: 5})
		if err != nil {
			return job, err
		}
		job = next
	}

	if job.State == acts.JobFailed {
		return job, errors.New(job.Error)
	}
	return job, nil
}

const (
	jobPollInterval = time.Second
	newestJobs      = 20 // among which ShowJob looks
)

// ShowJob shows the progress of the node's job of a kind on a slot, until stop is called. It is for a call that returns only when
// that job has ended. Without a terminal, it asks the node nothing.
func (a *App) ShowJob(ctx context.Context, kind, slot string) (stop func()) {
	if a.Progress == nil {
		return func() {}
	}

	node := a.Node
	ctx, cancel := context.WithCancel(ctx)
	var polling sync.WaitGroup
	polling.Go(func() {
		defer a.Progress.Show(progress.Report{})
		for retry.Sleep(ctx, jobPollInterval) == nil {
			jobs, err := api.ListJobs.Call(ctx, node, api.Page{Limit: newestJobs})
			if err != nil { // the call itself reports what is wrong
				return
			}
			i := slices.IndexFunc(jobs, func(j acts.Job) bool { return j.Kind == kind && j.Object == "slot/"+slot && j.State == acts.JobRunning })
			if i >= 0 {
				a.Progress.Show(progress.Report{Stage: jobs[i].Stage(), Done: jobs[i].Done, Total: jobs[i].Total})
			}
		}
	})

	return func() {
		cancel()
		polling.Wait()
	}
}
