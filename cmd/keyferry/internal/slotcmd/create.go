package slotcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// anyPurpose is the value of --allow with which a preset restricts no purposes.
const anyPurpose = "any"

func slotCreate(a *base.App) *cobra.Command {
	var r slots.Request
	var all, domain bool
	var uses string
	c := &cobra.Command{
		Use:   "create (SLOT | --all)",
		Short: "Create a slot on all nodes, or add a node to a slot",
		Long:  slotCreateHelp(),
		Args: func(c *cobra.Command, args []string) error {
			if all {
				return cobra.NoArgs(c, args)
			}
			return cobra.ExactArgs(1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) (err error) {
			r := r // each node starts from the flags
			if r.Sync, err = base.ReadSync(r.Sync); err != nil {
				return err
			}
			if all && a.Review.DryRun {
				return base.UsageError("--dry-run shows one slot: name it instead of --all")
			}

			r.Mode = modeValue(r.Mode)
			if all {
				return a.Ensure(c, func() (*base.Existing, error) { return existingSlots(c.Context(), a) },
					func() error { return createLackingSlots(c.Context(), a, r.NewSlot) })
			}

			r.Label = strings.TrimSpace(args[0])
			r.OrNew = r.Serial != "" && c.Flags().Changed("node")
			if c.Flags().Changed("domain") {
				r.WithDomain = &domain
			}
			if c.Flags().Changed("allow") { // otherwise the list stays nil, because an empty one would override the preset
				r.Uses = base.SplitList(uses)
				if len(r.Uses) == 0 {
					return base.UsageError("--allow is empty: name at least one purpose")
				}
			}
			if uses == anyPurpose {
				r.Uses = []string{}
			}

			return ensureSlot(a, c, r)
		},
	}

	c.Flags().BoolVar(&all, "all", false, "create all slots of the cluster that the node lacks")
	c.Flags().StringVar(&r.For, "for", "", "what a new slot is for: `root-ca, online-ca, servers or escrow`")
	c.Flags().StringVar(&uses, "allow", "", "all allowed `purposes` of a new slot, separated by commas, or "+anyPurpose)
	c.Flags().StringVar(&r.Mode, "mode", "", "who has the authentication code: `generated, manual or stored` (default: as on the other nodes)")
	c.Flags().StringVar(&r.Sync, "sync", "", "how keys of a new slot are synchronized: `automatic, approval or files`")
	c.Flags().StringVar(&r.Module, "module", "", "`name` of the PKCS#11 module (default: the first one)")
	c.Flags().StringVar(&r.Serial, "serial", "", "use the existing token with this serial `number`")
	c.Flags().BoolVar(&domain, "domain", false, "give the slot a key domain, whose keys stay in the HSMs (default: if a CA's keys need one)")
	c.Flags().BoolVar(&r.NonExtractable, "non-extractable", false, "instead of a key domain: make keys non-extractable once they are copied and backed up")
	c.Flags().BoolVar(&r.NoBackup, "no-backup", false, "the keys need no backup, so create the slot even without a recovery code")
	c.Flags().BoolVar(&r.ReplaceCode, "replace-code", false,
		"with --serial and --mode generated: replace the authentication code, so that programs with it can no longer log in")
	c.Flags().BoolVar(&r.OpenAlone, "open-alone", false,
		"with --mode generated: let this node alone activate the slot, although people have its code on other nodes")
	c.Flags().BoolVar(&r.SendKeys, "send-keys", false, "with --serial: copy the keys of the token to the other nodes at once")
	base.SetChoices(c, "for", presets.Names()...)
	base.SetChoices(c, "mode", model.Generated, model.Manual, base.StoredMode)
	base.SetChoices(c, "sync", model.Automatic, model.OnApproval, base.SyncByFiles)
	for _, flag := range []string{"serial", "sync", "domain", "non-extractable", "for", "allow"} {
		c.MarkFlagsMutuallyExclusive("all", flag)
	}
	return onUsualNodes(a, a.OnNodes(base.AddIfNotExistsFlag(c)), &r)
}

func slotCreateHelp() string {
	return `Create a slot, with new tokens or with an existing one (--serial). A slot is a name that all
nodes share, with a token on each node. It needs the recovery code first: see "keyferry backup code".

A new slot is created on all nodes, and the command asks for an authentication code only once. --node
names fewer. In an offline cluster, and with --serial but without --for, the default is this node.
On a node that lacks an existing slot, the command adds only that node. --all does so for each slot.

--for says what a new slot is for, and stands for these flags. Flags that you give take precedence.
` + presetHelp() + `root-ca is a root CA that is kept closed, also called offline-root. A root that is never on a network
needs a machine of its own: see "keyferry init --offline".

A new slot in manual mode that allows CA keys also gets a key domain, so that its code cannot take
them. If the HSM cannot keep one, choose between --non-extractable and --domain=false. Keys that are to
be exported or kept in escrow need --domain=false. See "keyferry domains".

--serial takes over an existing token with its keys. The review, also that of --dry-run, says how many
of them can be copied; for that, the command tries the token's code once. With --for, the token keeps
its code: it gets stored mode instead of generated mode. Each other selected node that does not
see this token gets a new one with the same code.

--mode says who has the token's authentication code (user PIN):
  generated  the node creates the code and stores it encrypted. The slot becomes active automatically
             after a restart. A thief of the machine may be able to use the keys.
  manual     people choose the code, and it is not stored. After a restart the slot stays closed
             until it is entered.
  stored     for an existing token, and further tokens of its slot: they have the code that programs
             use, and the node stores it encrypted. The slot becomes active automatically after a restart.
The default is generated, or the mode of the other nodes if people have the code there. If custodians
share it, give --mode manual, and then set the custodians again. By default, an existing token keeps
its code. After a restore, the token gets the mode and module of the lost one.

A token that was removed from a slot comes back with its mode and security level, and with the allowed
purposes, accounts and synchronization of that slot. If the token was in generated mode, the node still
has its code: create the slot under its earlier name, without --serial.

--sync says how keys of a new slot get to the other nodes:
  automatic  automatically (default)
  approval   after release by a person
  files      in package files (default for an existing token with keys, without --for)
Change it later with "keyferry slots sync".

In manual and stored mode, and with --serial, the command asks for the code. You have to confirm, on the
terminal or with a flag, what would lock out programs, let this node alone activate a slot whose
code people have elsewhere, or send the keys of an existing token to other nodes.`
}

func presetHelp() (text string) {
	for _, p := range presets.All() {
		text += fmt.Sprintf("  %-13s %s\n", p.Name, flagsOfSlot(p.Proposal))
	}
	return text
}

// flagsOfSlot returns the flags that create a slot with some settings.
func flagsOfSlot(p presets.Proposal) string {
	flags := "--mode " + slots.ModeName(p.Mode) + " --sync " + syncFlag(p.Sync)
	if p.Domain {
		flags += " --domain"
	}
	if len(p.Uses) > 0 {
		flags += " --allow " + strings.Join(p.Uses, ",")
	}
	return flags
}

// prepareRequest adds what the command must know or say before it asks for a code: the mode of a preset, and the selected nodes.
func prepareRequest(ctx context.Context, a *base.App, r *slots.Request) error {
	preview, err := api.PreviewSlot.Call(ctx, a.Client(), api.PreviewSlotRequest{Label: r.Label, Module: r.Module, Serial: r.Serial, For: r.For})
	if err != nil {
		return err
	}

	p := cmp.Or(preview.Proposal, &presets.Proposal{})
	r.Mode = cmp.Or(r.Mode, p.Mode)
	if p.Sync != "" { // the slot is new
		r.Sync = cmp.Or(r.Sync, p.Sync)
		if r.Uses == nil {
			r.Uses = p.Uses
		}
		a.NoteOnce("Settings: " + flagsOfSlot(presets.Proposal{Mode: r.Mode, Sync: r.Sync, Domain: r.WantsDomain(), Uses: r.Uses}))
	}
	for _, note := range p.Notes {
		a.NoteOnce(base.Printable(note))
	}

	if len(preview.Nodes) > 0 {
		r.Nodes = a.SelectedNodes()
		r.OnlyHere = true
	} else { // the node still runs 1.2.0, and would refuse the other fields
		*r = slots.Request{NewSlot: r.NewSlot, WithDomain: r.WithDomain}
	}
	return nil
}

func createSlot(ctx context.Context, a *base.App, r slots.Request) (v api.CreateSlotResponse, err error) {
	n := &r.NewSlot
	if err := codeOfNewSlot(ctx, a, n); err != nil {
		return v, err
	}

	if err := inspectToken(ctx, a, *n); err != nil {
		return v, err
	}

	fields := map[string]*bool{"replace_code": &n.ReplaceCode, "open_alone": &n.OpenAlone, "send_keys": &n.SendKeys}
	v, err = base.SendConfirmed(a, fields, "", func() (api.CreateSlotResponse, error) {
		defer a.ShowJob(ctx, "create", n.Label)()
		return api.CreateSlot.Call(ctx, a.Client(), r)
	})
	err = a.Show(v, err, func(row func(...any)) {
		slotRows(v.View, row)
		if v.Resumed != "" {
			row("", v.Resumed)
		}
		if v.Domain != "" {
			row("Key domain", v.Domain)
		}
		if v.Unnoticed != "" {
			row("Other programs", v.Unnoticed)
		}
	})
	if err != nil || n.Serial == "" || (n.OrNew && v.Serial != n.Serial) {
		return v, err
	}
	return v, printSyncMode(ctx, a, n.Label)
}

// inspectToken has the keys of an existing token counted, if a review follows that can show the count.
func inspectToken(ctx context.Context, a *base.App, n slots.NewSlot) error {
	reviewed := a.Review.Ask || a.Review.DryRun
	if !reviewed || n.Serial == "" || len(n.Code) == 0 {
		return nil
	}

	// This call prepares the review, so it does not use the client that reviews.
	_, err := api.InspectToken.Call(ctx, a.Node, slots.ExistingToken{Label: n.Label, Module: n.Module, Serial: n.Serial, Code: n.Code, OrNew: n.OrNew})
	if err != nil && err.Error() == api.NoOperation { // the node still runs 1.2.0
		return nil
	}
	return err
}

// ensureSlot creates a slot. With --node or --if-not-exists, it does not if the node has it as requested, so that the command can be repeated.
func ensureSlot(a *base.App, c *cobra.Command, r slots.Request) error {
	find := func() (*base.Existing, error) { return existingSlot(c.Context(), a, r, true) }
	if c.Flags().Changed("node") && !base.OnlyIfNew(c) {
		e, err := existingSlot(c.Context(), a, r, false)
		switch {
		case err != nil:
			return err
		case e != nil:
			return a.Show(e.Value, e.Mismatch(), func(row func(...any)) { row("The node already has the slot " + r.Label + ".") })
		}
	}

	return a.Ensure(c, find, func() error {
		r := r // each attempt starts from the flags
		if err := prepareRequest(c.Context(), a, &r); err != nil {
			return err
		}
		_, err := createSlot(c.Context(), a, r)
		return err
	})
}

// createLackingSlots continues after a failure, because the slots do not depend on each other.
func createLackingSlots(ctx context.Context, a *base.App, n slots.NewSlot) error {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	n.SameCode = true
	created := []api.CreateSlotResponse{}
	var failed []error
	for i, label := range base.LackingSlots(list) {
		n.Label = label
		if i > 0 {
			fmt.Fprintln(a.Out)
		}
		if v, err := createSlot(ctx, a, slots.Request{NewSlot: n}); err != nil {
			failed = append(failed, fmt.Errorf("slot %q was not created: %w", label, err))
		} else {
			created = append(created, v)
		}
	}

	a.Result = created
	if len(created)+len(failed) == 0 {
		fmt.Fprintf(a.Out, "%s has all slots of the cluster.\n", list.Node)
	}
	return errors.Join(failed...)
}

// codeOfNewSlot determines the mode of a new slot if none was chosen, and prompts for the code that it needs.
func codeOfNewSlot(ctx context.Context, a *base.App, n *slots.NewSlot) error {
	back, err := api.PreviewSlot.Call(ctx, a.Client(), api.PreviewSlotRequest{Label: n.Label, Module: n.Module, Serial: n.Serial})
	if err != nil {
		return err
	}
	a.NoteOnce(back.Note)
	if len(back.Nodes) == 0 { // the node still runs 1.2.0, and would refuse the field
		n.SameCode = false
	}

	chosen := cmp.Or(n.Mode, back.Mode)
	var lost model.Vacancy
	n.Mode = chosen
	if chosen == "" {
		list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
		if err != nil {
			return err
		}

		var slot model.Slot
		for _, s := range list.Slots {
			if s.Label == n.Label {
				slot = s
			}
		}

		lost, _ = slot.Vacancy(list.Node)
		if n.Mode = slots.ProposedMode(slot, list.Node, n.Serial != ""); n.Mode == model.Shared {
			return fmt.Errorf("custodians share the authentication code of slot %q on other nodes: "+
				"create it here with \"--mode manual\" and a code that you choose, "+
				"then set the custodians again with \"keyferry slots custodians %s …\", so that they take over this token, too", n.Label, n.Label)
		}
	}

	switch {
	// The token was removed from this slot and comes back, and the node still has its generated code: there is nothing to ask.
	case back.KeepsCode && n.Mode == model.Generated && !n.ReplaceCode:
	case n.Serial != "":
		code, err := promptTokenCode(ctx, a, "Current authentication code of the token", n.Module)
		if err != nil {
			return err
		}
		n.Code = code
	case n.Mode == slots.Kept:
		codes, err := a.Secrets(storedCodePrompt(n.Label)) // another node confirms it, so it is entered only once
		if err != nil {
			return err
		}
		n.Code = codes[0]
	case n.Mode == model.Manual:
		switch {
		case lost.Mode == model.Shared:
			fmt.Fprintf(a.Err, "Custodians shared the authentication code of slot %s before the restore. Choose a temporary code, which they replace.\n",
				n.Label)
		case lost.Kept:
			fmt.Fprintf(a.Err, "Slot %s was in stored mode before the restore, and comes back in manual mode. Choose an authentication code.\n", n.Label)
		case lost.Mode == model.Manual:
			fmt.Fprintf(a.Err, "Slot %s was in manual mode before the restore. Choose an authentication code.\n", n.Label)
		case chosen == "":
			fmt.Fprintf(a.Err, "People have the authentication code of slot %s on other nodes, so it is created in manual mode.\n", n.Label)
		}

		code, err := a.NewSecret("Authentication code of slot " + n.Label)
		if err != nil {
			return err
		}
		n.Code = code
	}

	return nil
}

// printSyncMode prints how the keys of an adopted token are synchronized, and how to change that.
func printSyncMode(ctx context.Context, a *base.App, label string) error {
	p, err := api.GetSyncPolicy.Call(ctx, a.Client(), api.SlotRef{Slot: label})
	if err != nil || p.Mode == model.Automatic {
		return err
	}
	_, err = fmt.Fprintf(a.Err, "Its keys are not copied automatically (%s). To change that: \"keyferry slots sync %s --sync automatic\"\n",
		syncWord(p.Mode), label)
	return err
}
