package base

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/forward"
)

// The turns of a lengthy form run apart from its request. If they take long, the browser is led to the page of results, which follows them.

// longRun is how long a run may go without showing its progress, if no single node takes longer than BriefJob.
const longRun = 3 * BriefJob

// showsProgress reports whether a run may outlast its request. A script waits for the result, and a single node shows its job.
func (r Route) showsProgress(c *Call, nodes []string) bool {
	return r.selection.act != "" && len(nodes) > 1 && (c.Review.Wanted || c.Review.Further)
}

// A detachedRun is the turns of a form, which do not depend on its request.
type detachedRun struct {
	call   *Call
	cancel context.CancelFunc
	turns  chan forward.Result // closed at the end

	results []forward.Result // set at the end; nil after a panic
	local   *Call            // likewise
}

// runWithProgress is runOn for a lengthy form.
func (r Route) runWithProgress(c *Call, run forward.Run, nodes []string) error {
	d := r.startTurns(c, nodes)
	began := time.Now()
	turnBegan := began
	tick := time.NewTicker(BriefJob / 10)
	defer tick.Stop()

	for {
		c.ExtendDeadline(UploadTime)
		select {
		case result, more := <-d.turns:
			if !more {
				return c.finishDetached(d, run, nodes)
			}
			run.Results = append(run.Results, result)
			turnBegan = time.Now()
		case <-tick.C:
		}

		long := time.Since(turnBegan) > BriefJob || time.Since(began) > longRun
		switch at := len(run.Results); {
		case c.Request().Context().Err() != nil:
			d.cancel()
		case long && at < len(nodes) && c.isActing(nodes[at], r.selection.act):
			done := run.Results
			run.Results = withPending(done, nodes)
			id := c.Console.Runs.Add(run).ID
			go d.follow(&c.Console.Runs, id, done, nodes)
			return c.SeeOther("/results/" + id)
		}
	}
}

// startTurns begins the turns on a copy of the call, because Echo reuses its context after the request.
func (r Route) startTurns(c *Call, nodes []string) *detachedRun {
	ctx, cancel := context.WithCancel(context.WithoutCancel(c.Request().Context()))
	call := new(*c)
	call.Context = c.Echo().NewContext(c.Request().WithContext(ctx), noResponse{http.Header{}})
	call.SetPath(c.Path())
	call.SetParamNames(slices.Clone(c.ParamNames())...)
	call.SetParamValues(c.ParamValues()...)
	httpserve.View(call, c.Member, c.Actor)

	d := &detachedRun{call: call, cancel: cancel, turns: make(chan forward.Result, len(nodes))}
	go func() {
		defer close(d.turns)
		defer cancel()
		defer func() {
			if v := recover(); v != nil { // as for a request, it must not end the daemon
				call.Console.Log.Error("a form for several nodes has failed", "panic", v, "stack", string(debug.Stack()))
			}
		}()
		d.results, d.local = r.takeTurns(call, nodes, func(result forward.Result) { d.turns <- result })
	}()
	return d
}

// isActing reports whether a node has begun an act for the user. It then has no review to ask for.
func (c *Call) isActing(node, act string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Member.State().Acts)), func(a model.Act) bool {
		return a.Act == act && a.Node == node && a.Actor.Kind == c.Actor.Kind && a.Actor.Name == c.Actor.Name
	})
}

// finishDetached answers the browser after turns that have ended within the request.
func (c *Call) finishDetached(d *detachedRun, run forward.Run, nodes []string) error {
	if d.results == nil {
		return errors.New("the form has failed on one of the nodes")
	}
	run.Results = d.results
	c.Review = d.call.Review
	return c.finishRun(run, nodes, d.local)
}

// follow keeps the stored run up to date until the last turn has ended. done has the results so far.
func (d *detachedRun) follow(runs *forward.Runs, id string, done []forward.Result, nodes []string) {
	for result := range d.turns {
		done = append(done, result)
		runs.Update(id, withPending(done, nodes))
	}

	// A review cannot be shown any more, so the form has to be sent again for it.
	rest := forward.Result{Outcome: forward.Unknown}
	if at := slices.IndexFunc(done, func(r forward.Result) bool { return r.Review != nil }); at >= 0 {
		rest = forward.Result{Outcome: forward.Skipped, Lines: []string{"There are further consequences on " + nodes[at] + ". Try again to review them."}}
		done = done[:at]
	} else if d.results != nil {
		done = d.results
	}

	for _, node := range nodes[len(done):] {
		rest.Node = node
		done = append(done, rest)
	}
	runs.Update(id, done)
}

// withPending adds the nodes whose turns have not ended to the results of the others.
func withPending(done []forward.Result, nodes []string) []forward.Result {
	results := slices.Clone(done)
	outcome := forward.Running
	for _, node := range nodes[len(done):] {
		results = append(results, forward.Result{Node: node, Outcome: outcome})
		outcome = forward.Queued
	}
	return results
}

// noResponse is the response of a call whose answer is collected, and never sent.
type noResponse struct{ header http.Header }

func (n noResponse) Header() http.Header       { return n.header }
func (noResponse) Write(b []byte) (int, error) { return len(b), nil }
func (noResponse) WriteHeader(int)             {}
