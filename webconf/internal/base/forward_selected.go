package base

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
)

// Some forms let the user select the nodes on which they act. Such a form starts a job on the node of the login, which sends it to one
// selected node after the other. The form with its results is a "run" (forward.Run). Runs are kept in memory, for the page of results and to
// fill in the form again.

// againParam names the run whose values and errors a form shows.
const againParam = "again"

// run runs the handler of a route: here, or on each node that its form selects.
func (r Route) run(c *Call) error {
	if !r.Selects() {
		return r.handleReviewed(c)
	}

	sent := c.Request().PostForm
	here := c.Member.Name()
	nodes := slices.Compact(slices.Sorted(slices.Values(sent[OnField])))
	// The form is an ordinary one for this node if it offered no selection, or if only this node is selected.
	if (len(nodes) == 0 && !sent.Has(OnFormField)) || slices.Equal(nodes, []string{here}) {
		return r.handleReviewed(c)
	}
	if c.Via != nil { // otherwise a page of another node, which may be compromised, could act on further nodes
		return httperr.Invalid("a form under %s acts only on that node: to select nodes, open its page from the menu", paths.On(here, "/"))
	}

	for _, node := range nodes {
		if _, member := c.Member.State().Nodes[node]; !member {
			return httperr.Invalid("nothing was done, because there is no node %q in this cluster", Clipped(node, 60))
		}
	}

	return r.runOn(c, guess.HereFirst(nodes, here))
}

// runOn starts the job of a form, and answers the browser.
func (r Route) runOn(c *Call, nodes []string) error {
	run := r.selection.newRun(c)
	c.Review.Nodes = nodes
	turns := r.newTurns(c, nodes)
	if len(nodes) == 0 {
		return c.showOutcome(run, nodes, turns.local)
	}

	job := c.Member.Forward.Start(turns.plan())
	c.Console.Runs.Follow(run, job)
	if !r.await(c, job) {
		c.StartedJob(ResultsPath(job.ID), job.Finished)
		return c.SeeOther(ResultsPath(job.ID))
	}

	run.ID = job.ID
	run.Results, run.Time = job.Results()
	c.Review = turns.call.Review
	return c.finishRun(run, nodes, turns.local)
}

// finishRun answers the browser after the last turn: with a review that a node has asked for, or with the outcome.
func (c *Call) finishRun(run forward.Run, nodes []string, local *Call) error {
	c.ExtendDeadline(UploadTime)
	c.Review.Nodes = nodes
	if at := slices.IndexFunc(run.Results, hasReview); at >= 0 {
		return c.askReviewOn(run, at)
	}
	return c.showOutcome(run, nodes, local)
}

// showOutcome answers the browser after a run: with the rejected form, the next page, or the page of results. local is the call with
// which this node has handled its own turn.
func (c *Call) showOutcome(run forward.Run, nodes []string, local *Call) error {
	form, wrong := forward.Rejection(run.Results)
	if len(nodes) == 0 {
		wrong = []forward.FieldError{{Field: OnField, Text: noneSelected}}
	}

	switch {
	case len(wrong) > 0 && local.Answer.Page != nil: // the form was rejected, and this node's handler has built its page
		local.Collected.Form.setErrors(wrong)
		return c.ShowWithStatus(local.Answer.Status, local.Collected)
	case len(wrong) > 0 && run.Page != "": // the form was rejected, and its page must be loaded again
		run.Form = cmp.Or(form, run.Form)
		run.Errors = wrong
		return c.SeeOther(FormAgain(c.Console.Runs.Add(run), nodes))
	case len(nodes) == 0:
		return httperr.Invalid("select at least one node")
	case !slices.ContainsFunc(run.Results, func(r forward.Result) bool { return r.Outcome != forward.Done }): // it has succeeded on all nodes
		c.warnOf(run.Results)
		return c.Done(LocalPath(run.Results[0].Next), forward.Summary(run.Results))
	}

	return c.SeeOther(ResultsPath(run.ID))
}

// warnOf passes the warnings of nodes on to the next page. One that several nodes have is shown once.
func (c *Call) warnOf(results []forward.Result) {
	var texts []string
	nodes := map[string][]string{}
	for _, r := range results {
		for _, text := range r.Warnings {
			if nodes[text] == nil {
				texts = append(texts, text)
			}
			nodes[text] = append(nodes[text], r.Node)
		}
	}

	for _, text := range texts {
		c.Warn(strings.Join(slices.Compact(nodes[text]), ", ") + ": " + text)
	}
}

// newRun returns a run for the form of this request, without results. It keeps only the fields that the route declares as not secret.
func (kind selectableForm) newRun(c *Call) forward.Run {
	sent := c.Request().PostForm
	run := forward.Run{Account: c.Actor.Name, Form: sent.Get(OnFormField), Values: url.Values{}, OfSlot: c.Param("label")+sent.Get("label") != "",
		Title: strings.TrimSpace(kind.title + " " + Clipped(cmp.Or(c.Param("label"), c.Param("name"), sent.Get("label")), 60))}
	if page := sent.Get(OnPageField); page == LocalPath(page) {
		run.Page = page
	}
	for _, field := range kind.plain {
		run.Values[field] = sent[field]
	}
	return run
}

// FormAgain returns the address of the form of a run, with nodes selected.
func FormAgain(run forward.Run, nodes []string) string {
	u, err := url.Parse(run.Page)
	if err != nil || run.Page == "" {
		return ""
	}
	query := u.Query()
	query.Set(againParam, run.ID)
	query[OnField] = nodes
	if len(nodes) == 0 {
		query.Set(OnField, "")
	}
	u.RawQuery = query.Encode()
	return u.String()
}

// ResumedRun returns the run that the address of this page names.
func (c *Call) ResumedRun() (forward.Run, bool) {
	if c.Request().Method != http.MethodGet || c.Via != nil {
		return forward.Run{}, false
	}
	return c.Console.Runs.Get(c.Actor.Name, c.QueryParam(againParam))
}

// CancelledOr returns the form with a name whose review the user has just cancelled, or else f. It is for pages that compute their
// choices from a form, for which refill comes too late.
func (c *Call) CancelledOr(name string, f *Form) *Form {
	run, ok := c.ResumedRun()
	if !ok || !run.Cancelled || run.Form != name {
		return f
	}

	entered := NewForm(name, nil)
	maps.Copy(entered.Values, run.Values)
	return entered
}

// refill fills in the form of a page as it was sent for a run.
func (c *Call) refill(p *Page) {
	run, ok := c.ResumedRun()
	if !ok {
		return
	}

	other := p.Form != nil && p.Form.Name != run.Form
	if run.Cancelled && other { // that one keeps its proposals
		return
	}

	if p.Form.Of(run.Form) == nil {
		p.Form = NewForm(run.Form, nil)
	}
	for field, values := range run.Values {
		p.Form.Values[field] = values
	}
	p.Form.Status = http.StatusUnprocessableEntity
	p.Form.setErrors(run.Errors)
}

func (f *Form) setErrors(list []forward.FieldError) {
	f.Errors = nil
	for _, e := range list {
		f.Errors = append(f.Errors, FieldError(e))
	}
}
