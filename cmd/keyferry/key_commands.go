package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/spf13/cobra"
)

func (a *app) coverageCommand() *cobra.Command {
	var gaps, why, certificates bool
	var slot, show, on, text string
	c := &cobra.Command{
		Use:   "coverage [SLOT]",
		Short: "Show which node holds which key",
		Long: `Show which node holds which key. --show selects keys by state, with --node on that node only:

  gaps                 missing or incomplete on some nodes
  alone                only on one node, and lost with it
  stuck                cannot be copied to nodes that lack them
  accepted             stay where they are, as somebody has accepted
  certificates-differ  with different certificates on some nodes
  present, incomplete, missing, differs, not-extractable, slot-down, removed, left-out, unknown

--why adds the reason for each gap, what to do, and since when it exists.

Certificates that belong to no key are listed after the keys. --certificates lists only those,
also as JSON.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if gaps && show != "" && show != "gaps" {
				return usageError("--gaps and --show cannot be combined: --gaps means --show gaps")
			}
			if gaps {
				show = "gaps"
			}
			filtered := show+on+text != ""
			if certificates && filtered {
				return usageError("--certificates can be combined only with --slot and --why: the other flags select keys")
			}
			if certificates {
				list, err := a.listKeyless(c.Context(), slot)
				return a.show(list, err, func(row func(...any)) { keylessTable(list, why, row) })
			}
			list, err := api.ListKeys.Call(c.Context(), a.client(), api.ListKeysRequest{Slot: slot, Show: show, Node: on, Text: text})
			return a.show(list, err, func(row func(...any)) {
				coverageTable(list, row)
				sameTable(list, row)
				deletedTable(list, row)
				if why {
					reasonTable(list, row)
				}
				if !filtered {
					a.addKeyless(c.Context(), slot, why, row)
				}
			})
		},
	}
	c.Flags().BoolVar(&gaps, "gaps", false, "only keys that are not on every node")
	c.Flags().StringVar(&slot, "slot", "", "only keys of the slot with this `label`")
	c.Flags().StringVar(&show, "show", "", "only keys in this `state`")
	choices(c, "show", "gaps", "alone", "stuck", "accepted", "certificates-differ", "present", "incomplete", "missing", "differs", "not-extractable",
		"slot-down", "removed", "left-out", "unknown")
	c.Flags().StringVar(&on, "node", "", "only keys on this `node`, or with --show in that state there")
	c.Flags().StringVar(&text, "text", "", "only keys with this `text` in their label or ID, or at the start of their fingerprint")
	c.Flags().BoolVar(&certificates, "certificates", false, "only certificates that belong to no key")
	c.Flags().BoolVar(&why, "why", false, "show why a key is not on a node, and what to do")
	return c
}

// sameTable says which nodes see the same token, slot by slot.
func sameTable(list []coverage.KeyCoverage, row func(...any)) {
	said := map[string]bool{}
	for _, k := range list {
		for _, nodes := range k.Same {
			text := "slot " + k.Slot + ": " + k.TokenWords(nodes)
			if len(said) == 0 {
				row("")
			}
			if !said[text] {
				row(text)
			}
			said[text] = true
		}
	}
}

// deletedTable lists the objects that were deleted on single nodes.
func deletedTable(list []coverage.KeyCoverage, row func(...any)) {
	if slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return len(k.Deleted) > 0 }) {
		row("")
	}
	for _, k := range list {
		for _, n := range slices.Sorted(maps.Keys(k.Deleted)) {
			row("key " + cmp.Or(k.Key.Label, k.Key.ID) + ": " + k.DeletedWords(n))
		}
	}
}

// reasonTable says of each gap why it is there, since when, and what to do.
func reasonTable(list []coverage.KeyCoverage, row func(...any)) {
	row("")
	row("KEY", "NODE", "SINCE", "WHY")
	for _, k := range list {
		for _, n := range slices.Sorted(maps.Keys(k.Reasons)) {
			row(cmp.Or(k.Key.Label, k.Key.ID), n, ago(k.Lacking[n]), k.Reasons[n])
		}
	}
}

func coverageTable(list []coverage.KeyCoverage, row func(...any)) {
	var nodes []string
	for _, k := range list {
		for n := range k.Nodes {
			if !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	slices.Sort(nodes)
	head := []any{"SLOT", "KEY", "TYPE", "FINGERPRINT"}
	for _, n := range nodes {
		head = append(head, n)
	}
	row(head...)
	for _, k := range list {
		cells := []any{k.Slot, cmp.Or(k.Key.Label, k.Key.ID), k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint)}
		for _, n := range nodes {
			cells = append(cells, k.Nodes[n])
		}
		row(cells...)
	}
}

func (a *app) keysCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "keys",
		Short: "List, show, create, import, certify, rename and destroy keys",
		Long: `Create a key and its certificate, rename or remove it on this node, or destroy it on every node. Name it by its
label, its ID (hexadecimal), or at least 8 characters of its fingerprint. If several keys of the
slot match, they are listed and nothing is changed.`,
	}
	c.AddCommand(a.keysCreate(), a.keysImport(), a.keysCertify(), a.keysRequest(), a.keysSignRequest(), a.keysImportCertificate(), a.keysCertificate(),
		a.keysCertificateHistory(), a.keysPutBack(), a.keysWriteCertificate(), a.keysShow(), a.keysAccess(), a.keysRename(), a.keysRemove(),
		a.keysDestroy(), a.keysDestroyed(), a.keysAccept())
	c.AddCommand(a.keysList(), a.keysCRL(), a.keysPurpose(), a.keysVanished(), a.keysRestore(), a.keysConfirmLoss(),
		a.keysWithdrawDestruction(), a.keysForgetDestroyed())
	return c
}

// keysList is "keyferry coverage" under the name that people try first.
func (a *app) keysList() *cobra.Command {
	c := a.coverageCommand()
	c.Use, c.Short = "list [SLOT]", "List keys, and the nodes that hold them"
	return c
}

func (a *app) keysShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show [SLOT] KEY",
		Short: "Show a key: its nodes, its newest backup, and its certificates",
		Args:  cobra.RangeArgs(1, 2),
		RunE:  call(a, api.GetKey, a.findKey, keyTable),
	}
}

// findKey returns the key that the arguments [SLOT] KEY name. Without a slot, only one may have that label.
func (a *app) findKey(c *cobra.Command, args []string) (api.KeyRef, error) {
	if len(args) == 2 {
		return keyRef(args), nil
	}
	if c.Flags().Changed("slot") {
		return api.KeyRef{}, usageError("name the key. %s", usageLine(c))
	}
	list, err := api.ListKeys.Call(c.Context(), a.client(), api.ListKeysRequest{Text: args[0]})
	if err != nil {
		return api.KeyRef{}, err
	}
	list = slices.DeleteFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label != args[0] })
	slots := slices.Compact(each(list, func(k coverage.KeyCoverage) string { return k.Slot }))
	if len(slots) != 1 {
		return api.KeyRef{}, usageError(`%d slots have a key with the label %q: name the slot and the key, as "keyferry keys list" shows them`, len(slots), args[0])
	}
	return api.KeyRef{Slot: slots[0], Key: args[0]}, nil
}

func (a *app) keysRename() *cobra.Command {
	var n inventory.NewNames
	c := &cobra.Command{
		Use:   "rename SLOT KEY [LABEL] [--id HEX]",
		Short: "Change the label or ID of a key",
		Long: `Change the label or ID of a key on this node's token, and of its public key and certificates.
Programs that look for the old names no longer find it. The other nodes follow if the keys of
the slot are copied automatically or after release. Otherwise they keep the old names.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if n.Label == "" && n.ID == "" {
				return usageError("give the new label, or the new ID with --id, or both")
			}
			done, err := api.RenameKey.Call(c.Context(), a.client(), api.RenameKeyRequest{KeyRef: keyRef(args), NewNames: n})
			if err != nil {
				return err
			}
			a.result = done
			fmt.Fprintf(a.out, "The key with the fingerprint %s was renamed on %s%s.\n", done.Fingerprint, done.Node, alsoOn(done.SameToken, "it was renamed there, too"))
			return nil
		},
	}
	c.Flags().StringVar(&n.Label, "label", "", "new `label` (CKA_LABEL)")
	c.Flags().StringVar(&n.ID, "id", "", "new `ID` (CKA_ID), hexadecimal")
	return c
}

