package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/drills"
	"github.com/spf13/cobra"
)

func (a *app) backupCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "backup",
		Short: "Show the state of backups; list, create, verify and restore them",
		Long: `Show what the stored backups restore, and how each destination works. A backup contains the state
of the cluster, and the keys and authentication codes of its node. Only the recovery code opens it. Nodes create
backups by schedule and after changes, and store them in their destinations, or else in their data
directory. "keyferry backup destinations" lists the destinations, and adds them.
More in docs/guides/backups.md.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.GetBackupStatus, nil, backupsTable),
	}
	c.AddCommand(a.backupCode(), a.backupChange(), a.backupCreate(), a.backupList(), a.backupCoverage(), a.backupTest(), a.backupVerify(),
		a.backupPlan(), a.backupRestore(), a.backupChecklist(), a.backupSheet(), a.backupDrill(), a.backupCards(), a.backupDestinations())
	addVerb(c, "show", "Show what the stored backups restore, and how each destination works")
	return c
}

func backupsTable(v backups.View, row func(...any)) {
	row("NODE", "DESTINATION", "LAST GOOD BACKUP", "SIZE", "LAST ERROR")
	for _, n := range v.Nodes {
		if len(n.Runs) == 0 {
			row(n.Node, "-", "-", "-", "-")
		}
		for _, r := range n.Runs {
			row(n.Node, r.Target, ago(r.Good), formatSize(r.Size), orDash(cmp.Or(r.Error, r.Unlisted)))
		}
	}
	row("")
	coverageRows(v.Coverage, row)
	planRows(v, row)
	switch {
	case v.Code == nil:
		row("Recovery code", "none, so no backups are created: run \"keyferry backup code\"")
	case !v.Code.Confirmed:
		row("Recovery code", "must be entered again, because the cluster has a new owner: run \"keyferry backup code --again\"")
	default:
		row("Recovery code", "created "+v.Code.Set.UTC().Format("2006-01-02")+", check value "+v.Code.Check)
	}
	row("Recovery sheet", `print "keyferry backup sheet", and keep it away from the nodes`)
	row("Schedule", fmt.Sprintf("every %s, counted from %02d:00 UTC", count(v.Every, "hour"), v.At))
	switch verdict, d := words.DrillVerdict(v); {
	case d == nil && v.Code != nil:
		row("Last drill", "none with this recovery code: run \"keyferry backup drill\"")
	case d == nil:
	case verdict.Tone == words.OK:
		row("Last drill", ago(d.Time)+", "+count(cmp.Or(v.Coverage.Drilled.Verified, d.Proved), "key")+" verified")
	case d.Passed():
		row("Last drill", ago(d.Time)+": "+strings.ToLower(verdict.Word))
	default:
		row("Last drill", ago(d.Time)+", not passed: "+drills.Counts(*d))
	}
	if len(v.Still) > 0 {
		row("Disabled by the restore", strings.Join(v.Still, ", "))
	}
}

func formatSize(n int64) string {
	switch {
	case n == 0:
		return "-"
	case n < 1<<20:
		return fmt.Sprintf("%d KiB", (n+1023)>>10)
	}
	return fmt.Sprintf("%d MiB", (n+1<<20-1)>>20)
}

func (a *app) backupCode() *cobra.Command {
	var again, replace bool
	c := &cobra.Command{
		Use:   "code",
		Short: "Create the recovery code, which opens all backups",
		Long: `Create the recovery code of the cluster. It is shown once: write it on paper, then type it back.
Without it nobody can open a backup, and it is stored nowhere else. Backups start when it has been
typed back. At a terminal, you can type it again after a mistake; an empty line ends the command.

With --again, enter the current recovery code. This is needed after the owner of the cluster was
replaced, and after a forced recovery or a rollback.
With --replace, create another one. Older backups still need the old one, and so do key domains.
Keep it until "keyferry backup change" says that you may destroy it.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cl := a.client()
			if err := cl.Check(api.ConfirmRecoveryCode.Operation); err != nil {
				return err
			}
			if replace {
				a.beforeChange(c.Context())
			}
			if !again {
				made, err := api.CreateRecoveryCode.Call(c.Context(), cl, api.CreateRecoveryCodeRequest{Replace: replace})
				if err != nil {
					return err
				}
				if a.format == formatJSON { // now, because it has to be typed back
					err = a.printJSON(made)
				} else {
					_, err = fmt.Fprintln(a.out, made.Code)
				}
				if err != nil {
					return err
				}
				fmt.Fprintln(a.err, "Write this recovery code on paper, and keep it where a fire or a thief does not get it together with the backups.")
				fmt.Fprintln(a.err, "It counts only once you have typed it back. An earlier one from this node that you never typed back is void.")
			}
			v, unconfirmed, err := a.confirmCode(c.Context(), cl, again)
			if unconfirmed && !again {
				advice := "destroy the paper, and run the command again for a new code"
				if replace {
					advice = "destroy only the new paper. The previous code stays valid"
				}
				return fmt.Errorf("%w. %s: %s", err, discardCode(c.Context(), cl), advice)
			}
			if err != nil {
				return err
			}
			a.result = v.Code
			fmt.Fprintf(a.out, "The recovery code is correct. Its check value is %s: write it on the paper, too.\n", v.Code.Check)
			if replace {
				a.afterChange(c.Context())
			}
			return nil
		},
	}
	c.Flags().BoolVar(&again, "again", false, "enter the current recovery code, to prove it or to confirm a new owner")
	c.Flags().BoolVar(&replace, "replace", false, "create another recovery code for future backups")
	c.MarkFlagsMutuallyExclusive("again", "replace")
	return c
}

