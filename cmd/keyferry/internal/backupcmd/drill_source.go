package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// drillSource returns the named backup, or the best one for a drill.
func drillSource(ctx context.Context, a *base.App, cl *api.Client, args []string, destination string, slots []string) (base.BackupSource, error) {
	if len(args) == 1 {
		return base.LocateBackup(args[0], destination)
	}

	v, err := api.GetBackupStatus.Call(ctx, cl, api.None{})
	if err != nil {
		return base.BackupSource{}, err
	}

	files, err := drillCandidates(ctx, a, cl, v, destination)
	if err != nil {
		return base.BackupSource{}, err
	}

	chosen := files[0]
	if len(slots) > 0 { // the keys of a closed slot are in an older backup
		keys, err := api.ListBackupCoverage.Call(ctx, cl, api.ListBackupCoverageRequest{Slot: slots[0]})
		if err != nil && api.CodeOf(err) != api.NotFound { // a backup may have a slot that was removed since
			return base.BackupSource{}, err
		}
		chosen = files[max(0, slices.IndexFunc(files, func(f backups.Stored) bool {
			return slices.ContainsFunc(keys, func(k catalog.Key) bool { return k.Backup.File == f.File })
		}))]
	}

	fmt.Fprintf(a.Err, "Backup %s in %s\n", base.Printable(chosen.File), chosen.Target)
	if v.Code != nil && chosen.Created.Before(v.Code.Set.Truncate(time.Second)) {
		fmt.Fprintln(a.Err, `Warning: this backup is older than the current recovery code, so it needs an earlier one. `+
			`To test the current code, activate the slots and run "keyferry backup create" first.`)
	}

	source := base.BackupSource{Stored: chosen.Path()}
	for _, f := range files {
		if f.File == chosen.File && f.Target != chosen.Target {
			source.Copies = append(source.Copies, f.Path())
		}
	}
	return source, nil
}

// drillCandidates returns the stored backups, the best for a drill first. It warns of destinations that cannot be listed.
func drillCandidates(ctx context.Context, a *base.App, cl *api.Client, v backups.View, destination string) ([]backups.Stored, error) {
	files, err := api.ListBackupFiles.Call(ctx, cl, api.Page{})
	if err != nil {
		return nil, err
	}

	files = slices.DeleteFunc(files, func(f backups.Stored) bool { return destination != "" && f.Target != destination })
	unlisted := backups.Unlisted(files)
	files = v.ForDrill(files, len(files))
	switch {
	case len(files) == 0 && unlisted != nil:
		return nil, unlisted
	case len(files) == 0 && destination != "":
		return nil, fmt.Errorf(
			"this node has stored no backup in a destination named %q: \"keyferry backup list\" shows the stored backups", destination)
	case len(files) == 0:
		return nil, errors.New("this node has stored no backup: create one with \"keyferry backup create\", or name a file")
	case unlisted != nil:
		fmt.Fprintf(a.Err, "Warning: %s\n", base.Printable(unlisted.Error()))
	}
	return files, nil
}

// withReadable calls use with a backup and then, as long as its destination fails, with each of its copies.
func withReadable(a *base.App, s base.BackupSource, use func(base.BackupSource) error) error {
	err := use(s)
	for _, other := range s.Copies {
		if api.CodeOf(err) != api.Destination {
			break
		}
		fmt.Fprintf(a.Err, "Warning: %s\nUsing %s instead.\n", base.Printable(err.Error()), base.Printable(other))
		err = use(base.BackupSource{Stored: other})
	}
	return err
}
