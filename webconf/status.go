package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/auditlog"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type statusView struct {
	Problems []situation.Problem
	Active   int // slots of this node
	Slots    int
	Keys     coverage.Summary
	Answers  int
	Nodes    int
	Recent   []auditRow
	Forecast coverage.Forecast
	Votes    coverage.Votes
	Single   bool             // there is one node only, so nothing is redundant
	NoSlots  bool             // in the whole cluster
	Waiting  int              // requests for approval
	Approved []approvals.View // of the person who looks: to be done now
}

const recentRows = 6

func statusPage(c *call) error {
	v := c.look()
	s := newStatusView(v)
	for _, a := range c.m.Approvals.List(c.actor) {
		switch {
		case a.Ready() && a.Mine:
			s.Approved = append(s.Approved, a)
		case a.State == cluster.ApprovalWaiting && !a.Ready() && a.Stalled == "":
			s.Waiting++
		}
	}
	return c.show(page{Name: "status", Title: "Status of " + v.Node, Nav: "/", Live: true, Data: s})
}

func newStatusView(v *situation.Situation) statusView {
	rows, _ := auditRowsOf(v.State, auditlog.Filter{}, 0, recentRows)
	return statusView{
		Problems: v.Problems(), Active: v.Active(), Slots: len(v.Slots), Keys: v.Summary, Answers: len(v.Names()) - len(v.Silent()),
		Nodes: len(v.State.Nodes), Recent: rows, Forecast: v.Forecasts()[0], Votes: v.Votes(), Single: len(v.State.Nodes) == 1, NoSlots: len(v.State.Slots) == 0,
	}
}

// State is the node's state in one word, for the head of the page.
func (s statusView) State() words.Mark {
	switch {
	case len(s.Problems) == 0:
		return words.Mark{Tone: "ok", Icon: "ok", Word: "All is well"}
	case s.Problems[0].Severity == situation.Bad:
		return words.Mark{Tone: "bad", Icon: "alert", Word: "Needs attention now"}
	case s.Problems[0].Severity == situation.Info:
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Nothing is wrong"}
	}
	return words.Mark{Tone: "warn", Icon: "warn", Word: "Needs attention"}
}
