package webconf

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/peer/forward"
	"github.com/keyferry/keyferry/internal/status/words"
)

// Any form with consequences is answered with their review. Confirming that sends the form again.

// Kinds of consequences that the page of a form can show itself: those of a loss, or all.
var (
	lossKinds = []review.Kind{review.Keys, review.Final}
	allKinds  = []review.Kind{review.Access, review.Programs, review.Keys, review.Final}
)

// reviewedField has the ID of a pending form.
const reviewedField = "review_id"

// beginReview decides whether a request gets a review. A script that posts a form does not ask for HTML, and gets none.
func (c *call) beginReview() {
	if c.via != nil {
		c.review = c.via.Review
		return
	}
	c.review.Wanted = strings.Contains(c.Request().Header.Get("Accept"), "text/html")
}

// cancelsReview reports whether the request is the answer "Cancel" to a review.
func (c *call) cancelsReview() bool {
	return c.Request().PostForm.Has(reviewedField) && c.Request().PostForm.Has("cancel")
}

// cancelReview forgets the pending form with its codes, and leads back.
func (c *call) cancelReview() error {
	p, _ := c.srv.reviewed.take(c.actor.Name, c.Request().PostForm.Get(reviewedField), c.Request().URL.Path) // it may have expired
	return c.redirect(cmp.Or(p.back, "/"))
}

// resumeReviewed replaces the confirmation of a review by the form that waits for it.
func (c *call) resumeReviewed() error {
	r := c.Request()
	if id := r.PostForm.Get(reviewedField); id != "" {
		p, err := c.srv.reviewed.take(c.actor.Name, id, r.URL.Path)
		if err != nil {
			return err
		}
		if loss := r.PostForm.Get(api.LossParam); loss != "" {
			p.values.Set(api.LossParam, loss)
		}
		r.PostForm, c.files, c.review.Seen = p.values, p.files, p.digest
		maps.Copy(r.Form, p.values)
	}
	c.SetRequest(r.WithContext(cluster.AcceptLoss(r.Context(), r.PostForm.Get(api.LossParam))))
	return nil
}

// handleReviewed runs the handler of a route, which stops before an action with consequences that the user has not seen.
func (r route) handleReviewed(c *call) error {
	if c.review.Wanted && c.m != nil && c.actor.Kind != "" && r.readsForm() && !slices.Equal(r.confirmed, allKinds) {
		gate := review.Gate{Node: c.m.Name(), Others: c.review.Nodes, Peers: c.m.Peers, Log: c.m, Confirmed: r.confirmed, Seen: c.review.Seen}
		c.SetRequest(c.Request().WithContext(gate.Guard(c.Request().Context())))
	}
	return r.handle(c)
}

// needsReview reports whether a form was stopped for its consequences, or refused for a loss.
func needsReview(err error) bool {
	_, stopped := review.Of(err)
	return stopped || cluster.LossID(err) != ""
}

type reviewView struct {
	review.Review
	ID, Path, Back string
	Again          bool     // the user has confirmed other consequences
	Nodes          []string // that the form selects
	Results        string   // the page that says what other selected nodes have done
}

// Harms reports whether the action does more than give access.
func (v reviewView) Harms() bool { return v.Asks(review.Access) }

func (v reviewView) page() page {
	title := "Review the consequences"
	if action := PolicyWord(v.Action); action != words.ActWord(v.Action) { // those words say that it has happened
		title = "Review: " + action
	}
	return page{Name: "review", Title: title, Guide: "reviews", Data: v}
}

// askReview answers a form for which needsReview is true.
func (c *call) askReview(err error) error {
	r, stopped := review.Of(err)
	if !stopped {
		r = review.Review{Loss: cluster.LossID(err), Warning: words.Sentence(c.settle(err).Message)}
	}
	if len(c.review.Nodes) > 0 { // the node with the whole form asks
		c.answer.Status, c.answer.Review = http.StatusConflict, &r
		return nil
	}
	return c.showReview(reviewView{Review: r, Back: c.backFromReview()})
}

// backFromReview returns the nearest page above a form's address. If that is the form itself, it shows what was entered.
func (c *call) backFromReview() string {
	sent := c.Request().URL.EscapedPath()
	back := sent
	for back != "/" && c.srv.routeOf(http.MethodGet, back).handle == nil {
		back = path.Dir(back)
	}
	if back != sent || c.form == nil || c.via != nil {
		return back
	}
	return formAgain(c.srv.runs.Add(forward.Run{Account: c.actor.Name, Page: back, Form: c.form.Name, Values: c.form.Values}), []string{c.m.Name()})
}

// askReviewOn asks about the review that has stopped a run at a result. The form then goes only to the nodes from there on.
func (c *call) askReviewOn(run forward.Run, at int) error {
	v := reviewView{Review: *run.Results[at].Review, Nodes: c.review.Nodes}
	if !c.review.Wanted && at > 0 {
		v.Nodes, run.Results = v.Nodes[at:], run.Results[:at]
		c.Request().PostForm[onField], v.Results = v.Nodes, "/results/"+c.srv.runs.Add(run).ID
	}
	run.Results = nil
	v.Back = cmp.Or(formAgain(c.srv.runs.Add(run), v.Nodes), "/slots")
	return c.showReview(v)
}

func (c *call) showReview(v reviewView) error {
	r := c.Request()
	digest := v.Digest
	if v.Action == "" { // only the loss is new
		digest = c.review.Seen
	}
	v.Path, v.Again = r.URL.RequestURI(), c.review.Seen != "" && c.review.Seen != digest
	v.ID = c.srv.reviewed.put(c.actor.Name, pendingForm{path: r.URL.Path, back: v.Back, digest: digest, values: r.PostForm, files: c.files})
	return c.render(http.StatusConflict, v.page())
}
