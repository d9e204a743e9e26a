package base

import (
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// Fields of a form for selected nodes.
const (
	OnField     = "on"      // a selected node
	OnFormField = "on-form" // the name of the form; it also shows that a selection was offered
	OnPageField = "on-page" // the address of the page with the form
)

const noneSelected = "Select at least one node."

// A NodeOffer describes one node in a form.
type NodeOffer struct {
	Selected bool   // by default
	Note     string // a few words beside the name, such as "closed"
	Cannot   string // why it cannot be selected, such as "has this slot"
	Omit     bool   // the form is not about this node
}

// A NodeChoice lists the nodes on which a form can act. The template "onnodes" renders it.
type NodeChoice struct {
	Form  string // as for ReadForm
	Page  string // address of the page with the form
	Stamp string // see jobStampField
	Error string
	Nodes []NodeOption // empty if the form acts on the node that shows it
}

// A NodeOption is one node of a NodeChoice.
type NodeOption struct {
	NodeOffer
	Name string
	Mark words.Mark // why a request would not reach it now; zero if it would
}

// NewNodeChoice calls offer for each node. Handlers use ChooseNodes, which also considers the request.
func NewNodeChoice(s *situation.Situation, form string, offer func(node string) NodeOffer) NodeChoice {
	choice := NodeChoice{Form: form}
	if len(s.State.Nodes) == 1 {
		return choice
	}

	for _, name := range s.Names() {
		o := NodeOption{NodeOffer: offer(name), Name: name}
		switch {
		case o.Omit:
			continue
		case name == s.Node:
		case !s.Seen[name].Answers:
			o.Mark = words.Mark{Tone: words.Bad, Icon: "bad", Word: "offline"}
		}
		o.Selected = o.Selected && o.Cannot == ""
		choice.Nodes = append(choice.Nodes, o)
	}

	return choice
}

// ChooseNodes returns the choice for a form of this page. A selection in the form or in ?on= overrides that of offer.
func (c *Call) ChooseNodes(form string, offer func(node string) NodeOffer) NodeChoice {
	if c.Via != nil {
		return NodeChoice{Form: form}
	}

	choice := NewNodeChoice(c.Glance(), form, offer)
	choice.Stamp = c.Console.submissions.stamp()

	// The selection comes from the query or, if this very form was just posted, from its fields. given is false if neither has one.
	selected, given := c.QueryParams()[OnField]
	sent := c.Request().PostForm
	choice.Page = sent.Get(OnPageField)
	if c.Request().Method == http.MethodGet {
		choice.Page = c.Request().URL.RequestURI()
	}
	if sent.Get(OnFormField) == form {
		selected = sent[OnField]
		given = true
	}
	if c.QueryParam(OnFormField) == form && len(selected) == 0 { // a form with the method GET, which only chooses nodes
		choice.Error = noneSelected
		given = true
	}
	// A run without results means that the form was sent with no node selected.
	if run, ok := c.ResumedRun(); ok && run.Form == form && len(run.Results) == 0 {
		choice.Error = noneSelected
	}

	for i, o := range choice.Nodes {
		if given {
			choice.Nodes[i].Selected = o.Cannot == "" && slices.Contains(selected, o.Name)
		}
	}
	return choice
}

// withoutSelection returns the values of a form for one node.
func withoutSelection(sent url.Values) url.Values {
	values := maps.Clone(sent)
	for _, field := range []string{OnField, OnFormField, OnPageField} {
		delete(values, field)
	}
	return values
}

// Long reports whether the list needs a box that scrolls.
func (n NodeChoice) Long() bool { return len(n.Nodes) > 12 }

// Reaches reports whether a form can act on a node now.
func Reaches(s *situation.Situation, node string) bool {
	return node == s.Node || s.Seen[node].Answers
}
