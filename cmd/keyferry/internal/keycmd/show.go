package keycmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func keysShow(a *base.App) *cobra.Command {
	find := func(c *cobra.Command, args []string) (api.KeyRef, error) { return findKey(a, c, args) }
	return &cobra.Command{
		Use:   "show [SLOT] KEY",
		Short: "Show a key: its nodes, its newest backup, and its certificates",
		Args:  cobra.RangeArgs(1, 2),
		RunE: func(c *cobra.Command, args []string) error {
			table := func(d api.GetKeyResponse, row func(...any)) {
				keyTable(d, slotsOnDemand(c.Context(), a), row)
				vanishedNamesakeRows(c.Context(), a, d, row)
			}
			return base.Call(a, api.GetKey, find, table)(c, args)
		},
	}
}

// vanishedNamesakeRows names the vanished keys whose label or ID the key has. Somebody who asks for one of them by that name gets this key.
func vanishedNamesakeRows(ctx context.Context, a *base.App, d api.GetKeyResponse, row func(...any)) {
	list, err := api.ListVanishedKeys.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		a.Note("Warning: it is not known whether a vanished key had this name: " + err.Error())
	}

	for _, v := range list {
		sameID := v.Key.ID != "" && v.Key.ID == d.Key.ID
		sameLabel := v.Key.Label != "" && v.Key.Label == d.Key.Label
		if v.Slot == d.Slot && (sameID || sameLabel) {
			row("")
			row("Vanished key", fmt.Sprintf(`another key had this label or ID: see "keyferry keys show %s %.16s"`, v.Slot, v.Key.Fingerprint))
		}
	}
}

// mayLeave also holds on a SmartCard-HSM, which wraps keys whatever their attribute says.
func mayLeave(c coverage.KeyCopy) bool { return c.Extractable || c.Obstacle == "" }

func keyTable(d api.GetKeyResponse, slots slotList, row func(...any)) {
	row("Label", base.OrDash(d.Key.Label))
	row("ID", base.OrDash(d.Key.ID))
	row("Type", d.TypeWords()+", "+d.Key.Class+" key")
	row("Fingerprint", d.Key.Fingerprint)
	row("Purpose", d.Use)
	row("First seen", base.Ago(d.Since))
	backupRows(d.BackedUp.Key, row)
	keyCustodyRows(d, row)
	keyRiskRows(d, row)

	row("")
	keyNodeRows(d, slots, row)
	keyCertificateRows(d, row)
	if d.Accepted == nil && needsDecision(d) {
		remedyRows(d, row)
	}
}

// needsDecision reports whether nodes or backups lack a key because it cannot be copied.
func needsDecision(d api.GetKeyResponse) bool { return d.Stuck() || d.BackedUp.Cause == catalog.Stays }

// keyCustodyRows says whether the key can leave its HSM, who uses it, and where it has gone.
func keyCustodyRows(d api.GetKeyResponse, row func(...any)) {
	if d.Sealing != "" {
		row("Non-extractable", "not yet: "+d.Sealing)
	} else if len(d.Copies) > 0 && !slices.ContainsFunc(d.Copies, mayLeave) {
		row("Non-extractable", "yes")
	} else if d.Unmet.MetWithoutSealing() && d.Unmet.ImportedBy != "" {
		row("Non-extractable", "for people and programs, as before its file was imported; the nodes can copy it and back it up")
	} else if d.Unmet.MetWithoutSealing() {
		row("Non-extractable", "for people and programs, as the client "+d.Unmet.Client+" asked; the nodes can copy it and back it up")
	}
	if ordered := words.SealOrdered(d.SealOrder); ordered != "" {
		row("Ordered", ordered)
	}
	if u := d.Unmet; len(u.Attributes) > 0 && u.ImportedBy == "" {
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
	for _, e := range d.Exported {
		row("Recipient", words.Exported(e)+", "+e.Time.Format("2006-01-02 15:04 UTC"))
	}
}

// keyRiskRows says what could cause the loss of the key.
func keyRiskRows(d api.GetKeyResponse, row func(...any)) {
	for _, token := range d.LastCopies() {
		with := token[0]
		if alike := d.LookalikeWords(); alike != "" {
			with = "one HSM, as far as Keyferry can tell: " + alike
		} else if len(token) > 1 {
			with = "the token that " + strings.Join(token, " and ") + " see"
		}
		row("Only copy", "lost with "+with)
	}
	if len(d.Unverified) > 0 {
		row("Not verified", d.UnverifiedWords())
	}
	if acc := d.Accepted; acc != nil {
		row("Stays", fmt.Sprintf("here only, accepted by %s %s: %s", acc.By, base.Ago(acc.Time), acc.Reason))
	} else if needsDecision(d) {
		row("Cannot be copied", "see below for what you can do")
	}
	if d.Deletion != nil {
		row("Deletion", d.Deletion.String())
	}
	for _, nodes := range d.Same {
		row("Same token", d.TokenWords(nodes))
	}
}

// keyNodeRows lists the copy of each node, and how the copies differ.
func keyNodeRows(d api.GetKeyResponse, slots slotList, row func(...any)) {
	row("NODE", "KEY", "LABEL", "ID", "CERTIFICATES", "SINCE", "")
	for _, n := range slices.Sorted(maps.Keys(d.Nodes)) {
		i := slices.IndexFunc(d.Copies, func(c coverage.KeyCopy) bool { return c.Node == n })
		if i < 0 {
			row(n, slots.presence(&d.KeyCoverage, n), "-", "-", "-", base.Ago(d.Lacking[n]), d.Reasons[n])
			continue
		}
		row(n, slots.presence(&d.KeyCoverage, n), base.OrDash(d.Copies[i].Label), base.OrDash(d.Copies[i].ID), d.Copies[i].Certificates,
			base.Ago(d.Copies[i].Since), d.Reasons[n])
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
}

func keyCertificateRows(d api.GetKeyResponse, row func(...any)) {
	if r := d.Revoked; r != nil {
		row("Certificate revoked", r.Time.Format("2006-01-02")+", "+r.Reason)
	}
	for _, c := range d.Beside {
		row("")
		row("Certificate", cmp.Or(c.Subject, c.Problem, "not known on this node"))
		row("On nodes", strings.Join(c.Nodes, ", "))
		row("SHA-256", c.SHA256+map[bool]string{true: "..."}[len(c.SHA256) == model.CertDigestLength])
		if c.Until.IsZero() {
			continue
		}
		if c.Here {
			row("Issued by", c.Issuer)
		}
		row("Serial number", c.Serial)
		row("Valid until", c.Until.Format("2006-01-02 15:04 UTC"))
		if warning := words.StrayCertificate(d.Beside, c); warning != "" {
			row("Warning", warning)
		}
	}
	if d.Problem != "" {
		row("")
		row("Certificates", d.Problem)
	}
}
