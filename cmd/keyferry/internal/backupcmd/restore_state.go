package backupcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// restoreCluster restores a lost cluster on this node, with the logins of the given accounts. A dry run only shows the requirements.
func restoreCluster(ctx context.Context, a *base.App, from base.BackupSource, people []string, yes, dryRun bool) error {
	cl := a.Client()
	if _, err := api.UploadBackup.Call(ctx, cl, api.UploadBackupRequest{File: from.File}); err != nil {
		return err
	}

	prompts := []string{"Recovery code"}
	for _, p := range people {
		if !dryRun {
			prompts = append(prompts, "Password of "+p)
		}
	}

	secrets, err := a.Secrets(prompts...)
	if err != nil {
		return err
	}

	code := api.RecoveryCode{Code: string(secrets[0])}
	v, err := api.PreviewRestore.Call(ctx, cl, code)
	if err != nil {
		return err
	}
	if newer := newerBackup(from.File.Name(), v); newer != "" {
		fmt.Fprintf(a.Err, "Warning: %s is newer. Restore the cluster from the newest backup, or later accounts and policies are lost.\n", base.Printable(newer))
	}

	if dryRun {
		err = a.Print(v, func(row func(...any)) {
			for _, line := range restorePreview(v) {
				row(line)
			}
		})
	}

	if v.Obstacle != "" {
		return fmt.Errorf("nothing was changed: %s", v.Obstacle)
	}
	if dryRun {
		return err
	}

	for _, line := range restorePreview(v) {
		fmt.Fprintln(a.Err, base.Printable(line))
	}

	if err := a.Confirm(yes, "This node continues with this backup, and the old nodes are no longer members. Restore the cluster?"); err != nil {
		return err
	}

	var who []restore.Credentials
	for i, name := range people {
		who = append(who, restore.Credentials{Name: name, Password: string(secrets[i+1])})
	}

	if _, err := api.RestoreCluster.Call(ctx, cl, api.RestoreClusterRequest{RecoveryCode: code, People: who}); err != nil {
		return err
	}

	fmt.Fprintln(a.Out, `The cluster is restored, with this node as its only one. `+
		`Log in to WebConf, or run "keyferry cluster restore", to get the slots and keys back. "keyferry backup checklist" shows all that is left to do.`)
	return nil
}

// newerBackup returns the newest file beside a backup whose name says that it is a later backup of the same cluster, or "".
func newerBackup(path string, v restore.ClusterView) (newest string) {
	files, _ := os.ReadDir(filepath.Dir(path)) // it is only a hint
	// The name of a backup ends with its time. Stamps of the same length sort in the order of time.
	stamp := func(name string) string { return name[strings.LastIndex(name, "-")+1:] }
	latest := stamp(backup.Manifest{Created: v.Created}.FileName())
	for _, f := range files {
		name := f.Name()
		own := func(node string) bool { return name == backup.FilePrefix(v.Cluster, node)+stamp(name) }
		if slices.ContainsFunc(v.Nodes, own) && len(stamp(name)) == len(latest) && stamp(name) > latest {
			latest = stamp(name)
			newest = name
		}
	}
	return newest
}

// restorePreview describes what a backup restores, and who must take part.
func restorePreview(v restore.ClusterView) []string {
	lines := []string{fmt.Sprintf("Cluster %s as of %s (%s), created by %s: %s, %s, %s.",
		v.Cluster, v.Created.Format("2006-01-02 15:04 UTC"), base.Ago(v.Created), v.Node,
		base.Count(len(v.Nodes), "node"), base.Count(len(v.Slots), "slot"), base.Count(len(v.People), "account"))}
	if v.Rehearsal {
		lines = append(lines, "This is a rehearsal: it stores nothing in the destinations, notifies nobody, and serves no client or application.")
	}
	if r := v.Restorers; len(r.Needed) > 0 {
		who := strings.Join(r.Needed, ", ")
		if len(r.Instead) > 0 {
			who += " (others with the same role: " + strings.Join(r.Instead, ", ") + ")"
		}
		lines = append(lines, "Who has to take part: "+who+". The accounts of those who do not will be disabled.")
	}

	for _, step := range v.Restorers.Beyond {
		lines = append(lines, "The cluster had too few approvers for one step: "+step+". Add an approver or change the policy after the restore.")
	}

	if len(v.Clients) > 0 && !v.Rehearsal {
		lines = append(lines, "Clients that will be closed: "+strings.Join(v.Clients, ", ")+".")
	}
	return lines
}
