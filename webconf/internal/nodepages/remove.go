package nodepages

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A nodeRemoval is one way to remove a node permanently. All share a page, which shows what the node holds. The review states the consequences.
type nodeRemoval struct {
	name  string // the name of its form, and the segment of its path
	title string
	help  string                                       // as base.Page.Guide
	guide func(*situation.Situation, *nodeRemovalView) // fills in the texts and steps of the page
	act   func(c *base.Call, node string) error        // removes the node
}

var (
	// ReplacingRemoval combines the first two steps: it removes the broken node, and creates an invitation for its name.
	ReplacingRemoval = &nodeRemoval{name: "replace", title: "Replace %s",
		guide: guideReplacing, help: "change-nodes#replace-a-broken-node",
		act: func(c *base.Call, node string) error {
			made, err := c.Member.Replace(c.Request().Context(), c.Caller(), node, api.ReplacementTime)
			return showInvited(c, made, err)
		}}
	PlainRemoval = &nodeRemoval{name: "remove", title: "Remove %s",
		guide: guideRemoving, help: "change-nodes#remove-a-node",
		act: func(c *base.Call, node string) error {
			if err := c.Member.Remove(c.Request().Context(), c.Caller(), node); err != nil {
				return err
			}
			return c.Done("/cluster", fmt.Sprintf("Node %s has been removed. Its HSM and its keys were not changed.", node))
		}}
	StolenRemoval = &nodeRemoval{name: "stolen", title: "Declare %s stolen",
		guide: guideStolen, help: "recover-a-node#a-node-is-stolen",
		act: func(c *base.Call, node string) error {
			if err := c.Member.DeclareStolen(c.Request().Context(), c.Caller(), node); err != nil {
				return err
			}
			return c.Done("/cluster/stolen", fmt.Sprintf("%s has been removed from the cluster and can never join again. "+
				"Now replace or revoke the keys that it held.", node))
		}}
)

func nodeRemovalPath(departure, node string) string {
	return "/cluster/" + departure + "/" + url.PathEscape(node)
}

// nodeRemovalView is the page of a removal. The kinds of removal differ only in its texts.
type nodeRemovalView struct {
	coverage.Theft
	Mark  words.Mark // of the node, if it is a member
	Title string
	Form  string // its name
	Path  string // of the form

	About   string
	Instead *alternative // the other kind of removal
	Button  string       // empty if the node cannot be removed now
	Cannot  string       // the reason for that, if Steps do not give it
	Steps   []step

	Waiting []model.Approval // the requests to remove the node
}

// An alternative is a link after "If …".
type alternative struct{ If, Do, Path string }

// A step is an action that is left to the user.
type step struct {
	Do, Text   string
	Done       bool
	Link, Path string
	Manages    bool // the link is for those who manage nodes
}

func (d *nodeRemoval) page(c *base.Call) error { return d.show(c, base.NewForm(d.name, nil)) }

func (d *nodeRemoval) show(c *base.Call, f *base.Form) error {
	t, err := c.Member.Theft(c.Param("node"))
	if err != nil {
		return err
	}
	_, leftBehind := c.Member.State().RemovedMember(t.Node)
	if !t.Member && d != ReplacingRemoval && (d != StolenRemoval || !leftBehind) {
		return &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no node %q in this cluster", t.Node)}
	}
	return c.Show(d.PageOf(c.Await(), t, f))
}

// PageOf returns the form of this kind of removal, with what the node holds.
func (d *nodeRemoval) PageOf(s *situation.Situation, t coverage.Theft, f *base.Form) base.Page {
	v := &nodeRemovalView{Theft: t, Title: fmt.Sprintf(d.title, t.Node), Form: d.name, Path: nodeRemovalPath(d.name, t.Node)}
	if n, ok := s.State.Nodes[t.Node]; ok {
		v.Mark = words.MemberMark(n, s.Seen[t.Node])
	}
	v.Waiting = approvals.WaitingOnRemoval(s.State, t.Node, s.Now)
	d.guide(s, v)
	return base.Page{Name: "gone", Title: v.Title, Nav: "/cluster", Guide: d.help, Form: f, Data: v}
}

