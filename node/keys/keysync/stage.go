// This file stores package files in the node's data directory. It verifies uploaded and downloaded ones first, and removes old ones.

package keysync

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
	"golang.org/x/sys/unix"
)

// Files stores the package files of this node and audits those that it refuses.
type Files struct {
	h        *acts.Host
	deps     Deps
	trust    *trustChecker
	staging  chan struct{} // limits concurrent uploads
	refusals refusalLimiter
}

const maxPackageFile = syncpkg.MaxHead + syncpkg.MaxBody

// Limits on stored package files; the oldest are removed first. Users' files are counted separately, so that automatic packages do not
// evict them. Automatic packages that a receiver has not answered yet have a limit of their own, too.
const (
	maxUserFiles    = 100
	maxAutoFiles    = 20
	maxAwaitedFiles = 1000
)

// packageSuffix marks complete files.
const packageSuffix = ".keyferry"

func (y *Files) path(digest string) string {
	return filepath.Join(y.deps.Dir, "packages", digest+packageSuffix)
}

// Stage stores an uploaded package. While writing it to disk, it checks format, source, signature, time and digest. A file that
// fails is discarded, and the audit log records who uploaded it.
func (y *Files) Stage(ctx context.Context, actor model.Actor, r io.Reader) (coverage.Staged, error) {
	wait := time.NewTimer(stagingWait)
	defer wait.Stop()
	select {
	case y.staging <- struct{}{}:
		defer func() { <-y.staging }()
	case <-wait.C:
		return coverage.Staged{}, acts.Refuse("%d packages are being uploaded to this node: wait until they are complete, then upload this one again", maxStaging)
	case <-ctx.Done():
		return coverage.Staged{}, ctx.Err()
	}

	if err := CheckRoom(y.deps.Dir, DiskReserve+uint64(len(y.staging))*maxPackageFile); err != nil {
		return coverage.Staged{}, err
	}
	return y.stage(ctx, actor, r, "")
}

// CheckRoom returns an error if the disk of dir has fewer than reserve bytes free.
func CheckRoom(dir string, reserve uint64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("reading the free disk space: %w", err)
	}
	if free := fs.Bavail * uint64(fs.Bsize); free < reserve {
		return acts.Refuse("the disk of this node is nearly full: %d MiB are free, and %d MiB are reserved for the data of the cluster. "+
			"Free space on the disk of %s, and upload the package again", free>>20, reserve>>20, dir)
	}
	return nil
}

// stage implements Stage. If want is set, the file must have that digest.
func (y *Files) stage(ctx context.Context, actor model.Actor, r io.Reader, want string) (coverage.Staged, error) {
	tmp, err := os.CreateTemp(filepath.Join(y.deps.Dir, "packages"), ".upload-*")
	if err != nil {
		return coverage.Staged{}, fmt.Errorf("the package cannot be stored: %w", err)
	}
	defer os.Remove(tmp.Name())
	defer tmp.Close()

	sum := sha256.New()
	limited := &io.LimitedReader{R: r, N: maxPackageFile + 1}
	in := bufio.NewReader(limited)
	first, _ := in.Peek(sniffLen)
	first = bytes.Clone(first)
	head, err := syncpkg.Check(io.TeeReader(in, io.MultiWriter(tmp, sum)), y.h.Now(), y.trust.trustAt(y.h.Now()))
	if limited.N == 0 {
		err = &syncpkg.Error{Kind: syncpkg.ErrTooLarge, Err: fmt.Errorf("the file is larger than %d MiB, so it is not a package", maxPackageFile>>20)}
	}
	if err == nil {
		err = y.trust.checkCreatedAfterTrust(head.Header)
	}
	if err != nil {
		err = packageError(explainWrongFile(first, err))
		y.auditRefusedUpload(ctx, actor, tmp, hex.EncodeToString(sum.Sum(nil)), err)
		return coverage.Staged{}, err
	}

	digest := hex.EncodeToString(sum.Sum(nil))
	if want != "" && digest != want {
		err := fmt.Errorf("the file of package %s is not the one that node %s has recorded", head.Header.ID, head.Header.Source)
		return coverage.Staged{}, packageError(&syncpkg.Error{Kind: syncpkg.ErrDigest, Err: err})
	}
	if err := y.trust.checkReplacedKey(head, digest); err != nil {
		return coverage.Staged{}, err
	}

	info, err := tmp.Stat()
	if err == nil {
		err = tmp.Sync()
	}
	if err != nil {
		return coverage.Staged{}, fmt.Errorf("the package cannot be stored: %w", err)
	}
	return y.keep(tmp.Name(), coverage.Staged{SHA256: digest, Size: info.Size(), Head: head.Digest(), Header: head.Header, KeyID: head.KeyID, Auto: want != ""})
}

