package node

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

const annasPassword = "correct horse battery"

// saved has a cluster with people and a slot, and returns its last backup and the recovery code.
func saved(t *testing.T, m *Member) (file []byte, code string) {
	t.Helper()
	threePeople(t, m)
	return lastBackup(t, m)
}

// threePeople creates anna, who has every role, the crypto officer carl and the security officer olga.
func threePeople(t *testing.T, m *Member) {
	t.Helper()
	first, err := m.Accounts.NewFirstCode()
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Accounts.CreateFirst(t.Context(), first, "anna", annasPassword); err != nil {
		t.Fatal(err)
	}

	hash := m.State().Accounts["anna"].Hash
	for _, cmd := range []commands.Command{
		&commands.PutAccount{Name: "carl", New: true, Hash: hash, Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}},
		&commands.PutAccount{Name: "olga", New: true, Hash: hash, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}},
	} {
		if _, err := m.Cluster.Apply(t.Context(), cmd, console); err != nil {
			t.Fatal(err)
		}
	}
}

// lastBackup creates the recovery code and a backup.
func lastBackup(t *testing.T, m *Member) (file []byte, code string) {
	t.Helper()
	code = recoveryCode(t, m)
	return backupOf(t, m), code
}

func backupOf(t *testing.T, m *Member) []byte {
	t.Helper()
	_, f, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(f); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

var anna = []restore.Credentials{{Name: "anna", Password: annasPassword}}

// TestRestoreCluster: all nodes are lost. A new machine with a new HSM goes on with the file and the paper, and others join it.
func TestRestoreCluster(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	members := newCluster(t, 2)
	newSlot(t, members, "payments", model.Generated)
	old := members[0]
	newKey(t, old, "payments", ecKey("ca-2026"))
	nodetest.Eventually(t, "the key is known", func() bool { return old.State().Keys["payments"]["node1"].List().Len() == 1 })
	file, code := saved(t, old)
	before := old.State()

	cfg := testConfig(t, t.TempDir(), "node7")
	n := open(t, cfg)
	if _, err := n.Entrance().Backup().Take(bytes.NewReader(file[:len(file)-2000])); !acts.IsRefusal(err) {
		t.Errorf("a file that is cut off: %v", err)
	}
	if _, err := previewRestore(t, n, code); !acts.IsRefusal(err) {
		t.Errorf("without a file: %v", err)
	}
	if v, err := n.Entrance().Backup().Take(bytes.NewReader(file)); err != nil || v.Cluster != "test" || v.Node != "node1" || len(v.People) > 0 {
		t.Fatalf("brought: %+v, %v", v, err)
	}

	v, err := previewRestore(t, n, code)
	if err != nil || len(v.People) != 3 || !slices.Equal(v.Nodes, []string{"node1", "node2"}) || v.Keys != 1 || v.SameHSM ||
		!strings.Contains(v.Obstacle, "is not lost") {
		t.Errorf("preview: %+v, %v", v, err)
	}
	if err := n.Restore(t.Context(), console.Actor, []byte(code), anna); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "is not lost") {
		t.Errorf("while the cluster lives: %v", err)
	}

	for _, m := range members {
		m.node.Close()
	}

	other := "0000" + code[4:]
	for name, c := range map[string]struct {
		code   string
		people []restore.Credentials
		says   string
	}{
		"a wrong code":     {other, anna, "does not open"},
		"half a code":      {code[:9], anna, "characters were entered"},
		"a wrong password": {code, []restore.Credentials{{Name: "anna", Password: "wrong"}}, "wrong"},
		"nobody":           {code, nil, "security officer"},
		"a crypto officer": {code, []restore.Credentials{{Name: "carl", Password: annasPassword}}, "security officer"},
	} {
		if err := n.Restore(t.Context(), console.Actor, []byte(c.code), c.people); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := n.Member(); err == nil {
			t.Fatalf("%s: the node is a member", name)
		}
	}

	if err := n.Restore(t.Context(), console.Actor, []byte(code), anna); err != nil {
		t.Fatal(err)
	}

	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "a leader", func() bool { return m.Cluster.Status().Quorum })
	s := m.State()
	if s.Cluster.ID != before.Cluster.ID || !slices.Equal(s.StillClosed(), []string{"carl", "olga"}) || len(s.Nodes) != 1 || s.Slots["payments"].Label == "" {
		t.Errorf("restored: %+v", s)
	}
	if _, err := m.Accounts.Login(t.Context(), "anna", annasPassword, "test"); err != nil {
		t.Errorf("anna: %v", err)
	}
	if _, err := m.Accounts.Login(t.Context(), "carl", annasPassword, "test"); err == nil {
		t.Error("carl can log in")
	}
	newSlot(t, []*Member{m}, "payments", model.Generated) // takes the place of the lost tokens

	// The recovery code confirms the new owner, so the next backup can be restored as well.
	_, f, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	third := open(t, testConfig(t, t.TempDir(), "node8"))
	if _, err := third.Entrance().Backup().Take(f); err != nil {
		t.Fatal(err)
	}
	if v, err := previewRestore(t, third, code); err != nil || len(v.Nodes) != 1 {
		t.Errorf("the next backup: %+v, %v", v, err)
	}

	inv, err := m.Invite(t.Context(), console, "node8", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := third.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code); err != nil {
		t.Errorf("another machine joins: %v", err)
	}
}

