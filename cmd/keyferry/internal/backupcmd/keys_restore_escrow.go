package backupcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// recoverFromEscrow recovers a key, or requests the approval for that. name is what the user calls the key.
func recoverFromEscrow(ctx context.Context, a *base.App, r escrow.Recovery, name string) error {
	cl := a.Client()
	before, err := slotsByObject(ctx, cl)
	if err != nil {
		return err
	}

	job, err := api.RecoverEscrowedKey.Call(ctx, cl, r)
	if err != nil {
		return err
	}

	after, err := slotsByObject(ctx, cl)
	if err != nil {
		return err
	}

	a.Note(explain.TakesOver(before[job.Object], after[job.Object]))
	done, err := a.WaitForJob(ctx, cl, job.Job)
	if err != nil {
		return err
	}

	a.Result = done
	_, err = fmt.Fprintf(a.Out, "The key %s has been recovered.\n", base.Printable(name))
	return err
}

// slotsByObject returns the slots of the cluster, indexed by the object names that jobs use.
func slotsByObject(ctx context.Context, cl *api.Client) (map[string]model.Slot, error) {
	list, err := api.ListSlots.Call(ctx, cl, api.None{})
	slots := map[string]model.Slot{}
	for _, s := range list.Slots {
		slots["slot/"+s.Label] = s
	}
	return slots, err
}