// packageError turns a verification error into a refusal.
func packageError(err error) error {
	if _, ok := errors.AsType[syncpkg.Kind](err); ok && !acts.IsRefusal(err) {
		return acts.Refusing(fmt.Errorf("the package is refused: %w", err))
	}
	return err
}

// KeepFile stores a package that this node created.
func (y *Files) KeepFile(file []byte, auto bool) (coverage.Staged, error) {
	head, err := syncpkg.ReadHead(bufio.NewReader(strings.NewReader(string(file[:min(len(file), syncpkg.MaxHead)]))))
	if err != nil {
		return coverage.Staged{}, err
	}
	tmp := filepath.Join(y.deps.Dir, "packages", ".made-"+head.Header.ID)
	defer os.Remove(tmp) // already renamed on success
	if err := y.h.Write("package made", func() error { return store.WriteFile(tmp, file) }); err != nil {
		return coverage.Staged{}, fmt.Errorf("the package cannot be stored: %w", err)
	}
	return y.keep(tmp, coverage.Staged{SHA256: acts.DigestHex(file), Size: int64(len(file)), Head: head.Digest(), Header: head.Header,
		KeyID: head.KeyID, Mine: true, Auto: auto})
}

// keep renames a verified file to its digest and records it in the store.
func (y *Files) keep(tmp string, s coverage.Staged) (coverage.Staged, error) {
	if old, err := store.Get[coverage.Staged](y.h.Store, store.Staged, s.SHA256); err == nil {
		s.Mine = s.Mine || old.Mine
		s.Auto = s.Auto && old.Auto
	}

	s.Kept = time.Now().UTC()
	err := y.h.Write("package kept", func() error {
		if err := os.Rename(tmp, y.path(s.SHA256)); err != nil {
			return err
		}
		return store.SyncDir(filepath.Dir(tmp))
	})
	if err != nil {
		return coverage.Staged{}, fmt.Errorf("the package cannot be stored: %w", err)
	}
	if err := y.h.Store.Put(store.Staged, s.SHA256, s); err != nil {
		return coverage.Staged{}, err
	}
	return s, y.forgetOld()
}

// ForgetHalves removes files that the node was adding or removing when it stopped. A partial download stays for a day so that it can
// resume, unless the complete file exists.
func ForgetHalves(dir string, s *store.Store) {
	stray := func(digest string) bool { // the store has no record of a complete file
		_, err := store.Get[coverage.Staged](s, store.Staged, digest)
		return errors.Is(err, store.ErrAbsent)
	}

	halves, _ := filepath.Glob(filepath.Join(dir, ".*"))
	for _, path := range halves {
		info, err := os.Stat(path)
		digest, part := strings.CutPrefix(filepath.Base(path), ".part-")
		if err == nil && (!part || !stray(digest) || time.Since(info.ModTime()) > 24*time.Hour) {
			os.Remove(path)
		}
	}

	whole, _ := filepath.Glob(filepath.Join(dir, "*"+packageSuffix))
	for _, path := range whole {
		if stray(strings.TrimSuffix(filepath.Base(path), packageSuffix)) {
			os.Remove(path)
		}
	}

	recorded, _ := store.All[coverage.Staged](s, store.Staged)
	for _, p := range recorded { // without its record, a package whose file was lost is fetched again
		if _, err := os.Lstat(filepath.Join(dir, p.SHA256+packageSuffix)); errors.Is(err, os.ErrNotExist) {
			s.Drop(store.Staged, p.SHA256)
		}
	}
}

// Discard removes a stored package.
func (y *Files) Discard(s coverage.Staged) error {
	if err := y.h.Store.Drop(store.Staged, s.SHA256); err != nil {
		return err
	}
	return os.Remove(y.path(s.SHA256))
}

