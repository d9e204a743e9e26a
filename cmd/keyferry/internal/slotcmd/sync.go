package slotcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// How the keys of a slot travel, and the keys that wait for a person.

const policyHelp = `Show how the keys of a slot are synchronized, or change it with flags. Settings without a flag
stay as they are.

  automatic  keys are copied automatically, about a second after they are created
  approval   keys are copied after release by a person ("keyferry sync release", or WebConf)
  files      people create and import package files
  device     the HSMs copy keys themselves, as in HA groups, security worlds and cloud clusters.
             Keyferry copies nothing, and shows which nodes have each key

The settings apply to all nodes at once. Keys that a node already has stay there. --dry-run
changes nothing: it lists which keys would be copied, which would wait, and which would stay and
why.

--most limits how many keys are copied automatically to a node at once, so that a faulty program
cannot fill every HSM.

--ready says on how many nodes a key must be before "keyferry wait" ends, and before a PKCS#11 client's
call to create the key returns. With 0, "keyferry wait" waits for all participating nodes, and
a client waits for two. Nodes that see the same token have only one copy, so the key must also be on
as many different tokens, or on all tokens if the slot has fewer. "keyferry wait" needs two copies
even with --ready 1.

--data on also copies public data objects that programs store with keys, if keys are copied
automatically. Private ones are never copied.

--certificates on also copies certificates that belong to no key, if keys are copied automatically.
They can be trust anchors: check them first with "keyferry keys list --certificates".

--deletions is for programs that delete old keys themselves, as in key rollovers. A key that a
program deletes on one node is deleted on the others after this time, unless somebody keeps it
("keyferry keys restore"). With "stay" the others keep it. Setting a time needs the same approvals
as destroying and removing keys, and the mode automatic or approval.

--non-extractable orders each key to become non-extractable as soon as all participating nodes
have it, on at least two tokens. It needs the mode automatic or approval. It is refused if a
participating token is in NSS, which does not enforce the change. Once a key is non-extractable,
Keyferry can never copy it again, not even to a new node or a backup.
--non-extractable=false withdraws the orders of this setting that no node has carried out.

Each key first waits for a backup on another machine. That backup is its last: it lacks later
certificates and names, and opens only with the recovery code and smart cards of that time. With
--backup-first=false, keys do not wait, and so will usually be in no backup.

--keep-extractable withdraws the order for one key, also if a client or a restore has given it. If the
slot has --non-extractable, switch that off first.
"keyferry keys show" says who has given an order, and what it waits for.`

func slotSync(a *base.App) *cobra.Command {
	var mode, nodes, types, deletions string
	var most, ready int
	var seal, backupFirst bool
	var keep []string
	var replaces uint64
	c := &cobra.Command{
		Use:   "sync SLOT",
		Short: "Show or change how the keys of a slot are synchronized",
		Long:  policyHelp,
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			mode, err := base.ReadSync(mode)
			if err != nil {
				return err
			}
			q := api.SetSyncPolicyRequest{
				SlotRef:     base.SlotRef(args),
				Mode:        base.IfChanged(c, "sync", mode),
				Nodes:       base.IfChanged(c, "nodes", allOr(nodes)),
				Types:       base.IfChanged(c, "types", allOr(types)),
				Most:        base.IfChanged(c, "most", most),
				Seal:        base.IfChanged(c, "non-extractable", seal),
				BackupFirst: base.IfChanged(c, "backup-first", backupFirst),
				Ready:       base.IfChanged(c, "ready", ready),
				Version:     base.IfChanged(c, "replaces", replaces),

				KeepExtractable: base.IfChanged(c, "keep-extractable", keep),
			}
			if err := readDataRules(c, deletions, &q); err != nil {
				return err
			}

			if q.Seal != nil || q.Types != nil {
				a.ReviewInScripts()
			}
			return setPolicy(c.Context(), a, q)
		},
	}
	c.Flags().StringVar(&mode, "sync", "", "how keys are copied: `automatic, approval, files or device`")
	base.SetChoices(c, "sync", model.Automatic, model.OnApproval, base.SyncByFiles, model.ByDevice)
	c.Flags().StringVar(&nodes, "nodes", "", "participating `nodes`, separated by commas; all: every node with a token in the slot")
	c.Flags().StringVar(&types, "types", "", "`types` of keys that are copied automatically, separated by commas: "+
		strings.Join(model.KeyFamilies(), ", ")+"; all")
	c.Flags().IntVar(&most, "most", 0, "how many `keys` may be copied automatically to a node at once. If it lacks more, they wait for release. 0 means no limit")
	c.Flags().BoolVar(&seal, "non-extractable", false, "make keys non-extractable as soon as all participating nodes have them; cannot be undone")
	c.Flags().BoolVar(&backupFirst, "backup-first", true, "make a key non-extractable only once a backup on another machine restores it")
	c.Flags().StringArrayVar(&keep, "keep-extractable", nil, "withdraw the order to make this `key` non-extractable; can be repeated")
	c.Flags().IntVar(&ready, "ready", 0, "on how many `nodes` a key must be to count as ready; 0: on all participating nodes")
	c.Flags().String("data", "", "`on or off`: also copy public data objects, if keys are copied automatically")
	c.Flags().String("certificates", "", "`on or off`: also copy certificates that belong to no key, if keys are copied automatically")
	base.SetChoices(c, "data", "on", "off")
	base.SetChoices(c, "certificates", "on", "off")
	c.Flags().StringVar(&deletions, "deletions", "",
		"when a program deletes a key on one node: `stay` on the others, or delete it there after this time, such as 30s, 24h or 7d")
	c.Flags().Uint64Var(&replaces, "replaces", 0, "only change the settings if their `version` is still this one")
	return c
}

