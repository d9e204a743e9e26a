package nodecmd

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

// Without --module the devices are the nodes of the cluster, asked through the daemon of this one.

func certified(c node.Certificate) identity.Certified {
	return identity.Certified{State: c.State, Subject: c.Subject, Issuer: c.Issuer, Fingerprint: c.Fingerprint, NotBefore: c.NotBefore, NotAfter: c.NotAfter}
}

// clusterViews are the nodes as devices, numbered by name.
func clusterViews(ctx context.Context, a *base.App) ([]identity.View, error) {
	ids, err := api.GetIdentities.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return nil, err
	}
	return viewsOf(ids), nil
}

func viewsOf(ids node.Identities) []identity.View {
	var views []identity.View
	for i, n := range ids.Nodes {
		views = append(views, identity.View{Number: i + 1, Serial: n.Serial, Name: n.Node, POK: n.HoldsOwner, POC: certified(ids.Owner),
			PIK: true, PIC: certified(n.Certificate), Renewing: n.Changing, Trusts: n.Trusts, Problem: n.Certificate.Problem})
	}
	return views
}

func clusterList(ctx context.Context, a *base.App, which string) (IdentityListing, error) {
	ids, err := api.GetIdentities.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return IdentityListing{}, err
	}
	l := IdentityListing{Awaited: ids.Awaited}
	if ids.Next != nil {
		next := certified(*ids.Next)
		l.Next = &next
	}
	l.Devices, err = chooseViews(which, viewsOf(ids))
	return l, err
}

func chooseViews(list string, views []identity.View) ([]identity.View, error) {
	var among []identity.Choice
	for _, v := range views {
		among = append(among, identity.Choice{Number: v.Number, Serial: v.Serial, Name: v.Name})
	}
	indexes, err := identity.Choose(list, among)
	var chosen []identity.View
	for _, i := range indexes {
		chosen = append(chosen, views[i])
	}
	return chosen, err
}

// A TrustEdge is the trust of one node in another, and what became of it.
type TrustEdge struct {
	Trusting string `json:"trusting"`
	Trusted  string `json:"trusted"`
	Done     string `json:"done,omitempty"`
	Problem  string `json:"problem,omitempty"`
}

func (e TrustEdge) ref() api.TrustRef { return api.TrustRef{Trusting: e.Trusting, Trusted: e.Trusted} }

func identTrust(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "trust TRUSTED [TRUSTING]",
		Short: "Let nodes accept packages from other nodes",
		Long: `Let the nodes in --on accept packages with keys, and forwarded requests, from the nodes TRUSTED. The
argument TRUSTING is the same as --on. Name nodes by number, name or sn:SERIAL, several separated by
commas, or "all". Trust goes one way. With "keyferry identity trust all --on all", all nodes trust
each other.`,
		RunE: func(c *cobra.Command, args []string) error {
			edges, err := edges(c.Context(), a, trustingNodes(c, args[len(args)-1]), args[0])
			if err != nil {
				return err
			}
			return setEdges(c.Context(), a, edges, true)
		},
	}
	return addTrustingFlag(c)
}

// addTrustingFlag adds --on, with which "trust" and "distrust" take their nodes in the same way. Their two arguments are in opposite order.
func addTrustingFlag(c *cobra.Command) *cobra.Command {
	c.Flags().String("on", "", "the `nodes` that receive the packages")
	c.Args = func(c *cobra.Command, args []string) error {
		switch on := c.Flags().Changed("on"); {
		case on:
			return cobra.ExactArgs(1)(c, args)
		case len(args) == 1:
			return errors.New("name the nodes that receive the packages with --on")
		}
		return cobra.ExactArgs(2)(c, args)
	}
	return c
}

// trustingNodes returns the value of --on if that was given, and otherwise the argument that stands for it.
func trustingNodes(c *cobra.Command, argument string) string {
	if on := c.Flag("on"); on.Changed {
		return on.Value.String()
	}
	return argument
}

func identRemove(a *base.App, f *identFlags) *cobra.Command {
	c := &cobra.Command{
		Use:     "distrust [TRUSTING] TRUSTED",
		Aliases: []string{"remove"},
		Short:   "Stop nodes from accepting packages from other nodes",
		Long: `Stop the nodes in --on from accepting packages and forwarded requests from the nodes TRUSTED. The
argument TRUSTING is the same as --on. Name nodes by number, name or sn:SERIAL, several separated by
commas, or "all". Pending packages are refused, and running imports stop. Keys that were copied
earlier stay.`,
		RunE: func(c *cobra.Command, args []string) error {
			edges, err := edges(c.Context(), a, trustingNodes(c, args[0]), args[len(args)-1])
			if err != nil {
				return err
			}
			if len(edges) > 1 { // of a list, what is there
				if edges, err = held(c.Context(), a, edges); err != nil {
					return err
				}
			}
			question := "Pending packages will be refused for good:"
			for _, e := range edges {
				s, err := api.GetTrust.Call(c.Context(), a.Client(), e.ref())
				if err != nil {
					return err
				}
				question += fmt.Sprintf(" %s no longer accepts anything from %s (%s pending, %s that can be copied only this way).", e.Trusting, e.Trusted,
					base.Count(len(s.Packages), "package"), base.Count(s.Only, "key"))
			}
			if err := a.Confirm(f.yes, question); err != nil {
				return err
			}
			return setEdges(c.Context(), a, edges, false)
		},
	}
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	return addTrustingFlag(c)
}

