package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/spf13/cobra"
)

func (a *app) initCommand() *cobra.Command {
	var name string
	var under certifiedFlags
	c := &cobra.Command{
		Use:   "init",
		Short: "Create a new cluster on this node",
		Long: `Create a new cluster, with this node as its first. The node's HSM gets the owner key of the
cluster and the identity key of the node. If you keep the owner key elsewhere, give the
certificates that it issued with --owner and --identity (see "keyferry identity gen-csr"); each
node that joins then needs its own.

The keys are in a new token, "keyferry-admin". If only the HSM's own tools can create tokens,
create one there and name it with --admin-token. The command asks for its authentication code.

The command prints a setup code for creating the first administrator in WebConf, and the
fingerprint that the browser should show. After an interruption, run it again.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.InitCluster, func(*cobra.Command, []string) (api.InitClusterRequest, error) {
			id, err := under.read(a)
			return api.InitClusterRequest{Name: name, NewIdentity: id}, err
		}, func(f node.Founded, row func(...any)) {
			row("Cluster", f.Cluster)
			row("WebConf", f.WebURL)
			row("TLS fingerprint", f.Fingerprint)
			row("Setup code", f.Code)
		}),
	}
	c.Flags().StringVar(&name, "name", "keyferry", "`name` of the cluster")
	under.add(c)
	return c
}

func (a *app) setupCodeCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "setup-code",
		Aliases: []string{"first-code"},
		Short:   "Print a setup code for setting up this node in a browser",
		Long: `Print a setup code for setting up this node in WebConf, and the fingerprint of the
certificate that the browser should show. On a new node, the code lets you create a cluster or
join one. If the cluster has no account yet, it lets you create the first administrator. It is
valid for 24 hours and replaces the previous one.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.CreateFirstCode, nil, func(f api.FirstCode, row func(...any)) {
			row("WebConf", f.WebConf)
			row("TLS fingerprint", f.Fingerprint)
			if f.Proxy {
				row("Reverse proxy", "if it terminates TLS, the browser shows its certificate instead")
			}
			row("Setup code", f.Code)
			if f.For == "node" {
				row("Valid for", "creating a cluster or joining one, in a browser")
			} else {
				row("Valid for", "creating the first administrator, in a browser")
			}
		}),
	}
}

// certifiedFlags name the certificates of a node whose owner key is elsewhere, and the token for its identity.
type certifiedFlags struct{ owner, identity, adminToken string }

func (f *certifiedFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&f.owner, "owner", "", "`file` with the owner certificate, if the owner key is not on a node")
	c.Flags().StringVar(&f.identity, "identity", "", "`file` with the certificate that this owner issued for the node")
	f.addToken(c)
	c.MarkFlagsRequiredTogether("owner", "identity")
}

func (f *certifiedFlags) addToken(c *cobra.Command) {
	c.Flags().StringVar(&f.adminToken, "admin-token", "", "use the existing `token` with this label or serial number for the node's identity")
}

// read reads the certificates, if any are named, and asks for the code of the token.
func (f *certifiedFlags) read(a *app) (id api.NewIdentity, err error) {
	if id.Owner, err = chainText(f.owner); err != nil {
		return id, err
	}
	if id.Identity, err = chainText(f.identity); err != nil {
		return id, err
	}
	id.AdminLogin, err = f.login(a)
	return id, err
}

// login asks for the code of the token, if one is named.
func (f *certifiedFlags) login(a *app) (api.AdminLogin, error) {
	if f.adminToken == "" {
		return api.AdminLogin{}, nil
	}
	code, err := a.secrets("Authentication code of token " + f.adminToken)
	if err != nil {
		return api.AdminLogin{}, err
	}
	return api.AdminLogin{AdminToken: f.adminToken, AdminCode: code[0]}, nil
}

// chainText reads a file with a certificate and perhaps its owner's, in whatever form, and gives it in PEM: the daemon takes
// text, and a private key by mistake goes nowhere. Without a file, the text is empty.
func chainText(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	chain, err := identity.ReadChain(file)
	if err != nil {
		return "", err
	}
	return string(identity.EncodeCertificates(chain...)), nil
}