// readDataRules adds what was said of data objects, certificates and deletions to a policy.
func readDataRules(c *cobra.Command, deletions string, q *api.SetSyncPolicyRequest) (err error) {
	if q.Data, err = onOrOff(c, "data"); err != nil {
		return err
	}
	if q.Certificates, err = onOrOff(c, "certificates"); err != nil {
		return err
	}
	if c.Flags().Changed("deletions") {
		seconds, err := keysync.ReadDelay(deletions)
		if err != nil {
			return base.UsageError("--deletions: %w", err)
		}
		q.DeletionsAfter = &seconds
	}
	return nil
}

// onOrOff returns the value of a flag that is "on" or "off", or nil if it was not given.
func onOrOff(c *cobra.Command, flag string) (*bool, error) {
	value := c.Flag(flag).Value.String()
	if c.Flags().Changed(flag) && value != "on" && value != "off" {
		return nil, base.UsageError("--%s must be on or off, not %q", flag, value)
	}
	return base.IfChanged(c, flag, value == "on"), nil
}

func syncWord(mode string) string {
	if mode == "" || mode == model.ByHand {
		return base.SyncByFiles
	}
	return mode
}

// allOr is a list with commas; all of them is the empty list.
func allOr(s string) []string {
	if s == "all" {
		return []string{}
	}
	return strings.Split(s, ",")
}

// setPolicy changes a policy, or shows it if the request changes nothing.
func setPolicy(ctx context.Context, a *base.App, q api.SetSyncPolicyRequest) error {
	if a.Review.DryRun && a.Format == base.FormatJSON {
		return printDryRun(ctx, a, q)
	}

	if q == (api.SetSyncPolicyRequest{SlotRef: q.SlotRef}) && !a.Review.DryRun {
		p, err := api.GetSyncPolicy.Call(ctx, a.Client(), q.SlotRef)
		return a.Show(p, err, func(row func(...any)) { policyTable(p, row) })
	}

	r, err := api.SetSyncPolicy.Call(ctx, a.Client(), q)
	if err != nil {
		return err
	}
	return a.Print(*r.First, func(row func(...any)) { policyTable(*r.First, row) })
}

// printDryRun prints the JSON of --dry-run, which has the state of each missing key in addition to the review.
func printDryRun(ctx context.Context, a *base.App, q api.SetSyncPolicyRequest) error {
	q.DryRun = true
	r, err := api.SetSyncPolicy.Call(ctx, a.Client().Reviewing(nil), q)
	if err != nil {
		return err
	}
	return a.Print(r.Second, nil)
}

