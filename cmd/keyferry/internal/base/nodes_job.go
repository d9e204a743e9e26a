// This file turns a command for one node into a job for several. The command runs once for each node, as a coroutine. Each run reads
// what it needs and asks for codes, and pauses at the call that would change something. The daemon gets these calls together, and carries
// them out even if the command ends. Each run then continues with the answer of its node.

package base

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/signal"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/forward"
)

// A nodeRun is the command for one node.
type nodeRun struct {
	node   string
	client *api.Client
	output *nodeOutput
	resume func() (struct{}, bool)
	stop   func()

	call    *api.NodeCall   // at which it has paused
	callCtx context.Context // of that call
	turn    acts.Turn       // the answer to it
	failure error           // in place of the answer
	alone   bool            // an earlier call may have had a wrong code, so later nodes wait until this run has ended

	ended  bool
	result any
	err    error
}

// A nodeRuns is a command for several nodes.
type nodeRuns struct {
	a      *App
	own    *api.Client // of the node that runs the jobs
	screen *screen
	runs   []*nodeRun
}

var errNotSent = errors.New("the call was not sent")

// newNodeRuns returns a command without runs. If headings is true, the output of each run begins with the name of its node.
func (a *App) newNodeRuns(headings bool) *nodeRuns {
	return &nodeRuns{a: a, own: a.Node, screen: &screen{out: a.Out, err: a.Err, headings: headings}}
}

// add prepares the run for a node.
func (n *nodeRuns) add(node string, client *api.Client, command func() error) {
	r := &nodeRun{node: node, client: client, output: &nodeOutput{screen: n.screen, node: node}}
	r.resume, r.stop = iter.Pull(func(pause func(struct{}) bool) {
		if len(n.runs) > 1 {
			n.a.Node = n.a.Node.Collecting(r.collector(pause))
		}
		r.err = command()
		r.ended = true
	})
	n.runs = append(n.runs, r)
}

// collector pauses the run at a call, until that has its answer.
func (r *nodeRun) collector(pause func(struct{}) bool) api.Collector {
	return func(ctx context.Context, call api.NodeCall) (acts.Turn, error) {
		call.Node = r.node
		r.call = &call
		r.callCtx = ctx
		if !pause(struct{}{}) {
			return acts.Turn{}, errNotSent
		}
		return r.turn, r.failure
	}
}

// as calls f while the App is that of one run.
func (n *nodeRuns) as(r *nodeRun, f func()) {
	a := n.a
	a.Node = r.client
	a.Result = r.result
	a.output = r.output
	a.Out = r.output.writer(r.output.screen.out)
	a.Err = r.output.writer(r.output.screen.err)

	f()

	r.client = a.Node
	r.result = a.Result
	a.Node = n.own
	a.Result = nil
	a.output = nil
	a.Out = r.output.screen.out
	a.Err = r.output.screen.err
}

// close ends the runs that have not ended, without their calls and their output.
func (n *nodeRuns) close() {
	for _, r := range n.runs {
		r.output.hold()
		n.as(r, r.stop)
	}
}

// finish lets all runs end, and returns how many count. The others were not tried. An error ends the command for all nodes.
func (n *nodeRuns) finish() (tried int, err error) {
	tried = len(n.runs)
	for {
		for i := 0; i < tried; i++ {
			r := n.runs[i]
			if r.ended || r.call != nil {
				continue
			}

			n.advance(i)
			if r.ended && n.a.endsAll(r.err) {
				r.output.show()
				return 0, cmp.Or(r.err, n.a.Review.stopped)
			}
			if n.mayBeWrongCode(r) {
				tried = max(i+1, n.answered())
			}
		}

		n.showOutput(n.runs[:tried])
		batch := nextBatch(n.runs[:tried])
		if len(batch) == 0 {
			return tried, nil
		}
		if err := n.send(batch); err != nil {
			return 0, err
		}
	}
}

// advance lets a run continue up to its next call, or to its end.
func (n *nodeRuns) advance(i int) {
	n.showOutput(n.runs[:i+1])
	r := n.runs[i]
	n.as(r, func() {
		r.resume()
		if r.err != nil && !n.a.endsAll(r.err) {
			fmt.Fprintf(n.a.Err, "Error on %s: %s\n", r.node, n.errorText(i))
		}
	})
}

