package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func (a *app) slotAdmit() *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "admit SLOT NODE",
		Short: "Admit a node's token to a slot whose authentication code people have",
		Long: `Admit a node's token to a slot. Anyone who has the authentication code of a token can use all its keys. So a
new token in a slot whose code people have on other nodes gets and sends no keys until a
security officer admits it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			seat, err := api.AdmitToken.Call(c.Context(), a.client(), api.AdmitTokenRequest{SlotRef: slotRef(args), Node: name})
			return a.show(seat, err, func(row func(...any)) {
				row("Slot", fmt.Sprintf("%s is admitted to %s", name, args[0]))
				row("Token", seat.Serial+" in module "+seat.Module)
				row("Mode", modeWord(seat.Mode))
			})
		},
	}
	c.Flags().StringVar(&name, "node", "", "`name` of the node")
	c.MarkFlagRequired("node")
	return c
}

func (a *app) slotDeactivate() *cobra.Command {
	var backup bool
	c := &cobra.Command{
		Use:     "deactivate SLOT",
		Aliases: []string{"close"},
		Short:   "Close a manual slot until its authentication code is entered again",
		Long: `Close a manual slot on this node until its authentication code is entered again.

The keys of a closed slot cannot be backed up. If some have no current backup, the command offers
one at a terminal. Without a terminal it closes the slot and names those keys.

--backup backs them up first. If that fails, the slot stays active and the command fails.
--backup=false closes the slot without asking.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q := api.DeactivateSlotRequest{SlotRef: slotRef(args), Backup: backup}
			if !c.Flags().Changed("backup") && a.isTerminal() && !a.review.dryRun {
				// An error here must not keep the slot open.
				if u, err := api.GetUnsavedKeys.Call(c.Context(), a.client(), q.SlotRef); err == nil && len(u.Keys) > 0 && !u.NoCode {
					if q.Backup, err = a.offer(printable(u.String()) + ". Back up first?"); err != nil {
						return err
					}
				}
			}
			v, err := api.DeactivateSlot.Call(c.Context(), a.client(), q)
			if err == nil && len(v.Unsaved.Keys) > 0 {
				advice := "Activate the slot, and deactivate it with --backup."
				if v.Unsaved.NoCode {
					advice = `Backups need the recovery code: run "keyferry backup code", then activate the slot.`
				}
				fmt.Fprintf(a.err, "Warning: %s. %s\n", printable(v.Unsaved.String()), advice)
			}
			return a.show(v, err, func(row func(...any)) { slotRows(v.View, row) })
		},
	}
	c.Flags().BoolVar(&backup, "backup", false, "first back up keys that have no current backup; if that fails, the slot stays active")
	return c
}

func (a *app) slotTest() *cobra.Command {
	return &cobra.Command{
		Use:   "test SLOT",
		Short: "Test again what the HSM allows for the keys of a slot",
		Long: `Test again whether keys of a slot can be copied to this node and from it. Use this after you have
changed the settings of the HSM. Otherwise the node notices most changes within a day, and the others within 30 days.

The test leaves nothing on the token. The HSM's module restarts, and active slots stay active.`,
		Args: cobra.ExactArgs(1),
		RunE: call(a, api.TestSlot, slotArg, func(t modules.SlotTest, row func(...any)) {
			can := map[string]string{hsm.OnlySend: "yes", hsm.OnlyReceive: "yes"}
			for _, l := range t.Limits {
				can[l.Way] = "no: " + l.Why + " " + l.Remedy
			}
			row("Slot", t.Slot)
			row("Node", t.Node)
			row("Private keys can leave", can[hsm.OnlySend])
			row("Private keys can come", can[hsm.OnlyReceive])
			for _, b := range t.Abilities {
				row("Can "+b.Name, abilityWord(b))
			}
		}),
	}
}

func abilityWord(b hsm.Ability) string {
	switch {
	case !b.OK:
		return "no: " + b.Why()
	case b.Note != "":
		return "yes: " + b.Note
	}
	return "yes"
}

func (a *app) slotForget() *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "forget SLOT",
		Short: "Forget the protections of a slot's removed tokens",
		Long: `Forget what the cluster remembers of the removed slots and tokens with a label; "keyferry slots"
lists them. If such a token or one of its keys comes back afterwards, its earlier security level, allowed
purposes and accounts do not come with it. Nor do the key domain, roles, isolation and policies of a removed slot, or the purposes
of keys without a certificate. No token and no key is deleted.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			list, err := sendConfirmed(a, map[string]*bool{"confirm": &yes}, "--yes", func() ([]slots.Removed, error) {
				return api.ForgetSlot.Call(c.Context(), a.client(), api.ForgetSlotRequest{SlotRef: slotRef(args), Confirm: yes})
			})
			return a.show(list, err, func(row func(...any)) {
				removedRows("FORGOTTEN", list, row)
				for _, text := range append(slots.KeysAlone(list), slots.Copies(list)...) {
					row(text)
				}
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "forget them without asking")
	return c
}

// removedRows lists removed slots, each before its tokens.
func removedRows(title string, list []slots.Removed, row func(...any)) {
	row(title, "NODE", "TOKEN", "KEYS", "SINCE", "PROTECTIONS")
	for _, r := range list {
		if !r.Current {
			row(r.Slot, "-", "-", r.Keys, "-", strings.Join(append(slots.SlotGuards(r.Partition, r.Sync), r.OwnRules()...), ", "))
		}
		for _, t := range r.Tokens {
			var keys any = t.Keys
			if !t.Listed {
				keys = "unknown"
			}
			guards := strings.Join(slots.TokenGuards(t.FormerToken), ", ")
			if t.NowIn != "" {
				guards = "now in slot " + t.NowIn
			}
			row(r.Slot, t.Node, cmp.Or(t.Serial, "-"), keys, ago(t.Time), guards)
		}
	}
}