// discardCode makes the node forget the code that it has shown, also after an interrupt, and says whether that has worked.
func discardCode(ctx context.Context, cl *api.Client) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if _, err := api.ConfirmRecoveryCode.Call(ctx, cl, api.ConfirmRecoveryCodeRequest{Discard: true}); err != nil {
		return "The code that was shown opens no backup, but the node may accept it for 30 minutes"
	}
	return "The code that was shown is void and opens no backup"
}

// confirmCode asks for the recovery code: at a terminal, until it is correct or the person gives up. unconfirmed is true only if
// the code has certainly not taken effect. After other errors, such as a wait for approval, it still may.
func (a *app) confirmCode(ctx context.Context, cl *api.Client, again bool) (v backups.View, unconfirmed bool, err error) {
	for {
		typed, err := a.readSecret("Recovery code, as it is on the paper")
		if err == nil && len(typed) == 0 {
			err = errors.New("no recovery code was entered")
		}
		if err != nil {
			return v, true, err
		}
		v, err = api.ConfirmRecoveryCode.Call(ctx, cl, api.ConfirmRecoveryCodeRequest{RecoveryCode: api.RecoveryCode{Code: string(typed)}, Again: again})
		clear(typed)
		if refused := api.CodeOf(err) == api.Refused; !refused || !a.isTerminal() {
			return v, refused, err
		}
		fmt.Fprintf(a.err, "%s Type it again, or press Enter to give up.\n", printable(words.Sentence(err.Error())))
	}
}

func (a *app) backupCreate() *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:     "create",
		Aliases: []string{"now"},
		Short:   "Create a backup now",
		Long: `Create a backup and store it in each destination of this node. With --file, write it to a file on
this machine instead; such a file does not count as a stored backup. An existing backup in that
file is replaced only if the new one has all its keys.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if file != "" {
				return a.backupTo(c.Context(), file)
			}
			n, err := api.CreateBackup.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			for _, r := range n.Runs {
				if r.Error != "" {
					fmt.Fprintf(a.err, "%s: %s\n", r.Target, r.Error)
					continue
				}
				fmt.Fprintf(a.out, "%s: %s, %s\n", r.Target, r.File, formatSize(r.Size))
			}
			a.result = n
			a.printLeftOut(n.LeftOut)
			return nil
		},
	}
	c.Flags().StringVar(&file, "file", "", "write the backup to this `file`")
	a.onNodes(c).MarkFlagsMutuallyExclusive("file", "node")
	return c
}

var errOwnerUnconfirmed = errors.New(`it is intact but cannot be restored: the recovery code had not been entered again since the cluster got a new owner. ` +
	`Run "keyferry backup code --again", and use a later backup`)

func (a *app) printLeftOut(list []backup.LeftOut) {
	for _, l := range list {
		fmt.Fprintf(a.err, "Not in this backup: %s of slot %s: %s\n", words.KeysLeftOut(l), printable(l.Slot), printable(l.Why))
	}
}

// A backupVerification holds the results of the checks that need no recovery code.
type backupVerification struct {
	Cluster  string           `json:"cluster"`
	Node     string           `json:"node"`
	Created  time.Time        `json:"created"`
	Program  string           `json:"program"`
	Owner    string           `json:"owner"`
	Anchored bool             `json:"anchored"` // the owner is the one that was given
	Parts    []backup.Part    `json:"parts"`
	LeftOut  []backup.LeftOut `json:"left_out"`
}

func (a *app) backupVerify() *cobra.Command {
	var owner string
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a backup, offline and without the recovery code",
		Long: `Verify that a backup is complete and unchanged, and which node signed it. This needs no daemon, no
