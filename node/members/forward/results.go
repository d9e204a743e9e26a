package forward

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A user can send one form to several nodes. This file classifies the answer of each node, and keeps the results for the page that shows
// them.

// An Outcome is the result of a form on one node.
type Outcome string

// Outcomes. Nothing was done after Unchanged, Refused, Offline and Skipped.
const (
	Done      Outcome = "done"
	Unchanged Outcome = "unchanged" // the node was already in the requested state
	Waiting   Outcome = "waiting"   // for approval
	Refused   Outcome = "refused"
	Failed    Outcome = "failed"
	Offline   Outcome = "offline"
	Skipped   Outcome = "skipped" // after another node's token has refused the code, or may have
	Unknown   Outcome = "unknown"

	// Only in a run that has not ended.
	Running Outcome = "running"
	Queued  Outcome = "queued"
)

// A Result is an Outcome with what the node has said about it.
type Result struct {
	Node     string
	Outcome  Outcome
	Reached  bool     // the console of the node has answered
	Lines    []string // notes, or reasons
	Warnings []string
	Next     string         // for Done, the page to which the node has led; for Waiting, the ID of the request
	Review   *review.Review // that the node asks for

	Halts string // why the remaining nodes are not tried, as after a wrong code; empty if they are

	Status int             // of the answer to a call of the API
	JSON   json.RawMessage // its body

	form   string
	errors []FieldError // if the node has shown the form again
}

// maxLines limits the lines that are kept of each kind of text from a node.
const maxLines = 10

// Lines returns texts of another node, limited in number and length.
func Lines(texts []string) []string {
	var lines []string
	for _, text := range texts[:min(len(texts), maxLines)] {
		if runes := []rune(text); len(runes) > 2000 {
			text = string(runes[:2000]) + "…"
		}
		lines = append(lines, text)
	}
	return lines
}

// ResultOf classifies a node's answer to a form, or the error of Send. The outcome is Done only if the node says so.
func ResultOf(node string, a Answer, err error) Result {
	r := Result{Node: node, Outcome: Unknown, Reached: err == nil, Warnings: Lines(a.Warnings)}
	if a.WrongCode {
		r.Halts = guess.NotTried
	}

	switch {
	case errors.Is(err, ErrOffline):
		r.Outcome = Offline
	case acts.IsRefusal(err):
		r.Outcome = Refused
		r.Lines = []string{err.Error()}
	case err != nil:
	case a.Approval != "":
		r.Outcome = Waiting
		r.Next = acts.Line(a.Approval)
	case a.Review != nil:
		r.Outcome = Refused
		r.Review = a.Review
	case a.Unchanged != "":
		r.Outcome = Unchanged
		r.Lines = Lines([]string{a.Unchanged})
	case a.Redirect != "":
		r.Outcome = Done
		r.Next = acts.Line(a.Redirect)
		r.Lines = Lines(a.Notes)
	case a.Status >= http.StatusBadRequest:
		r.classifyError(a)
	}

	return r
}

func (r *Result) classifyError(a Answer) {
	if a.Page == nil {
		r.Lines = Lines([]string{a.Error})
	} else {
		r.form = acts.Line(a.Page.Form)
		for _, e := range a.Page.Errors[:min(len(a.Page.Errors), maxLines)] {
			e = FieldError{acts.Line(e.Field), Lines([]string{e.Text})[0]}
			r.errors = append(r.errors, e)
			r.Lines = append(r.Lines, e.Text)
		}
	}

	switch {
	case a.Uncertain:
		r.errors = nil // the form must not come back as if nothing had happened
	case a.Status < http.StatusInternalServerError || a.WrongCode:
		r.Outcome = Refused
	default:
		r.Outcome = Failed
	}
}

// Rejection returns the name of the form and its errors, if every node that tried the form has sent it back with errors. An error begins
// with the name of its node, unless several nodes tried the form and all of them found that error.
func Rejection(results []Result) (form string, list []FieldError) {
	tried := slices.DeleteFunc(slices.Clone(results), func(r Result) bool {
		return slices.Contains([]Outcome{Unchanged, Offline, Skipped}, r.Outcome)
	})

	for _, r := range tried {
		if len(r.errors) == 0 {
			return "", nil
		}
		form = cmp.Or(form, r.form)
		for _, e := range r.errors {
			if len(tried) == 1 || slices.ContainsFunc(tried, func(other Result) bool { return !slices.Contains(other.errors, e) }) {
				e.Text = r.Node + ": " + e.Text
			}
			if !slices.Contains(list, e) {
				list = append(list, e)
			}
		}
	}

	if slices.ContainsFunc(results, func(r Result) bool { return r.Outcome == Skipped }) {
		list = append(list, FieldError{Text: "The authentication code was not tried on the other nodes, so that their tokens count no failed attempt."})
	}
	return form, list
}

// A Run is a form for selected nodes, with its results. It has no secret.
type Run struct {
	ID      string
	Account string
	Title   string
	Time    time.Time
	OfSlot  bool // the form is about a slot, so it may ask for authentication codes

	Page    string     // that has the form
	Form    string     // its name
	Values  url.Values // to fill in again; a field without values was left empty
	Errors  []FieldError
	Results []Result

	Cancelled bool // the user has cancelled its review, so it has no results

	job *Job // that has the current results; may be nil
}

// Ended reports whether all nodes have had their turn.
func (r Run) Ended() bool {
	return !slices.ContainsFunc(r.Results, func(result Result) bool { return result.Outcome == Running || result.Outcome == Queued })
}

// Remaining returns the nodes on which the form can be sent again. Where the outcome is unknown, the user should check first.
func (r Run) Remaining() []string {
	var nodes []string
	for _, result := range r.Results {
		if result.Outcome != Done && result.Outcome != Unchanged && result.Outcome != Unknown {
			nodes = append(nodes, result.Node)
		}
	}
	return nodes
}

const maxRuns = 100

// Runs keeps the latest runs in memory. The zero value is ready to use.
type Runs struct {
	mu   sync.Mutex
	list []Run
}

// Add keeps a run, and returns it with its ID and time.
func (k *Runs) Add(r Run) Run {
	r.ID = rand.Text()
	r.Time = time.Now()
	k.keep(r)
	return r
}

// Follow keeps a run under the ID of its job, whose current results it then has.
func (k *Runs) Follow(r Run, job *Job) {
	r.ID = job.ID
	r.job = job
	k.keep(r)
}

func (k *Runs) keep(r Run) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.list = append(slices.Delete(k.list, 0, max(0, len(k.list)+1-maxRuns)), r)
}

// Get returns a run to the account that made it.
func (k *Runs) Get(account, id string) (Run, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range k.list {
		if r.ID != id || r.Account != account {
			continue
		}
		if r.job != nil {
			r.Results, r.Time = r.job.Results()
		}
		return r, true
	}
	return Run{}, false
}
