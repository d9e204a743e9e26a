package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/spf13/cobra"
)

// wait waits for a job, and returns an error if it fails. Progress goes to standard error.
func (a *app) wait(ctx context.Context, c *api.Client, job acts.Job) (acts.Job, error) {
	printed := 0
	for {
		for _, l := range job.Log[min(printed, len(job.Log)):] {
			fmt.Fprintln(a.err, printable(l.Text))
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

// runJob calls an operation that starts a job, and waits for the job.
func runJob[Q any](ctx context.Context, a *app, op api.Op[Q, api.StartedJob], q Q) (acts.Job, error) {
	c := a.client()
	started, err := op.Call(ctx, c, q)
	if err != nil {
		return acts.Job{}, err
	}
	return a.wait(ctx, c, started.Job)
}

func (a *app) jobsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "jobs",
		Short: "List running and finished jobs: packages created and imported, slots activated",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListJobs, nil, func(jobs []acts.Job, row func(...any)) {
			row("JOB", "KIND", "OBJECT", "STATE", "KEYS", "STARTED", "")
			for _, j := range jobs {
				row(j.ID, j.Work(), j.Object, j.State, fmt.Sprintf("%d/%d", j.Done, j.Total), ago(j.Began), j.Error)
			}
		}),
	}
	c.AddCommand(&cobra.Command{
		Use:   "show JOB",
		Short: "Show a job with its messages",
		Args:  cobra.ExactArgs(1),
		RunE:  call(a, api.GetJob, fromArgs(func(args []string) api.GetJobRequest { return api.GetJobRequest{ID: args[0]} }), jobRows),
	})
	return c
}

func jobRows(j acts.Job, row func(...any)) {
	row("Job", j.ID)
	row("Kind", j.Work())
	row("Object", j.Object)
	row("Started", ago(j.Began)+" by "+j.Starter().String())
	row("State", fmt.Sprintf("%s, %d of %d", j.State, j.Done, j.Total))
	for _, line := range j.Log {
		row("", line.Text)
	}
	if j.Error != "" {
		row("Error", j.Error)
	}
}
