package apiserver

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// waitingRoutes need no check of the slot in the body: the cluster makes it when it applies a decision.
func waitingRoutes() []route {
	return []route{
		handle(api.ListWaitingKeys, listWaitingKeys),
		handle(api.ReleaseKeys, releaseKeys),
		handle(api.RestoreRemovedKeys, restoreRemovedKeys),
		handle(api.KeepKeys, keepKeys),
		handle(api.FollowDeletions, followDeletions),
	}
}

func listWaitingKeys(c *call, q api.ListWaitingKeysRequest) ([]keysync.Waiting, error) {
	if err := c.checkSlotFilter(q.Slot); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(c.m.Sync.Waiting(), func(w keysync.Waiting) bool { return q.Slot != "" && w.Slot != q.Slot }), nil
}

func releaseKeys(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Release(c.ctx, c.caller(), q)
}

func restoreRemovedKeys(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Restore(c.ctx, c.caller(), q)
}

func keepKeys(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Keep(c.ctx, c.caller(), q)
}

func followDeletions(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.FollowNow(c.ctx, c.caller(), q)
}
