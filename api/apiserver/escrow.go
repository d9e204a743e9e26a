package apiserver

import (
	"context"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/backups/escrow"
)

func escrowRoutes() []route {
	return []route{
		handle(api.GetEscrow, getEscrow),
		handle(api.SetEscrowSlot, setEscrowSlot),
		handle(api.CreateMasterKey, createMasterKey),
		handle(api.ActivateMasterKey, activateMasterKey),
		handle(api.RemoveMasterKey, removeMasterKey),
		handle(api.EscrowKey, escrowKey),
		handle(api.RecoverEscrowedKey, recoverEscrowedKey),
		handle(api.RemoveEscrowedKey, removeEscrowedKey),
	}
}

// escrowStatus returns the state of the escrow after a change, or the error of that change.
func (c *call) escrowStatus(err error) (escrow.View, error) {
	if err != nil {
		return escrow.View{}, err
	}
	return escrow.ViewOf(c.m.State()), nil
}

func getEscrow(c *call, _ api.None) (escrow.View, error) { return c.escrowStatus(nil) }

func setEscrowSlot(c *call, q api.SetEscrowSlotRequest) (escrow.View, error) {
	return c.escrowStatus(c.m.Escrow.UseSlot(c.ctx, c.caller(), q.Slot))
}

func createMasterKey(c *call, q api.CreateMasterKeyRequest) (escrow.View, error) {
	c.extendDeadline(httpserve.CreateKeyTimeout)
	// Once the HSM has begun, the key must be recorded even if the caller goes away.
	_, err := c.m.Escrow.CreateMaster(context.WithoutCancel(c.ctx), c.caller(), escrow.NewMaster(q))
	return c.escrowStatus(err)
}

func activateMasterKey(c *call, q api.EscrowKeyRef) (escrow.View, error) {
	return c.escrowStatus(c.m.Escrow.Activate(c.ctx, c.caller(), q.Key))
}

func removeMasterKey(c *call, q api.EscrowKeyRef) (escrow.View, error) {
	return c.escrowStatus(c.m.Escrow.RemoveMaster(c.ctx, c.caller(), q.Key))
}

func escrowKey(c *call, q api.KeyRef) (escrow.View, error) {
	fingerprint, err := c.findKey(q)
	if err != nil {
		return escrow.View{}, err
	}
	return c.escrowStatus(c.m.Escrow.Take(c.ctx, c.caller(), q.Slot, fingerprint))
}

func recoverEscrowedKey(c *call, r escrow.Recovery) (api.StartedJob, error) {
	return c.started(c.m.Escrow.Recover(c.ctx, c.caller(), r))
}

func removeEscrowedKey(c *call, q api.EscrowKeyRef) (escrow.View, error) {
	return c.escrowStatus(c.m.Escrow.Drop(c.ctx, c.caller(), q.Key))
}
