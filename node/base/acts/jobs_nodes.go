// This file records a job in which several nodes take turns. Its secrets are only in memory, so it cannot be resumed. Instead, what is left
// of it is stored before each turn, and is part of the node's health, so that it outlasts the process and is known elsewhere.

package acts

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// OnNodes is the kind of a job in which several nodes take turns.
const OnNodes = "nodes"

// Upload is the Act of a job that passes a package on to its receivers. An upload changes nothing, so the audit log does not have it.
const Upload = "sync.upload"

// unfinishedTime is how long an interrupted job is reported. Somebody may decide not to complete it.
const unfinishedTime = 7 * 24 * time.Hour

// A Turn is the part of one node in a job.
type Turn struct {
	Node string `json:"node"`
	// Result is "queued", "running", "done", "unchanged" (it was already so), "waiting" (for approval), "refused", "failed", "offline",
	// "skipped" (not tried) or "unknown" (check before you repeat it).
	Result string `json:"result"`
	Detail string `json:"detail,omitempty" isolation:"message"` // why it is not done, for display

	// Request is the ID of the request for approval that the turn has made. That request says whether it is still waiting.
	Request string `json:"request,omitempty"`

	// Status is the HTTP status of the node's answer to a call. Only the caller who has started the job gets it, until the node restarts.
	Status int `json:"status,omitempty"`
	// Answer is the body of that answer: the response of the operation, or an error.
	Answer json.RawMessage `json:"answer,omitempty"`
}

// RequestedApproval reports whether a job has ended without a failure, but has only asked for approval on some node.
func (j Job) RequestedApproval() bool {
	return j.State == JobDone && slices.ContainsFunc(j.Turns, func(t Turn) bool { return t.Request != "" })
}

// An Unfinished is a job for several nodes that is running, or that its node has stopped in the middle of.
type Unfinished struct {
	Job         string    `json:"job"`
	Act         string    `json:"act"`
	Object      string    `json:"object"`
	Began       time.Time `json:"began"`
	After       uint64    `json:"after"` // the last audit entry before the job
	Done        []string  `json:"done,omitempty"`
	Left        []string  `json:"left"` // the other nodes
	Interrupted bool      `json:"interrupted,omitempty"`
}

// Considering returns u without the nodes on which somebody has carried out the action according to the audit log: in the turn that was
// under way, or later.
func (u Unfinished) Considering(log []model.Entry) Unfinished {
	anyObject := strings.HasPrefix(u.Object, "cluster/")
	for _, e := range slices.Backward(log) {
		if e.Seq <= u.After {
			break
		}

		sameAction := e.Act == u.proof() && (anyObject || e.Object == u.Object)
		at := slices.Index(u.Left, e.Node)
		if sameAction && at >= 0 && e.Result == model.Done && e.Actor.Kind != model.ByNode {
			u.Left = slices.Delete(slices.Clone(u.Left), at, at+1)
			u.Done = append(slices.Clip(u.Done), e.Node)
		}
	}
	return u
}

// proof returns the act whose audit entry on a node shows that nothing is left to do there, or "".
func (u Unfinished) proof() string {
	switch u.Act {
	case Upload:
		return commands.ActSyncImport
	case model.ActSeatLevel: // any node can set the level of a token
		return ""
	}
	return u.Act
}

// A storedJob is a job in the store.
type storedJob struct {
	Job
	Unfinished *Unfinished `json:"unfinished,omitempty"` // if the record was written in case the job does not end
}

// StartOnNodes is Start for a job in which several nodes carry out the act with a name.
func (j *Jobs) StartOnNodes(act, object string, actor model.Actor, f func(context.Context, *Progress) error) *Job {
	j.loaded.Do(j.loadInterrupted)

	job := &Job{Kind: OnNodes, Act: act, Object: object, Actor: actor}
	if log := j.h.State().Audit; len(log) > 0 {
		job.after = log[len(log)-1].Seq
	}
	return j.start(job, f)
}

// Turns publishes the current state of a job for several nodes.
func (p *Progress) Turns(turns []Turn) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	p.job.Turns = turns
}

// Checkpoint stores what is to be known of the job if it never ends: its turns, and the nodes that are done and left.
func (p *Progress) Checkpoint(turns []Turn, done, left []string) {
	p.jobs.mu.Lock()
	job := *p.job
	u := Unfinished{Job: job.ID, Act: job.Act, Object: job.Object, Began: job.Began, After: job.after, Done: done, Left: left}
	p.jobs.unfinished[job.ID] = u
	p.jobs.mu.Unlock()

	job.State = JobFailed
	job.Ended = time.Now().UTC()
	job.Error = p.jobs.h.Name() + " has stopped in the middle of this job"
	job.Turns = turns
	u.Interrupted = true
	p.jobs.put(storedJob{job, &u})
}

// Interrupt says that the job ends because its node stops. Its last checkpoint then stays.
func (p *Progress) Interrupt() {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	u := p.jobs.unfinished[p.job.ID]
	u.Interrupted = true
	p.jobs.unfinished[p.job.ID] = u
}

// Finish says that no turn is left. If the job was only refused, and its caller is told why, keep is false, and the job leaves no record.
func (p *Progress) Finish(keep bool) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	delete(p.jobs.unfinished, p.job.ID)
	p.job.discarded = !keep
}

// Unfinished returns the jobs for several nodes that are running or were interrupted, the oldest first.
func (j *Jobs) Unfinished() []Unfinished {
	j.loaded.Do(j.loadInterrupted)

	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.unfinished, func(_ string, u Unfinished) bool { return u.Interrupted && time.Since(u.Began) > unfinishedTime })
	return slices.SortedFunc(maps.Values(j.unfinished), func(a, b Unfinished) int { return a.Began.Compare(b.Began) })
}

// loadInterrupted reads the checkpoints of earlier processes.
func (j *Jobs) loadInterrupted() {
	list, err := store.All[storedJob](j.h.Store, store.Jobs)
	if err != nil {
		j.h.Log.Error("the stored jobs cannot be read", "error", err)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	for _, job := range list {
		if job.Unfinished != nil {
			j.unfinished[job.ID] = *job.Unfinished
		}
	}
}
