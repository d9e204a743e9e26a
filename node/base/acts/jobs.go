package acts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/store"
)

// Jobs runs long operations in the background. Each has progress, a log and a result, and outlives its request.
type Jobs struct {
	h      *Host
	ctx    context.Context
	cancel context.CancelFunc

	mu      sync.Mutex
	running map[string]*Job
	tasks   int       // goroutines that Close waits for; a WaitGroup would not allow one to start during the wait
	ended   sync.Cond // signals the end of a task

	loaded     sync.Once             // the interrupted jobs of earlier processes are in unfinished
	unfinished map[string]Unfinished // by job
}

// A Job is work that continues on a node after the request that started it. Only that node knows it.
type Job struct {
	ID     string        `json:"id"`
	Kind   string        `json:"kind"`         // "build" (a package), "import", "activate", "restart", "drill", "create" (a slot), "test" (its HSM) or "nodes"
	Object string        `json:"object"`       // what it works on, such as "slot/payments"
	Actor  model.Actor   `json:"actor"`        // who started it
	For    model.Actor   `json:"for,omitzero"` // the person for whom a node has started it
	State  string        `json:"state"`        // JobRunning, JobDone or JobFailed; it also fails if only some keys or slots do
	Began  time.Time     `json:"began"`
	Ended  time.Time     `json:"ended,omitzero"`   // zero while it is running
	Done   int           `json:"done"`             // how many of Total are finished
	Total  int           `json:"total"`            // the number of keys, tokens or nodes to work on, or of the steps in the current part of a test
	Log    []JobLine     `json:"log"`              // progress messages, for display
	Error  string        `json:"error,omitempty"`  // why it failed
	Result string        `json:"result,omitempty"` // SHA-256 of the package that it has created or imported
	Report *ImportReport `json:"report,omitempty"` // for an import: the result for each key

	Openings []Opening `json:"openings,omitempty"` // for an activation: the result for each slot and node

	From string `json:"from,omitempty"` // for an import: "backup" or "escrow", unless the keys are from another node

	Act   string `json:"act,omitempty"`   // for an action on several nodes: its name in the audit log, such as "slot.set-mode"
	Turns []Turn `json:"turns,omitempty"` // for an action on several nodes: the result for each node

	err  error
	done chan struct{}

	inRequest bool   // see Run
	after     uint64 // see Unfinished
	discarded bool   // see Progress.Finish
}

// Work returns the job's Kind, or "restore" or "recover" for an import from a backup or from escrow, or the Act of several nodes.
func (j Job) Work() string {
	switch j.From {
	case "backup":
		return "restore"
	case "escrow":
		return "recover"
	}
	return cmp.Or(j.Act, j.Kind)
}

// Finished returns a channel that is closed at the end of a job that this process has started.
func (j *Job) Finished() <-chan struct{} { return j.done }

// JobLine is one line of a job's log.
type JobLine struct {
	Time time.Time `json:"time"`
	Text string    `json:"text" isolation:"message"`
}

// States of a job.
const (
	JobRunning = "running"
	JobDone    = "done"
	JobFailed  = "failed"
)

const (
	maxJobLines = 200 // of one job's log
	maxJobs     = 200 // that are stored
)

// Starter returns who has asked for the job.
func (j Job) Starter() model.Actor { return cmp.Or(j.For, j.Actor) }

func newJobs(h *Host) *Jobs {
	ctx, cancel := context.WithCancel(context.Background())
	j := &Jobs{h: h, ctx: ctx, cancel: cancel, running: map[string]*Job{}, unfinished: map[string]Unfinished{}}
	j.ended.L = &j.mu
	return j
}

// Stop cancels the running jobs without waiting for them.
func (j *Jobs) Stop() { j.cancel() }

// Close cancels the jobs and waits for them. A job that starts afterwards is canceled from its beginning, and another call waits for it.
func (j *Jobs) Close() {
	j.Stop()

	j.mu.Lock()
	defer j.mu.Unlock()
	for j.tasks > 0 {
		j.ended.Wait()
	}
}

// background runs a task that Close waits for.
func (j *Jobs) background(task func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tasks++

	go func() {
		task()

		j.mu.Lock()
		defer j.mu.Unlock()
		j.tasks--
		j.ended.Broadcast()
	}()
}

// Start runs f as a job. Its context ends with the node, not with the request that began it.
func (j *Jobs) Start(kind, object string, actor model.Actor, f func(context.Context, *Progress) error) *Job {
	return j.start(&Job{Kind: kind, Object: object, Actor: actor}, f)
}

// StartImport is Start for the import of the package with an ID.
func (j *Jobs) StartImport(slot, id string, actor model.Actor, f func(context.Context, *Progress) error) *Job {
	job := &Job{Kind: "import", Object: "slot/" + slot, Actor: actor}
	if b := j.h.State().Packages[id].Backup; b != nil && b.Escrow {
		job.From = "escrow"
		// The node imports the key for the person whose recovery was approved.
		log := j.h.State().Audit
		if i := slices.IndexFunc(log, func(e model.Entry) bool { return e.ActID == b.ID }); i >= 0 && actor.Kind == model.ByNode {
			job.For = log[i].Actor
		}
	} else if b != nil {
		job.From = "backup"
	}
	return j.start(job, f)
}

func (j *Jobs) start(job *Job, f func(context.Context, *Progress) error) *Job {
	end := j.begin(job)
	j.background(func() { end(f(j.ctx, &Progress{j, job})) })
	return job
}

