package webconf

import (
	"maps"
	"net/http"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
)

// Fields of a form for selected nodes.
const (
	onField     = "on"      // a selected node
	onFormField = "on-form" // the name of the form; it also shows that a selection was offered
	onPageField = "on-page" // the address of the page with the form
)

const noneSelected = "Select at least one node."

// protocolForward is the first protocol whose nodes take forwarded requests.
const protocolForward = 4

// A nodeOffer describes one node in a form.
type nodeOffer struct {
	Selected bool   // by default
	Note     string // a few words beside the name, such as "closed"
	Cannot   string // why it cannot be selected, such as "has this slot"
	Omit     bool   // the form is not about this node
}

// A nodeChoice lists the nodes on which a form can act. The template "onnodes" renders it.
type nodeChoice struct {
	Form  string // as for readForm
	Page  string // address of the page with the form
	Error string
	Nodes []nodeOption // empty if the form acts on the node that shows it
}

type nodeOption struct {
	nodeOffer
	Name string
	Mark words.Mark // why a request would not reach it now; zero if it would
}

// newNodeChoice calls offer for each node. Handlers use chooseNodes, which also considers the request.
func newNodeChoice(s *situation.Situation, form string, offer func(node string) nodeOffer) nodeChoice {
	choice := nodeChoice{Form: form}
	if len(s.State.Nodes) == 1 {
		return choice
	}
	for _, name := range s.Names() {
		o := nodeOption{nodeOffer: offer(name), Name: name}
		switch {
		case o.Omit:
			continue
		case name == s.Node:
		case !s.Seen[name].Answers:
			o.Mark = words.Mark{Tone: words.Bad, Icon: "bad", Word: "offline"}
		case s.State.Nodes[name].Protocol < protocolForward:
			o.Mark = words.Mark{Tone: words.Warn, Icon: "warn", Word: "older version"}
		}
		o.Selected = o.Selected && o.Cannot == ""
		choice.Nodes = append(choice.Nodes, o)
	}
	return choice
}

// chooseNodes returns the choice for a form of this page. A selection in the form or in ?on= overrides that of offer.
func (c *call) chooseNodes(form string, offer func(node string) nodeOffer) nodeChoice {
	if c.via != nil {
		return nodeChoice{Form: form}
	}
	choice := newNodeChoice(c.glance(), form, offer)
	selected, given := c.QueryParams()[onField]
	sent := c.Request().PostForm
	if choice.Page = sent.Get(onPageField); c.Request().Method == http.MethodGet {
		choice.Page = c.Request().URL.RequestURI()
	}
	if sent.Get(onFormField) == form {
		selected, given = sent[onField], true
	}
	if run, ok := c.resumedRun(); ok && run.Form == form && len(run.Results) == 0 {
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
	for _, field := range []string{onField, onFormField, onPageField} {
		delete(values, field)
	}
	return values
}

// Long reports whether the list needs a box that scrolls.
func (n nodeChoice) Long() bool { return len(n.Nodes) > 12 }
