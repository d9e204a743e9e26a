package webconf

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/webconf/paths"
)

// approvalsView is everything that waits for people.
type approvalsView struct {
	Mine, Others []waitRow // for the person who looks, and the rest
	Keys         []waitingKeys
	Past         listing.List[approvals.View]
	Tight        []approvals.PolicyView // policies with nobody to spare
}

// A waitRow is a request or, without one, another thing that waits.
type waitRow struct {
	Request *approvals.View
	overview.Wait
}

// A waitList is one table of the page, with the id of its heading.
type waitList struct {
	ID   string
	List []waitRow
}

func newWaitList(id string, list []waitRow) waitList { return waitList{id, list} }

const pastRequests = 20 // on one page

func approvalsPage(c *call) error { return showApprovals(c, nil) }

func showApprovals(c *call, f *form) error {
	r, err := c.listing(paths.Approvals)
	if err != nil {
		return err
	}
	v := newApprovalsView(r, c.m.Approvals.List(c.actor), overview.Waits(c.look(), c.actor), approvals.AllPolicies(c.m.State()))
	v.Keys = allWaitingKeys(c.look().Waiting, f, c.may)
	return c.show(page{Name: "approvals", Title: "Approvals", Nav: paths.Approvals, Live: true, Form: f, Data: v})
}

func newApprovalsView(r listing.Request, requests []approvals.View, waits []overview.Wait, policies []approvals.PolicyView) approvalsView {
	v := approvalsView{Tight: slices.DeleteFunc(slices.Clone(policies), func(p approvals.PolicyView) bool { return p.Spare() > 0 })}
	add := func(row waitRow, mine bool) {
		if mine {
			v.Mine = append(v.Mine, row)
		} else {
			v.Others = append(v.Others, row)
		}
	}
	var past []approvals.View
	for _, a := range requests {
		if a.State == cluster.ApprovalWaiting {
			add(waitRow{Request: &a}, a.Mine && a.Ready() || a.MayDecide && !a.Voted && !a.Ready())
		} else {
			past = append(past, a)
		}
	}
	for _, w := range waits {
		add(waitRow{Wait: w}, w.Mine)
	}
	slices.SortStableFunc(past, func(a, b approvals.View) int { return byEnd(b, a) })
	v.Past = listing.New(r, past, pastRequests, pastColumns...)
	return v
}

func byEnd(a, b approvals.View) int {
	return cmp.Or(a.Ended, a.Expires).Compare(cmp.Or(b.Ended, b.Expires))
}

var pastColumns = []listing.Column[approvals.View]{
	{Title: "Action", Key: "action", Compare: func(a, b approvals.View) int { return cmp.Compare(PolicyWord(a.Act), PolicyWord(b.Act)) }},
	{Title: "Object", Key: "object", Compare: func(a, b approvals.View) int { return cmp.Compare(objectName(a.Object), objectName(b.Object)) }},
	{Title: "Requested by", Class: "extra", Key: "by", Compare: func(a, b approvals.View) int { return cmp.Compare(a.Asker.Name, b.Asker.Name) }},
	{Title: "Result", Key: "result", Compare: func(a, b approvals.View) int { return cmp.Compare(approvalMark(a).Word, approvalMark(b).Word) }},
	{Title: "Closed", Class: "extra", Key: "closed", Compare: byEnd},
}

// approvalMark is how far a request has come.
func approvalMark(a approvals.View) words.Mark {
	switch {
	case a.Ready() && a.Mine:
		return words.Mark{Tone: words.Warn, Icon: "alert", Word: "Approved: ready to run"}
	case a.Ready():
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Approved, not run yet"}
	case a.Outdated:
		return words.Mark{Tone: words.Warn, Icon: "alert", Word: "Outdated"}
	case a.State == cluster.ApprovalWaiting && a.Needs == 0:
		return words.Mark{Tone: words.Mute, Icon: "info", Word: "Not needed, or no longer possible"}
	case a.State == cluster.ApprovalWaiting:
		p := a.Progress()
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: fmt.Sprintf("Waiting: %d of %d", p.Has, p.Needs)}
	case a.State == cluster.ApprovalUsed:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Done"}
	case a.State == cluster.ApprovalFailed:
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}
	case a.State == cluster.ApprovalRejected:
		return words.Mark{Tone: words.Bad, Icon: "none", Word: "Rejected"}
	case a.State == cluster.ApprovalWithdrawn:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "Withdrawn"}
	}
	return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Expired"}
}

// PolicyWord is an act that a policy can be about, in words.
func PolicyWord(act string) string { return words.PolicyWord(act) }

func approvalPage(c *call) error { return showApproval(c, nil) }

func showApproval(c *call, f *form) error {
	id := c.Param("id")
	a, err := c.m.Approvals.Get(c.actor, id)
	if err != nil {
		return err
	}
	v := newRequestView(c.glance(), a, c.srv.kept.get(id))
	p := page{Name: "approval", Title: PolicyWord(a.Act), Nav: paths.Approvals, Live: !a.MayDecide, Form: f} // what somebody approves does not change under their eyes
	if a.MayDecide && !a.Voted {
		if v.Sign, err = c.m.Approvals.SignOptions(c.actor, id); err != nil {
			v.NoSign = err.Error()
		}
	}
	if v.Sign != "" {
		p.Script = passkeyScript
	}
	p.Data = v
	return c.show(p)
}

// approvalForm does what a form of a request's page asks for.
func approvalForm(c *call, name string, act func(id string, f *form) (done string, err error)) error {
	id := c.Param("id")
	f := c.readForm(name)
	done, err := act(id, f)
	if err != nil {
		return c.again(f, "", err, showApproval)
	}
	return c.done(paths.Approval(id), done)
}

// approve takes the hash from the form: a person approves what the page showed, and nothing that came in
// its place meanwhile.
func approve(c *call) error {
	return approvalForm(c, "approve", func(id string, f *form) (string, error) {
		const done = "Your approval has been recorded."
		if answer := f.Value("answer"); answer != "" {
			return done, c.m.Approvals.ApproveSigned(c.Request().Context(), c.actor, id, f.Value("hash"), []byte(answer))
		}
		return done, c.m.Approvals.Approve(c.Request().Context(), c.actor, id, f.Value("hash"))
	})
}

func rejectApproval(c *call) error {
	return approvalForm(c, "reject", func(id string, f *form) (string, error) {
		return "The request has been rejected.", c.m.Approvals.Reject(c.Request().Context(), c.actor, id, f.text("reason"))
	})
}

func withdrawApproval(c *call) error {
	return approvalForm(c, "withdraw", func(id string, _ *form) (string, error) {
		return "The request has been withdrawn.", c.m.Approvals.Withdraw(c.Request().Context(), c.actor, id)
	})
}
