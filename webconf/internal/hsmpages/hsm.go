package hsmpages

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An HSMView is the data of the page of this node's HSMs.
type HSMView struct {
	Node    string
	All     hsms.Overview // the HSMs of all nodes
	Hidden  int           // of them, HSMs that need nothing and are not listed
	Modules []modules.View

	s *situation.Situation
}

func hsmPage(c *base.Call) error {
	ctx := c.Request().Context()
	v := NewHSMView(c.Glance(), c.Member.HSMs.ListFor(ctx, c.Actor, c.QueryParams().Has("refresh")), base.Shown(c, c.Member.Overview(ctx)),
		c.QueryParams().Has("all"))
	return c.Show(base.Page{Name: "hsm", Title: "HSMs", Nav: "/hsm", Live: !c.QueryParams().Has("refresh"), Data: v})
}

// mostHSMs is how many tokens are listed before HSMs that need nothing are left out.
const mostHSMs = 100

// NewHSMView returns the data of the page of this node's HSMs. Unless all is set, a long list is cut.
func NewHSMView(s *situation.Situation, o hsms.Overview, modules []modules.View, all bool) HSMView {
	v := HSMView{Node: s.Node, All: o, Modules: modules, s: s}
	tokens := 0
	for _, h := range o.HSMs {
		tokens += len(h.Tokens)
	}
	if tokens > mostHSMs && !all {
		v.All.HSMs = slices.DeleteFunc(slices.Clone(o.HSMs), func(h hsms.HSM) bool { return !h.Needs() })
		v.Hidden = len(o.HSMs) - len(v.All.HSMs)
	}
	return v
}

// NextPath is where somebody does what an HSM needs.
func (v HSMView) NextPath(h hsms.HSM) string {
	if h.Next.Do == hsms.StartNode {
		return "/cluster"
	}
	if h.Next.Do == hsms.Enable {
		return v.s.PageOn(h.Node, paths.Module(h.Module))
	}
	return v.ModulePath(h)
}

// ModulePath is where the node of an HSM shows its module.
func (v HSMView) ModulePath(h hsms.HSM) string {
	return v.s.PageOn(h.Node, "/hsm#module-"+url.PathEscape(h.Module))
}

// SlotPath is the page of a slot's token.
func (v HSMView) SlotPath(h hsms.HSM, t hsms.Token) string {
	return v.s.PageOn(h.Node, paths.SlotToken(t.Slot))
}

// TokenPath is where somebody does what a token needs.
func (v HSMView) TokenPath(h hsms.HSM, t hsms.Token) string {
	path := paths.SlotToken(t.Slot)
	switch t.Next.Do {
	case hsms.Custodians, hsms.EnterCode:
		return paths.Activation
	case hsms.Admit:
		return paths.Slot(t.Slot) + "#guests"
	case hsms.Certify, hsms.Renew:
		path = paths.Key(t.Slot, t.Task.Key)
	case hsms.TakeToken:
		path = base.TakeTokenPath(h.Module, t.Serial, t.Label)
	}
	return v.s.PageOn(h.Node, path)
}

// reloadModule has a module show the tokens that other programs have made.
func reloadModule(c *base.Call) error {
	f := c.ReadForm("reload")
	module := f.Text("module")
	if err := c.Member.Reload(c.Request().Context(), c.Caller(), module); err != nil {
		return err
	}
	return c.Done("/hsm", fmt.Sprintf("Module %s has been restarted. Its current tokens are listed below.", module))
}

// TakePath is the form that takes a token into a slot.
func (HSMView) TakePath(module string, t modules.TokenView) string {
	return base.TakeTokenPath(module, t.Serial, t.Label)
}
