// This file writes a backup, with the replicated state, the node's own secrets and its keys, to a temporary file.

package backups

import (
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
)

// Secrets is the part "node" of a backup, with the data that only this node has. backup/FORMAT.md defines the field names.
type Secrets struct {
	Node  string         `json:"node"`
	Admin AdminSecrets   `json:"admin"`
	Slots []slots.Secret `json:"slots"`
	Locks []string       `json:"locks,omitempty"` // IDs of the locks that the node knows to be genuine
}

// AdminSecrets identifies the admin token and its keys, and holds its code.
type AdminSecrets struct {
	Module     string `json:"module"`
	Serial     string `json:"serial"`
	Label      string `json:"label"`
	Code       []byte `json:"code"`
	Identity   string `json:"identity"` // CKA_ID of the identity key
	Owner      string `json:"owner"`    // CKA_ID of the owner certificate, and key
	HoldsOwner bool   `json:"holdsOwner"`
	Seal       []byte `json:"seal"` // seed of the post-quantum half of the sealing key
}

// Clear wipes the codes.
func (n *Secrets) Clear() {
	clear(n.Admin.Code)
	clear(n.Admin.Seal)
	for _, s := range n.Slots {
		clear(s.Code)
		clear(s.Pending)
	}
}

// A newBackup is a new backup in an unlinked file.
type newBackup struct {
	backup.Manifest
	record catalog.Record
	file   *os.File
	sha256 []byte // of the file
}

// create creates and verifies a backup, and passes it to use, as one audited act. The caller closes the file.
func (b *Backups) create(ctx context.Context, caller callers.Caller, detail string, use func(newBackup) error) (m newBackup, err error) {
	if b.h.State().Backup.Code.Digest() == "" {
		return m, acts.Refuse("this cluster has no recovery code yet, and without one nobody could open a backup: " +
			"create it on the page Backups, or with \"keyferry backup code\"")
	}

	act := acts.Act{Caller: caller, Permission: model.MayMakeBackups, Name: createAct, Object: "node/" + b.h.Name(), Detail: detail + b.disclosure()}
	act.OutcomeOf = func() string { return fmt.Sprintf("backup %s, file %s with SHA-256 %x", m.ID, m.FileName(), m.sha256) }
	err = b.h.Acts.DoLocally(ctx, act, func() error {
		b.making.Lock() // not held while storing, because a destination may hang
		m, err = b.file(ctx)
		b.making.Unlock()
		if err != nil {
			return err
		}
		if err = use(m); err == nil {
			_, err = m.file.Seek(0, io.SeekStart)
		}
		return err
	})
	if err != nil && m.file != nil {
		m.file.Close()
		m.file = nil
	}
	return m, err
}

// nameless creates a temporary file that is gone when it is closed, or the process ends.
func nameless(dataDir string) (*os.File, error) {
	f, err := os.CreateTemp(filepath.Join(dataDir, "packages"), store.TempPattern)
	if err != nil {
		return nil, err
	}
	return f, os.Remove(f.Name())
}

// reopen opens a file again, even if it is unlinked.
func reopen(f *os.File) (*os.File, error) {
	return os.Open("/proc/self/fd/" + strconv.Itoa(int(f.Fd())))
}

// file writes a backup and reads it again.
func (b *Backups) file(ctx context.Context) (m newBackup, err error) {
	staged, err := nameless(b.deps.Dir)
	if err != nil {
		return m, err
	}
	defer staged.Close()

	f, err := nameless(b.deps.Dir)
	if err != nil {
		return m, err
	}

	err = b.h.Write("backup made", func() error {
		m, err = b.write(ctx, staged, f)
		return err
	})
	if err == nil {
		m.record.Size, err = f.Seek(0, io.SeekEnd)
	}
	if err == nil {
		_, err = backup.Read(f, m.record.Size)
	}
	if err == nil {
		digest := sha256.New()
		_, err = io.Copy(digest, io.NewSectionReader(f, 0, m.record.Size))
		m.sha256 = digest.Sum(nil)
	}
	if err != nil {
		f.Close()
		return newBackup{}, fmt.Errorf("the backup was not created: %w", err)
	}
	return m, nil
}

// nextSecond returns the time of a new backup. File names have whole seconds, so it waits if the last backup began in the current
// second.
func (b *Backups) nextSecond() time.Time {
	if now := b.h.Now(); now.Truncate(time.Second).Equal(b.created) {
		time.Sleep(b.created.Add(time.Second).Sub(now))
	}
	b.created = b.h.Now().Truncate(time.Second)
	return b.created
}