// forgetOld removes the oldest files beyond the limits, except those with an open import.
func (y *Files) forgetOld() error {
	list, err := y.List()
	if err != nil {
		return err
	}

	byHand := 0
	travelled := 0
	waiting := 0
	for _, s := range list {
		count := &byHand
		most := maxUserFiles
		switch {
		case s.Auto && y.awaited(s.Header.ID):
			count = &waiting
			most = maxAwaitedFiles
		case s.Auto:
			count = &travelled
			most = maxAutoFiles
		}

		*count++
		if *count <= most || journal.IsOpen(y.h.Store, s.Header.ID) {
			continue
		}
		if err := y.Discard(s); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}

	return nil
}

// awaited reports whether a receiver has yet to answer a package.
func (y *Files) awaited(id string) bool {
	p, ok := y.h.State().Packages[id]
	return ok && y.h.Now().Before(p.Expires) && slices.ContainsFunc(p.Receivers, func(node string) bool {
		_, done := p.Receipts[node]
		_, refused := p.Refusals[node]
		return !done && !refused
	})
}

// List returns the packages that this node keeps, the newest first.
func (y *Files) List() ([]coverage.Staged, error) {
	list, err := store.All[coverage.Staged](y.h.Store, store.Staged)
	slices.SortFunc(list, func(a, b coverage.Staged) int { return b.Kept.Compare(a.Kept) })
	return list, err
}

// Get finds a package by the digest of its file, or by its id.
func (y *Files) Get(digest string) (coverage.Staged, error) {
	s, err := store.Get[coverage.Staged](y.h.Store, store.Staged, digest)
	if errors.Is(err, store.ErrAbsent) {
		list, err := y.List()
		if err != nil {
			return coverage.Staged{}, err
		}
		for _, s := range list {
			if s.Header.ID == digest {
				return s, nil
			}
		}
		message := fmt.Sprintf("node %s does not have this package; it keeps only the newest", y.h.Name())
		return coverage.Staged{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
	}

	return s, err
}

// File opens a package's file.
func (y *Files) File(s coverage.Staged) (*os.File, error) { return os.Open(y.path(s.SHA256)) }

// An Inspection is the result of checking a package file without decrypting it.
type Inspection struct {
	Header    syncpkg.Header `json:"header"`
	KeyID     string         `json:"key_id"`
	Verified  bool           `json:"verified"`          // the source, signature, time and body are valid, as far as this node knows
	Problem   string         `json:"problem,omitempty"` // why it is not verified
	Intact    bool           `json:"intact"`            // the body is the one that the header names
	ForMe     bool           `json:"for_this_node"`     // this node is a receiver
	Digest    string         `json:"header_sha256"`
	Signature string         `json:"signed_by,omitempty"`
}

// Inspect describes a package file, whether or not it verifies. It returns an error only if the file is not a package.
func (y *Files) Inspect(r io.ReadSeeker) (Inspection, error) {
	in := bufio.NewReader(r)
	first, _ := in.Peek(sniffLen)
	first = bytes.Clone(first)
	head, err := syncpkg.ReadHead(in)
	if err != nil {
		return Inspection{}, packageError(explainWrongFile(first, err))
	}

	i := Inspection{Header: head.Header, KeyID: head.KeyID, Digest: head.Digest(), ForMe: slices.Contains(head.Header.Receivers, y.h.Name())}
	if _, err := r.Seek(int64(len(head.Raw)), io.SeekStart); err != nil {
		return i, err
	}

	i.Intact = head.CheckBody(r) == nil
	if _, err := r.Seek(0, io.SeekStart); err != nil {
		return i, err
	}
	if _, err = syncpkg.Check(r, y.h.Now(), y.trust.trustAt(y.h.Now())); err == nil {
		err = y.trust.checkCreatedAfterTrust(head.Header)
	}

	if i.Verified = err == nil; !i.Verified {
		i.Problem = err.Error()
	} else {
		i.Signature = "identity key of node " + head.Header.Source
	}
	return i, nil
}

// Packages lists the packages that the cluster knows or this node keeps, the newest first.
func (y *Files) Packages(f coverage.PackageFilter) ([]coverage.PackageView, error) {
	if err := f.Check(); err != nil {
		return nil, err
	}
	kept, err := y.List()
	return coverage.Packages(y.h.State(), kept, y.h.Name(), y.h.Now(), f), err
}

const (
	// maxStaging bounds concurrent uploads, however slow they are. Another upload waits for up to stagingWait.
	maxStaging  = 50
	stagingWait = time.Minute

	// DiskReserve is the free space that an upload requires, in addition to room for all running uploads. The Raft log is on the same
	// disk, and a node that cannot write it drops out of the cluster.
	DiskReserve = 1 << 30
)