// edges are the pairs of two lists. A node and itself are no pair; a list that holds nothing else is a mistake.
func edges(ctx context.Context, a *base.App, trusting, trusted string) ([]TrustEdge, error) {
	views, err := clusterViews(ctx, a)
	if err != nil {
		return nil, err
	}
	from, err := chooseViews(trusting, views)
	if err != nil {
		return nil, err
	}
	to, err := chooseViews(trusted, views)
	if err != nil {
		return nil, err
	}
	return pairs(from, to)
}

func pairs(trusting, trusted []identity.View) ([]TrustEdge, error) {
	var all []TrustEdge
	for _, x := range trusting {
		for _, y := range trusted {
			if x.Name != y.Name {
				all = append(all, TrustEdge{Trusting: x.Name, Trusted: y.Name})
			}
		}
	}
	if len(all) == 0 {
		return nil, errors.New("name two different nodes: trust is between nodes")
	}
	return all, nil
}

// held are those edges that there are.
func held(ctx context.Context, a *base.App, edges []TrustEdge) ([]TrustEdge, error) {
	views, err := clusterViews(ctx, a)
	if err != nil {
		return nil, err
	}
	there := func(e TrustEdge) bool {
		return slices.ContainsFunc(views, func(v identity.View) bool { return v.Name == e.Trusting && slices.Contains(v.Trusts, e.Trusted) })
	}
	edges = slices.DeleteFunc(edges, func(e TrustEdge) bool { return !there(e) })
	if len(edges) == 0 {
		return nil, errors.New("nothing to remove: none of these nodes trusts any of the others")
	}
	return edges, nil
}

// setEdges makes or removes edges one by one. One that fails stops no other, and each is reported.
func setEdges(ctx context.Context, a *base.App, edges []TrustEdge, trust bool) error {
	op, done := api.RemoveTrust, "no longer trusts"
	if trust {
		op, done = api.AddTrust, "trusts"
	}
	failed := 0
	for i := range edges {
		e := &edges[i]
		if _, err := op.Call(ctx, a.Client(), e.ref()); err != nil {
			failed++
			e.Problem = err.Error()
			continue
		}
		e.Done = done
	}
	err := a.Print(edges, func(row func(...any)) {
		row("TRUSTING", "", "TRUSTED")
		for _, e := range edges {
			if e.Problem != "" {
				row(e.Trusting, "FAILED", e.Trusted, e.Problem)
				continue
			}
			row(e.Trusting, e.Done, e.Trusted)
		}
	})
	if err == nil && failed > 0 {
		err = fmt.Errorf("%d of %d failed; see above", failed, len(edges))
	}
	return err
}

// fetchFromCluster writes the certificates of nodes into the certificate store.
func fetchFromCluster(ctx context.Context, a *base.App, t *identTool, list string) error {
	views, err := clusterViews(ctx, a)
	if err != nil {
		return err
	}
	if views, err = chooseViews(list, views); err != nil {
		return err
	}
	var serials []string
	names := map[string]string{}
	for _, v := range views {
		serials = append(serials, v.Serial)
		names[v.Serial] = v.Name
	}
	return eachSerial(a, serials, func(serial string) (outcome, error) {
		pic, poc, err := chain(ctx, a, names[serial])
		if err != nil {
			return outcome{}, err
		}
		return t.keep(serial, pic, poc)
	})
}

// chain is the identity certificate of a node and its owner's, as the daemon gives them.
func chain(ctx context.Context, a *base.App, name string) (pic, poc *x509.Certificate, err error) {
	f, err := api.DownloadNodeChain.Call(ctx, a.Client(), api.NodeRef{Node: name})
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, 64<<10))
	if err != nil {
		return nil, nil, err
	}
	all, err := identity.DecodeChain(b)
	if err != nil {
		return nil, nil, err
	}
	if len(all) != 2 {
		return nil, nil, fmt.Errorf("the daemon sent %d certificates instead of two", len(all))
	}
	return all[0], all[1], nil
}
