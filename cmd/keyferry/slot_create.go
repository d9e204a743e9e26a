package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func (a *app) slotCreate() *cobra.Command {
	var n slots.NewSlot
	var all bool
	var preset, uses string
	c := &cobra.Command{
		Use:   "create (SLOT | --all)",
		Short: "Create a slot on this node, or with --node on others",
		Long: `Create a slot on this node, with a new token or with an existing one (--serial). A slot is a
name that all nodes share, with a token on each node. --node all creates it on every node that lacks
it, and asks for an authentication code only once. --all creates the slots that a new node lacks.

--for says what a new slot is for, and stands for these flags. Flags that you give take precedence.
` + presetHelp() + `The command leaves out what is not possible, and says so. A key domain is final, and a new token
without one cannot get one later.

--mode says who has the token's authentication code (user PIN):
  generated  the node creates the code and stores it encrypted. The slot becomes active automatically
             after a restart. A thief of the machine may be able to use the keys.
  manual     people choose the code, and it is not stored. After a restart the slot stays closed
             until it is entered.
  stored     with --serial: the token keeps the code that people know, and the node stores it
             encrypted. The slot becomes active automatically after a restart.
The default is the mode on the other nodes, or generated for a new slot. An existing token keeps
its code (manual). After a restore, the token gets the mode and module of the lost one.

A token that was removed from a slot comes back with its mode and security level, and with the allowed
purposes, accounts and synchronization of that slot. If only this node knows its code, the label is enough.

--sync says how keys of a new slot get to the other nodes:
  automatic  automatically (default)
  approval   after release by a person
  files      in package files (default for an existing token with keys)
Change it later with "keyferry slots sync".

In manual mode, and with --serial, the command asks for the code. You have to confirm, on the
terminal or with a flag, what would lock out programs, let this node alone activate a slot whose
code people have elsewhere, or send the keys of an existing token to other nodes.`,
		Args: func(c *cobra.Command, args []string) error {
			if all {
				return cobra.NoArgs(c, args)
			}
			return cobra.ExactArgs(1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) (err error) {
			n := n // each node starts from the flags
			if n.Sync, err = readSync(n.Sync); err != nil {
				return err
			}
			if all && a.review.dryRun {
				return usageError("--dry-run shows one slot: name it instead of --all")
			}
			if n.Mode = modeValue(n.Mode); all {
				return a.createLackingSlots(c.Context(), n)
			}
			if n.Label, n.Uses = strings.TrimSpace(args[0]), splitList(uses); c.Flags().Changed("allow") && len(n.Uses) == 0 {
				return usageError("--allow is empty: name at least one purpose")
			}
			if c.Flags().Changed("for") {
				if err := a.applyPreset(c, preset, &n); err != nil {
					return err
				}
			}
			if c.Flags().Changed("node") {
				return a.ensureSlot(c.Context(), n)
			}
			_, err = a.createSlot(c.Context(), n)
			return err
		},
	}
	c.Flags().BoolVar(&all, "all", false, "create all slots of the cluster that the node lacks")
	c.Flags().StringVar(&preset, "for", "", "what a new slot is for: `offline-root, online-ca, servers or escrow`")
	c.Flags().StringVar(&uses, "allow", "", "all allowed `purposes` of a new slot, separated by commas")
	c.Flags().StringVar(&n.Mode, "mode", "", "who has the authentication code: `generated, manual or stored` (default: as on the other nodes)")
	c.Flags().StringVar(&n.Sync, "sync", "", "how keys of a new slot are synchronized: `automatic, approval or files`")
	c.Flags().StringVar(&n.Module, "module", "", "`name` of the PKCS#11 module (default: the first one)")
	c.Flags().StringVar(&n.Serial, "serial", "", "use the existing token with this serial `number`")
	c.Flags().BoolVar(&n.Domain, "domain", false, `give the slot a key domain, whose keys stay in the HSMs: see "keyferry domains"`)
	c.Flags().BoolVar(&n.ReplaceCode, "replace-code", false,
		"with --serial and --mode generated: replace the authentication code, so that programs with it can no longer log in")
	c.Flags().BoolVar(&n.OpenAlone, "open-alone", false,
		"with --mode generated: let this node alone activate the slot, although people have its code on other nodes")
	c.Flags().BoolVar(&n.SendKeys, "send-keys", false, "with --serial: copy the keys of the token to the other nodes at once")
	choices(c, "for", presets.Names()...)
	choices(c, "mode", cluster.Generated, cluster.Manual, storedMode)
	choices(c, "sync", cluster.Automatic, cluster.OnApproval, syncByFiles)
	for _, flag := range []string{"serial", "sync", "domain", "for", "allow"} {
		c.MarkFlagsMutuallyExclusive("all", flag)
	}
	return a.onNodes(c)
}

func presetHelp() (text string) {
	for _, p := range presets.All() {
		text += fmt.Sprintf("  %-13s %s\n", p.Name, flagsOfSlot(p.Proposal))
	}
	return text
}

// flagsOfSlot returns the flags that create a slot with some settings.
func flagsOfSlot(p presets.Proposal) string {
	if p.Sync == cluster.ByHand {
		p.Sync = syncByFiles
	}
	flags := "--mode " + slots.ModeName(p.Mode) + " --sync " + p.Sync
	if p.Domain {
		flags += " --domain"
	}
	if len(p.Uses) > 0 {
		flags += " --allow " + strings.Join(p.Uses, ",")
	}
	return flags
}

// applyPreset takes the settings that no flag has set from the node's proposal.
func (a *app) applyPreset(c *cobra.Command, preset string, n *slots.NewSlot) error {
	if _, known := presets.Named(preset); !known {
		return usageError("--for must be one of %s", strings.Join(presets.Names(), ", "))
	}
	back, err := api.PreviewSlot.Call(c.Context(), a.client(), api.PreviewSlotRequest{Label: n.Label, Module: n.Module, Serial: n.Serial, For: preset})
	if err != nil {
		return err
	}
	p := back.Proposal
	if p == nil {
		return errors.New("the node runs an older version, which does not know --for: upgrade it, or give --mode and --sync instead")
	}
	n.Mode, n.Sync = cmp.Or(n.Mode, p.Mode), cmp.Or(n.Sync, p.Sync)
	if !c.Flags().Changed("domain") {
		n.Domain = p.Domain
	}
	if len(n.Uses) == 0 {
		n.Uses = p.Uses
	}
	if p.Sync != "" { // the slot is new
		a.note("Settings: " + flagsOfSlot(presets.Proposal{Mode: n.Mode, Sync: n.Sync, Domain: n.Domain, Uses: n.Uses}))
	}
	for _, note := range p.Notes {
		a.note(printable(note))
	}
	return nil
}

func (a *app) createSlot(ctx context.Context, n slots.NewSlot) (v api.CreateSlotResponse, err error) {
	if err := a.codeOfNewSlot(ctx, &n); err != nil {
		return v, err
	}
	fields := map[string]*bool{"replace_code": &n.ReplaceCode, "open_alone": &n.OpenAlone, "send_keys": &n.SendKeys}
	v, err = sendConfirmed(a, fields, "", func() (api.CreateSlotResponse, error) { return api.CreateSlot.Call(ctx, a.client(), n) })
	err = a.show(v, err, func(row func(...any)) {
		if slotRows(v.View, row); v.Resumed != "" {
			row("", v.Resumed)
		}
		if v.Domain != "" {
			row("Key domain", v.Domain)
		}
	})
	if err != nil || n.Serial == "" {
		return v, err
	}
	return v, a.printSyncMode(ctx, n.Label)
}

// ensureSlot creates a slot unless the node has it as requested, so that a command for several nodes can be repeated.
func (a *app) ensureSlot(ctx context.Context, n slots.NewSlot) error {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	if err != nil {
		return err
	}
	for _, v := range list.Here {
		mode := slots.ModeOf(v.Mode, v.CodeFacts)
		if v.Label != n.Label {
			continue
		}
		slot := list.Slots[slices.IndexFunc(list.Slots, func(s cluster.Slot) bool { return s.Label == n.Label })]
		sync := cmp.Or(slot.Sync.Mode, cluster.ByHand)
		if cmp.Or(n.Mode, mode) != mode || cmp.Or(n.Module, v.Module) != v.Module || cmp.Or(n.Serial, v.Serial) != v.Serial ||
			cmp.Or(n.Sync, sync) != sync || n.Domain && slot.Domain.ID == "" {
			return fmt.Errorf("the node already has the slot %q, with other settings. \"keyferry slots show %[1]s\" shows them", n.Label)
		}
		return a.print(v, func(row func(...any)) { row("The node already has the slot " + n.Label + ".") })
	}
	_, err = a.createSlot(ctx, n)
	return err
}

// lackingSlots returns the labels of the slots in which a node has no token.
func lackingSlots(list api.ListSlotsResponse) (labels []string) {
	for _, s := range list.Slots {
		returns := slices.ContainsFunc(list.Here, func(v slots.View) bool { return v.Label == s.Label }) // the cluster may not know that yet
		if _, has := s.Seats[list.Node]; !has && !returns {
			labels = append(labels, s.Label)
		}
	}
	return labels
}

// createLackingSlots continues after a failure, because the slots do not depend on each other.
func (a *app) createLackingSlots(ctx context.Context, n slots.NewSlot) error {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	if err != nil {
		return err
	}
	created := []api.CreateSlotResponse{}
	var failed []error
	for i, label := range lackingSlots(list) {
		if n.Label = label; i > 0 {
			fmt.Fprintln(a.out)
		}
		if v, err := a.createSlot(ctx, n); err != nil {
			failed = append(failed, fmt.Errorf("slot %q was not created: %w", label, err))
		} else {
			created = append(created, v)
		}
	}
	if a.result = created; len(created)+len(failed) == 0 {
		fmt.Fprintf(a.out, "%s has all slots of the cluster.\n", list.Node)
	}
	return errors.Join(failed...)
}

// noteLackingSlots tells somebody whose node has joined what is left to do.
func (a *app) noteLackingSlots(ctx context.Context) {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	switch lacking := lackingSlots(list); {
	case err != nil:
		a.note(`A node gets keys only in its own slots. To create those that this one lacks, run "keyferry slots create --all".`)
	case len(lacking) > 0 && a.isRestoring(ctx):
		a.note(`The cluster is being restored. To give this node its slots and keys, run "keyferry cluster restore".`)
	case len(lacking) > 0:
		a.note(fmt.Sprintf(`This node lacks %s, and gets no keys there: %s. To create them all, run "keyferry slots create --all".`,
			count(len(lacking), "slot"), strings.Join(lacking, ", ")))
	}
}

// codeOfNewSlot determines the mode of a new slot if none was chosen, and prompts for the code that it needs.
func (a *app) codeOfNewSlot(ctx context.Context, n *slots.NewSlot) error {
	back, err := api.PreviewSlot.Call(ctx, a.client(), api.PreviewSlotRequest{Label: n.Label, Module: n.Module, Serial: n.Serial})
	if err != nil && api.CodeOf(err) != api.NotFound { // the daemon may not be restarted yet after an upgrade
		return err
	}
	if back.Note != "" {
		fmt.Fprintln(a.err, printable(back.Note))
	}
	chosen := cmp.Or(n.Mode, back.Mode)
	var lost cluster.Vacancy
	if n.Mode = chosen; chosen == "" {
		list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
		if err != nil {
			return err
		}
		var slot cluster.Slot
		for _, s := range list.Slots {
			if s.Label == n.Label {
				slot = s
			}
		}
		lost, _ = slot.Vacancy(list.Node)
		if n.Mode = slots.ProposedMode(slot, list.Node, n.Serial != ""); n.Mode == cluster.Shared {
			return fmt.Errorf("custodians share the authentication code of slot %q on other nodes: "+
				"create it here with \"--mode manual\" and a code that you choose, "+
				"then set the custodians again with \"keyferry slots custodians %s …\", so that they take over this token, too", n.Label, n.Label)
		}
	}
	switch {
	case back.KeepsCode && n.Mode == cluster.Generated && !n.ReplaceCode: // the node has its code
	case n.Serial != "":
		code, err := a.promptTokenCode(ctx, "Current authentication code of the token", n.Module)
		if err != nil {
			return err
		}
		n.Code = code
	case n.Mode == cluster.Manual:
		switch {
		case lost.Mode == cluster.Shared:
			fmt.Fprintf(a.err, "Custodians shared the authentication code of slot %s before the restore. Choose a temporary code, which they replace.\n",
				n.Label)
		case lost.Mode == cluster.Manual:
			fmt.Fprintf(a.err, "Slot %s was in manual mode before the restore. Choose an authentication code.\n", n.Label)
		case chosen == "":
			fmt.Fprintf(a.err, "People have the authentication code of slot %s on other nodes, so it is created in manual mode.\n", n.Label)
		}
		code, err := a.newSecret("Authentication code of slot " + n.Label)
		if err != nil {
			return err
		}
		n.Code = code
	}
	return nil
}

// printSyncMode prints how the keys of an adopted token are synchronized, and how to change that.
func (a *app) printSyncMode(ctx context.Context, label string) error {
	p, err := api.GetSyncPolicy.Call(ctx, a.client(), api.SlotRef{Slot: label})
	if err != nil || p.Mode == cluster.Automatic {
		return err
	}
	_, err = fmt.Fprintf(a.err, "Its keys are not copied automatically (%s). To change that: \"keyferry slots sync %s --sync automatic\"\n",
		syncWord(p.Mode), label)
	return err
}

// sendConfirmed sends a request. If it needs confirmation, it prompts the user and sends it again. fields are the confirmation fields of
// the request. flag is the flag that confirms them; if it is empty, each field has its own.
func sendConfirmed[T any](a *app, fields map[string]*bool, flag string, send func() (T, error)) (T, error) {
	for {
		v, err := send()
		refused, ok := errors.AsType[*api.Error](err)
		if !ok || len(refused.Confirm) == 0 || slices.ContainsFunc(refused.Confirm, func(name string) bool { return fields[name] == nil || *fields[name] }) {
			return v, err
		}
		var flags []string
		for _, name := range refused.Confirm {
			flags = append(flags, "--"+strings.ReplaceAll(name, "_", "-"))
		}
		if flag != "" {
			flags = []string{flag}
		}
		if err := a.agree(refused.Message+".", strings.Join(flags, " ")); err != nil {
			return v, err
		}
		for _, name := range refused.Confirm {
			*fields[name] = true
		}
	}
}

func (a *app) slotRemove() *cobra.Command {
	var yes bool
	agreed := map[string]bool{} // the nodes whose losses were shown
	c := &cobra.Command{
		Use:   "remove SLOT",
		Short: "Remove a slot from this node; its token stays in the HSM",
		Long: `Remove a slot from this node. Its token stays in the HSM with its keys. To get it back, create
the slot again: if only the node knows the authentication code, it keeps it for that. The cluster remembers the
protections of the token and the slot, until a security officer runs "keyferry slots forget".

The command first says what is lost: applications that no longer get their code, and keys that
no other node has, with the backups that restore them. Copies on offline nodes do not count.
For several nodes, it asks before the first of them removes the slot.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			yes := yes || agreed[a.on] // any other loss is new, so its node asks
			l, err := sendConfirmed(a, map[string]*bool{"confirm": &yes}, "--yes", func() (slots.Leaving, error) {
				return api.RemoveSlot.Call(c.Context(), a.client(), api.RemoveSlotRequest{SlotRef: slotRef(args), Confirm: yes})
			})
			return a.show(l, err, func(row func(...any)) {
				row("Slot", l.Slot+" was removed from "+l.Node)
				row("Token", fmt.Sprintf("%s stays in module %s, with %s", l.Serial, l.Module, count(l.Keys, "key")))
				row("", l.WayBack())
				if memory := l.Memory(); memory != "" {
					row("", memory)
				}
				for _, s := range l.Fallbacks() {
					row("", s+".")
				}
			})
		},
	}
	c.Flags().BoolVar(&yes, "yes", false, "remove it without asking, whatever is lost")
	return a.nodeFlag(c, true, func(ctx context.Context, slot string, nodes []string) error {
		list, err := api.GetSlotLosses.Call(ctx, a.client(), api.SlotLossesRequest{SlotRef: api.SlotRef{Slot: slot}, Nodes: strings.Join(nodes, ",")})
		if yes || api.CodeOf(err) == api.NotFound { // also from an older daemon
			return nil
		}
		for _, l := range list {
			agreed[l.Node] = len(l.Losses()) > 0
		}
		if refusal := slots.Unconfirmed(list...); refusal != nil {
			return a.agree(printable(refusal.Error())+".", "--yes")
		}
		return err
	})
}
