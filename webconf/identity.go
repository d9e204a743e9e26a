package webconf

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/internal/web/webcert"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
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

// mostMatrix is how many nodes the table of all pairs is drawn for: a page of 400 cells.
const mostMatrix = 20

var identityColumns = []listing.Column[node.NodeIdentity]{
	{Title: "Node", Key: "name", Compare: func(a, b node.NodeIdentity) int { return cmp.Compare(a.Node, b.Node) }},
	{Title: "Certificate"},
	{Title: "Valid until", Class: "extra", Key: "until", Compare: func(a, b node.NodeIdentity) int { return a.Certificate.NotAfter.Compare(b.Certificate.NotAfter) }},
	{Title: "Accepts packages from", Class: "extra", Key: "trusts", Compare: func(a, b node.NodeIdentity) int { return len(a.Trusts) - len(b.Trusts) }},
	{Title: "Actions", Class: "pinned acts"},
}

func identityPage(c *call, r listing.Request) error {
	v := newIdentityView(c.m.Name(), c.m.Identities(), r)
	v.Console = c.glance().Console
	v.Serves = v.Console.Serves(c.glance().Now)
	return c.show(page{Name: "identity", Title: "Trust", Nav: "/identity", Live: true, Data: v})
}

// Untrusted are the other nodes from which a node accepts no packages.
func (v identityView) Untrusted(n node.NodeIdentity) []string {
	return slices.DeleteFunc(slices.Clone(v.Names), func(name string) bool { return name == n.Node || slices.Contains(n.Trusts, name) })
}

func newIdentityView(here string, ids node.Identities, r listing.Request) identityView {
	v := identityView{Node: here, Owner: ids.Owner, Nodes: listing.New(r, ids.Nodes, objectRows, identityColumns...), Graph: newTrustGraph(ids, here), Next: ids.Next, Awaited: ids.Awaited}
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
	if len(v.Names) > mostMatrix || len(v.Names) < 2 {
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

func addTrustPage(c *call) error { return showAddTrust(c, newForm("trust", nil)) }

func showAddTrust(c *call, f *form) error {
	nodes := append([]choice{{Words: "Choose a node"}}, choices(c.glance().Names())...)
	return c.show(dialog{Title: "Add trust", Nav: "/identity", Action: "/identity/trust", Button: "Add trust", Text: []string{"Only packages that are created from now on are accepted."},
		Fields: []input{{Name: "trusting", Label: "Node that accepts packages", Type: "select", Choices: nodes}, {Name: "trusted", Label: "Node that sends packages", Type: "select", Choices: nodes}}}.page(f))
}

// makeTrust makes one edge.
func makeTrust(c *call) error {
	f := c.readForm("trust")
	trusting, trusted := f.text("trusting"), f.text("trusted")
	nodes := c.m.State().Nodes
	for field, name := range map[string]string{"trusting": trusting, "trusted": trusted} {
		if _, ok := nodes[name]; !ok {
			f.fail(field, "Choose a node of this cluster.")
		}
	}
	if f.ok() && trusting == trusted {
		f.fail("trusted", "A node does not send packages to itself. Choose two different nodes.")
	}
	if f.ok() && c.m.State().Trusts(trusting, trusted) {
		f.fail("trusted", "%s already trusts %s.", trusting, trusted)
	}
	if f.ok() {
		if err := c.m.Trust.Set(c.Request().Context(), c.actor, trusting, trusted, true); err != nil {
			if err := f.blame("trusted", err); err != nil {
				return err
			}
		}
	}
	if !f.ok() {
		return showAddTrust(c, f)
	}
	return c.done("/identity", fmt.Sprintf("%s now accepts packages from %s. Packages that were created before are not accepted.", trusting, trusted))
}

type severedView struct {
	coverage.Severed
	Path string // of the form
}

// severedOf is what would stop without the trust that the address names.
func (c *call) severedOf() (coverage.Severed, error) {
	return coverage.Sever(c.m.State(), c.Param("trusting"), c.Param("trusted"), time.Now())
}

// trustPage says what stops when one edge is removed.
func trustPage(c *call) error {
	s, err := c.severedOf()
	if err != nil {
		return err
	}
	return c.show(page{Name: "trust", Title: fmt.Sprintf("Trust of %s in %s", s.Trusting, s.Trusted), Nav: "/identity", Data: newSeveredView(s)})
}

func newSeveredView(s coverage.Severed) severedView {
	return severedView{s, paths.Trust(s.Trusting, s.Trusted) + "/remove"}
}

func removeTrust(c *call) error {
	c.readForm("remove")
	s, err := c.severedOf()
	if err != nil {
		return err
	}
	if err := c.m.Trust.Set(c.Request().Context(), c.actor, s.Trusting, s.Trusted, false); err != nil {
		return err
	}
	return c.done("/identity", fmt.Sprintf("%s no longer accepts packages from %s. It keeps the keys that it has.", s.Trusting, s.Trusted))
}

// A renewView has the two ways to certify this node again.
type renewView struct {
	Holders []string // nodes with the owner key
	Key     string   // SHA-256 of the identity key
}

func renewPage(c *call) error { return showRenew(c, newForm("renew", nil)) }

func showRenew(c *call, f *form) error {
	var v renewView
	for _, n := range c.m.Identities().Nodes {
		if n.HoldsOwner {
			v.Holders = append(v.Holders, n.Node)
		}
		if n.Node == c.m.Name() {
			v.Key = n.Key
		}
	}
	return c.show(page{Name: "renew", Title: "Renew certificate of " + c.m.Name(), Nav: "/identity", Form: f, Data: v})
}

// renewIdentity has this node certified anew, with what was pasted or by the owner key in the cluster.
func renewIdentity(c *call) error {
	f := c.readForm("renew")
	pic := f.pasted("paste the certificate from the owner").first()
	if !f.ok() {
		return showRenew(c, f)
	}
	if err := c.m.RenewIdentity(c.Request().Context(), c.actor, pic); err != nil {
		return c.again(f, "certificate", err, showRenew)
	}
	return c.done("/identity", fmt.Sprintf("The identity certificate of %s has been renewed. The key is the same, so nothing else has to change.", c.m.Name()))
}

func requestFile(c *call) error {
	r, err := c.m.IdentityRequest()
	if err != nil {
		return httperr.Expose(err)
	}
	return c.request(r.Subject.SerialNumber, r)
}

// request sends a certificate request as a file.
func (c *call) request(name string, r *x509.CertificateRequest) error {
	httpserve.Attach(c, name+".csr")
	return c.Blob(http.StatusOK, "application/x-pem-file", identity.EncodeRequest(r))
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
