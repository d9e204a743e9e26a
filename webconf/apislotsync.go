package webconf

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/keysync"
)

// apiSync answers with how the keys of a slot travel.
func apiSync(c *call) (keysync.SlotSync, error) { return c.m.Sync.Policy(c.Param("label")) }

// apiSetSync changes what the body names of a slot's policy, and leaves the rest. With dry_run it answers with what
// would become of the keys, and changes nothing.
func apiSetSync(c *call, now keysync.SlotSync, q struct {
	Mode    *string   `json:"mode"`
	Nodes   *[]string `json:"nodes"`
	Types   *[]string `json:"types"`
	Most    *int      `json:"most"`
	Seal    *bool     `json:"seal"`
	Backup  *bool     `json:"backup_first"`
	Ready   *int      `json:"ready"`
	Data    *bool     `json:"data"`
	Certs   *bool     `json:"certificates"`
	After   *int      `json:"deletions_after"` // seconds; 0: deletions stay
	Version *uint64   `json:"version"`         // that the author saw; without it, the one there is now
	DryRun  bool      `json:"dry_run"`
}) (any, error) {
	label, p := c.Param("label"), now.SyncPolicy
	set(&p.Mode, q.Mode)
	set(&p.Nodes, q.Nodes)
	set(&p.Types, q.Types)
	set(&p.Most, q.Most)
	set(&p.Seal, q.Seal)
	p.BackupFirst = p.BackupFirst && p.Seal
	set(&p.BackupFirst, q.Backup)
	set(&p.Ready, q.Ready)
	set(&p.Data, q.Data)
	set(&p.Certificates, q.Certs)
	set(&p.Deletions, q.After)
	if q.DryRun {
		return c.m.Sync.Foresee(label, p)
	}
	if err := c.m.Sync.SetPolicy(c.Request().Context(), c.actor, label, p, cmp.Or(q.Version, &now.Version)); err != nil {
		return nil, err
	}
	return apiSync(c)
}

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
