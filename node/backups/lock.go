// This file creates and reads the locks that codes open. A lock is a backup key in encrypted form, and is not secret.

package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// MakeLock creates a backup key that one code opens.
func (b *Backups) MakeLock(ctx context.Context, code *backup.Code) ([]byte, error) {
	return b.makeLock(ctx, code)
}

// makeRecoveryLock creates a backup key that a recovery code opens, and its spare code too. If the code is the current one and
// has had no spare code, it gets none, because nobody was shown that.
func (b *Backups) makeRecoveryLock(ctx context.Context, code *backup.Code, current model.RecoveryCode) ([]byte, error) {
	public, err := code.Public()
	if err != nil {
		return nil, err
	}
	if backup.Digest(public) == current.Digest() && sparePoint(current.Lock) == nil {
		return b.makeLock(ctx, code)
	}

	spare, err := code.Spare()
	if err != nil {
		return nil, err
	}
	defer spare.Clear()

	point, err := spare.SharePoint()
	if err != nil {
		return nil, err
	}
	return b.makeLock(ctx, code, hsm.Copy{Point: point})
}

func (b *Backups) makeLock(ctx context.Context, code *backup.Code, copies ...hsm.Copy) ([]byte, error) {
	admin, err := b.deps.Admin()
	if err != nil {
		return nil, err
	}

	point, err := code.SharePoint()
	if err != nil {
		return nil, err
	}

	lock, err := admin.MakeLock(ctx, 1, [][]byte{point}, copies...)
	if err != nil {
		return nil, fmt.Errorf("the HSM of this node cannot make a key for backups: %w", err)
	}
	return json.Marshal(lock)
}

// ReadLock parses and checks a result of MakeLock.
func ReadLock(text []byte) (lock hsm.Lock, err error) {
	if err = json.Unmarshal(text, &lock); err == nil {
		err = lock.Check()
	}
	return lock, err
}

// sparePoint returns the public key with which the spare code opens the lock of a recovery code, or nil if the lock has none.
func sparePoint(text []byte) []byte {
	lock, err := ReadLock(text)
	if err != nil || len(lock.Shares) != 1 || len(lock.Shares[0].Holders) != 2 {
		return nil
	}
	return lock.Shares[0].Holders[1].Point
}

// OpensWithSpare reports whether the spare code of a seal's recovery code opens it. That is never so where smart cards are needed.
func OpensWithSpare(sealed model.SealedDomain) bool {
	return !sealed.Cards && sparePoint(sealed.Lock) != nil
}

// IsSpare reports whether a typed code is the spare code that opens the lock of a recovery code.
func IsSpare(typed, lock []byte) bool {
	code, err := backup.ParseCode(typed)
	if err != nil {
		return false
	}
	defer code.Clear()

	point, err := code.SharePoint()
	return err == nil && bytes.Equal(point, sparePoint(lock))
}

// HasAnySpare reports whether some spare code opens a domain: its own, or that of the recovery code.
func HasAnySpare(d model.Domain) bool { return d.HasSpare() || OpensWithSpare(d.Sealed) }
