package peoplepages

import (
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Some approved actions do not run automatically: the requester sends the same form again. The node that got the form may have kept it (see
// base.SavedForm), so that this takes one click. Otherwise the requester is led to the page that has the form.

// RequestView shows a request for approval, and how its requester runs the approved action.
type RequestView struct {
	approvals.View
	Send   string // the target of the kept form; empty if none is kept
	Fields []base.Given
	Page   string // the page on which to run it manually
	There  bool   // that page is on another node

	Sign   approvals.Signing
	NoSign string // why an approval cannot be signed here
}

// NewRequestView returns the data of the page of a request. form is the one that has made it, if that is kept.
func NewRequestView(v *situation.Situation, a approvals.View, form base.SavedForm) RequestView {
	r := RequestView{View: a, Page: v.PageOn(a.Node, actPagePath(a)), There: a.Node != v.Node}
	if act, begins := commands.Requested(v.State.Approvals[a.ID]).(*commands.BeginAct); begins && act.Token != "" { // the form for that token
		r.Page += "&" + url.Values{"module": {act.Module}, "serial": {act.Token}, "mode": {slots.ModeOf(act.Mode, model.CodeFacts{Kept: act.Kept})}}.Encode()
	}
	if r.There {
		r.Page = v.PageOn(a.Node, "/repeat/"+url.PathEscape(a.ID)) // which may have kept the form
	} else if a.Ready() && a.Mine {
		r.Send = form.Path
		r.Fields = form.Fields
	}
	return r
}

// RemovedNode returns the node that the request has removed, or "".
func (r RequestView) RemovedNode() string {
	if r.Act != "node.remove" || r.State != model.ApprovalUsed {
		return ""
	}
	return strings.TrimPrefix(r.Object, "node/")
}

// Ending returns the Result of the request, with the user named as on other pages.
func (r RequestView) Ending() string {
	for _, how := range []string{"done by ", "rejected by ", "withdrawn by "} {
		if by, found := strings.CutPrefix(r.Result, how); found {
			end := strings.IndexAny(by+" ", " :,")
			return how + words.ByWord(by[:end]) + by[end:]
		}
	}
	return r.Result
}

// repeatPage offers the kept form of a request to its requester, who may be logged in on another node.
func repeatPage(c *base.Call) error {
	a, err := c.Member.Approvals.Get(c.Actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := NewRequestView(c.Glance(), a, c.Console.Saved.Get(a.ID))
	switch {
	case !a.Ready() || !a.Mine:
		return c.SeeOther(paths.Approval(a.ID))
	case v.Send == "":
		return c.SeeOther(v.Page)
	}
	return c.Show(base.Page{Name: "repeat", Title: base.PolicyWord(a.Act), Nav: "/approvals", Data: v})
}

// actPagePath returns the page on which the requester runs an approved act.
func actPagePath(a approvals.View) string {
	kind, name, _ := strings.Cut(a.Object, "/")
	switch {
	case a.Act == "sync.build":
		return "/sync?slot=" + url.QueryEscape(name)
	case a.Act == "node.protect":
		return "/protection"
	case a.Act == "slot.create":
		return "/new-slot?label=" + url.QueryEscape(name)
	case a.Act == "escrow.recover", a.Act == "escrow.create":
		return paths.Escrow
	case a.Act == "backup.restore":
		return base.RestoreKeysPath
	case a.Act == "key.create":
		return paths.Slot(name) + "/new-key"
	case a.Act == "key.import":
		return paths.Slot(name) + "/import-key"
	case strings.HasPrefix(a.Act, "key."), a.Act == "escrow.take":
		return situation.KeyFilter{Slot: name}.Path(paths.KeysByNode)
	case strings.HasPrefix(a.Act, "crl.") && len(a.Keys) == 1:
		return paths.CRL(name, a.Keys[0].Fingerprint)
	case a.Act == "slot.set-mode":
		return paths.Slot(name) + "/mode"
	case kind == "slot":
		return paths.Slot(name)
	}

	return "/identity"
}