func (a *app) joinCommand() *cobra.Command {
	var address, fingerprint string
	var under certifiedFlags
	c := &cobra.Command{
		Use:   "join",
		Short: "Join a cluster with this new node",
		Long: `Join a cluster with this new node. First run "keyferry nodes invite" on a node of the cluster.
It prints the invitation that this command asks for. With --address and --fingerprint, it asks only
for the invitation code, which is short enough to type.

If the owner key of the cluster is not on one of its nodes, give the certificates that it
issued with --owner and --identity (see "keyferry identity gen-csr").`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usageError("other users can see arguments: run \"keyferry join\" without any, and paste the invitation when it asks")
			}
			return nil
		},
		RunE: call(a, api.JoinCluster, func(*cobra.Command, []string) (q api.JoinClusterRequest, err error) {
			id, err := under.read(a)
			if err != nil {
				return q, err
			}
			i, err := a.askInvitation(address, fingerprint)
			return api.JoinClusterRequest{Address: i.Address, Fingerprint: i.Fingerprint, Code: i.Code, NewIdentity: id}, err
		}, func(m api.Membership, row func(...any)) {
			row("Cluster", m.Cluster)
			row("Node", m.Node)
			row("WebConf", m.WebConf)
		}),
		PostRun: func(c *cobra.Command, _ []string) { a.noteLackingSlots(c.Context()) },
	}
	c.Flags().StringVar(&address, "address", "", "`host:port` from the invitation")
	c.Flags().StringVar(&fingerprint, "fingerprint", "", "`SHA-256` fingerprint from the invitation")
	c.MarkFlagsRequiredTogether("address", "fingerprint")
	under.add(c)
	return c
}

// askInvitation asks for a whole invitation or, if flags have given the rest, for its code.
func (a *app) askInvitation(address, fingerprint string) (node.Invitation, error) {
	if address+fingerprint != "" {
		code, err := a.readSecret("Invitation code")
		if whole, err := node.ParseInvitation(string(code)); err == nil {
			code = []byte(whole.Code)
		}
		return node.Invitation{Address: address, Fingerprint: fingerprint, Code: string(code)}, err
	}
	pasted, err := a.readSecret("Invitation")
	if err != nil {
		return node.Invitation{}, err
	}
	i, err := node.ParseInvitation(string(pasted))
	if err != nil {
		return i, usageError("%v. To enter only the invitation code, add --address and --fingerprint", err)
	}
	return i, nil
}

func (a *app) hsmCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "hsm",
		Short: "Show this node's modules and tokens; list the HSMs of all nodes, add and probe modules",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListLocalHSMs, nil, func(modules []modules.View, row func(...any)) {
			for _, m := range modules {
				row("MODULE", m.Name, m.Info.Description+" "+m.Info.Version, cmp.Or(m.Problem, "running"))
				for _, t := range m.Tokens {
					use := strings.TrimSpace(t.Use + " " + t.Problem)
					if len(t.Same.Items()) > 0 {
						use += "; " + sameTokenOn(t.Same.Items())
					}
					row("  token", orDash(t.Serial), orDash(t.Label), use)
				}
				for _, b := range m.Abilities {
					row("  can", b.Name, abilityWord(b), "")
				}
			}
		}),
	}
	c.AddCommand(a.hsmList(), a.hsmModules(), a.hsmProbe(), a.hsmAdminCode())
	addVerb(c, "show", "Show this node's PKCS#11 modules and tokens")
	return c
}

func (a *app) clusterCommand() *cobra.Command {
	c := &cobra.Command{Use: "cluster", Short: "Show and set the settings of the cluster; compare its nodes, recover from a lost majority"}
	show := a.statusCommand()
	show.Use = "show"
	c.AddCommand(show, a.clusterSettings(), a.clusterSet(), a.clusterCompare(), a.clusterRejoin(), a.clusterRecover(), a.clusterRestore(), a.clusterLeave(), a.clusterStay())
	for _, verb := range a.nodeVerbs() {
		verb.Aliases, verb.Hidden = nil, true // they were released here
		c.AddCommand(verb)
	}
	return c
}

func (a *app) nodeVerbs() []*cobra.Command {
	return []*cobra.Command{a.nodeInvite(), a.nodeRemove(), a.nodeReplace(), a.nodeLosses(), a.nodeVote(), a.nodeLocate(), a.nodeStolen()}
}

