package apiserver

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/base/acts"
)

func jobRoutes() []route {
	return []route{
		handle(api.ListJobs, listJobs),
		handle(api.GetJob, getJob),
		handle(api.StartJob, startJob),
	}
}

func listJobs(c *call, p api.Page) ([]acts.Job, error) {
	list, err := c.m.Jobs.List()
	if err != nil {
		return nil, err
	}
	return paginate(c, p, list, func(j acts.Job) string { return j.ID })
}

func getJob(c *call, q api.GetJobRequest) (acts.Job, error) {
	wait := waitTime(q.Wait)
	c.extendDeadline(wait + 10*time.Second)
	job, err := c.awaitJob(q.ID, wait)
	return c.m.Forward.WithAnswers(job, c.actor), err
}

// awaitJob returns a copy of a job once it has ended or the wait is over.
func (c *call) awaitJob(id string, wait time.Duration) (acts.Job, error) {
	ctx, cancel := context.WithTimeout(c.ctx, wait)
	defer cancel()
	return c.m.Jobs.Await(ctx, id)
}

// started turns the results of a function that starts a job into a response.
func (c *call) started(j *acts.Job, err error) (api.StartedJob, error) {
	if err != nil {
		return api.StartedJob{}, err
	}
	job, err := c.awaitJob(j.ID, 0) // the job is still writing to j
	return api.StartedJob{Job: job}, err
}
