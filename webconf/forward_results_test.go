package webconf

import (
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/forwardpages"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// oneLoginPages are the results of a form with each outcome, and the form of an approved request.
func oneLoginPages(v *situation.Situation, text string) []base.Page {
	all := forwardpages.ResultsView{Run: forward.Run{Time: v.Now}, Done: 1, Unchanged: 1, Asked: true, Approved: "/new-slot", Again: "/new-slot"}
	for _, o := range []forward.Outcome{
		forward.Done, forward.Unchanged, forward.Waiting, forward.Refused, forward.Failed, forward.Offline, forward.Skipped, forward.Unknown,
	} {
		all.Rows = append(all.Rows, forwardpages.NewResultRow(v,
			forward.Result{Node: "node2", Outcome: o, Lines: []string{text}, Warnings: []string{text}, Next: "1"}, "/"))
	}

	running := forwardpages.ResultsView{Done: 1}
	for _, o := range []forward.Outcome{forward.Done, forward.Running, forward.Queued} {
		r := forward.Result{Node: "node2", Outcome: o}
		running.Run.Results = append(running.Run.Results, r)
		running.Rows = append(running.Rows, forwardpages.NewResultRow(v, r, "/"))
	}
	return []base.Page{
		forwardpages.ResultsOf("Create slot "+text, running),
		forwardpages.ResultsOf("Create slot "+text, all), forwardpages.ResultsOf("Offline", forwardpages.ResultsView{Rows: all.Rows[4:5], Single: true}),
		{Name: "repeat", Title: "Create slot", Data: peoplepages.RequestView{Send: "/new-slot", Fields: []base.Given{{Name: "label", Value: text}}}},
	}
}