// write writes a backup to the file to, and uses staged for its parts. It reads the state before the codes and keys, so that these are
// never older than the state says.
func (b *Backups) write(ctx context.Context, staged, to *os.File) (newBackup, error) {
	created := b.nextSecond()
	none := newBackup{}
	s := b.h.State()
	pik, err := b.deps.Signer()
	if err != nil {
		return none, err
	}

	pic, poc, err := b.deps.Certificates()
	if err != nil {
		return none, err
	}

	w, err := backup.NewWriter(staged, s.Backup.Code.Public)
	if err != nil {
		return none, err
	}

	if err := w.Add(backup.Part{Name: "state", Kind: backup.KindState}, func(to io.Writer) error {
		z := gzip.NewWriter(to)
		return errors.Join(s.WriteBackup(z), z.Close())
	}); err != nil {
		return none, err
	}

	if err := w.Add(backup.Part{Name: "node", Kind: backup.KindNode}, func(to io.Writer) error { return b.writeSecrets(to, s) }); err != nil {
		return none, err
	}

	keys, err := b.writeKeys(ctx, w, s)
	if err != nil {
		return none, err
	}

	last := backup.Audit{Hash: s.AuditBase}
	if n := len(s.Audit); n > 0 {
		last = backup.Audit{Seq: s.Audit[n-1].Seq, Hash: s.Audit[n-1].Hash}
	}

	m := backup.Manifest{
		Cluster: backup.Cluster{ID: s.Cluster.ID, Name: s.Cluster.Name, Generation: s.Cluster.Generation},
		Node:    b.h.Name(), Created: created, Program: b.deps.Version,
		Protocol: s.Protocol(), Index: s.Index, Audit: last, Owner: poc, Identity: pic, Level: keys.level, Lock: keys.lock, LeftOut: keys.left,
	}
	if s.Backup.Code.Owner == model.CertificateHash(poc) { // otherwise the recovery code must be entered again
		m.Vouch = s.Backup.Code.Vouch
	}
	if m, err = w.Finish(to, m, pik); err != nil {
		return none, err
	}
	return newBackup{Manifest: m, record: catalog.NewRecord(m, s, keys.written), file: to}, nil
}

// writeSecrets writes the part "node". The codes are in memory only during the call.
func (b *Backups) writeSecrets(to io.Writer, s *state.State) error {
	secrets, err := b.secrets()
	defer secrets.Clear()
	if err != nil {
		return err
	}
	secrets.Locks = knownLocks(b.h.Store, s.Backup)
	text, err := json.Marshal(secrets)
	defer clear(text)
	if err != nil {
		return err
	}
	_, err = to.Write(text)
	return err
}

// secrets collects the codes of the admin token and the slots. The caller clears the result, even after an error.
func (b *Backups) secrets() (*Secrets, error) {
	all := &Secrets{Node: b.h.Name(), Slots: []slots.Secret{}}
	var err error
	if all.Admin, err = b.deps.AdminSecrets(); err != nil {
		return all, err
	}
	all.Slots, err = b.deps.Slots.Secrets()
	return all, err
}

// Hold keeps a backup on the disk while it is being opened. The caller closes it.
func (b *Backups) Hold(from io.Reader) (f *os.File, size int64, err error) {
	return Hold(b.deps.Dir, from)
}

// Hold copies an uploaded backup to an unlinked file, and fails before the disk is full.
func Hold(dataDir string, from io.Reader) (f *os.File, size int64, err error) {
	dir := filepath.Join(dataDir, "packages")
	if err := keysync.CheckRoom(dir, keysync.DiskReserve); err != nil {
		return nil, 0, err
	}
	if f, err = nameless(dataDir); err != nil {
		return nil, 0, fmt.Errorf("the backup cannot be kept: %w", err)
	}
	if size, err = io.Copy(&reserveWriter{f, dir}, from); err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, size, nil
}

// A reserveWriter is a writer that fails before it fills the disk, which also holds the cluster's log.
type reserveWriter struct {
	io.Writer
	dir string
}

func (r *reserveWriter) Write(b []byte) (int, error) {
	if err := keysync.CheckRoom(r.dir, keysync.DiskReserve); err != nil {
		return 0, err
	}
	return r.Writer.Write(b)
}
