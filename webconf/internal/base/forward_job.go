// This file starts the job of a form for several nodes, and waits for it. The job works on a copy of the call, so it continues if the
// browser gives up the request.

package base

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/members/forward"
)

// longRun is how long a job may go without showing its progress, if no single node takes longer than BriefJob.
const longRun = 3 * BriefJob

// ResultsPath returns the address of the page on which the sender of a form follows its job.
func ResultsPath(id string) string { return "/results/" + id }

// A formTurns is a form that one node after the other carries out.
type formTurns struct {
	route Route
	nodes []string
	call  *Call // the copy
	local *Call // with which this node has handled its own turn; it collects the response instead of writing it to the browser
}

func (r Route) newTurns(c *Call, nodes []string) *formTurns {
	return &formTurns{route: r, nodes: nodes, call: c.copyForJob(), local: &Call{Answer: &forward.Answer{}}}
}

// AskInJob sends a request to one node after the other as a job, and returns its results. ask gets a copy of the call.
func (c *Call) AskInJob(act, object string, nodes []string, ask func(job *Call, node string) (forward.Answer, error)) []forward.Result {
	if len(nodes) == 0 {
		return nil
	}

	call := c.copyForJob()
	turn := func(ctx context.Context, node string) forward.Result {
		call.SetRequest(call.Request().WithContext(ctx))
		answer, err := ask(call, node)
		return forward.ResultOf(node, answer, err)
	}

	job := c.Member.Forward.Start(forward.Plan{Act: act, Object: object, Actor: c.Actor, Nodes: nodes, Turn: turn})
	c.ExtendDeadline(time.Duration(len(nodes)) * UploadTime)
	<-job.Finished

	results, _ := job.Results()
	return results
}

// copyForJob copies the call, because Echo reuses its context after the request.
func (c *Call) copyForJob() *Call {
	call := new(*c)
	call.Context = c.Echo().NewContext(c.Request(), noResponse{http.Header{}})
	call.SetPath(c.Path())
	call.SetParamNames(slices.Clone(c.ParamNames())...)
	call.SetParamValues(c.ParamValues()...)
	httpserve.View(call, c.Member, c.Actor)
	httpserve.Identify(call, c.Member, c.Actor)
	return call
}

func (t *formTurns) plan() forward.Plan {
	// In the form for a new slot, "code" is the code to set, and is not tried.
	sent := t.call.Request().PostForm
	triesCode := sent.Get("old") != "" || (sent.Get("code") != "" && t.route.Path != "/new-slot")

	return forward.Plan{Act: t.route.act, Object: t.object(), Actor: t.call.Actor, Nodes: t.nodes, TriesCode: triesCode,
		Turn: t.take, Trivial: isOnlyAnswered}
}

// object returns the slot that the form is about, as the audit log names it, or "".
func (t *formTurns) object() string {
	c := t.call
	label := cmp.Or(c.Param("label"), strings.TrimSpace(c.Request().PostForm.Get("label")))
	if digest := c.Param("digest"); digest != "" {
		staged, _ := c.Member.Sync.Get(digest) // each receiver says whether it has the package
		label = staged.Header.Slot
	}

	if model.CheckLabel(label) != nil {
		return ""
	}
	return "slot/" + label
}

// take carries out the form on one node.
func (t *formTurns) take(ctx context.Context, node string) forward.Result {
	c := t.call
	c.SetRequest(c.Request().WithContext(ctx))
	if c.Review.Further {
		c.Review.Nodes = t.nodes[slices.Index(t.nodes, node):]
	}

	answer, err := t.send(node)

	// A redirect means that the node has acted. Its review has covered all selected nodes, except for what only they know.
	if c.Review.Wanted && answer.Redirect != "" {
		c.Review.Wanted = false
		c.Review.Further = true
	}
	return forward.ResultOf(node, answer, err)
}

func (t *formTurns) send(node string) (forward.Answer, error) {
	if node != t.call.Member.Name() {
		return t.call.sendForm(node)
	}

	t.local = new(*t.call)
	t.local.Answer = &forward.Answer{}
	if err := t.route.handleReviewed(t.local); err != nil {
		ErrorPage(t.local, err)
	}
	return *t.local.Answer, nil
}

// isOnlyAnswered reports whether the nodes have done nothing but reject a form, or ask for its review.
func isOnlyAnswered(results []forward.Result) bool {
	_, wrong := forward.Rejection(results)
	return len(wrong) > 0 || asksBeforeActing(results)
}

// asksBeforeActing reports whether a node has asked for a review, and no other may have acted.
func asksBeforeActing(results []forward.Result) bool {
	return slices.ContainsFunc(results, hasReview) && !slices.ContainsFunc(results, mayHaveActed)
}

func hasReview(r forward.Result) bool { return r.Review != nil }

func mayHaveActed(r forward.Result) bool {
	return slices.Contains([]forward.Outcome{forward.Done, forward.Waiting, forward.Failed, forward.Unknown}, r.Outcome)
}

// await waits for the job of a form, and returns false if the browser is to follow it on its page instead. A script always waits.
func (r Route) await(c *Call, job *forward.Job) (ended bool) {
	began := time.Now()
	tick := time.NewTicker(BriefJob / 50)
	defer tick.Stop()

	for !ended {
		c.ExtendDeadline(UploadTime)
		select {
		case <-job.Finished:
			ended = true
		case <-c.Console.Running.Done():
			return false
		case <-tick.C:
		}

		// Until then, the answer may be a review, which a repeated form must get too.
		results, changed := job.Results()
		underWay := slices.ContainsFunc(results, mayHaveActed) || c.isActing(results, r.act)
		if underWay || c.Review.Seen != "" || (ended && !asksBeforeActing(results)) {
			c.StartedJob(ResultsPath(job.ID), job.Finished)
		}

		long := time.Since(changed) > BriefJob || time.Since(began) > longRun
		showsProgress := r.lengthy && len(results) > 1 && c.Review.Wanted
		if !ended && long && showsProgress && c.isActing(results, r.act) {
			return false
		}
	}
	return true
}

// isActing reports whether the node whose turn it is has begun an act for the user. It then has no review to ask for.
func (c *Call) isActing(results []forward.Result, act string) bool {
	at := slices.IndexFunc(results, func(r forward.Result) bool { return r.Outcome == forward.Running })
	return at >= 0 && slices.ContainsFunc(slices.Collect(maps.Values(c.Member.State().Acts)), func(a model.Act) bool {
		return a.Act == act && a.Node == results[at].Node && a.Actor.Kind == c.Actor.Kind && a.Actor.Name == c.Actor.Name
	})
}

// noResponse is the response of a call whose answer is collected, and never sent.
type noResponse struct{ header http.Header }

func (n noResponse) Header() http.Header       { return n.header }
func (noResponse) Write(b []byte) (int, error) { return len(b), nil }
func (noResponse) WriteHeader(int)             {}
