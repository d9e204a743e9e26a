// This file recovers the authentication code (user PIN) of one token from a backup of this node.

package restore

import (
	"context"
	"errors"
	"io"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// RestoreCode gives this node the authentication code of its token in a slot, from one of its own backups. It clears the recovery code.
func (rs *Restores) RestoreCode(ctx context.Context, caller callers.Caller, from io.ReaderAt, size int64, typed []byte, slot string) error {
	defer clear(typed)
	if err := state.Authorize(rs.h.State(), caller.Actor, rs.h.Name(), model.MayManageCodes, slot); err != nil {
		return err
	}

	code, err := rs.parseCode(caller.Actor, model.NoteWrongToOpen, typed)
	if err != nil {
		return err
	}

	code.Clear()
	file, err := backup.Read(from, size)
	if err != nil {
		return acts.Refusing(err)
	}
	if file.Manifest.Node != rs.h.Name() { // checked before the backup is opened, so that no node reads the codes of another
		return acts.Refuse("this is a backup of %s, and a node's codes are only in its own: choose one of %s", acts.Clipped(file.Manifest.Node), rs.h.Name())
	}

	c, err := unlock(file, typed)
	defer c.clear()
	if errors.Is(err, backup.ErrCode) {
		rs.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: caller.Actor, Act: model.NoteWrongToOpen, Object: "node/" + rs.h.Name(),
			Detail: "wrong recovery code"})
		return acts.Refusing(WrongCode{err})
	}
	if err != nil {
		return err
	}

	for _, secret := range c.Secrets.Slots {
		if secret.Slot == slot {
			return rs.deps.TakeCode(ctx, caller, file.Manifest.ID, secret, c.State)
		}
	}
	return acts.Refuse("node %s had no slot %q when this backup was created: check the label, or choose a later backup", rs.h.Name(), acts.Clipped(slot))
}
