package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ListJobs returns the running jobs of this node and the last 200 that have ended, the newest first.
var ListJobs = declare[[]acts.Job](Spec{
	Name: "ListJobs", Summary: "List jobs",
	Method: get, Path: "/jobs", May: model.MayView, Reach: Network,
}, Page{})

// GetJob returns a job once it has ended or the wait is over. A job is known only on the node
// that has started it.
var GetJob = declare[acts.Job](Spec{
	Name: "GetJob", Summary: "Get a job, or wait for it",
	Method: get, Path: "/jobs/:id", May: model.MayView, Reach: Network,
}, GetJobRequest{ID: "k7m2q4xw6b3d5hza", Wait: 30})

// GetJobRequest is the request of GetJob.
type GetJobRequest struct {
	ID   string `path:"id" json:"-"`    // The ID of the job.
	Wait uint64 `query:"wait" json:"-"` // Seconds to wait for its end, up to 60. The default is not to wait.
}