func (a *app) nodeInvite() *cobra.Command {
	var hours int
	c := &cobra.Command{
		Use:     "invite [NODE]",
		Aliases: []string{"create"},
		Short:   "Create an invitation for a new node",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.InviteNodeRequest{Hours: float64(hours)}
			if len(args) == 1 {
				q.Node = args[0]
			}
			return a.showInvitation(api.InviteNode.Call(c.Context(), a.client(), q))
		},
	}
	c.Flags().IntVar(&hours, "hours", 1, "how many `hours` the invitation is valid")
	return c
}

func (a *app) showInvitation(i api.Invitation, err error) error {
	if err != nil {
		return err
	}
	err = a.print(i, func(row func(...any)) {
		row("Run on the new node", i.Command())
		if i.Certified {
			row("First", "run \"keyferry identity gen-csr\" on it and have the owner sign the request, because no node with the owner key is online")
		}
		row("Invitation code", i.Code)
		until := "until " + i.Expires.UTC().Format(time.RFC3339)
		if i.Waits != "" {
			until = fmt.Sprintf("for %s once it is approved", time.Duration(i.Seconds)*time.Second)
		}
		row("Valid for", cmp.Or(i.Node, "any name")+", "+until)
		row("Invitation to paste", i.Text())
	})
	if err == nil && i.Waits != "" { // not done yet, so no success
		return errors.New(i.Waits)
	}
	return err
}

func (a *app) nodeReplace() *cobra.Command {
	var giveUp, yes bool
	c := &cobra.Command{
		Use:   "replace NODE",
		Short: "Replace a broken node by a new machine with the same name",
		Long: `Replace a broken node: remove it from the cluster, and invite a new machine with the same name.
First see what is lost with it: "keyferry nodes losses NODE".

Then let the new machine join and create its slots. Keys are copied there as each slot
synchronizes them.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			shown, _ := a.showLosses(c.Context(), args[0])
			a.loss = cmp.Or(a.loss, shown)
			if err := a.confirm(yes, fmt.Sprintf("%s will be removed from the cluster.", args[0])); err != nil {
				return err
			}
			q := api.ReplaceNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, GiveUp: giveUp}
			made, err := api.ReplaceNode.Call(c.Context(), a.client(), q)
			return a.showInvitation(made, suggestFlag(err, "give_up", "--give-up"))
		},
	}
	c.Flags().BoolVar(&giveUp, "give-up", false, "also remove it if custodians share authentication codes of its tokens: the keys in them are lost")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) nodeLosses() *cobra.Command {
	return &cobra.Command{
		Use:   "losses NODE",
		Short: "Show what is lost with a node",
		Long: `Show what is lost if a node is removed or its HSM is destroyed: keys that no other node has,
tokens whose authentication codes custodians share, and applications that run only there. This is based on the
node's last report. A copy does not count if its token has failed, or too few custodians can activate it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			l, err := api.GetNodeLosses.Call(c.Context(), a.client(), api.NodeRef{Node: args[0]})
			if err != nil {
				return err
			}
			if !l.Member {
				return fmt.Errorf("there is no node %q in this cluster", l.Node)
			}
			return a.print(l, func(row func(...any)) {
				row("SLOT", "KEYS", "ONLY HERE", "OTHER NODES", "CODE")
				for _, s := range l.Slots {
					code := "not shared"
					if s.Shared {
						code = "shared by custodians, lost with the node"
					}
					row(s.Slot, s.Keys, s.Alone, cmp.Or(strings.Join(s.Others, ", "), "none"), code)
				}
				for _, s := range catalog.Sentences(l.BackedUp) {
					row(s + ".")
				}
				if l.Indirect > 0 {
					row(indirectLoss(l))
				}
				if l.Owner {
					row("No other node that is online has the owner key. Without it no node can join.")
				}
				if len(l.Apps) > 0 {
					row("Applications that run only on this node: " + strings.Join(l.Apps, ", "))
				}
			})
		},
	}
}