// begin lists a job as running, and returns the function that ends it with its error.
func (j *Jobs) begin(job *Job) (end func(error)) {
	job.ID = model.NewID()
	job.State = JobRunning
	job.Began = time.Now().UTC()
	job.done = make(chan struct{})
	j.mu.Lock()
	j.running[job.ID] = job
	j.mu.Unlock()

	task := j.h.Work.Begin(job.Kind + " of " + job.Object)
	return func(err error) {
		defer task.End()
		j.mu.Lock()
		job.State = JobDone
		job.Ended = time.Now().UTC()
		job.err = err
		if err != nil {
			job.State = JobFailed
			job.Error = err.Error()
		} else if job.inRequest { // its counts were those of one stage
			job.Done = 0
			job.Total = 0
		}

		ended := *job
		_, interrupted := j.unfinished[job.ID]
		j.mu.Unlock()

		switch {
		case ended.discarded:
			j.drop(ended)
		case !interrupted:
			j.put(storedJob{Job: ended})
		}

		j.prune()
		close(job.done)
		j.mu.Lock()
		delete(j.running, job.ID)
		j.mu.Unlock()
	}
}

// key orders the stored jobs by their beginning.
func (j Job) key() string { return j.Began.Format("20060102150405.000000000") + j.ID }

func (j *Jobs) put(job storedJob) {
	if err := j.h.Store.Put(store.Jobs, job.key(), job); err != nil {
		j.h.Log.Error("a job cannot be stored", "error", err)
	}
}

func (j *Jobs) drop(job Job) {
	if err := j.h.Store.Drop(store.Jobs, job.key()); err != nil {
		j.h.Log.Error("a job cannot be forgotten", "error", err)
	}
}

// On finds a job that is running on an object, and that other work on it has to wait for. Those of Run only show progress, and
// one for several nodes only asks them.
func (j *Jobs) On(object string) (Job, bool) {
	return j.find(func(job *Job) bool { return job.Object == object && !job.inRequest && job.Kind != OnNodes })
}

// find returns a running job that matches.
func (j *Jobs) find(matches func(*Job) bool) (Job, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, job := range j.running {
		if job.State == JobRunning && matches(job) {
			return *job, true
		}
	}
	return Job{}, false
}

// A Progress lets a job report its progress.
type Progress struct {
	jobs *Jobs
	job  *Job
}

// Say adds a line to the job's log, unless that is full.
func (p *Progress) Say(format string, args ...any) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	if len(p.job.Log) < maxJobLines {
		p.job.Log = append(slices.Clip(p.job.Log), JobLine{time.Now().UTC(), fmt.Sprintf(format, args...)})
	}
}

// At sets how many of the job's keys or tokens are finished.
func (p *Progress) At(done, total int) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	p.job.Done = done
	p.job.Total = total
}

// Result names the package that the job made or imported.
func (p *Progress) Result(digest string) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	p.job.Result = digest
}

// Report publishes the current state of an import. The job may continue to write its own copy.
func (p *Progress) Report(r ImportReport) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	p.job.Report = &r
}

// Openings publishes the current state of an activation.
func (p *Progress) Openings(list []Opening) {
	p.jobs.mu.Lock()
	defer p.jobs.mu.Unlock()
	p.job.Openings = list
}

func (j *Jobs) prune() {
	if err := j.h.Store.Keep(store.Jobs, maxJobs); err != nil {
		j.h.Log.Error("the oldest jobs cannot be forgotten", "error", err)
	}
}

// List returns the jobs, the newest first.
func (j *Jobs) List() ([]Job, error) {
	// Read the running jobs first: one that ends meanwhile is in the store by then.
	var running []Job
	j.mu.Lock()
	for _, job := range j.running {
		running = append(running, *job)
	}
	j.mu.Unlock()

	stored, err := store.All[storedJob](j.h.Store, store.Jobs)
	var list []Job
	for _, job := range stored {
		at := slices.IndexFunc(running, func(r Job) bool { return r.ID == job.ID })
		if at >= 0 && job.Unfinished != nil { // only its checkpoint
			continue
		}
		if at >= 0 {
			running = slices.Delete(running, at, at+1)
		}
		list = append(list, job.Job)
	}

	list = append(list, running...)
	slices.SortFunc(list, func(a, b Job) int { return b.Began.Compare(a.Began) })
	return list, err
}

// Get returns one job.
func (j *Jobs) Get(id string) (Job, error) {
	list, err := j.List()
	if err != nil {
		return Job{}, err
	}
	for _, job := range list {
		if job.ID == id {
			return job, nil
		}
	}
	return Job{}, Refusing(&model.Error{Code: model.NotFound, Message: "this job does not exist; the list keeps only the newest"})
}

// Wait waits until the job or ctx ends, and returns the job's state and error.
func (j *Jobs) Wait(ctx context.Context, job *Job) (Job, error) {
	select {
	case <-job.done:
	case <-ctx.Done():
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	return *job, job.err
}

// Await is Wait for the job with an ID, without the job's error. If ctx is already done, it returns the current state.
func (j *Jobs) Await(ctx context.Context, id string) (Job, error) {
	j.mu.Lock()
	job := j.running[id]
	j.mu.Unlock()
	if job == nil { // a job is stored before it leaves the running ones
		return j.Get(id)
	}
	current, _ := j.Wait(ctx, job)
	return current, nil
}
