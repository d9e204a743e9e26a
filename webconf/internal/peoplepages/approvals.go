package peoplepages

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/overview"
)

// ApprovalsView is everything that waits for people.
type ApprovalsView struct {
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

func approvalsPage(c *base.Call) error { return showApprovals(c, nil) }

func showApprovals(c *base.Call, f *base.Form) error {
	r, err := c.Listing(paths.Approvals)
	if err != nil {
		return err
	}
	v := NewApprovalsView(r, c.Member.Approvals.List(c.Actor), overview.Waits(c.LoadSituation(), c.Actor), approvals.AllPolicies(c.Member.State()))
	v.Keys = AllWaitingKeys(c.LoadSituation().Waiting, f, c.May)
	for i := range v.Keys {
		v.Keys[i].Back = cmp.Or(f.Value("back"), c.QueryParam("back"))
	}
	return c.Show(base.Page{Name: "approvals", Title: "Approvals", Nav: paths.Approvals, Live: true, Form: f, Data: v})
}

// NewApprovalsView returns everything that waits for people, without the keys.
func NewApprovalsView(r listing.Request, requests []approvals.View, waits []overview.Wait, policies []approvals.PolicyView) ApprovalsView {
	v := ApprovalsView{Tight: slices.DeleteFunc(slices.Clone(policies), func(p approvals.PolicyView) bool { return p.Spare() > 0 })}
	add := func(row waitRow, mine bool) {
		if mine {
			v.Mine = append(v.Mine, row)
		} else {
			v.Others = append(v.Others, row)
		}
	}
	var past []approvals.View
	for _, a := range requests {
		if a.State == model.ApprovalWaiting {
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
	{Title: "Action", Key: "action", Compare: func(a, b approvals.View) int { return cmp.Compare(base.PolicyWord(a.Act), base.PolicyWord(b.Act)) }},
	{Title: "Object", Key: "object", Compare: func(a, b approvals.View) int {
		return listing.CompareNames(base.ObjectName(a.Object), base.ObjectName(b.Object))
	}},
	{Title: "Requested by", Class: "extra", Key: "by", Compare: func(a, b approvals.View) int { return cmp.Compare(a.Asker.Name, b.Asker.Name) }},
	{Title: "Result", Key: "result", Compare: func(a, b approvals.View) int {
		return cmp.Compare(base.ApprovalMark(a).Word, base.ApprovalMark(b).Word)
	}},
	{Title: "Closed", Class: "extra", Key: "closed", Compare: byEnd},
}

func approvalPage(c *base.Call) error { return showApproval(c, nil) }

func showApproval(c *base.Call, f *base.Form) error {
	id := c.Param("id")
	a, err := c.Member.Approvals.Get(c.Actor, id)
	if err != nil {
		return err
	}
	v := NewRequestView(c.Glance(), readiness.ForApprovers(a), c.Console.Saved.Get(id))
	title := words.RequestWord(a.Act, a.ByLink)
	p := base.Page{Name: "approval", Title: title, Nav: paths.Approvals, Live: !a.MayDecide, Form: f} // what somebody approves does not change under their eyes
	if a.MayDecide && !a.Voted {
		if v.Sign, err = c.Member.Approvals.Signing(c.Actor, sessionKey(c), id); err != nil {
			v.NoSign = err.Error()
		}
	}
	if v.Sign.Passkey != "" {
		p.Script = PasskeyScript
	}
	p.Data = v
	return c.Show(p)
}

// approvalForm does what a form of a request's page asks for.
func approvalForm(c *base.Call, name string, act func(id string, f *base.Form) (done string, err error)) error {
	id := c.Param("id")
	f := c.ReadForm(name, "password")
	done, err := act(id, f)
	if err != nil {
		return c.ShowAgain(f, "", err, showApproval)
	}
	return c.Done(paths.Approval(id), done)
}

// approve takes the hash from the form: a person approves what the page showed, and nothing that came in
// its place meanwhile.
func approve(c *base.Call) error {
	return approvalForm(c, "approve", func(id string, f *base.Form) (string, error) {
		const done = "Your approval has been recorded."
		if answer := f.Value("answer"); answer != "" {
			return done, c.Member.Approvals.ApproveWithPasskey(c.Request().Context(), c.Caller(), id, f.Value("hash"), []byte(answer))
		}

		if err := openSessionKey(c, id, f.Secret("password")); err != nil {
			return "", err
		}
		return done, c.Member.Approvals.Approve(c.Request().Context(), c.Caller(), sessionKey(c), id, f.Value("hash"))
	})
}

// sessionKey returns the signing key of the session, or nil.
func sessionKey(c *base.Call) *people.SigningKey {
	if c.Session == nil { // the request comes through another node
		return nil
	}
	return c.Session.Data.Key
}

// openSessionKey gives a session that began without the password its signing key, if an approval needs that.
func openSessionKey(c *base.Call, id, password string) error {
	signing, _ := c.Member.Approvals.Signing(c.Actor, sessionKey(c), id) // the cluster refuses an approval that lacks a required passkey
	if !signing.Password {
		return nil
	}
	if password == "" {
		return acts.Refuse("enter your password, which signs the approval")
	}
	if !c.Console.Tries.Allow(c.RealIP()) {
		return base.ErrTooFast
	}

	key, err := c.Member.Accounts.OpenKey(c.Request().Context(), c.Actor, password)
	if err != nil {
		return err
	}
	c.Session.Data.Key = key
	return c.Session.Save(c.Response(), c.Request())
}

func rejectApproval(c *base.Call) error {
	return approvalForm(c, "reject", func(id string, f *base.Form) (string, error) {
		return "The request has been rejected.", c.Member.Approvals.Reject(c.Request().Context(), c.Caller(), id, f.Text("reason"))
	})
}

func withdrawApproval(c *base.Call) error {
	return approvalForm(c, "withdraw", func(id string, _ *base.Form) (string, error) {
		return "The request has been withdrawn.", c.Member.Approvals.Withdraw(c.Request().Context(), c.Caller(), id)
	})
}
