package webconf

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/words"
)

type approvalsView struct {
	Now     []approvals.View // approved, and to be done by the person who looks
	ForMe   []approvals.View // wait for the person who looks
	Open    []approvals.View // the others that wait
	Ready   []approvals.View // approved, and to be done by others
	Stalled []approvals.View // wait in vain
	Ended   []approvals.View
	None    bool // no policy asks for any

	Tight []approvals.PolicyView // policies with nobody to spare
}

// A requestList is one table of the page, with the id of its heading.
type requestList struct {
	ID   string
	List []approvals.View
}

func newRequestList(id string, list []approvals.View) requestList { return requestList{id, list} }

func approvalsPage(c *call) error {
	v := newApprovalsView(c.m.Approvals.List(c.actor), c.m.Approvals.Policies())
	return c.show(page{Name: "approvals", Title: "Approvals", Nav: "/approvals", Data: v})
}

func newApprovalsView(list []approvals.View, policies []approvals.PolicyView) approvalsView {
	v := approvalsView{None: len(policies) == 0, Tight: slices.DeleteFunc(slices.Clone(policies), func(p approvals.PolicyView) bool { return p.Spare() > 0 })}
	for _, a := range list {
		switch {
		case a.State != cluster.ApprovalWaiting:
			v.Ended = append(v.Ended, a)
		case a.Stalled != "":
			v.Stalled = append(v.Stalled, a)
		case a.Ready() && a.Mine:
			v.Now = append(v.Now, a)
		case a.Ready():
			v.Ready = append(v.Ready, a)
		case a.MayDecide && !a.Voted:
			v.ForMe = append(v.ForMe, a)
		default:
			v.Open = append(v.Open, a)
		}
	}
	return v
}

// approvalMark is how far a request has come.
func approvalMark(a approvals.View) words.Mark {
	switch {
	case a.Ready() && a.Mine:
		return words.Mark{Tone: "warn", Icon: "alert", Word: "Approved: ready to run"}
	case a.Ready():
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Approved, not run yet"}
	case a.Outdated:
		return words.Mark{Tone: "warn", Icon: "alert", Word: "Outdated"}
	case a.State == cluster.ApprovalWaiting && a.Needs == 0:
		return words.Mark{Tone: "mute", Icon: "info", Word: "Not needed, or no longer possible"}
	case a.State == cluster.ApprovalWaiting:
		p := a.Progress()
		return words.Mark{Tone: "warn", Icon: "wait", Word: fmt.Sprintf("Waiting: %d of %d", p.Has, p.Needs)}
	case a.State == cluster.ApprovalUsed:
		return words.Mark{Tone: "ok", Icon: "ok", Word: "Done"}
	case a.State == cluster.ApprovalFailed:
		return words.Mark{Tone: "bad", Icon: "bad", Word: "Failed"}
	case a.State == cluster.ApprovalRejected:
		return words.Mark{Tone: "bad", Icon: "none", Word: "Rejected"}
	case a.State == cluster.ApprovalWithdrawn:
		return words.Mark{Tone: "mute", Icon: "none", Word: "Withdrawn"}
	}
	return words.Mark{Tone: "mute", Icon: "wait", Word: "Expired"}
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
	v := newRequestView(c.look(), a, c.srv.kept.get(id))
	p := page{Name: "approval", Title: PolicyWord(a.Act), Nav: "/approvals", Form: f}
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
