package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// "keyferry cluster restore" has two phases. First it restores the cluster's state, such as accounts and settings, on a new node
// (restoreState). Then the node gets its slots and keys back, and the command supplies the codes and cards that the node waits for
// (restoreSlots). The node keeps the progress, so the command can be repeated at any point.

// A guidedRestore is one run of "keyferry cluster restore".
type guidedRestore struct {
	*base.App
	people, codeFiles         []string // the values of --as and --code-file
	history                   string
	nodes                     string // the value of --node
	yes, dryRun, stop, reader bool
	rehearsal                 bool
	answers                   restoreflow.Answers
	cards                     slotcmd.CardFlags

	code      string // the recovery code
	passwords []restore.Credentials
	slotCodes map[string]string     // authentication codes from codeFiles, by slot
	settled   map[codeQuestion]bool // a code from a file was used, or the person has skipped the question
}

// ClusterRestoreCommand returns "keyferry cluster restore".
func ClusterRestoreCommand(a *base.App) *cobra.Command {
	r := guidedRestore{App: a, slotCodes: map[string]string{}, settled: map[codeQuestion]bool{}}
	c := &cobra.Command{
		Use:   "restore [FILE | DIRECTORY]...",
		Short: "Restore a lost cluster with its slots and keys, or continue that",
		Long: `Restore a lost cluster on a new node. Name all the backups that you have: the command chooses what it
needs, and shows its plan. Then it restores the accounts and settings, creates the tokens, joins key
domains, and imports and verifies the keys.

If a slot needs approvers or custodians, the command says so and exits with status 1. The node
continues automatically when they have acted. The node keeps the recovery code in memory until it
has all keys, for at most two hours. Run the command again to continue after any interruption, or to
add files. On a node that has joined the restored cluster, the command creates that node's tokens.

With --node, or if you agree at the terminal, the command also restores other nodes, now or when
they join. Each of them gets the recovery code if it must join a key domain, and the authentication
code of each slot in which it creates or opens a token. This node then keeps the codes until those
nodes have their keys, within the same two hours. The exit status is also 1 if one of them has
joined and is not finished. To give a node other authentication codes, leave it out of --node, and
run the command on that node.

Without a terminal, the first line of standard input is the recovery code, or empty if none is
needed. One password for each --as follows. More in docs/guides/restore-from-a-backup.md.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error { return r.runOrRehearse(c.Context(), args) },
	}
	c.Flags().StringArrayVar(&r.people, "as", nil, "`account` that takes part; can be repeated (default at a terminal: those in the plan)")
	c.Flags().BoolVar(&r.dryRun, "dry-run", false, "only show the plan or the progress")
	c.Flags().BoolVar(&r.yes, "yes", false, "restore the cluster without asking")
	c.Flags().BoolVar(&r.stop, "stop", false, "make the nodes forget the codes that you have entered, and start no further step")
	c.Flags().StringVar(&r.nodes, "node", "", "other `nodes` to restore too, which get the codes that they need: all, or names separated by commas")
	c.Flags().StringArrayVar(&r.codeFiles, "code-file", nil, "read the authentication code of a slot from a file: `SLOT=FILE`; can be repeated")
	c.Flags().StringVar(&r.answers.Module, "slot-module", "", "`name` of the PKCS#11 module for slots whose earlier one is not on this node")
	c.Flags().BoolVar(&r.answers.Outdated, "outdated", false, "restore keys with earlier names or certificates, if no file has the current ones")
	c.Flags().StringVar(&r.history, "history", "",
		"if the backups come from different histories of the cluster: `ID` of the one to restore, or the name of its last backup")
	c.Flags().BoolVar(&r.answers.OtherKeys, "other-keys", false, "also restore the keys that are only in a history which you have not chosen")
	c.Flags().BoolVar(&r.rehearsal, "rehearsal", false, "only rehearse, beside the real cluster: see docs/guides/restore-from-a-backup.md")
	c.Flags().BoolVar(&r.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	r.cards.AddModuleFlag(c)
	c.MarkFlagsMutuallyExclusive("stop", "dry-run")
	return c
}

func (r *guidedRestore) run(ctx context.Context, paths []string) error {
	cl := r.Client()
	if r.stop {
		_, err := api.StopRestore.Call(ctx, cl, api.None{})
		return r.Show(api.None{}, err, func(row func(...any)) {
			row("The node has no code of a restore in memory, and starts no further step.")
			row("Other nodes of the same restore stop too: within two minutes, if they are offline.")
		})
	}

	v, err := api.GetRestore.Call(ctx, cl, api.None{})
	if err != nil {
		return err
	}
	if !v.Restored && len(v.Files)+len(paths) == 0 {
		return base.UsageError("name the backups, or the directory that has them")
	}
	if err := r.readScripted(); err != nil {
		return err
	}

	// A dry run needs the files for its plan. Once the state is restored, it only shows the progress, and adds no files.
	if len(paths) > 0 && !(v.Restored && r.dryRun) {
		if err := r.addFiles(ctx, paths, !v.Restored); err != nil {
			return err
		}
	}

	switch {
	case !v.Restored:
		if err = r.restoreState(ctx); err != nil || r.dryRun {
			// Make the node forget the recovery code. If this call fails, the code expires by itself.
			_, _ = api.StopRestore.Call(context.WithoutCancel(ctx), cl, api.None{})
			return err
		}
	case r.dryRun:
		return r.Print(v, func(row func(...any)) { progressRows(v, row) })
	case r.code != "":
		if _, err := r.unlock(ctx); err != nil {
			return err
		}
	}

	return r.restoreSlots(ctx)
}

// readScripted reads the files of --code-file and, without a terminal, the recovery code and the passwords from standard input. It reads these
// lines even if the restore no longer needs them, so that a repeated command does not mistake a password for the PIN of a card.
func (r *guidedRestore) readScripted() (err error) {
	for _, value := range r.codeFiles {
		slot, path, ok := strings.Cut(value, "=")
		if !ok {
			return base.UsageError("--code-file takes SLOT=FILE")
		}
		if r.slotCodes[slot], err = readCodeFile(path); err != nil {
			return fmt.Errorf("the authentication code of slot %s: %w", slot, err)
		}
	}

	if r.IsTerminal() {
		return nil
	}

	code, err := r.ReadSecret("Recovery code")
	r.code = strings.TrimSpace(string(code))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if r.dryRun {
		return nil
	}
	return r.readPasswords(r.people)
}

func (r *guidedRestore) readPasswords(names []string) error {
	r.passwords = nil
	for _, name := range names {
		password, err := r.ReadSecret("Password of " + base.Printable(name))
		if err != nil {
			return err
		}
		r.passwords = append(r.passwords, restore.Credentials{Name: name, Password: string(password)})
	}
	return nil
}

// unlock gives the node the recovery code. At a terminal, it asks until the code is right or empty.
func (r *guidedRestore) unlock(ctx context.Context) (v restoreflow.View, err error) {
	for {
		if r.IsTerminal() {
			typed, err := r.ReadSecret("Recovery code")
			r.code = string(typed)
			if err != nil {
				return v, err
			}
		}
		if r.code == "" {
			return v, errNoRecoveryCode
		}
		if v, err = api.UnlockRestore.Call(ctx, r.Client(), api.RecoveryCode{Code: r.code}); !r.asksAgain(err) {
			return v, err
		}
	}
}

var errNoRecoveryCode = errors.New("no recovery code was entered")

// asksAgain reports whether a person can correct what the node has refused, and tells them why.
func (r *guidedRestore) asksAgain(err error) bool {
	_, refused := errors.AsType[*api.Error](err)
	if refused = refused && r.IsTerminal(); refused {
		fmt.Fprintln(r.Err, base.Printable(words.Sentence(err.Error())))
	}
	return refused
}

// restoreState shows the plan, and makes this node the only member of the cluster.
func (r *guidedRestore) restoreState(ctx context.Context) error {
	// Make the node forget earlier codes, so that the plan covers only what the code of this run opens.
	if _, err := api.StopRestore.Call(ctx, r.Client(), api.None{}); err != nil {
		return err
	}

	v, err := r.unlock(ctx)
	if err != nil {
		return err
	}
	if v, err = r.chooseHistory(ctx, v); err != nil {
		return err
	}
	if err := r.Print(v, func(row func(...any)) { restorePlanRows(v, row) }); err != nil {
		return err
	}

	needed := v.Plan.Cluster.Restorers.Needed
	switch {
	case v.Plan.Cluster.Obstacle != "":
		return fmt.Errorf("nothing was changed: %s", v.Plan.Cluster.Obstacle)
	case r.dryRun:
		return nil
	case len(r.people) == 0 && !r.IsTerminal():
		return fmt.Errorf("nothing was changed: name the people who take part, such as --as %s", strings.Join(needed, " --as "))
	case len(r.people) == 0:
		r.people = needed
	}

	if err := r.Confirm(r.yes, r.question()); err != nil {
		return err
	}

	for tries := 1; ; tries++ {
		if r.IsTerminal() {
			if err := r.readPasswords(r.people); err != nil {
				return err
			}
		}
		_, err := api.RestoreCluster.Call(ctx, r.Client(), api.RestoreClusterRequest{RecoveryCode: api.RecoveryCode{Code: r.code}, People: r.passwords,
			Rehearsal: r.rehearsal})
		if err == nil {
			fmt.Fprint(r.Err, "\nThe accounts and settings are restored.\n")
		}
		if tries == 3 || !r.asksAgain(err) {
			return err
		}
	}
}