// errorText returns the error of a run, or names the earlier node that has shown the same text.
func (n *nodeRuns) errorText(i int) string {
	text := n.runs[i].err.Error()
	for _, earlier := range n.runs[:i] {
		if earlier.err != nil && earlier.err.Error() == text {
			return "the same as on " + earlier.node
		}
	}
	return Printable(text)
}

// mayBeWrongCode reports whether a run has ended with an error after which no other token must get the code.
func (n *nodeRuns) mayBeWrongCode(r *nodeRun) bool {
	return r.err != nil && len(n.a.entered) > 0 && !api.LeavesCodeUntried(r.err)
}

// answered returns the number of runs up to the last one whose node has had a turn.
func (n *nodeRuns) answered() (count int) {
	for i, r := range n.runs {
		if r.turn.Node != "" {
			count = i + 1
		}
	}
	return count
}

// showOutput shows the output of the runs in their order, as far as they have ended.
func (n *nodeRuns) showOutput(runs []*nodeRun) {
	waits := false
	for _, r := range runs {
		if waits {
			r.output.hold()
		} else {
			r.output.show()
		}
		waits = waits || !r.ended
	}
}

// nextBatch returns the runs whose calls make the next job: the first ones that have paused at the same action.
func nextBatch(runs []*nodeRun) (batch []*nodeRun) {
	var first api.Action
	for _, r := range runs {
		if r.call == nil {
			continue
		}

		action, _ := r.call.Action()
		if len(batch) > 0 && action != first {
			break
		}

		first = action
		batch = append(batch, r)
		if r.alone {
			break
		}
	}
	return batch
}

// send has the calls of some runs carried out, and gives them their answers. The calls that the job has skipped stay.
func (n *nodeRuns) send(batch []*nodeRun) error {
	ctx, stop := untilInterrupt(batch[0].callCtx)
	defer stop()

	var q api.StartJobRequest
	for _, r := range batch {
		q.Calls = append(q.Calls, *r.call)
	}

	started, err := api.StartJob.Call(ctx, n.own, q)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return errors.New(`interrupted, and it is not known whether the job has started. If it has, it continues, and "keyferry jobs list" shows it`)
	}
	if err != nil && api.CodeOf(err) == "" { // the job may have started
		return err
	}
	if err != nil {
		batch[0].call = nil
		batch[0].failure = err
		return nil
	}

	job, err := n.await(ctx, started.ID)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return fmt.Errorf("interrupted, but the job %s continues, and \"keyferry jobs show %[1]s\" has its results", started.ID)
	}
	if err != nil {
		return fmt.Errorf("the job continues unless its node has stopped, and \"keyferry jobs show %s\" has its results: %w", started.ID, err)
	}
	if len(job.Turns) != len(batch) || isSkipped(job.Turns[0]) {
		return fmt.Errorf("the job %s has no results: %s", job.ID, job.Error)
	}

	for i, turn := range job.Turns {
		if isSkipped(turn) {
			break
		}

		r := batch[i]
		r.call = nil
		r.turn = turn
		r.failure = nil
		if i+1 < len(job.Turns) && isSkipped(job.Turns[i+1]) {
			r.alone = !api.IsQuestion(api.ErrorIn(turn.Answer))
		}
	}
	return nil
}

// untilInterrupt returns a context that Ctrl-C ends in place of the program, so that the command can say what becomes of its job.
func untilInterrupt(ctx context.Context) (_ context.Context, stop func()) {
	if signal.Ignored(os.Interrupt) { // as in the background of a script
		return ctx, func() {}
	}
	return signal.NotifyContext(ctx, os.Interrupt)
}

func isSkipped(turn acts.Turn) bool { return turn.Result == string(forward.Skipped) }

// await returns a job that has ended, with the answers of its nodes.
func (n *nodeRuns) await(ctx context.Context, id string) (acts.Job, error) {
	for {
		job, err := api.GetJob.Call(ctx, n.own, api.GetJobRequest{ID: id, Wait: 30})
		if err != nil || job.State != acts.JobRunning {
			return job, err
		}
	}
}
