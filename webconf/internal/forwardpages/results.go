package forwardpages

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A ResultsView is the data of the page with the results of a form on other nodes.
type ResultsView struct {
	Run       forward.Run
	Rows      []resultRow
	Done      int
	Unchanged int
	Asked     bool   // some requests wait for approval, or have it
	Approved  string // the address of the form, with the nodes selected whose requests are approved
	Again     string // the address of the form, with the nodes selected on which it can be tried again
	Next      string // where the action leads
	Single    bool   // it is about one page or form under /on/NODE/
}

// A resultRow is the result of a form on one node.
type resultRow struct {
	forward.Result
	Mark words.Mark
	Link base.Crumb
}

// ResultsOf returns the page with the results of a form on other nodes.
func ResultsOf(title string, v ResultsView) base.Page {
	return base.Page{Name: "results", Title: title, Data: v}
}

func resultsPage(c *base.Call) error {
	run, ok := c.Console.Runs.Get(c.Actor.Name, c.Param("id"))
	if !ok {
		return toJob(c)
	}

	v := ResultsView{Run: run}
	var approved []string
	remaining := run.Remaining()
	path, _, _ := strings.Cut(run.Page, "?")
	for _, r := range run.Results {
		row := NewResultRow(c.Glance(), r, cmp.Or(run.Page, "/"))
		// Drop a link to the form on another node if the form's page is not forwardable.
		if strings.HasPrefix(row.Link.Path, paths.On(r.Node, "/")) && !c.Console.RouteOf(http.MethodGet, path).Forwards() {
			row.Link = base.Crumb{} // only this node shows that form
		}

		switch r.Outcome {
		case forward.Done:
			v.Done++
			v.Next = cmp.Or(v.Next, base.LocalPath(r.Next))
		case forward.Unchanged:
			v.Unchanged++
		case forward.Waiting:
			a, err := c.Member.Approvals.Get(c.Actor, r.Next)
			if err != nil {
				row.Mark = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Request not found"}
				row.Lines = []string{words.Sentence(err.Error())}
				break
			}

			open := row.follow(a)
			if a.Ready() {
				approved = append(approved, r.Node)
			}

			v.Asked = v.Asked || open
			if open || a.State == model.ApprovalUsed {
				remaining = slices.DeleteFunc(remaining, func(node string) bool { return node == r.Node })
			}
		}

		v.Rows = append(v.Rows, row)
	}

	if len(approved) > 0 {
		v.Approved = base.FormAgain(run, approved)
	}
	if len(remaining) > 0 && run.Ended() {
		v.Again = base.FormAgain(run, remaining)
	}

	p := ResultsOf(run.Title, v)
	p.Live = v.Asked || !run.Ended()
	if !run.Ended() {
		p.Refresh = 3
	}
	return c.Show(p)
}

// toJob leads from results that are no longer in memory to what the node has stored of their job.
func toJob(c *base.Call) error {
	job, err := c.AwaitJob(c.Param("id"), 0)
	if err != nil || job.Actor != c.Actor {
		return httperr.NotFound("these results are no longer kept: the audit log shows what was done")
	}
	return c.SeeOther(paths.Job(job.ID))
}

// follow shows the current state of the request that a node has made, and reports whether that request can still be used.
func (row *resultRow) follow(a approvals.View) (open bool) {
	switch {
	case a.Ready():
		row.Mark = base.ApprovalMark(a)
		row.Lines = []string{"Send the form again to run it."}
		return true
	case a.State == model.ApprovalWaiting && a.Stalled == "":
		return true
	case a.State == model.ApprovalUsed: // an approval is used up when the action begins, so the action may still have failed
		row.Mark = words.Mark{Tone: words.Mute, Icon: "info", Word: "Approved and run"}
		row.Lines = []string{"The audit log shows the outcome."}
	default:
		row.Mark = base.ApprovalMark(a)
		row.Lines = []string{words.Sentence(cmp.Or(a.Stalled, "nothing was done there"))}
	}

	return false
}

// OutcomeMark shows the outcome of an action on one node.
func OutcomeMark(o forward.Outcome) words.Mark { return outcomeMarks[o] }

var outcomeMarks = map[forward.Outcome]words.Mark{
	forward.Done:      {Tone: words.OK, Icon: "ok", Word: "Done"},
	forward.Unchanged: {Tone: words.Mute, Icon: "info", Word: "No change needed"},
	forward.Waiting:   {Tone: words.Warn, Icon: "wait", Word: "Waiting for approval"},
	forward.Refused:   {Tone: words.Bad, Icon: "none", Word: "Refused"},
	forward.Failed:    {Tone: words.Bad, Icon: "bad", Word: "Failed"},
	forward.Offline:   {Tone: words.Warn, Icon: "warn", Word: "Offline"},
	forward.Skipped:   {Tone: words.Mute, Icon: "info", Word: "Not tried"},
	forward.Running:   {Tone: words.Mute, Icon: "wait", Word: "In progress"},
	forward.Queued:    {Tone: words.Mute, Icon: "info", Word: "Not started yet"},
	forward.Unknown:   {Tone: words.Warn, Icon: "alert", Word: "Outcome unknown"},
}

// NewResultRow puts a result into words. page is the one that was asked for, or has the form.
func NewResultRow(s *situation.Situation, r forward.Result, page string) resultRow {
	row := resultRow{Result: r, Mark: OutcomeMark(r.Outcome)}
	switch address := s.State.Nodes[r.Node].WebURL; {
	case r.Node == s.Node:
	case r.Reached:
		row.Link = base.Crumb{Text: "Open the form on " + r.Node, Path: paths.On(r.Node, page)}
	case address != "":
		row.Link = base.Crumb{Text: "Open " + r.Node + " at its own address", Path: address + page}
	}

	say := func(text string) { row.Lines = append(slices.Clip(row.Lines), text) }
	switch r.Outcome {
	case forward.Done, forward.Unchanged, forward.Skipped, forward.Queued:
		row.Link = base.Crumb{}
	case forward.Waiting:
		row.Link = base.Crumb{Text: "Show request", Path: paths.Approval(r.Next)}
	case forward.Offline:
		say("Node " + r.Node + " does not answer " + s.Node + ", so nothing was done there.")
	case forward.Running:
		row.Link = base.Crumb{Text: "Show the steps on " + r.Node, Path: base.PathOn(s.Node, r.Node, "/jobs")}
	case forward.Unknown:
		row.Link = base.Crumb{Text: "Open audit log", Path: "/audit"}
		say("It is not known whether " + r.Node + " has carried out the action. Check before you repeat it.")
	}

	return row
}