// wayTexts says what becomes of keys that nodes lack.
var wayTexts = map[coverage.WayState]string{
	coverage.WayDue:      "to be copied automatically",
	coverage.WayGoing:    "being copied",
	coverage.WayReleases: "waiting for release",
	coverage.WayRemoved:  "removed there, and waiting for a decision",
	coverage.WayDeleted:  "deleted there, and to be deleted on the other nodes",
	coverage.WayByHand:   "to be copied in package files",
	coverage.WayBlocked:  `blocked: see "keyferry keys list --why"`,
	coverage.WayByDevice: "to be copied by the HSMs",
	coverage.WayWaits:    "waiting for the node that lacks them",
}

func policyTable(p keysync.SlotSync, row func(...any)) {
	row("Slot", p.Slot)
	policyRows(p, row)
	if len(p.StayExtractable) > 0 {
		row("Keys stay extractable", "on "+strings.Join(p.StayExtractable, ", ")+", where the HSM cannot change that. "+
			"On each such node, move the slot to another HSM or remove it")
	}
	if p.AwaitBackup > 0 {
		row("Still extractable", base.Count(p.AwaitBackup, "key")+`, waiting for a backup on another machine: see "keyferry backup coverage"`)
	}
	row("Participating now", base.OrDash(strings.Join(p.Takes, ", ")))
	if len(p.Replicated) > 0 {
		row("Suggestion", strings.Join(p.Replicated, ", ")+" seem to use HSMs that copy keys themselves. If so: --sync device")
	}
	for _, state := range slices.Sorted(maps.Keys(p.Ways)) {
		row("Keys that nodes lack", fmt.Sprintf("%d, %s", p.Ways[state], cmp.Or(wayTexts[state], string(state))))
	}
	if p.By != "" {
		row("Set", p.Set.UTC().Format(time.RFC3339)+" by "+words.ByWord(p.By))
	}
	row("Version", p.Version)
	for _, d := range p.Objects {
		for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
			if is, why := d.Nodes[name], d.Reasons[name]; is != coverage.Present || why != "" {
				row("Data object "+base.OrDash(d.Called()), strings.TrimSuffix(name+": "+base.PresenceWord(is)+": "+why, ": "))
			}
		}
	}
}

// policyRows say what a policy says.
func policyRows(p keysync.SlotSync, row func(...any)) {
	row("Keys are copied", map[string]string{model.Automatic: "automatically", model.OnApproval: "after release by a person (approval)",
		model.ByHand: "in package files (files)", model.ByDevice: "by the HSMs themselves (device)"}[cmp.Or(p.Mode, model.ByHand)])
	row("Nodes", cmp.Or(strings.Join(p.Nodes, ", "), "all with a token in the slot"))
	row("Key types", cmp.Or(strings.Join(p.Types, ", "), "all"))
	row("At once", cmp.Or(map[bool]string{true: strconv.Itoa(p.Most) + " keys to a node; if it lacks more, they wait for release"}[p.Most > 0], "no limit"))
	row("Data objects", map[bool]string{true: "public ones are copied, too", false: "not copied"}[p.Data])
	row("Certificates", map[bool]string{true: "those without a key are copied, too", false: "those without a key are not copied"}[p.Certificates])
	row("Deletions", cmp.Or(map[bool]string{true: "other nodes follow after " + base.Period(p.Delay())}[p.Deletions > 0], "other nodes keep the key"))
	row("Made non-extractable", sealingWords(p))
	if p.Seal {
		row("Backed up first", map[bool]string{true: "yes, on another machine",
			false: "no: new keys will be in no backup, unless one is created in time"}[p.BackupFirst])
	}
	row("Ready", cmp.Or(map[bool]string{true: "on " + base.Count(p.Ready, "node")}[p.Ready > 0], "on all participating nodes"))
}

// sealingWords says whether the settings of a slot make its keys non-extractable.
func sealingWords(p keysync.SlotSync) string {
	switch {
	case !p.Seal:
		return "no"
	case len(p.Types) > 0:
		return "only " + text.And(p.Types) + " keys, once all participating nodes have one"
	case len(p.StayExtractable) > 0:
		return "only where the HSM can do that, once all participating nodes have a key"
	}
	return "yes: once all participating nodes have a key, Keyferry can never copy it again"
}
