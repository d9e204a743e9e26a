package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/recovery/wayback"
	"github.com/spf13/cobra"
)

// A keysRestore is one run of "keys restore".
type keysRestore struct {
	*base.App
	restoreFlags

	slot, file         string
	to                 []string
	allKeys, useEscrow bool // --all and --escrow

	byHand bool // people carry the packages of the slot
}

// KeysRestoreCommand returns "keyferry keys restore".
func KeysRestoreCommand(a *base.App) *cobra.Command {
	r := &keysRestore{App: a}
	c := &cobra.Command{
		Use:   "restore SLOT (KEY... | --all)",
		Short: "Bring a key back: from another node, a backup or escrow, or by withdrawing its destruction",
		Long: `Bring a key back. The command looks at the state of the key, says which way it takes, and takes it:

  a program has deleted it on a node  the other nodes keep it, and it is copied back
  it was removed on some nodes        it is copied back, at once or with the next package
  its destruction has not begun       the order is withdrawn
  a stored backup has it              it is restored to this node, with the recovery code
  only escrow has it                  it is recovered to this node, once other people have approved:
                                      run the command again then

A key that was destroyed on purpose, or is to be, needs --destroyed or --escrow. If a key has lost only its
certificate, --file restores that. To restore whole slots, use "keyferry backup restore".

Nodes copy keys to each other in the background, also after a restore to this node. The command does not wait
for that; "keyferry wait" does.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return r.run(c.Context(), args[0], args[1:]) },
	}

	f := c.Flags()
	f.BoolVar(&r.destroyed, "destroyed", false, "confirm that a key comes back that was destroyed on every node")
	f.BoolVar(&r.dryRun, "dry-run", false, "show what would be restored, and change nothing")
	f.BoolVar(&r.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	f.StringVar(&r.file, "file", "", "restore from this backup `file`")
	f.BoolVar(&r.useEscrow, "escrow", false, "recover from escrow, also if a backup has the key, or it was in another slot")
	f.BoolVar(&r.allKeys, "all", false, "all keys that some nodes have lost, and others still have")
	f.StringSliceVar(&r.to, "to", nil, "copy back only to these `nodes`, separated by commas")
	r.cards.AddModuleFlag(c)
	addSpareFileFlag(c, &r.spareFiles)
	c.MarkFlagsMutuallyExclusive("file", "escrow", "all")
	c.MarkFlagsMutuallyExclusive("file", "escrow", "to")
	return c
}

func (r *keysRestore) run(ctx context.Context, slot string, names []string) error {
	r.slot = slot
	r.slots = []string{slot}
	switch {
	case r.allKeys == (len(names) > 0):
		return base.UsageError("name the keys after the slot, or use --all")
	case r.useEscrow && len(names) > 1:
		return base.UsageError("--escrow recovers one key at a time")
	case r.useEscrow:
		r.warnOfNamesakes(ctx, names)
		return r.fromEscrow(ctx, wayback.Choice{Way: wayback.Escrow, Label: names[0]})
	case r.file != "":
		r.warnOfNamesakes(ctx, names)
		return r.fromFile(ctx, names)
	}

	choices, err := r.choose(ctx, names)
	if err == nil {
		err = r.check(choices)
	}
	if err == nil && isOnOtherNodes(choices[0]) {
		r.addDelays(ctx, choices)
	}
	if err != nil {
		return err
	}

	for _, choice := range choices {
		r.Note(choice.Why)
		r.warn(choice, len(choices) > 1)
	}
	if slices.ContainsFunc(choices, func(c wayback.Choice) bool { return c.Stranded }) {
		r.Note(insteadOfWaiting)
	}

	switch choices[0].Way {
	case wayback.Withdraw:
		return r.withdraw(ctx, choices[0])
	case wayback.Backup:
		return r.fromStoredBackup(ctx, choices)
	case wayback.Escrow:
		return r.fromEscrow(ctx, choices[0])
	}
	return r.fromOtherNodes(ctx, choices)
}

// check refuses to begin unless all keys can come back, and in one step.
func (r *keysRestore) check(choices []wayback.Choice) error {
	for _, c := range choices {
		switch k := c.Absent; {
		case k != nil && k.Destruction != nil && !r.destroyed:
			return fmt.Errorf("nothing was restored: the key %s %s. To confirm that you want it back, add --destroyed", k.Name(), destroyedWords(c))
		case c.Way == wayback.None:
			return errors.New(base.Printable("nothing was restored. " + c.Why + otherWays(c)))
		case len(r.to) > 0 && !isOnOtherNodes(c):
			return errors.New(base.Printable("nothing was restored, because --to is only for keys that other nodes still have. " + c.Why))
		}
	}

	first := choices[0]
	for _, c := range choices[1:] {
		sameBackup := first.Way == wayback.Backup && c.Way == wayback.Backup && first.Absent.Stored == c.Absent.Stored
		if !sameBackup && (!isOnOtherNodes(first) || !isOnOtherNodes(c)) {
			return errors.New(base.Printable(fmt.Sprintf("nothing was restored: the keys %s and %s cannot come back in one step. Restore one after the other",
				first.Label, c.Label)))
		}
	}
	return nil
}

func destroyedWords(c wayback.Choice) string {
	if c.Way == wayback.Withdraw {
		return "is to be destroyed, which no node has done yet"
	}
	return c.Absent.Why
}

// insteadOfWaiting is the advice for a key that no node can send now.
const insteadOfWaiting = `If you cannot wait, restore from a backup: --file takes a file, and "keyferry backup restore --from" a stored backup.`

// otherWays names the flags that may help with a key for which the node has no way.
func otherWays(c wayback.Choice) string {
	switch {
	case c.Absent != nil && c.Absent.Escrow:
		return " Name a backup file with --file, or recover the key with --escrow."
	case c.Absent != nil:
		return " If a backup file has the key, name it with --file."
	case c.Stranded:
		return " " + insteadOfWaiting
	case c.Present:
		return " If it has lost its certificate, --file restores that from a backup."
	}
	return ""
}

func isOnOtherNodes(c wayback.Choice) bool { return c.Way == wayback.Keep || c.Way == wayback.Copy }

// preview ends a dry run of a way that has no preview of its own.
func (r *keysRestore) preview(choices []wayback.Choice, consequences review.Review) error {
	r.NoteReview(consequences)
	r.Result = choices
	return r.Say(nil, "Nothing was changed.")
}

func (r *keysRestore) withdraw(ctx context.Context, c wayback.Choice) error {
	if r.dryRun {
		return r.preview([]wayback.Choice{c}, review.Review{})
	}

	d, err := api.WithdrawDestruction.Call(ctx, r.Client(), api.KeyRef{Slot: r.slot, Key: c.Fingerprint})
	if err == nil {
		r.Result = d
	}
	return r.Say(err, fmt.Sprintf("The order is withdrawn. The key %s (%s) stays.", c.Label, c.Fingerprint))
}

func (r *keysRestore) fromEscrow(ctx context.Context, c wayback.Choice) error {
	recovery := escrow.Recovery{Key: cmp.Or(c.Fingerprint, c.Label), Slot: r.slot}
	if !r.dryRun {
		return recoverFromEscrow(ctx, r.App, recovery, c.Label)
	}

	consequences, err := base.Foresee(ctx, r.App, api.RecoverEscrowedKey, recovery)
	if err != nil {
		return err
	}
	return r.preview([]wayback.Choice{c}, consequences)
}

func (r *keysRestore) fromFile(ctx context.Context, names []string) error {
	from, err := base.LocateBackup(r.file, "")
	if err != nil {
		return err
	}
	defer from.Close()

	r.keys = names
	return restoreKeysFrom(ctx, r.App, from, r.restoreFlags)
}

// warn says what may go wrong with the restore of a key that no node has.
func (r *keysRestore) warn(c wayback.Choice, named bool) {
	if c.Absent == nil {
		return
	}

	warnings := c.Absent.NamesakeWarnings()
	if c.Way == wayback.Backup && c.Absent.DrillFailed {
		warnings = append(warnings, "the key has failed in a drill. If this fails too, try an older backup, or a node with another HSM.")
	}
	if c.Way == wayback.Backup && c.Absent.Outdated {
		warnings = append(warnings, "the backup has the key with earlier names or certificates. No stored backup has the last ones.")
	}

	title := "Warning: "
	if named {
		title = "Warning for " + c.Label + ": "
	}
	for _, warning := range warnings {
		r.Note(title + warning)
	}
}

// warnOfNamesakes warns of the keys that have taken the names of lost ones. A file or escrow may have keys that the slot has never had,
// so a key that cannot be looked up gets no warning.
func (r *keysRestore) warnOfNamesakes(ctx context.Context, names []string) {
	for _, name := range names {
		absent, err := api.GetAbsentKey.Call(ctx, r.Client(), api.KeyRef{Slot: r.slot, Key: name})
		if err == nil {
			r.warn(wayback.Choice{Label: name, Absent: &absent}, len(names) > 1)
		}
	}
}

// fromStoredBackup restores keys that are all in the same backup.
func (r *keysRestore) fromStoredBackup(ctx context.Context, choices []wayback.Choice) error {
	first := choices[0].Absent
	r.Note("Backup " + first.Backup.File + " in " + first.Backup.Target)
	for _, c := range choices {
		r.keys = append(r.keys, c.Fingerprint)
	}

	return restoreKeysFrom(ctx, r.App, base.BackupSource{Stored: first.Stored}, r.restoreFlags)
}

// wantsAny reports whether --to allows one of some nodes.
func (r *keysRestore) wantsAny(nodes []string) bool {
	return len(r.to) == 0 || slices.ContainsFunc(nodes, func(node string) bool { return slices.Contains(r.to, node) })
}

func (r *keysRestore) noKeyWaits() error {
	where := "a node"
	if len(r.to) > 0 {
		where = strings.Join(r.to, " or ")
	}
	return fmt.Errorf(`nothing was restored: no key of slot %q waits to be copied back to %s. `+
		`Name those that no node has: see "keyferry keys list --show vanished"`, r.slot, where)
}
