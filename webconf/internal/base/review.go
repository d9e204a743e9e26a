package base

import (
	"cmp"
	"maps"
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/words"
)

// A review lists the consequences of an action, such as who gains access or which programs stop. A form with consequences is stopped before it
// changes anything, kept in memory (see review_pending.go), and answered with its review. When the user confirms, the kept form is handled
// again, together with the digest of the review that the user saw. A "loss" is a consequence that the cluster itself refuses, unless the
// request accepts it by its ID.

// ReviewedField has the ID of a pending form.
const ReviewedField = "review_id"

// fromField has the page to which "Cancel" leads, in a form whose address does not tell.
const fromField = "review_from"

// beginReview decides whether a request gets a review. A script that posts a form does not ask for HTML, and gets none.
func (c *Call) beginReview() {
	if c.Via != nil {
		c.Review = c.Via.Review
		return
	}
	c.Review.Wanted = strings.Contains(c.Request().Header.Get("Accept"), "text/html")
}

// cancelsReview reports whether the request is the answer "Cancel" to a review.
func (c *Call) cancelsReview() bool {
	return c.Request().PostForm.Has(ReviewedField) && c.Request().PostForm.Has("cancel")
}

// cancelReview forgets the pending form with its codes, and leads back.
func (c *Call) cancelReview() error {
	p, _ := c.Console.Reviews.take(c.Actor.Name, c.Request().PostForm.Get(ReviewedField), c.Request().URL.Path) // it may have expired
	return c.SeeOther(cmp.Or(p.back, "/"))
}

// resumeReviewed replaces the confirmation of a review by the form that waits for it.
func (c *Call) resumeReviewed() error {
	r := c.Request()
	if id := r.PostForm.Get(ReviewedField); id != "" {
		p, err := c.Console.Reviews.take(c.Actor.Name, id, r.URL.Path)
		if err != nil {
			return err
		}
		if loss := r.PostForm.Get(api.LossParam); loss != "" {
			p.Values.Set(api.LossParam, loss)
		}
		r.PostForm, c.Files, c.Review.Seen = p.Values, p.Files, p.digest
		maps.Copy(r.Form, p.Values)
	}

	c.asked = c.asked.AcceptLoss(r.PostForm.Get(api.LossParam))
	return nil
}

// handleReviewed runs the handler of a route, which stops before an action with consequences that the user has not seen.
func (r Route) handleReviewed(c *Call) error {
	// Only forms of logged-in users on a member of a cluster are reviewed.
	wanted := c.Review.Wanted || c.Review.Further
	if !wanted || c.Member == nil || c.Actor.Kind == "" || !r.ReadsForm() || r.exemption != "" {
		return r.Handle(c)
	}

	if r.prepares {
		c.Console.Reviews.prepare(c.Actor.Name, c.Review.Seen)
	}

	gate := review.Gate{Node: c.Member.Name(), Others: c.Review.Nodes, Peers: c.Member.Peers, Log: c.Member, Further: c.Review.Further,
		Seen: cmp.Or(c.Review.Seen, c.Console.Reviews.prepared(c.Actor.Name))}
	c.asked = gate.Guard(c.asked)
	return r.Handle(c)
}

// needsReview reports whether a form was stopped for its consequences, or refused for a loss.
func needsReview(err error) bool {
	_, stopped := review.Of(err)
	return stopped || model.LossID(err) != ""
}

// A ReviewView is the data of the page that asks to confirm consequences.
type ReviewView struct {
	review.Review
	ID, Path, Back string
	Again          bool     // the user has confirmed an earlier review, but the consequences have changed since
	Nodes          []string // the nodes that the form selects
	Results        string   // the page that says what other selected nodes have done
}

// Harms reports whether the action does more than give access.
func (v ReviewView) Harms() bool {
	return v.Warning != "" || v.Has(review.Programs, review.Keys, review.Final)
}

// Page returns the review as a page.
func (v ReviewView) Page() Page {
	title := "Review the consequences"
	// The audit log's wording says that the action has happened, so the title names the action only if it has another wording.
	if action := words.ReviewWord(v.Action, v.ByLink); action != words.ActWord(v.Action) {
		title = "Review: " + action
	}
	return Page{Name: "review", Title: title, Guide: "command-line#reviews-of-consequences", Data: v}
}

// askReview answers a form for which needsReview is true.
func (c *Call) askReview(err error) error {
	r, stopped := review.Of(err)
	if !stopped {
		r = review.Review{Loss: model.LossID(err), Warning: words.Sentence(c.Explain(err).Message)}
	}
	// The form is for selected nodes. Return the review in the answer, so that the node of the login asks once for all of them.
	if len(c.Review.Nodes) > 0 {
		c.Answer.Status = http.StatusConflict
		c.Answer.Review = &r
		return nil
	}
	return c.showReview(ReviewView{Review: r, Back: c.backFromReview()})
}

// backFromReview returns the address to which "Cancel" leads: the one that the form names, or else its page, which is then filled in
// with what was entered.
func (c *Call) backFromReview() string {
	if from := c.Request().PostForm.Get(fromField); from != "" {
		return LocalPath(from)
	}

	back := c.pageOfForm()
	if c.Form == nil || c.Via != nil {
		return back
	}

	run := forward.Run{Account: c.Actor.Name, Page: back, Form: c.Form.Name, Values: c.Form.Values, Cancelled: true}
	return FormAgain(c.Console.Runs.Add(run), []string{c.Member.Name()})
}

// askReviewOn shows the review that has stopped a form for selected nodes. at is the index of the result that has the review.
func (c *Call) askReviewOn(run forward.Run, at int) error {
	v := ReviewView{Review: *run.Results[at].Review, Nodes: c.Review.Nodes}
	// An earlier node has acted already, which has cleared Wanted. Keep the results so far, and confirm the form only for the remaining nodes.
	if !c.Review.Wanted && at > 0 {
		v.Nodes = v.Nodes[at:]
		run.Results = run.Results[:at]
		v.Results = ResultsPath(c.Console.Runs.Add(run).ID)
		c.Request().PostForm[OnField] = v.Nodes
	}
	run.Results = nil
	v.Back = cmp.Or(FormAgain(c.Console.Runs.Add(run), v.Nodes), "/slots")
	return c.showReview(v)
}

// showReview keeps the form of this request as the user's pending form, and shows the review.
func (c *Call) showReview(v ReviewView) error {
	r := c.Request()
	digest := v.Digest
	if v.Action == "" { // only a loss is to be accepted, so the review that the user has confirmed still counts
		digest = c.Review.Seen
	}
	v.Path = r.URL.RequestURI()
	v.Again = c.Review.Seen != "" && c.Review.Seen != digest
	v.ID = c.Console.Reviews.Put(c.Actor.Name, PendingForm{Path: r.URL.Path, back: v.Back, digest: digest, Values: r.PostForm, Files: c.Files})
	return c.ShowWithStatus(http.StatusConflict, v.Page())
}