// submit removes the node. The form repeats its name, because a script gets no review.
func (d *nodeRemoval) submit(c *base.Call) error {
	name := c.Param("node")
	f := c.ReadForm(d.name)
	if f.Text("name") != name {
		f.Fail("", "The form must have the name of the node: %s.", name)
		return d.show(c, f)
	}

	if err := d.act(c, name); err != nil {
		return c.ShowAgain(f, "", err, d.show)
	}
	return nil
}

// lastCopiesOf returns those keys of a node that no other node has.
func lastCopiesOf(s *state.State, t coverage.Theft) []coverage.TheftKey {
	last := map[string]bool{}
	for _, k := range s.HeldOnlyBy([]string{t.Node})[t.Node] {
		last[k.Name()] = true
	}
	return slices.DeleteFunc(slices.Clone(t.Held), func(k coverage.TheftKey) bool { return !last[k.Name] })
}

func guideRemoving(s *situation.Situation, v *nodeRemovalView) {
	v.About = "For a node that is no longer needed."
	v.Held = lastCopiesOf(s.State, v.Theft)
	v.Instead = &alternative{"If it has been compromised,", "declare it stolen", nodeRemovalPath("stolen", v.Node)}
	v.Button = "Review removal"
	if v.Node == s.Node {
		v.Button, v.Cannot = "", "You are on "+v.Node+". Log in on another node to remove it."
	}
}

func guideReplacing(s *situation.Situation, v *nodeRemovalView) {
	v.About = "Replace a permanently broken node with a new machine under the same name."
	v.Held = lastCopiesOf(s.State, v.Theft)
	if _, leftBehind := s.State.RemovedMember(v.Node); v.Member || leftBehind {
		v.Instead = &alternative{"If the node has been compromised,", "declare it stolen", nodeRemovalPath("stolen", v.Node)}
	}

	if v.Member && !v.Answers && len(v.Waiting) == 0 {
		v.Button = "Review replacement"
	}
	v.Steps = replacingSteps(s, v.Losses)
}

// storedCodes says who can open the slots of a machine, by what protects the codes that it has stored.
var storedCodes = map[string]string{
	model.ByTPM: "Its stored authentication codes are protected by its TPM. " +
		"Anyone who has the whole machine may be able to activate slots in generated mode.",
	model.ByPassphrase: "Its stored authentication codes are protected by a passphrase. Anyone who has only the machine cannot open them, unless it was running.",
}

func guideStolen(s *situation.Situation, v *nodeRemovalView) {
	v.About = "For a node that has been compromised: it was stolen, or an attacker controls it."
	v.Instead = &alternative{"If it is only broken,", "replace it", nodeRemovalPath("replace", v.Node)}
	v.Button = v.Title
	if v.Node == s.Node {
		v.Button, v.Cannot = "", "You are on "+v.Node+". Log in on another node of the cluster."
	}

	codes, known := storedCodes[v.Protector]
	if !known {
		codes = "Anyone who has the machine or its disk may be able to activate slots in generated mode."
	}

	v.Steps = []step{
		{Do: "Can its slots be activated?", Text: codes},
		{Do: "Replace the keys", Text: "in these slots and revoke their certificates."},
		{Do: "Change codes and passwords", Text: "that people entered there: authentication codes of manual slots, passwords of accounts."},
		{Do: "Change the authentication codes of applications:", Text: "applications on that machine may have stored codes that are also used on other nodes."},
		{Do: "If it held the owner key,", Text: "replace the owner of the cluster after this.", Link: "Identity keys", Path: situation.ReplaceOwnerPath, Manages: true},
	}
}
