package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/keysync"
)

// set changes what was named.
func set[T any](field, named *T) {
	if named != nil {
		*field = *named
	}
}

// apiWaiting lists the keys that do not travel before a person has said so.
func apiWaiting(c *call) ([]keysync.Waiting, error) {
	list := c.m.Sync.Waiting()
	if label := c.QueryParam("slot"); label != "" {
		if _, ok := c.m.State().Slots[label]; !ok {
			return nil, &cluster.Error{Code: cluster.NotFound, Message: "there is no such slot in this cluster"}
		}
		one := []keysync.Waiting{}
		for _, w := range list {
			if w.Slot == label {
				one = append(one, w)
			}
		}
		list = one
	}
	return list, nil
}

func apiRelease(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Release(c.Request().Context(), c.actor, q)
}

func apiRestore(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Restore(c.Request().Context(), c.actor, q)
}

func apiKeep(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.Keep(c.Request().Context(), c.actor, q)
}

func apiFollow(c *call, q keysync.Choice) (keysync.Decided, error) {
	return c.m.Sync.FollowNow(c.Request().Context(), c.actor, q)
}
