package explore

import (
	"cmp"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// setClocks restarts all members with a clock that is ahead, or with the right one.
func setClocks(w *world.World, ahead bool) error {
	for _, m := range w.Members {
		m.Ahead = ahead
	}
	if err := restart(w, "stop", w.Members...); err != nil {
		return err
	}

	for _, m := range w.Members {
		if err := awaitMember(w, m); err != nil {
			return err
		}
	}
	return nil
}

// backUpAhead lets each node create a backup while their time source is wrong. Later backups then have earlier dates.
func backUpAhead(w *world.World, _ world.Target) error {
	if err := setClocks(w, true); err != nil {
		return err
	}

	failed := backUp(w, w.Members...)
	return cmp.Or(setClocks(w, false), failed)
}
