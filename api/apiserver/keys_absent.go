package apiserver

import (
	"errors"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
)

func listVanishedKeys(c *call, p api.Page) ([]model.Vanished, error) {
	return paginate(c, p, c.m.State().VanishedKeys(), func(v model.Vanished) string { return v.Key.Fingerprint + v.Slot })
}

func getAbsentKey(c *call, q api.KeyRef) (restore.AbsentKey, error) {
	return c.m.Restores.Absent(q.Slot, q.Key)
}

func confirmKeyLoss(c *call, q api.ConfirmKeyLossRequest) ([]model.Vanished, error) {
	if q.Certificate {
		return c.m.Keys.ConfirmCertificateLoss(c.ctx, c.caller(), q.Slot, q.Keys, q.Reason)
	}
	return c.m.Keys.ConfirmLoss(c.ctx, c.caller(), q.Slot, q.Keys, q.Reason)
}

func withdrawDestruction(c *call, q api.KeyRef) (model.Destruction, error) {
	fp, err := c.findKeyOrAbsent(q)
	if err != nil {
		return model.Destruction{}, err
	}
	d, _ := c.m.State().Destruction(q.Slot, fp)
	_, err = c.m.Cluster.Apply(c.ctx, &commands.WithdrawDestruction{Slot: q.Slot, Key: fp}, c.caller())
	return d, err
}

func forgetDestroyedKeys(c *call, q api.ForgetDestroyedKeysRequest) (api.ForgetDestroyedKeysResponse, error) {
	_, err := c.m.Cluster.Apply(c.ctx, &commands.ForgetDestroyed{Before: q.Before.UTC()}, c.caller())
	return api.ForgetDestroyedKeysResponse{Left: len(c.m.State().Destroyed)}, err
}

// findKeyOrAbsent is findKey, and also finds a key that no node has any more.
func (c *call) findKeyOrAbsent(q api.KeyRef) (string, error) {
	fp, err := c.findKey(q)
	if errors.Is(err, model.NotFound) {
		if k, err := c.m.Restores.Absent(q.Slot, q.Key); !errors.Is(err, model.NotFound) {
			return k.Key.Fingerprint, err
		}
	}
	return fp, err
}
