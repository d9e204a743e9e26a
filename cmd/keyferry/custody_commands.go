package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// activate has the daemon activate slots, waits for the end, and shows what became of each.
func (a *app) activate(ctx context.Context, q api.ActivateSlotsRequest) error {
	c := a.client()
	started, err := api.ActivateSlots.Call(ctx, c, q)
	job := started.Job
	for err == nil && job.State == acts.JobRunning {
		job, err = api.GetJob.Call(ctx, c, api.GetJobRequest{ID: job.ID, Wait: 30})
	}
	if err != nil {
		return err
	}
	err = a.print(job.Openings, func(row func(...any)) {
		row("SLOT", "NODE", "RESULT", "")
		for _, o := range job.Openings {
			row(o.Slot, o.Node, strings.Replace(o.Result, acts.Opened, "activated", 1), o.Detail)
		}
	})
	if err != nil || job.State == acts.JobDone {
		return err
	}
	if failed := slices.DeleteFunc(slices.Clone(job.Openings), acts.Opening.OK); len(q.Codes) > 0 && len(failed) > 0 {
		return fmt.Errorf("%s. To repeat it, use --node %s", job.Error, strings.Join(each(failed, func(o acts.Opening) string { return o.Node }), ","))
	}
	return errors.New(job.Error)
}

// nodeList reads the value of --node: names, or "all".
func nodeList(s string) []string {
	if s == allNodes {
		return nil
	}
	return strings.Split(s, ",")
}

func (a *app) slotContribute() *cobra.Command {
	var as, nodes string
	var agree []string
	var q cardSourceFlags
	var desk bool
	c := q.flags(&cobra.Command{
		Use:   "contribute --as ACCOUNT",
		Short: "Activate shared slots with your custodian passphrase or smart card",
		Long: `Activate shared slots, and approve new authentication codes, with the custodian passphrase of ACCOUNT.
Your shares go to all nodes that need them. The slots become active as soon as enough custodians have done this
within 15 minutes, on any node.

To use a smart card instead, add --reader for a reader of this machine, or --desk to get a request
for "keyferry card answer".

Changes that somebody has requested need your consent: name them with --agree. "keyferry
custodians needs" shows their ids.`,
		Args:    cobra.NoArgs,
		PreRunE: a.requires(api.SetCustodianPassphrase.Operation), // passphrases are accepted only on the socket
		RunE: func(c *cobra.Command, _ []string) error {
			if as == "" {
				return usageError("name your account with --as")
			}
			if q.here && desk {
				return usageError("choose either --reader or --desk")
			}
			if q.here || desk {
				return a.contributeByCard(c.Context(), q, api.ShareRequest{Account: as, Nodes: nodeList(nodes), Requests: agree})
			}
			s, err := a.secrets("Custodian passphrase")
			if err != nil {
				return err
			}
			return a.activate(c.Context(), api.ActivateSlotsRequest{Account: as, Passphrase: s[0], Nodes: nodeList(nodes), Requests: agree})
		},
	})
	c.Flags().BoolVar(&desk, "desk", false, "use a card in a reader of another machine")
	c.Flags().StringVar(&as, "as", "", "`account` of the custodian")
	c.Flags().StringVar(&nodes, "node", "all", "`nodes` on which to activate slots: all, or names separated by commas")
	c.Flags().StringSliceVar(&agree, "agree", nil, "`ids` of changes that you agree to")
	return c
}

func (a *app) showCustody(v api.Custody, err error) error {
	return a.show(v, err, func(row func(...any)) {
		row("Slot", v.Slot)
		if v.Generation == 0 {
			row("Custodians", "none")
			return
		}
		row("Custodians", fmt.Sprintf("%d of %s", v.Threshold, strings.Join(v.Holders, ", ")))
		if v.Threshold == len(v.Holders) {
			row("", "If one of them loses their passphrase or only card, the slot cannot be activated again, and its keys must come from a backup.")
		}
		if v.Cards {
			row("Smart cards", "required")
			row("Nodes that activate without them", cmp.Or(strings.Join(v.WithoutCards, ", "), "none"))
		}
		row("Able to take part", fmt.Sprintf("%d", v.Live))
		row("Generation", v.Generation)
		row("Nodes without the new authentication code", cmp.Or(strings.Join(v.Due, ", "), "none"))
		if v.Request != "" {
			row("Request", v.Request)
		}
	})
}