func (a *app) nodeVote() *cobra.Command {
	return &cobra.Command{
		Use:   "vote NODE on|off",
		Short: "Allow or deny a node a vote",
		Long: `Allow or deny a node a vote. Each change needs more than half of the votes. The cluster assigns
1, 2, 3 or 5 votes automatically. A node that is offline for ten minutes loses its vote if
another can take it.

Remove the vote of a node if the cluster should not wait for it: a distant node, or one of two
nodes before you switch it off, so that the other can continue alone. The node keeps its keys,
and people can work on it.`,
		Args: cobra.ExactArgs(2),
		RunE: a.saying("The setting for the vote of {} is saved.",
			call(a, api.SetVote, func(_ *cobra.Command, args []string) (q api.SetVoteRequest, err error) {
				may, known := map[string]bool{"on": true, "off": false}[args[1]]
				if !known {
					return q, usageError("the vote must be on or off, not %q", args[1])
				}
				return api.SetVoteRequest{NodeRef: api.NodeRef{Node: args[0]}, May: &may}, nil
			}, nil)),
	}
}

func (a *app) nodeRemove() *cobra.Command {
	var giveUp, stolen, yes bool
	c := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove another node from the cluster",
		Long: `Remove another node from the cluster. It loses its vote, gets no more keys or changes, and
people can change nothing on it. Its HSM is not changed. Keys that only it has are then missing
in the cluster: see "keyferry nodes losses NODE". If it has the only owner key, no node can
join any more.

To bring the node back, run "keyferry cluster leave" on it, restart its daemon, and let it join
again.

If custodians share authentication codes of its tokens, first end shared mode there. --give-up removes the node
anyway: unless the node joins again with its data, nobody can activate those tokens, and their keys are lost.

Use --stolen if the node is compromised. Its identity keys and tokens can never join again.
Packages from it and for it, and all open invitations, are withdrawn. All API tokens are revoked.
All client secrets and enrollment codes end.
"keyferry nodes stolen" lists the keys that it had, until you have dealt with them. This cannot be undone.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			shown, loses := a.showLosses(c.Context(), args[0])
			question := args[0] + " will be declared stolen. Its HSM can never join again. All API tokens, client secrets and enrollment codes end at once."
			if !stolen {
				a.loss, question = cmp.Or(a.loss, shown), "Remove "+args[0]+" anyway?"
			}
			if err := a.confirm(yes || !stolen && !(loses && a.isTerminal()), question); err != nil {
				return err
			}
			_, err := api.RemoveNode.Call(c.Context(), a.client(), api.RemoveNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, Stolen: stolen, GiveUp: giveUp})
			return a.say(suggestFlag(err, "give_up", "--give-up"), "The node "+args[0]+" is removed.")
		},
	}
	c.Flags().BoolVar(&giveUp, "give-up", false, "also remove it if custodians share authentication codes of its tokens: the keys in them are lost")
	c.Flags().BoolVar(&stolen, "stolen", false, "the node is compromised")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}

func (a *app) nodeStolen() *cobra.Command {
	var settle, key string
	c := &cobra.Command{
		Use:   "stolen",
		Short: "List the keys of stolen nodes, and mark those that you have dealt with",
		Long: `List the keys of stolen nodes until you have dealt with them: replaced or revoked them, or they
are no longer needed. --settle RECORD marks all keys of a node, with --key NAME only one. The
list shows both names. To declare a node stolen, run "keyferry nodes remove NODE --stolen".`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case settle == "" && key != "":
				return usageError("--key needs --settle RECORD, which names the stolen node")
			case settle != "":
				_, err := api.SettleTheft.Call(c.Context(), a.client(), api.SettleTheftRequest{Record: settle, Key: key})
				return a.say(err, "Marked as dealt with.")
			}
			list, err := api.ListThefts.Call(c.Context(), a.client(), api.None{})
			return a.show(list, err, func(row func(...any)) {
				row("NODE", "STOLEN", "SLOT", "KEY", "TYPE", "ALSO ON", "DEALT WITH", "NAME", "RECORD")
				for _, t := range list {
					for _, k := range t.Held {
						dealt := "no"
						if !k.Dealt.IsZero() {
							dealt = ago(k.Dealt)
						}
						row(t.Node, ago(t.Since), k.Slot, cmp.Or(k.Key.Label, k.Key.ID), k.Key.Type, cmp.Or(strings.Join(k.Others, ","), "nowhere"), dealt, k.Name, t.Record)
					}
				}
			})
		},
	}
	c.Flags().StringVar(&settle, "settle", "", "`record` of the stolen node whose keys you have dealt with")
	c.Flags().StringVar(&key, "key", "", "`name` of a single key")
	return c
}
