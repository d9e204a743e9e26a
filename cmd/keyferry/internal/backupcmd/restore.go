package backupcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/spf13/cobra"
)

func backupRestore(a *base.App) *cobra.Command {
	var people []string
	var yes bool
	var keys restoreFlags
	c := &cobra.Command{
		Use:   "restore (FILE | --uploaded) (--slot SLOT | --all-slots | --as ACCOUNT)",
		Short: "Restore keys from a backup, or a lost cluster on this new node",
		Long: `With --slot or --all-slots, restore keys to the slots of this node. The slots must exist and be
active. The command asks for the recovery code, and for smart cards if they protect the keys.
Existing keys are skipped, and nothing is overwritten, so you can repeat the command. Keys that
somebody has deleted on this node are restored only with --key or --deleted, and keys that were
destroyed on every node only with --destroyed. After the restore of a cluster, keys of which another
backup has later names or certificates need --key or --outdated. A slot that is closed or waits for
approval does not stop the others: the command names it, and fails.

With --as, restore the accounts and settings of a cluster of which no node is left. To get its slots
and keys back too, run "keyferry cluster restore" afterwards, or instead. Use a node that does not
belong to a cluster yet. The command asks for the recovery code and for the password of each account
that --as names, as it was when the backup was created. At least one of these accounts must be a
security officer, and the approvers of policies may be needed too: --dry-run shows who has to take
part.

All other accounts are disabled until a security officer enables them. Clients are closed, and all
API tokens end.`,
		Args: keys.args,
		RunE: func(c *cobra.Command, args []string) error {
			from, err := keys.source(args)
			if err != nil {
				return err
			}
			defer from.Close()
			if keys.selectsKeys() {
				if err := checkDestination(c.Context(), a, keys.from); err != nil {
					return err
				}
				return restoreKeysFrom(c.Context(), a, from, keys)
			}
			if len(people) == 0 && !keys.dryRun {
				return base.UsageError("say what to restore: keys, with --slot or --all-slots, or a lost cluster, " +
					"with --as and at least one of its security officers")
			}
			return restoreCluster(c.Context(), a, from, people, yes, keys.dryRun)
		},
	}

	c.Flags().StringSliceVar(&people, "as", nil, "`account` that takes part in restoring the cluster; give several if a policy asks for more people")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	keys.flags(c)
	return c
}

// restoreFlags holds the flags that select the keys to restore.
type restoreFlags struct {
	slots, keys, spareFiles                []string
	from                                   string // destination at which the node stores the backup
	all, dryRun, deleted, destroyed, other bool   // all is --all-slots, and other is --other-cluster
	outdated, uploaded, reader             bool
	cards                                  slotcmd.CardFlags
}

func (q *restoreFlags) flags(c *cobra.Command) {
	c.Flags().StringArrayVar(&q.slots, "slot", nil, "restore only keys, to the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&q.all, "all-slots", false, "restore only keys, to all slots in the backup")
	c.Flags().StringArrayVar(&q.keys, "key", nil,
		"`label`, ID or fingerprint of a key; can be repeated (default: all that are missing and were not deleted or destroyed)")
	c.Flags().BoolVar(&q.dryRun, "dry-run", false, "show what would be restored, and change nothing")
	c.Flags().BoolVar(&q.deleted, "deleted", false, "also restore keys that were deleted on this node")
	c.Flags().BoolVar(&q.destroyed, "destroyed", false, "also restore keys that were destroyed on every node")
	c.Flags().BoolVar(&q.outdated, "outdated", false, "also restore keys of which the lost cluster had later names or certificates")
	c.Flags().BoolVar(&q.other, "other-cluster", false, "accept keys from a backup of another cluster")
	c.Flags().StringVar(&q.from, "from", "",
		"restore keys from a backup that this node stores in the `destination` with this name; \"keyferry backup list\" shows them")
	c.Flags().BoolVar(&q.reader, "reader", false, "read the smart cards that protect the keys in readers of this machine")
	c.Flags().BoolVar(&q.uploaded, "uploaded", false, "restore keys from the backup from which this node has restored the cluster, instead of FILE")
	q.cards.AddModuleFlag(c)
	addSpareFileFlag(c, &q.spareFiles)
	c.MarkFlagsMutuallyExclusive("spare-file", "as")
	c.MarkFlagsMutuallyExclusive("uploaded", "from")
	c.MarkFlagsMutuallyExclusive("uploaded", "as")
	c.MarkFlagsMutuallyExclusive("slot", "all-slots", "as")
	c.MarkFlagsMutuallyExclusive("from", "as")
}

// args checks that exactly one backup is named.
func (q *restoreFlags) args(c *cobra.Command, args []string) error {
	switch {
	case !q.uploaded:
		return cobra.ExactArgs(1)(c, args)
	case len(args) > 0:
		return errors.New("give either a file or --uploaded, not both")
	}
	return nil
}

// source returns the backup that args has checked.
func (q *restoreFlags) source(args []string) (base.BackupSource, error) {
	if q.uploaded {
		return base.BackupSource{Stored: restore.Uploaded}, nil
	}

	from, err := base.LocateBackup(args[0], q.from)
	if errors.Is(err, fs.ErrNotExist) && q.selectsKeys() && filepath.Base(args[0]) == args[0] {
		err = fmt.Errorf(`%w. For a backup that "keyferry backup list" shows, add --from with its destination`, err)
	}
	return from, err
}

// selectsKeys reports whether keys are to be restored, rather than a cluster.
func (q *restoreFlags) selectsKeys() bool { return q.all || len(q.slots) > 0 }

func (q restoreFlags) request(open restore.Opened) api.RestoreBackupKeysRequest {
	return api.RestoreBackupKeysRequest{OpenedBackupRef: api.OpenedBackupRef{ID: open.ID},
		Keys: q.keys, Deleted: q.deleted, Destroyed: q.destroyed, Outdated: q.outdated, OtherCluster: q.other}
}