// TestRestoreWithHSM: the disk is lost and the HSM is not. The slots open by themselves with the codes in the backup.
func TestRestoreWithHSM(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), "node1")
	first := open(t, cfg)
	if _, err := first.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}

	old, err := first.Member()
	if err != nil {
		t.Fatal(err)
	}

	newSlot(t, []*Member{old}, "payments", model.Generated)
	key := newKey(t, old, "payments", ecKey("ca-2026"))
	nodetest.Eventually(t, "the key is known", func() bool { return old.State().Keys["payments"]["node1"].List().Len() == 1 })
	file, code := saved(t, old)
	owner := old.Identity.Owner()
	first.Close()
	if err := os.Rename(cfg.Dir, cfg.Dir+"-lost"); err != nil {
		t.Fatal(err)
	}

	renamed := cfg
	renamed.Name = "node2"
	n := open(t, renamed)
	if _, err := n.Entrance().Backup().Take(bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	if v, err := previewRestore(t, n, code); err != nil || !strings.Contains(v.Obstacle, `name = "node1"`) {
		t.Errorf("under another name: %+v, %v", v, err)
	}
	n.Close()

	// The process ends at each step. Before it is decided, somebody begins again; after it, the next process goes on.
	type ended struct{}
	for _, at := range []string{"restore: before", "restore: decided", "restore: recorded"} {
		cfg.Fault = func(step string) {
			if step == at {
				panic(ended{})
			}
		}

		n = open(t, cfg)
		if _, err := n.Entrance().Backup().Take(bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
		if v, err := previewRestore(t, n, code); err != nil || v.Obstacle != "" || !v.SameHSM {
			t.Errorf("preview: %+v, %v", v, err)
		}

		func() {
			defer func() {
				if _, ok := recover().(ended); !ok {
					t.Errorf("the restore did not get to %s", at)
				}
			}()
			n.Restore(context.Background(), console.Actor, []byte(code), anna)
		}()

		n.Close()
	}

	cfg.Fault = nil
	n = open(t, cfg)
	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}
	if !m.Identity.Owner().Equal(owner) {
		t.Error("the cluster has another owner")
	}

	nodetest.Eventually(t, "the slot opens", func() bool {
		v, err := m.Slots.One("payments")
		return err == nil && v.State == model.Active
	})

	signWith(t, m, "payments", key)
	nodetest.Eventually(t, "the checklist has seen the key on its token", func() bool {
		l, err := m.Restores.Checklist()
		return err == nil && l.Item(model.ItemSlots).State == "done" && l.Item(model.ItemKeys).State == "done" && l.Item(model.ItemOwner).State == "done"
	})

	if left, _ := filepath.Glob(cfg.Dir + "/*.restored"); len(left) > 0 {
		t.Errorf("left are %v", left)
	}
}

// previewRestore returns what the backup that a node has taken would restore.
func previewRestore(t *testing.T, n *Node, code string) (restore.ClusterView, error) {
	upload := n.Entrance().Backup()
	if err := upload.Unlock(t.Context(), []byte(code)); err != nil {
		return restore.ClusterView{}, err
	}
	view, _ := upload.Unlocked()
	return view, nil
}
