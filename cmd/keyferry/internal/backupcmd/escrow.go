package backupcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

// EscrowCommand returns "keyferry escrow".
func EscrowCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "escrow",
		Short: "List the keys in escrow; add, recover and remove them",
		Long: `Show the keys in escrow and the master escrow keys. A key with a verified copy can be recovered
after all tokens have lost it, if other people approve. That needs a policy on escrow.recover:
without one, nobody can recover a key.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetEscrow, nil, escrowTable),
	}

	named := base.FromArgs(func(args []string) api.EscrowKeyRef { return api.EscrowKeyRef{Key: args[0]} })
	c.AddCommand(escrowCreate(a), escrowAdd(a),
		&cobra.Command{
			Use:   "activate MASTERKEY",
			Short: "Use another master escrow key of a slot for new keys",
			Long: `Make this master escrow key the active one of its slot. If that slot is the default escrow slot, keys
that you add to escrow from now on are wrapped for it. Keys that are in escrow already stay wrapped
for their earlier master escrow key.`,
			Args: cobra.ExactArgs(1),
			RunE: a.Saying("The master escrow key {} is now the active one of its slot.", base.Call(a, api.ActivateMasterKey, named, nil)),
		},
		&cobra.Command{
			Use:   "slot SLOT",
			Short: "Choose the default escrow slot",
			Long: `Choose the default escrow slot. Keys that you add to escrow are wrapped for its active master escrow
key. The slot must allow key escrow, and its tokens need a security level at least as high as that
of every other slot.`,
			Args: cobra.ExactArgs(1),
			RunE: a.Saying("{} is now the default escrow slot.",
				base.Call(a, api.SetEscrowSlot, base.FromArgs(func(args []string) api.SetEscrowSlotRequest { return api.SetEscrowSlotRequest{Slot: args[0]} }), nil)),
		},
		&cobra.Command{
			Use:   "remove KEY",
			Short: "Remove a key from escrow",
			Long:  "Delete the copy of a key in escrow. The key's other copies stay. If that was its last copy, you must confirm the loss of the key.",
			Args:  cobra.ExactArgs(1),
			RunE:  a.Saying("The key {} is removed from escrow.", base.Call(a, api.RemoveEscrowedKey, named, nil)),
		},
		&cobra.Command{
			Use:   "remove-master-key MASTERKEY",
			Short: "Remove a master escrow key that no key needs",
			Long:  "Take a key off the list of master escrow keys. It stays on its tokens until you destroy it.",
			Args:  cobra.ExactArgs(1),
			RunE:  a.Saying("{} is no longer a master escrow key.", base.Call(a, api.RemoveMasterKey, named, nil)),
		})

	return c
}

func escrowAdd(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "add SLOT KEY",
		Short: "Keep an existing key in escrow",
		Long: `Take a key on this node into escrow. If the key is in escrow already, a new copy replaces the old
one. The new copy has the key's current certificates, and is wrapped for the master escrow key that
is active now. If a policy requires approval for destroying or removing keys, you can replace only a
copy that has failed its check.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			a.ReviewInScripts()
			kept, err := api.EscrowKey.Call(c.Context(), a.Client(), base.KeyRef(args))
			if err == nil {
				a.Result = kept
				a.WarnOfEscrow(c.Context(), args[0], args[1])
			}
			return a.Say(err, "The key "+args[1]+" is in escrow.")
		},
	}
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingEscrowCopy(c.Context(), a, base.KeyRef(args))
	})
}

func escrowTable(v escrow.View, row func(...any)) {
	row("MASTER ESCROW KEY", "SLOT", "USED FOR NEW KEYS", "KEYS", "IN THE HSMS OF", base.IfEmpty("There is no master escrow key."))
	for _, m := range v.Masters {
		row(m.Label, m.Slot, map[bool]string{true: "yes", false: "no"}[v.Used(m)], m.Keys, cmp.Or(strings.Join(m.Nodes, ", "), "no node"))
	}
	row()
	row("KEY IN ESCROW", "SLOT", "TYPE", "SINCE", "IN THE HSMS OF", "COPY", base.IfEmpty("No key is in escrow."))
	for _, k := range v.Keys {
		row(k.Label, k.Slot, k.Type, k.Since.Format("2006-01-02 15:04 UTC"), cmp.Or(strings.Join(k.Nodes, ", "), "no node"), copyColumn(k.Copy))
	}
}

func copyColumn(c coverage.EscrowCopy) string {
	if c.State.Good() {
		return fmt.Sprintf("%s (%s)", c.State, c.Node)
	}
	return c.Words()
}

func escrowCreate(a *base.App) *cobra.Command {
	var n api.CreateMasterKeyRequest
	c := &cobra.Command{
		Use:     "create-master-key SLOT LABEL",
		Aliases: []string{"create"},
		Short:   "Create a master escrow key",
		Long: `Create a master escrow key in the HSM of this node. The slot must allow key escrow. The key is
synchronized and backed up like any key of its slot. The first master escrow key of a slot becomes
that slot's active one.`,
		Args: cobra.ExactArgs(1),
		RunE: base.Call(a, api.CreateMasterKey, base.FromArgs(func(args []string) api.CreateMasterKeyRequest {
			n.Slot = args[0]
			return n
		}), escrowTable),
	}

	c.Flags().StringVar(&n.Label, "label", "", "`name` of the key (CKA_LABEL)")
	c.MarkFlagRequired("label")
	c.Flags().BoolVar(&n.Active, "activate", false, "make it the active master escrow key of its slot")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingMasterKey(c.Context(), a, args[0], n.Label, n.Active)
	})
}
