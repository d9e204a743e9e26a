package backupcmd

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/spf13/cobra"
)

// A downloadedBackup is the JSON of "keyferry backup create --file".
type downloadedBackup struct {
	File    string           `json:"file"`
	Node    string           `json:"node"`
	Created time.Time        `json:"created"`
	LeftOut []backup.LeftOut `json:"left_out,omitempty"`
}

// backupTo downloads a new backup to a file.
func backupTo(a *base.App, c *cobra.Command, file string) error {
	ctx := c.Context()
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return fmt.Errorf("%s is a directory: name a file in it", file)
	}

	var m backup.Manifest
	if err := a.WriteWhole(file, func(w io.Writer) error {
		return base.CopyFile(ctx, a.Client(), api.DownloadBackup, api.None{}, w)
	}, func(written *os.File) (err error) { // a proxy can hide a truncation
		if m, err = manifestOf(written); err != nil {
			return err
		}
		return checkReplaceable(ctx, a, file, m)
	}); err != nil {
		return err
	}

	fmt.Fprintf(a.Out, "%s: backup of cluster %s, created by %s\n", file, base.Printable(m.Cluster.Name), m.Node)
	a.Result = downloadedBackup{file, m.Node, m.Created, m.LeftOut}
	printLeftOut(a, m.LeftOut)
	if len(m.Vouch) == 0 {
		return a.Found(c, "%s: %v", file, errOwnerUnconfirmed)
	}
	return lackingKeys(a, c, m.LeftOut)
}

// manifestOf verifies a backup, and returns its manifest.
func manifestOf(file *os.File) (backup.Manifest, error) {
	info, err := file.Stat()
	if err != nil {
		return backup.Manifest{}, err
	}
	f, err := backup.Read(file, info.Size())
	if err != nil {
		return backup.Manifest{}, err
	}
	return f.Manifest, nil
}

// checkReplaceable refuses to replace the backup in a file, if there is one, by a backup that may lack something of it.
func checkReplaceable(ctx context.Context, a *base.App, file string, next backup.Manifest) error {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return nil
	}

	existing, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("%s was not replaced, because it cannot be compared with the new backup: %w", file, err)
	}
	defer existing.Close()

	old, err := manifestOf(existing)
	if err != nil {
		// A backup is a tar archive. Any other file may be replaced, but an archive that does not verify may be a damaged backup.
		if _, notTar := tar.NewReader(io.NewSectionReader(existing, 0, 4096)).Next(); notTar != nil {
			return nil
		}
		return fmt.Errorf("%s was not replaced, because it may be a backup, but cannot be verified: %w. Choose another name, or remove that file", file, err)
	}

	why, err := wouldLose(ctx, a, old, next)
	if why != "" {
		err = fmt.Errorf("%s was not replaced, because %s. Choose another name, or move that file away", file, why)
	}
	return err
}

// wouldLose returns what an old backup has that the next one may lack, or "".
func wouldLose(ctx context.Context, a *base.App, old, next backup.Manifest) (string, error) {
	switch {
	case old.Cluster.ID != next.Cluster.ID:
		return fmt.Sprintf("it is a backup of another cluster (%s)", base.Printable(old.Cluster.Name)), nil
	case len(old.Vouch) > 0 && len(next.Vouch) == 0:
		return `the new backup cannot be restored before you run "keyferry backup code --again"`, nil
	}

	had := keysBySlot(old)
	has := keysBySlot(next)
	q := api.CompareBackupRequest{Node: old.Node, Created: old.Created, AuditSeq: old.Audit.Seq, AuditHash: old.Audit.Hash, Keys: had}
	for _, slot := range slices.Sorted(maps.Keys(had)) {
		if has[slot] < had[slot] {
			why := fmt.Sprintf("it has %s of slot %s, and the new backup has %d", base.Count(had[slot], "key"), base.Printable(slot), has[slot])
			if i := slices.IndexFunc(next.LeftOut, func(l backup.LeftOut) bool { return l.Slot == slot }); i >= 0 {
				why += " (" + base.Printable(next.LeftOut[i].Why) + ")"
			}
			return why, nil
		}
	}

	compared, err := api.CompareBackup.Call(ctx, a.Client(), q)
	switch {
	case api.CodeOf(err) == api.NotFound: // the daemon is older
		return "", nil
	case len(compared.Slots) > 0:
		return fmt.Sprintf("it may have keys that the new backup lacks: since then, keys of slot %s have left %s",
			base.Printable(text.And(compared.Slots)), next.Node), nil
	}
	return "", err
}

func keysBySlot(m backup.Manifest) map[string]int {
	keys := map[string]int{}
	for _, p := range m.Parts {
		if p.Keys > 0 {
			keys[p.Slot] += p.Keys
		}
	}
	return keys
}
