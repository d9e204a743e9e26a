package node

import (
	"bytes"
	"compress/gzip"
	"crypto/ed25519"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/nodetest"
	"golang.org/x/crypto/ssh"
)

// withBackups gives a node a directory for them.
func withBackups(dir string) func(*Config) {
	return func(c *Config) { c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: dir}} }
}

// recoveryCode has a cluster get one, and returns it as it is on the paper.
func recoveryCode(t testing.TB, m *Member) string {
	t.Helper()
	shown, err := m.Backups.NewCode(console.Actor, false)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Backups.ConfirmCode(t.Context(), console, bytes.ToLower(shown)); err != nil {
		t.Fatal(err)
	}
	return string(shown)
}

func readBackup(t testing.TB, path string) *backup.File {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := backup.Read(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// part returns the contents of a sealed part.
func part(t testing.TB, f *backup.File, kind, code string) []byte {
	t.Helper()
	c, err := backup.ParseCode([]byte(code))
	if err != nil {
		t.Fatal(err)
	}

	p, err := f.Manifest.Part(kind)
	if err != nil {
		t.Fatal(err)
	}

	in, err := f.Open(p, c)
	if err != nil {
		t.Fatal(err)
	}

	b, err := io.ReadAll(in)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestBackup: a node backs itself up by schedule as soon as there is a recovery code, and what is in the file is what it knows.
func TestBackup(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := newCluster(t, 1, withBackups(dir))[0]
	newSlot(t, []*Member{m}, "payments", model.Generated)
	newKey(t, m, "payments", ecKey("ca-2026"))
	nodetest.Eventually(t, "the key is known", func() bool { return m.State().Keys["payments"]["node1"].List().Len() == 1 })
	if _, err := m.Backups.Run(t.Context(), console); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "recovery code") {
		t.Errorf("without a recovery code: %v", err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("without a recovery code there is %v", left)
	}

	code := recoveryCode(t, m)
	nodetest.Eventually(t, "the scheduled backup", func() bool {
		runs := m.State().Backup.Runs["node1"]
		return len(runs) == 1 && !runs[0].Good.IsZero()
	})

	run := m.State().Backup.Runs["node1"][0]
	f := readBackup(t, filepath.Join(dir, run.File))
	if run.Error != "" || run.Target != "nas" || f.Manifest.Node != "node1" || len(f.Manifest.LeftOut) != 0 || f.Manifest.Level != backup.LevelSecret {
		t.Errorf("the run is %+v, the manifest %+v", run, f.Manifest)
	}

	z, err := gzip.NewReader(bytes.NewReader(part(t, f, backup.KindState, code)))
	if err != nil {
		t.Fatal(err)
	}

	s, err := state.ReadBackup(z)
	if err != nil || s.Cluster.ID != m.State().Cluster.ID || s.Keys["payments"]["node1"].List().Len() != 1 {
		t.Errorf("the state in the backup: %v", err)
	}

	var secrets backups.Secrets
	if err := json.Unmarshal(part(t, f, backup.KindNode, code), &secrets); err != nil {
		t.Fatal(err)
	}

	mod, err := m.node.module(secrets.Slots[0].Module)
	if err != nil {
		t.Fatal(err)
	}
	if _, same := mod.Token(secrets.Slots[0].Serial).Holds(secrets.Slots[0].Code); !same || len(secrets.Slots[0].Code) < tokens.MinGenerated {
		t.Error("the code of the slot is not in the backup")
	}

	checkNoCodes(t, m, code, strings.ReplaceAll(code, "-", ""), string(secrets.Slots[0].Code))
	if m.Backups.Due(m.State(), time.Now()) {
		t.Error("another backup is due at once")
	}
	if !m.Backups.Due(m.State(), time.Now().Add(25*time.Hour)) {
		t.Error("no backup is due a day later")
	}

	got, file, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	if b, err := io.ReadAll(file); err != nil || len(b) == 0 || got.ID == f.Manifest.ID {
		t.Errorf("downloaded: %d bytes, %v", len(b), err)
	}
	if e := m.State().Audit[len(m.State().Audit)-1]; e.Act != "backup.create" || e.Actor != console.Actor {
		t.Errorf("the trail says %+v", e)
	}
	if list, err := m.Backups.List(t.Context()); err != nil || len(list) != 1 || list[0].File != run.File || list[0].Node != "node1" {
		t.Errorf("stored are %+v, %v", list, err)
	}
}

// TestBackupFaults: what goes wrong while a backup is created or stored is told, leaves nothing behind, and the next one is good.
func TestBackupFaults(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	broken := errors.New("no space left on device")
	var failing atomic.Value // the place
	m := newCluster(t, 1, withBackups(dir), func(c *Config) {
		c.Write = func(place string, write func() error) error {
			if place == failing.Load() {
				return broken
			}
			return write()
		}
	})[0]

	recoveryCode(t, m)
	nodetest.Eventually(t, "the scheduled backup", func() bool { return !m.Backups.Runs()[0].Good.IsZero() })
	good := m.Backups.Runs()[0]
	time.Sleep(time.Until(good.Good.Add(time.Second))) // names have seconds

	for _, fails := range []string{"backup made", "backup stored"} {
		failing.Store(fails)
		if _, err := m.Backups.Run(t.Context(), console); !errors.Is(err, broken) {
			t.Errorf("%s: %v", fails, err)
		}
		if r := m.Backups.Runs()[0]; !strings.Contains(r.Error, "no space") || !r.Good.Equal(good.Good) || r.File != good.File {
			t.Errorf("%s: the run is %+v", fails, r)
		}
	}

	failing.Store("")
	if err := os.WriteFile(filepath.Join(dir, strings.TrimSuffix(good.File, "Z.tar")+"9Z.tar.part"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}

	moved := dir + "-away"
	if err := os.Rename(dir, moved); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Backups.Run(t.Context(), console); err == nil || !strings.Contains(err.Error(), "does not exist") {
		t.Errorf("a disk that is not mounted: %v", err)
	}
	if err := os.Rename(moved, dir); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Backups.Run(t.Context(), console); err != nil {
		t.Error(err)
	}

	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) != 2 || slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasSuffix(e.Name(), ".part") }) {
		t.Errorf("the directory has %v, %v", entries, err)
	}
	nodetest.Eventually(t, "the cluster knows", func() bool { return m.State().Backup.Runs["node1"][0].Error == "" })
}

func TestRecoveryCodeAsTyped(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	anna := model.Actor{Kind: model.ByAccount, Name: "anna"}
	if _, err := m.Backups.NewCode(anna, false); err == nil {
		t.Error("somebody without an account gets a recovery code")
	}

	shown, err := m.Backups.NewCode(console.Actor, false)
	if err != nil {
		t.Fatal(err)
	}

	wrong := []byte(string(shown))
	wrong[10] = map[bool]byte{true: '2', false: '3'}[wrong[10] != '2']
	for typed, says := range map[string]string{string(wrong): "group 3 differs", "": "0 characters", string(shown[:20]): "characters were entered"} {
		if err := m.Backups.ConfirmCode(t.Context(), console, []byte(typed)); !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%d characters: %v", len(typed), err)
		}
	}

	dryRun := review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, DryRun: true}.Guard(console)
	_, stopped := review.Of(m.Backups.ConfirmCode(t.Context(), dryRun, bytes.Clone(shown)))
	if locks, err := store.All[bool](m.node.store, store.Domains); err != nil || !stopped || len(locks) > 0 {
		t.Errorf("a dry run stops: %v, and leaves %d locks: %v", stopped, len(locks), err)
	}
	if err := m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(shown)); err != nil {
		t.Fatal(err)
	}
	if err := m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(shown)); err != nil { // it confirms the owner again
		t.Error(err)
	}
	if _, err := m.Backups.NewCode(console.Actor, false); !acts.IsRefusal(err) {
		t.Errorf("a second code: %v", err)
	}

	if err := m.Backups.ConfirmCode(t.Context(), console, backup.NewCode().Text()); !acts.IsRefusal(err) {
		t.Errorf("another code: %v", err)
	}

	discarded, err := m.Backups.NewCode(console.Actor, true)
	if err != nil {
		t.Fatal(err)
	}

	m.Backups.DiscardCode(console.Actor)
	if err := m.Backups.ConfirmCode(t.Context(), console, discarded); !acts.IsRefusal(err) {
		t.Errorf("a code that was shown and discarded: %v", err)
	}

	next, err := m.Backups.NewCode(console.Actor, true)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Backups.ConfirmCode(t.Context(), console, bytes.Clone(shown)); !acts.IsRefusal(err) {
		t.Errorf("the current code in place of the new one: %v", err)
	}

	before := m.State().Backup.Code.Digest()
	if err := m.Backups.ConfirmCode(t.Context(), console, next); err != nil || m.State().Backup.Code.Digest() == before {
		t.Errorf("replaced: %v", err)
	}
}

