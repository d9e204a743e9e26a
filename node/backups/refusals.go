// This file explains why an HSM has left keys out of a backup, and tells lasting refusals from transient failures.

package backups

import (
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/ckr"
	"github.com/keyferry/keyferry/node/coverage"
)

// refusal reports whether err says that the HSM does not do something, so that the next backup would fail in the same way. If so, it
// also returns the HSM's error.
func refusal(err error) (*hsm.Error, bool) {
	e, ofHSM := errors.AsType[*hsm.Error](err)
	if !ofHSM || hsm.Transient(e.RV) || e.RV == ckr.DeviceError {
		return nil, false
	}
	switch e.Code {
	case hsm.Device, hsm.Unsupported, hsm.NotExtractable, hsm.BadWrapped, hsm.NotProved, hsm.NoCapability:
		return e, true
	}
	return nil, false
}

// withCall adds to a reason what the HSM has returned, and from which call. It does not use the error's own text, which may name a
// key.
func withCall(why string, err error) string {
	e, ofHSM := errors.AsType[*hsm.Error](err)
	if !ofHSM || e.Answer() == "" {
		return why
	}
	return fmt.Sprintf("%s (%s)", why, e.Answer())
}

// A stepError is a failure of the HSM in a step that concerns all keys of a package.
type stepError struct {
	step string // what the HSM did not do
	error
}

func (e stepError) Unwrap() error { return e.error }

// hsmCause says why a failure of the HSM has ended the backup of a slot.
func hsmCause(err error) string {
	failed, inStep := errors.AsType[stepError](err)
	if !inStep {
		return withCall("its HSM failed while they were read", err)
	}
	return withCall("its HSM did not "+failed.step, err)
}

// noteRefusal records since when a key could have been backed up, if the HSM has refused it.
func (b *slotBackup) noteRefusal(fingerprint string, err error) {
	if _, lasting := refusal(err); !lasting {
		return
	}
	s := b.h.State()
	me := b.h.Name()
	b.refused = coverage.Latest(b.refused, s.BackupDueSince(b.slot, me, fingerprint))
}

// setRefused stores the value of model.BackupRun.Refused after a backup.
func (b *Backups) setRefused(until time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refused = until
	b.wakeUp()
}
