// This file verifies a backup, and decrypts its packages with the recovery code. It uses no HSM, so each key stays wrapped.

package restore

import (
	"cmp"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// backupSchemes are the wrapping schemes that packages in backups may have.
var backupSchemes = []string{syncpkg.SchemeECDHP521, syncpkg.SchemeECDHPerKey, syncpkg.SchemeOwner}

// backupKeys holds the verified and decrypted packages of a backup. Each key is still wrapped for the backup key.
type backupKeys struct {
	file     *backup.File
	lock     hsm.Lock
	packages []*syncpkg.Package
	levels   map[string]int               // by slot: security level of the token that the keys were on
	domains  map[string]model.Domain      // by slot
	under    map[string]model.WrappingKey // by slot

	spareCards []spares.File // that came with the request
	shared     *SharedKey    // likewise; may be nil
}

// backupID returns the ID that a file claims before it is verified.
func (b backupKeys) backupID() string {
	if b.file == nil {
		return "unknown"
	}
	return acts.Clipped(b.file.Manifest.ID)
}

// readKeys verifies a backup, its origin, and each package with keys.
func readKeys(from io.ReaderAt, size int64, code *backup.Code, slots []string) (backupKeys, error) {
	file, err := backup.Read(from, size)
	if err != nil {
		return backupKeys{}, err
	}
	return keysOf(file, code, slots)
}

// keysOf is readKeys for a file that was read.
func keysOf(file *backup.File, code *backup.Code, slots []string) (b backupKeys, err error) {
	b.file = file
	if err := b.file.Believe(code); err != nil {
		return b, err
	}

	m := b.file.Manifest
	switch m.Level {
	case backup.LevelSecret, backup.LevelCards:
	case backup.LevelNone:
		return b, errors.New("this backup contains no keys of HSMs: it was created before the cluster had a key for that")
	default:
		return b, fmt.Errorf("the keys in this backup are protected in a way that this version does not know (%s): upgrade Keyferry first", m.Level)
	}

	if b.lock, err = backups.ReadLock(m.Lock); err != nil {
		return b, err
	}
	if err := b.openPackages(code, slots); err != nil {
		return b, err
	}

	if len(b.packages) == 0 {
		return b, errors.New("this backup contains no keys")
	}
	if b.under, err = wrappingKeysIn(b.file, code, b.packages); err != nil {
		return b, err
	}
	b.domains, err = domainsIn(b.file, code, b.packages)
	return b, err
}

// openPackages reads the packages of some slots, or of all if none is named.
func (b *backupKeys) openPackages(code *backup.Code, slots []string) error {
	m := b.file.Manifest
	private, err := code.Key()
	if err != nil {
		return err
	}

	signer, ok := b.file.Identity.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return errors.New("the identity certificate in the backup has no EC key")
	}

	trust := func(clusterID, node, _ string) (*ecdsa.PublicKey, error) {
		if clusterID != m.Cluster.ID || node != m.Node {
			return nil, errors.New("it is not from the node that created the backup")
		}
		return signer, nil
	}

	b.levels = map[string]int{}
	var there []string
	for _, p := range m.Parts {
		if p.Kind != backup.KindKeys {
			continue
		}

		there = append(there, p.Slot)
		if len(slots) > 0 && !slices.Contains(slots, p.Slot) {
			continue
		}

		pkg, err := syncpkg.Open(b.file.Raw(p), syncpkg.Opener{Receiver: backups.Receiver, Now: m.Created, Trust: trust, Private: private})
		if err == nil && (pkg.Head.Header.Slot != p.Slot || len(pkg.Content.Keys) != p.Keys || !slices.Contains(backupSchemes, pkg.Content.Scheme)) {
			err = errors.New("it has other keys than the backup says")
		}
		if err != nil {
			return fmt.Errorf("part %s of the backup: %w", p.Name, err)
		}
		b.packages = append(b.packages, pkg)
		b.levels[p.Slot] = max(b.levels[p.Slot], p.Guard)
	}

	for _, slot := range slots {
		if !slices.Contains(there, slot) {
			return fmt.Errorf("this backup has no keys of slot %q; it has keys of: %s", slot, cmp.Or(strings.Join(slices.Compact(there), ", "), "no slot"))
		}
	}
	return nil
}
