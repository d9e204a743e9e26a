package keycmd

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/spf13/cobra"
)

// SyncCommand returns "keyferry sync".
func SyncCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "sync",
		Short: "List, create and import key synchronization packages; release waiting keys",
		Long: `A package carries keys from the HSM of one node to the HSMs of others. It contains only what the
receivers lack. Only they can open it, and the sender's HSM signs it.`,
	}
	c.AddCommand(syncBuild(a), syncInspect(a), syncVerify(a), syncExport(a), syncImport(a), syncList(a),
		syncWaiting(a), syncRelease(a), syncFollow(a))
	return c
}

// runJob calls an operation that starts a job, and waits for the job.
func runJob[Q any](ctx context.Context, a *base.App, op api.Op[Q, api.StartedJob], q Q) (acts.Job, error) {
	c := a.Client()
	started, err := op.Call(ctx, c, q)
	if err != nil {
		return acts.Job{}, err
	}
	return a.WaitForJob(ctx, c, started.Job)
}
