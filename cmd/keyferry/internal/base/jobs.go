package base

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/acts"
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
