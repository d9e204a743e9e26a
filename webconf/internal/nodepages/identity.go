package nodepages

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

type identityView struct {
	Node    string
	Owner   node.Certificate
	Holders []string // nodes with the owner key
	Nodes   listing.List[node.NodeIdentity]
	Names   []string
	Graph   *trustGraph
	Matrix  []trustRow // empty when there are too many nodes for it
	Missing int        // pairs without trust

	Next    *node.Certificate // of the owner that replaces the present one
	Awaited []string          // nodes that it has not certified yet

	Console webcert.Status // of this node
	Serves  bool           // the console's certificate from files is in use

	Authority   node.BrowserAuthority
	NoAuthority error // why there is none
}

// Pairs is how many trusts there can be.
func (v identityView) Pairs() int { return len(v.Names) * (len(v.Names) - 1) }

// Others is how many other nodes each node has.
func (v identityView) Others() int { return len(v.Names) - 1 }

// A trustRow is whom one node trusts, with a cell for each node.
type trustRow struct {
	Trusting string
	Cells    []trustCell
}

// A trustCell is the trust of one node in another.
type trustCell struct {
	Trusting, Trusted string
	Self              bool
	Mark              words.Mark
	Edge              coverage.TrustEdge // the zero value where there never was one
}

// Holds tells whether the one takes packages from the other.
func (c trustCell) Holds() bool { return !c.Edge.Since.IsZero() && c.Edge.Removed.IsZero() }

// Path is the page about this trust.
func (c trustCell) Path() string { return paths.Trust(c.Trusting, c.Trusted) }

// MostMatrix is how many nodes the table of all pairs is drawn for: a page of 400 cells.
const MostMatrix = 20

var identityColumns = []listing.Column[node.NodeIdentity]{
	{Title: "Node", Key: "name", Compare: func(a, b node.NodeIdentity) int { return cmp.Compare(a.Node, b.Node) }},
	{Title: "Certificate"},
	{Title: "Valid until", Class: "extra", Key: "until", Compare: func(a, b node.NodeIdentity) int { return a.Certificate.NotAfter.Compare(b.Certificate.NotAfter) }},
	{Title: "Accepts packages from", Class: "extra", Key: "trusts", Compare: func(a, b node.NodeIdentity) int { return len(a.Trusts) - len(b.Trusts) }},
	{Title: "Actions", Class: "pinned acts"},
}

func identityPage(c *base.Call, r listing.Request) error {
	v := NewIdentityView(c.Member.Name(), c.Member.Identities(), r)
	v.Authority, v.NoAuthority = c.Member.BrowserAuthority()
	v.Console = c.Glance().Console
	v.Serves = v.Console.Serves(c.Glance().Now)
	return c.Show(base.Page{Name: "identity", Title: "Trust", Nav: "/identity", Live: true, Data: v})
}

// Untrusted are the other nodes from which a node accepts no packages.
func (v identityView) Untrusted(n node.NodeIdentity) []string {
	return slices.DeleteFunc(slices.Clone(v.Names), func(name string) bool { return name == n.Node || slices.Contains(n.Trusts, name) })
}

// NewIdentityView returns the data of the page of identities and trust.
func NewIdentityView(here string, ids node.Identities, r listing.Request) identityView {
	v := identityView{Node: here, Owner: ids.Owner, Nodes: listing.New(r, ids.Nodes, base.ObjectRows, identityColumns...),
		Graph: newTrustGraph(ids, here), Next: ids.Next, Awaited: ids.Awaited}
	edges := map[[2]string]coverage.TrustEdge{}
	for _, e := range ids.Edges {
		edges[[2]string{e.Trusting, e.Trusted}] = e
	}
	for _, n := range ids.Nodes {
		v.Names = append(v.Names, n.Node)
		v.Missing += len(ids.Nodes) - 1 - len(n.Trusts)
		if n.HoldsOwner {
			v.Holders = append(v.Holders, n.Node)
		}
	}
	if len(v.Names) > MostMatrix || len(v.Names) < 2 {
		return v
	}
	for _, trusting := range v.Names {
		row := trustRow{Trusting: trusting}
		for _, trusted := range v.Names {
			cell := trustCell{Trusting: trusting, Trusted: trusted, Self: trusting == trusted, Edge: edges[[2]string{trusting, trusted}]}
			cell.Mark = trustMark(cell)
			row.Cells = append(row.Cells, cell)
		}
		v.Matrix = append(v.Matrix, row)
	}
	return v
}

func addTrustPage(c *base.Call) error { return showAddTrust(c, base.NewForm("trust", nil)) }