cluster and no recovery code. With --owner, also verify that the node belongs to your cluster: give
the owner certificate, and get it from someone you trust, not from where the backup came.

The exit status is 0 only if nothing is wrong.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			v, err := verifyBackup(args[0], owner)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			return a.print(v, func(row func(...any)) {
				row("Cluster", v.Cluster)
				row("Created", v.Created.Format(time.RFC3339)+" by "+v.Node+", Keyferry "+v.Program)
				for _, p := range v.Parts {
					row("Contains", p.Name, formatSize(p.Size))
				}
				for _, l := range v.LeftOut {
					row("Not included", fmt.Sprintf("%s of slot %s: %s", words.KeysLeftOut(l), l.Slot, l.Why))
				}
				row("Signature", "valid: identity key of node "+v.Node)
				if v.Anchored {
					row("Owner certificate", "the one that you gave")
				} else {
					row("Owner certificate", v.Owner)
					row("", "compare it with the one of your cluster: anyone can create an owner certificate")
				}
			})
		},
	}
	c.Flags().StringVar(&owner, "owner", "", "`file` with the owner certificate of the cluster")
	return c
}

func verifyBackup(path, owner string) (v backupVerification, err error) {
	file, err := os.Open(path)
	if err != nil {
		return v, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return v, err
	}
	f, err := backup.Read(file, info.Size())
	if err != nil {
		return v, err
	}
	m := f.Manifest
	v = backupVerification{Cluster: m.Cluster.Name, Node: m.Node, Created: m.Created, Program: m.Program,
		Owner: identity.Fingerprint(f.Owner), Parts: m.Parts, LeftOut: m.LeftOut}
	if len(m.Vouch) == 0 {
		return v, errOwnerUnconfirmed
	}
	if owner == "" {
		return v, nil
	}
	poc, err := readOwner(owner)
	if err != nil {
		return v, err
	}
	if !poc.Equal(f.Owner) {
		return v, fmt.Errorf("it is complete, but of another cluster: its owner certificate is %s, and you gave %s", v.Owner, identity.Fingerprint(poc))
	}
	v.Anchored = true
	return v, nil
}

func (a *app) backupPlan() *cobra.Command {
	var q api.SetBackupPlanRequest
	c := &cobra.Command{
		Use:   "plan",
		Short: "Change when nodes create backups",
		Long: `Change when nodes create backups: every so many hours, counted from an hour of the day in UTC. Each
node adds some minutes of its own, so that not all write at the same time.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.SetBackupPlan, fromArgs(func([]string) api.SetBackupPlanRequest { return q }), backupsTable),
	}
	c.Flags().IntVar(&q.Every, "every", 24, "`hours` between two backups, up to 168")
	c.Flags().IntVar(&q.At, "at", 0, "`hour` of the day, UTC, from 0 to 23")
	return c
}

func (a *app) backupRestore() *cobra.Command {
	var people []string
	var yes bool
	var keys restoreFlags
	c := &cobra.Command{
		Use:   "restore (FILE | --uploaded) (--slot SLOT | --all-slots | --as ACCOUNT)",
		Short: "Restore keys from a backup, or a lost cluster on this new node",
		Long: `With --slot or --all-slots, restore keys to the slots of this node. The slots must exist and be
active. It asks for the recovery code. Existing keys are skipped, and nothing is overwritten, so you can
repeat it. Keys that somebody has deleted on this node are restored only with --key or --deleted, and
keys that were destroyed on every node only with --destroyed. After the restore of a cluster, keys of
which another backup has later names or certificates need --key or --outdated. A slot that is closed or
waits for approval does not stop the others: the command names it, and fails.

With --as, restore a cluster of which no node is left. Run this on a node that does not belong to a cluster
yet. It asks for the recovery code and for the password of each account that --as names, as it was
when the backup was created. At least one of them must be a security officer, and policies can require
their approvers: --dry-run shows who has to take part.

All other accounts are disabled until a security officer enables them, and clients are suspended.`,
		Args: keys.args,
		RunE: func(c *cobra.Command, args []string) error {
			from, err := keys.source(args)
			if err != nil {
				return err
			}
			defer from.close()
			if keys.selectsKeys() {
				return a.restoreKeysFrom(c.Context(), from, keys)
			}
			if len(people) == 0 && !keys.dryRun {
				return usageError("say what to restore: keys, with --slot or --all-slots, or a lost cluster, " +
					"with --as and at least one of its security officers")
			}
			return a.restoreCluster(c.Context(), from, people, yes, keys.dryRun)
		},
	}
	c.Flags().StringSliceVar(&people, "as", nil, "`account` whose owner restores; give several if a policy asks for more people")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	keys.flags(c)
	return c
}