func (a *app) slotCustody() *cobra.Command {
	var q api.SetCustodyRequest
	var withdraw, cards bool
	c := &cobra.Command{
		Use:     "custodians SLOT",
		Aliases: []string{"custody"},
		Short:   "Show or set the custodians of a slot",
		Long: `Show the custodians of a slot or, with --holders, set them: any --threshold of them together can
activate the slot, and fewer can do nothing. The slot gets a new authentication code, which is split among them.
Each token takes it as soon as enough custodians have taken part, with "keyferry
slots contribute" or under "Activation" in WebConf. For a slot in manual mode, first enter the
current code on each node: "keyferry slots prepare SLOT".

Name more holders than --threshold: if all are needed, one lost passphrase or card closes the slot for good.

--cards requires a smart card of each custodian; then one custodian can be enough.
--replace keeps the code: the current custodians have to agree that these people replace them.
--withdraw cancels a new code that no token has taken yet.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			switch {
			case withdraw:
				return a.showCustody(api.WithdrawCustody.Call(c.Context(), a.client(), slotRef(args)))
			case len(q.Holders) == 0:
				return a.showCustody(api.GetCustody.Call(c.Context(), a.client(), slotRef(args)))
			}
			if q.SlotRef = slotRef(args); c.Flags().Changed("cards") {
				q.Cards = &cards
			}
			if q.Threshold == len(q.Holders) {
				fmt.Fprintln(a.err, "Warning:", words.AllNeeded)
			}
			return a.showCustody(api.SetCustody.Call(c.Context(), a.client(), q))
		},
	}
	c.Flags().IntVar(&q.Threshold, "threshold", 2, "how `many` of them are needed")
	c.Flags().StringSliceVar(&q.Holders, "holders", nil, "`accounts` of the custodians, separated by commas")
	c.Flags().StringSliceVar(&q.Nodes, "node", nil, "only these `nodes` get the new code (default: all with the slot)")
	c.Flags().BoolVar(&cards, "cards", false, "require smart cards; a slot keeps this until --cards=false")
	c.Flags().BoolVar(&q.Replace, "replace", false, "keep the code, and ask the current custodians to agree")
	c.Flags().BoolVar(&withdraw, "withdraw", false, "cancel a new code that no token has taken yet")
	return c
}

func (a *app) slotPrepare() *cobra.Command {
	return &cobra.Command{
		Use:   "prepare SLOT",
		Short: "Enter the authentication code of a manual slot for its new custodians",
		Long:  "Enter the current authentication code of a manual slot for its new custodians. The node keeps it in memory for an hour.",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.secrets("Current authentication code")
			if err != nil {
				return err
			}
			return a.showCustody(api.PrepareCustody.Call(c.Context(), a.client(), api.CodeRequest{SlotRef: slotRef(args), Code: s[0]}))
		},
	}
}

// leaveShared asks the custodians of a slot to let it have a code of its own again.
func (a *app) leaveShared(ctx context.Context, label, mode string) (err error) {
	q := api.LeaveCustodyRequest{SlotRef: api.SlotRef{Slot: label}, Mode: mode}
	if mode == cluster.Manual {
		if q.New, err = a.newSecret("New authentication code"); err != nil {
			return err
		}
	}
	return a.showCustody(api.LeaveCustody.Call(ctx, a.client(), q))
}

// custodiansCommand is the people who can hold shares.
func (a *app) custodiansCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "custodians",
		Short: "List custodians; set a custodian passphrase or register a smart card",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListCustodians, nil, func(list []api.Custodian, row func(...any)) {
			row("ACCOUNT", "SINCE", "PASSPHRASE SET", "SLOTS", "SMART CARDS")
			for _, k := range list {
				row(k.Account, k.Created, orDash(k.Changed), strings.Join(k.Slots, ", "), strings.Join(k.Cards, ", "))
			}
		}),
	}
	c.AddCommand(a.custodianSetup(), a.custodianChange(), a.custodianNeeds(), a.custodianCards())
	return c
}

func (a *app) custodianSetup() *cobra.Command {
	var replace bool
	c := &cobra.Command{
		Use:     "setup ACCOUNT",
		Aliases: []string{"create"},
		Short:   "Set the first custodian passphrase of an account (also asks for its password)",
		Long: `Set the custodian passphrase of an account, so that it can share authentication codes. The
password of the account proves who you are. Nobody can reset the passphrase: if it is forgotten,
--replace sets another one, and the account loses its shares of all slots.`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.requires(api.SetCustodianPassphrase.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			password, err := a.secrets("Password of " + args[0])
			if err != nil {
				return err
			}
			code, err := a.newSecret("New custodian passphrase")
			if err != nil {
				return err
			}
			return a.setPassphrase(c.Context(), api.SetCustodianPassphraseRequest{Account: args[0], Password: password[0], New: code, Replace: replace})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "replace a forgotten passphrase; the account loses all its shares")
	return c
}

func (a *app) custodianChange() *cobra.Command {
	return &cobra.Command{
		Use:     "change ACCOUNT",
		Short:   "Change a custodian passphrase (asks for the current one, then the new one)",
		Args:    cobra.ExactArgs(1),
		PreRunE: a.requires(api.SetCustodianPassphrase.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			old, err := a.secrets("Current custodian passphrase")
			if err != nil {
				return err
			}
			code, err := a.newSecret("New custodian passphrase")
			if err != nil {
				return err
			}
			return a.setPassphrase(c.Context(), api.SetCustodianPassphraseRequest{Account: args[0], Old: old[0], New: code})
		},
	}
}

func (a *app) setPassphrase(ctx context.Context, q api.SetCustodianPassphraseRequest) error {
	r, err := api.SetCustodianPassphrase.Call(ctx, a.client(), q)
	return a.show(r, err, func(row func(...any)) { row("Custodian", r.Account) })
}

func (a *app) custodianNeeds() *cobra.Command {
	return &cobra.Command{
		Use:   "needs",
		Short: "Show what is waiting for custodians, and how many have taken part",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := api.ListCustodianNeeds.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			slices.SortStableFunc(list, func(a, b api.CustodianNeed) int { return cmp.Compare(a.Slot, b.Slot) })
			return a.print(list, func(row func(...any)) {
				row("SLOT", "NODE", "FOR", "TAKEN PART", "ID", "")
				for _, n := range list {
					row(n.Slot, n.Node, n.Purpose, strconv.Itoa(n.Have)+" of "+strconv.Itoa(n.Threshold), n.Request, n.Detail)
				}
			})
		},
	}
}

// isShared tells whether custodians hold the code of this node's token in a slot.
func (a *app) isShared(ctx context.Context, label string) (bool, error) {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	return slices.ContainsFunc(list.Here, func(s slots.View) bool { return s.Label == label && s.Mode == cluster.Shared }), err
}