// TestBackupOnHangingDisk: a disk that never answers keeps neither the node from stopping, nor more than one backup waiting.
func TestBackupOnHangingDisk(t *testing.T) {
	t.Parallel()
	writes := make(chan struct{}, 1)
	hangs := make(chan struct{})
	defer close(hangs)

	m := newCluster(t, 1, withBackups(t.TempDir()), func(c *Config) {
		c.Write = func(place string, write func() error) error {
			if place == "backup stored" {
				writes <- struct{}{}
				<-hangs
			}
			return write()
		}
	})[0]

	recoveryCode(t, m)
	select {
	case <-writes:
	case <-time.After(time.Minute):
		t.Fatal("the scheduled backup is not stored")
	}

	stopped := make(chan struct{})
	go func() { m.node.Close(); close(stopped) }()
	select {
	case <-stopped:
	case <-time.After(30 * time.Second):
		t.Error("the node does not stop")
	}
}

// TestBackupBesideServerThatHangs: a server that never answers keeps no other place from getting the backup.
func TestBackupBesideServerThatHangs(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()

	key := filepath.Join(t.TempDir(), "key")
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}

	block, err := ssh.MarshalPrivateKey(private, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(key, pem.EncodeToMemory(block), 0o600); err != nil {
		t.Fatal(err)
	}

	public, err := ssh.NewPublicKey(private.Public())
	if err != nil {
		t.Fatal(err)
	}

	m := newCluster(t, 1, withBackups(t.TempDir()), func(c *Config) {
		c.Backups = slices.Insert(c.Backups, 0, backups.DestinationConfig{
			Name:    "away",
			SFTP:    "sftp://backup@" + silent.Addr().String() + "/",
			KeyFile: key,
			HostKey: string(ssh.MarshalAuthorizedKey(public)),
		})
	})[0]

	recoveryCode(t, m)
	nodetest.Eventually(t, "the cluster knows the backup in the other place", func() bool {
		runs := m.State().Backup.Runs["node1"]
		return len(runs) == 2 && runs[0].Good.IsZero() && !runs[1].Good.IsZero()
	})

	if _, err := m.Backups.Run(t.Context(), console); err == nil || !strings.Contains(err.Error(), "away") ||
		!strings.Contains(err.Error(), "still does not answer") {
		t.Errorf("while it hangs: %v", err)
	}
}

// The recovery code opens the codes that a node stores, and none that only people have.
func TestBackupHasNoManualCode(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "rootca", model.Manual)
	code := recoveryCode(t, m)
	file := downloaded(t, m)
	f, err := backup.Read(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}

	var secrets backups.Secrets
	if err := json.Unmarshal(part(t, f, backup.KindNode, code), &secrets); err != nil {
		t.Fatal(err)
	}
	if len(secrets.Slots) != 1 || len(secrets.Slots[0].Code)+len(secrets.Slots[0].Pending) > 0 {
		t.Errorf("the backup has %d tokens, or a code of the open manual slot", len(secrets.Slots))
	}
}
