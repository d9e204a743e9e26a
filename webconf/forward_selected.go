package webconf

import (
	"cmp"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/sys/guess"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/webconf/paths"
)

// againParam names the run whose values and errors a form shows.
const againParam = "again"

// run runs the handler of a route: here, or on each node that its form selects.
func (r route) run(c *call) error {
	if !r.selects() {
		return r.handleReviewed(c)
	}
	sent, here := c.Request().PostForm, c.m.Name()
	nodes := slices.Compact(slices.Sorted(slices.Values(sent[onField])))
	if len(nodes) == 0 && !sent.Has(onFormField) || slices.Equal(nodes, []string{here}) {
		return r.handleReviewed(c)
	}
	if c.via != nil { // otherwise that node could make a form on its page act on other nodes
		return httperr.Invalid("a form under %s acts only on that node: to select nodes, open its page from the menu", paths.On(here, "/"))
	}
	for _, node := range nodes {
		if _, member := c.m.State().Nodes[node]; !member {
			return httperr.Invalid("nothing was done, because there is no node %q in this cluster", clipped(node, 60))
		}
	}
	nodes = guess.HereFirst(nodes, here)
	if r.ask != nil {
		if asked, err := r.ask(c, nodes); asked {
			return err
		}
	}
	run := r.selection.newRun(c)
	c.review.Nodes = nodes
	local := *c
	local.answer = &forward.Answer{}
	triesCode := sent.Get("old") != "" || sent.Get("code") != "" && r.path != "/new-slot" // a new slot sets the code
	run.Results = forward.Each(nodes, triesCode, func(node string) (a forward.Answer, _ error) {
		defer func() { c.review.Wanted = c.review.Wanted && a.Redirect == "" }() // the first node that acts has reviewed for all
		c.patience(uploadTime)
		if node != here {
			return c.sendForm(node)
		}
		if err := r.handleReviewed(&local); err != nil {
			errorPage(&local, err)
		}
		return *local.answer, nil
	})
	c.patience(uploadTime)
	if at := slices.IndexFunc(run.Results, func(r forward.Result) bool { return r.Review != nil }); at >= 0 {
		return c.askReviewOn(run, at)
	}
	form, wrong := forward.Rejection(run.Results)
	if len(nodes) == 0 {
		wrong = []forward.FieldError{{Field: onField, Text: noneSelected}}
	}
	switch {
	case len(wrong) > 0 && local.answer.Page != nil:
		local.collected.Form.setErrors(wrong)
		return c.render(local.answer.Status, local.collected)
	case len(wrong) > 0 && run.Page != "":
		run.Form, run.Errors = cmp.Or(form, run.Form), wrong
		return c.redirect(formAgain(c.srv.runs.Add(run), nodes))
	case len(nodes) == 0:
		return httperr.Invalid("select at least one node")
	case !slices.ContainsFunc(run.Results, func(r forward.Result) bool { return r.Outcome != forward.Done }):
		for _, r := range run.Results {
			for _, warning := range r.Warnings {
				c.warn(r.Node + ": " + warning)
			}
		}
		return c.done(localPath(run.Results[0].Next), forward.Summary(run.Results))
	}
	return c.redirect("/results/" + c.srv.runs.Add(run).ID)
}

func (kind selectableForm) newRun(c *call) forward.Run {
	sent := c.Request().PostForm
	run := forward.Run{Account: c.actor.Name, Form: sent.Get(onFormField), Values: url.Values{}, OfSlot: c.Param("label")+sent.Get("label") != "",
		Title: strings.TrimSpace(kind.title + " " + clipped(cmp.Or(c.Param("label"), c.Param("name"), sent.Get("label")), 60))}
	if page := sent.Get(onPageField); page == localPath(page) {
		run.Page = page
	}
	for _, field := range kind.plain {
		run.Values[field] = sent[field]
	}
	return run
}

// sendForm sends the form of this request to another node, as a form without a selection.
func (c *call) sendForm(node string) (forward.Answer, error) {
	return c.askNode(node, c.requestFor(c.Request().URL.RequestURI()), strings.NewReader(withoutSelection(c.Request().PostForm).Encode()))
}

// askNode is forward for a request that is not answered with a file.
func (c *call) askNode(node string, q forward.Request, body io.Reader) (forward.Answer, error) {
	answer, file, err := c.forward(node, q, body)
	if file != nil {
		file.Close()
	}
	return answer, err
}

// formAgain returns the address of the form of a run, with nodes selected.
func formAgain(run forward.Run, nodes []string) string {
	u, err := url.Parse(run.Page)
	if err != nil || run.Page == "" {
		return ""
	}
	query := u.Query()
	query.Set(againParam, run.ID)
	if query[onField] = nodes; len(nodes) == 0 {
		query.Set(onField, "")
	}
	u.RawQuery = query.Encode()
	return u.String()
}

// resumedRun returns the run that the address of this page names.
func (c *call) resumedRun() (forward.Run, bool) {
	if c.Request().Method != http.MethodGet || c.via != nil {
		return forward.Run{}, false
	}
	return c.srv.runs.Get(c.actor.Name, c.QueryParam(againParam))
}

// refill fills in the form of a page as it was sent for a run.
func (c *call) refill(p *page) {
	run, ok := c.resumedRun()
	if !ok {
		return
	}
	if p.Form.Of(run.Form) == nil {
		p.Form = newForm(run.Form, nil)
	}
	for field, values := range run.Values {
		p.Form.Values[field] = values
	}
	p.Form.status = http.StatusUnprocessableEntity
	p.Form.setErrors(run.Errors)
}

func (f *form) setErrors(list []forward.FieldError) {
	f.Errors = nil
	for _, e := range list {
		f.Errors = append(f.Errors, fieldError(e))
	}
}
