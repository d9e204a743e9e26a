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
	var keys restoreFlags
	c := &cobra.Command{
		Use:   "restore (FILE | --uploaded) (--slot SLOT | --all-slots)",
		Short: "Restore keys from a backup",
		Long: `Restore keys from a backup to the slots of this node. The slots must exist and be
active. The command asks for the recovery code, and for smart cards if they protect the keys.
Existing keys are skipped, and nothing is overwritten, so you can repeat the command. Keys that
somebody has deleted on this node are restored only with --key or --deleted, and keys that were
destroyed on every node only with --destroyed. After the restore of a cluster, keys of which another
backup has later names or certificates need --key or --outdated. A slot that is closed or waits for
approval does not stop the others: the command names it, and fails. Without --key, the exit status is 3
if the backup lacks keys of the slots, or if a key is skipped that nobody has deleted or destroyed.

To restore a cluster of which no node is left, use "keyferry cluster restore".`,
		Args: keys.args,
		RunE: func(c *cobra.Command, args []string) error {
			if !keys.all && len(keys.slots) == 0 {
				return base.UsageError(`name the slots with --slot, or give --all-slots. To restore a lost cluster, use "keyferry cluster restore"`)
			}

			from, err := keys.source(args)
			if err != nil {
				return err
			}
			defer from.Close()

			if err := checkDestination(c.Context(), a, keys.from); err != nil {
				return err
			}
			return restoreKeysFrom(c.Context(), a, from, keys)
		},
	}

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
	c.Flags().StringArrayVar(&q.slots, "slot", nil, "restore keys to the slot with this `label`; can be repeated")
	c.Flags().BoolVar(&q.all, "all-slots", false, "restore keys to all slots in the backup")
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
	c.MarkFlagsMutuallyExclusive("uploaded", "from")
	c.MarkFlagsMutuallyExclusive("slot", "all-slots")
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
	if errors.Is(err, fs.ErrNotExist) && filepath.Base(args[0]) == args[0] {
		err = fmt.Errorf(`%w. For a backup that "keyferry backup list" shows, add --from with its destination`, err)
	}
	return from, err
}

func (q restoreFlags) request(open restore.Opened) api.RestoreBackupKeysRequest {
	return api.RestoreBackupKeysRequest{OpenedBackupRef: api.OpenedBackupRef{ID: open.ID},
		Keys: q.keys, Deleted: q.deleted, Destroyed: q.destroyed, Outdated: q.outdated, OtherCluster: q.other}
}