func showAddTrust(c *base.Call, f *base.Form) error {
	nodes := append([]base.Choice{{Words: "Choose a node"}}, base.Choices(c.Glance().Names())...)
	return c.Show(base.Dialog{Title: "Add trust", Nav: "/identity", Action: "/identity/trust", Button: "Add trust",
		Text: []string{"Only packages that are created from now on are accepted."},
		Fields: []base.Input{{Name: "trusting", Label: "Node that accepts packages", Type: "select", Choices: nodes},
			{Name: "trusted", Label: "Node that sends packages", Type: "select", Choices: nodes}}}.Page(f))
}

// makeTrust makes one edge.
func makeTrust(c *base.Call) error {
	f := c.ReadForm("trust")
	trusting, trusted := f.Text("trusting"), f.Text("trusted")
	nodes := c.Member.State().Nodes
	for field, name := range map[string]string{"trusting": trusting, "trusted": trusted} {
		if _, ok := nodes[name]; !ok {
			f.Fail(field, "Choose a node of this cluster.")
		}
	}
	if f.OK() && trusting == trusted {
		f.Fail("trusted", "A node does not send packages to itself. Choose two different nodes.")
	}
	if f.OK() && c.Member.State().Trusts(trusting, trusted) {
		f.Fail("trusted", "%s already trusts %s.", trusting, trusted)
	}
	if f.OK() {
		if err := c.Member.Trust.Set(c.Request().Context(), c.Caller(), trusting, trusted, true); err != nil {
			if err := f.Blame("trusted", err); err != nil {
				return err
			}
		}
	}
	if !f.OK() {
		return showAddTrust(c, f)
	}
	return c.Done("/identity", fmt.Sprintf("%s now accepts packages from %s. Packages that were created before are not accepted.", trusting, trusted))
}

type severedView struct {
	coverage.Severed
	Path string // of the form
}

// severedOf is what would stop without the trust that the address names.
func severedOf(c *base.Call) (coverage.Severed, error) {
	return coverage.Sever(c.Member.State(), c.Param("trusting"), c.Param("trusted"), time.Now())
}

// trustPage says what stops when one edge is removed.
func trustPage(c *base.Call) error {
	s, err := severedOf(c)
	if err != nil {
		return err
	}
	return c.Show(base.Page{Name: "trust", Title: fmt.Sprintf("Trust of %s in %s", s.Trusting, s.Trusted), Nav: "/identity", Data: NewSeveredView(s)})
}

// NewSeveredView returns what stops if one node no longer trusts another.
func NewSeveredView(s coverage.Severed) severedView {
	return severedView{s, paths.Trust(s.Trusting, s.Trusted) + "/remove"}
}

func removeTrust(c *base.Call) error {
	c.ReadForm("remove")
	s, err := severedOf(c)
	if err != nil {
		return err
	}
	if err := c.Member.Trust.Set(c.Request().Context(), c.Caller(), s.Trusting, s.Trusted, false); err != nil {
		return err
	}
	return c.Done("/identity", fmt.Sprintf("%s no longer accepts packages from %s. It keeps the keys that it has.", s.Trusting, s.Trusted))
}

// A RenewView is the data of the page that certifies this node again.
type RenewView struct {
	OnNodes base.NodeChoice // for the owner key on a node
	Holders []string        // nodes with the owner key
}

func renewPage(c *base.Call) error { return showRenew(c, base.NewForm("renew", nil)) }

func showRenew(c *base.Call, f *base.Form) error {
	v := RenewView{OnNodes: c.ChooseNodes("renew", func(node string) base.NodeOffer { return base.NodeOffer{Selected: node == c.Member.Name()} })}
	for _, n := range c.Member.Identities().Nodes {
		if n.HoldsOwner {
			v.Holders = append(v.Holders, n.Node)
		}
	}
	return c.Show(base.Page{Name: "renew", Title: "Renew certificate of " + c.Member.Name(), Nav: "/identity", Form: f, Data: v})
}

// renewIdentity gets this node a new certificate from the owner key in the cluster.
func renewIdentity(c *base.Call) error {
	f := c.ReadForm("renew")
	if err := c.Member.RenewIdentity(c.Request().Context(), c.Caller(), nil); err != nil {
		return c.ShowAgain(f, "", err, showRenew)
	}
	return c.Done("/identity", fmt.Sprintf("The identity certificate of %s has been renewed. The key is the same, so nothing else has to change.",
		c.Member.Name()))
}

// trustMark is whether one node takes packages from another.
func trustMark(c trustCell) words.Mark {
	switch {
	case c.Self:
		return words.Mark{Tone: words.Mute, Icon: "minus", Word: "Itself"}
	case c.Holds():
		return words.Mark{Tone: words.OK, Icon: "check", Word: "Trusts"}
	case !c.Edge.Removed.IsZero():
		return words.Mark{Tone: words.Warn, Icon: "missing", Word: "Removed"}
	}
	return words.Mark{Tone: words.Warn, Icon: "none", Word: "No trust"}
}
