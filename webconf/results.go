package webconf

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/forward"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type resultsView struct {
	Run    forward.Run
	Rows   []resultRow
	Done   int
	Again  string // the form, with the remaining nodes
	Next   string // where the action leads
	Single bool   // it is about one page or form under /on/NODE/
}

// A resultRow is what became of a form on one node.
type resultRow struct {
	forward.Result
	Mark words.Mark
	Link crumb
}

func resultsOf(title string, v resultsView) page { return page{Name: "results", Title: title, Data: v} }

func resultsPage(c *call) error {
	run, ok := c.srv.runs.Get(c.actor.Name, c.Param("id"))
	if !ok {
		return httperr.NotFound("these results are no longer kept: the audit log shows what was done")
	}
	v := resultsView{Run: run}
	if nodes := run.Remaining(); len(nodes) > 0 {
		v.Again = formAgain(run, nodes)
	}
	path, _, _ := strings.Cut(run.Page, "?")
	for _, r := range run.Results {
		row := newResultRow(c.look(), r, cmp.Or(run.Page, "/"))
		if strings.HasPrefix(row.Link.Path, paths.On(r.Node, "/")) && !c.srv.routeOf(get, path).forwards() {
			row.Link = crumb{} // only this node shows that form
		}
		v.Rows = append(v.Rows, row)
		if r.Outcome == forward.Done {
			v.Done++
			v.Next = cmp.Or(v.Next, localPath(r.Next))
		}
	}
	return c.show(resultsOf(run.Title, v))
}

// newResultRow puts a result into words. page is the one that was asked for, or has the form.
func newResultRow(s *situation.Situation, r forward.Result, page string) resultRow {
	row := resultRow{Result: r}
	if r.Outcome == forward.Older { // it may not have that page
		page = "/"
	}
	switch address := s.State.Nodes[r.Node].WebURL; {
	case r.Node == s.Node:
	case r.Reached:
		row.Link = crumb{"Open the form on " + r.Node, paths.On(r.Node, page)}
	case address != "":
		row.Link = crumb{"Open " + r.Node + " at its own address", address + page}
	}
	say := func(text string) { row.Lines = append(slices.Clip(row.Lines), text) }
	switch r.Outcome {
	case forward.Done:
		row.Mark, row.Link = words.Mark{Tone: "ok", Icon: "ok", Word: "Done"}, crumb{}
	case forward.Waiting:
		row.Mark, row.Link = words.Mark{Tone: "warn", Icon: "wait", Word: "Waiting for approval"}, crumb{"Show request", paths.Approval(r.Next)}
	case forward.Refused:
		row.Mark = words.Mark{Tone: "bad", Icon: "none", Word: "Refused"}
	case forward.Failed:
		row.Mark = words.Mark{Tone: "bad", Icon: "bad", Word: "Failed"}
	case forward.Offline:
		row.Mark = words.Mark{Tone: "warn", Icon: "warn", Word: "Offline"}
		say("Node " + r.Node + " does not answer " + s.Node + ", so nothing was done there.")
	case forward.Older:
		row.Mark = words.Mark{Tone: "warn", Icon: "warn", Word: "Older version"}
		say("Node " + r.Node + " runs an older version that cannot be used through another node, so nothing was done there.")
	case forward.Skipped:
		row.Mark, row.Link = words.Mark{Tone: "mute", Icon: "info", Word: "Not tried"}, crumb{}
		say("Another token has refused the code, or may have, so it was not tried here.")
	case forward.Unknown:
		row.Mark, row.Link = words.Mark{Tone: "warn", Icon: "alert", Word: "Outcome unknown"}, crumb{"Open audit log", "/audit"}
		say("It is not known whether " + r.Node + " has carried out the action. Check before you repeat it.")
	}
	return row
}