func (a *app) keysRemove() *cobra.Command {
	var confirm string
	var last bool
	c := &cobra.Command{
		Use:        "remove SLOT KEY --confirm NAME",
		Short:      "Remove a key from this node's token",
		SuggestFor: []string{"delete", "rm"},
		Long: `Remove a key from this node's token, with its public key and certificates. Confirm by repeating
its label, or its ID if it has no label, with --confirm.

Other nodes keep the key, and it is not copied back until somebody restores it ("keyferry sync
restore"). Nodes that see the same token lose it, too. The last copy in the cluster is removed
only with --last-copy; without it, the command says whether a backup or escrow has the key.
Copies on offline nodes and failed tokens do not count, nor do those that are being removed.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if confirm == "" {
				return errors.New("nothing was removed: repeat the label of the key with --confirm")
			}
			var before api.GetKeyResponse
			if last {
				before = a.lookupKey(c.Context(), keyRef(args))
			}
			done, err := api.RemoveKey.Call(c.Context(), a.client(), api.RemoveKeyRequest{KeyRef: keyRef(args), Name: confirm, Last: last})
			if err != nil {
				return suggestFlag(err, "last", "--last-copy")
			}
			a.result = done
			fmt.Fprintf(a.out, "The key with the fingerprint %s was removed from %s%s.\n", done.Fingerprint, done.Node, alsoOn(done.SameToken, "it was removed there, too"))
			if before.BackedUp.Status != "" {
				printFallbacks(a.out, []catalog.Fallback{before.BackedUp})
			}
			return nil
		},
	}
	c.Flags().StringVar(&confirm, "confirm", "", "the `label` or ID of the key, repeated")
	c.Flags().BoolVar(&last, "last-copy", false, "remove it although no other node has it: only a backup or escrow can bring it back")
	return c
}

// alsoOn says what a change means for other nodes that see the same token.
func alsoOn(nodes, what string) string {
	if nodes == "" {
		return ""
	}
	return "; " + sameTokenOn(strings.Fields(nodes)) + ", so " + what
}

// sameTokenOn says that nodes see the same token as this one.
func sameTokenOn(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0] + " sees the same token"
	}
	return strings.Join(nodes, " and ") + " see the same token"
}

func keyTable(d api.GetKeyResponse, row func(...any)) {
	row("Label", orDash(d.Key.Label))
	row("ID", orDash(d.Key.ID))
	row("Type", d.TypeWords()+", "+d.Key.Class+" key")
	row("Fingerprint", d.Key.Fingerprint)
	if d.Use != "" { // a node of an earlier release does not send it
		row("Purpose", d.Use)
	}
	row("First seen", ago(d.Since))
	backupRows(d.BackedUp.Key, row)
	if d.Sealing != "" {
		row("Non-extractable", "not yet: "+d.Sealing)
	}
	if u := d.Unmet; u.Client != "" {
		row("Not as requested", "the client "+u.Client+" asked for "+strings.Join(u.Attributes, ", "))
	}
	if len(d.Clients) > 0 {
		row("Clients", strings.Join(d.Clients, ", "))
	}
	if d.Protection != nil {
		row("Key domain", d.Protection.Words())
	}
	if c := d.EscrowCopy; c.State.Good() {
		row("In escrow", "since "+d.Escrowed.Format("2006-01-02 15:04 UTC")+"; the copy "+c.Words())
	} else if c.State != "" {
		row("In escrow", "do not rely on it: the copy "+c.Words())
	}
	for _, token := range d.LastCopies() {
		with := token[0]
		if len(token) > 1 {
			with = "the token that " + strings.Join(token, " and ") + " see"
		}
		row("Only copy", "lost with "+with)
	}
	if len(d.Unverified) > 0 {
		row("Not verified", d.UnverifiedWords())
	}
	if acc := d.Accepted; acc != nil {
		row("Stays", fmt.Sprintf("here only, accepted by %s %s: %s", acc.By, ago(acc.Time), acc.Reason))
	} else if d.Stuck() || d.BackedUp.Cause == catalog.Stays {
		row("Cannot be copied", "accept that with \"keyferry keys accept\", or create a new key that can be copied")
	}
	if d.Deletion != nil {
		row("Deletion", d.Deletion.String())
	}
	for _, nodes := range d.Same {
		row("Same token", d.TokenWords(nodes))
	}
	row("")
	row("NODE", "KEY", "LABEL", "ID", "CERTIFICATES", "SINCE", "")
	for _, n := range slices.Sorted(maps.Keys(d.Nodes)) {
		i := slices.IndexFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Node == n })
		if i < 0 {
			row(n, d.Nodes[n], "-", "-", "-", ago(d.Lacking[n]), d.Reasons[n])
			continue
		}
		row(n, d.Nodes[n], orDash(d.Copies[i].Label), orDash(d.Copies[i].ID), d.Copies[i].Certificates, ago(d.Copies[i].Since), d.Reasons[n])
	}
	if len(d.Unlike)+len(d.Deleted) > 0 {
		row("")
	}
	for _, n := range slices.Sorted(maps.Keys(d.Deleted)) {
		row("Difference", d.DeletedWords(n))
	}
	for _, u := range d.Unlike {
		row("Difference", u.String())
	}
	if r := d.Revoked; r != nil {
		row("Certificate revoked", r.Time.Format("2006-01-02")+", "+r.Reason)
	}
	for _, c := range d.Beside {
		row("")
		row("Certificate", cmp.Or(c.Subject, c.Problem, "not known on this node"))
		row("On nodes", strings.Join(c.Nodes, ", "))
		row("SHA-256", c.SHA256+map[bool]string{true: "..."}[len(c.SHA256) == cluster.CertDigest])
		if c.Until.IsZero() {
			continue
		}
		if c.Here {
			row("Issued by", c.Issuer)
		}
		row("Serial number", c.Serial)
		row("Valid until", c.Until.Format("2006-01-02 15:04 UTC"))
		if c.Foreign {
			row("Warning", "this certificate is for another key")
		}
	}
	if d.Problem != "" {
		row("")
		row("Certificates", d.Problem)
	}
}
