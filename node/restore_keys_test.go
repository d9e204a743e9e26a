package node

import (
	"bytes"
	"crypto/hpke"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
)

// keysBackedUp is a backup of a node that has keys alone, and what is left out of it.
func keysBackedUp(t testing.TB, m *Member, code *backup.Code, change ...func(*backup.Manifest)) ([]byte, []backup.LeftOut) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	public, err := code.Public()
	check(err)
	to, err := hpke.MLKEM1024P384().NewPublicKey(public)
	check(err)
	text, err := m.Backups.MakeLock(t.Context(), code)
	check(err)
	lock, err := backups.ReadLock(text)
	check(err)
	staged, err := os.Create(filepath.Join(t.TempDir(), "staged"))
	check(err)
	defer staged.Close()

	w, err := backup.NewWriter(staged, public)
	check(err)
	left, err := m.Backups.AddKeys(t.Context(), w, lock, to)
	check(err)
	s := m.State()
	vouch, err := code.Vouch(s.Cluster.ID, s.Cluster.Owner)
	check(err)
	manifest := backup.Manifest{Cluster: backup.Cluster{ID: s.Cluster.ID, Name: s.Cluster.Name}, Node: m.Name(), Created: time.Now(), Program: "test",
		Protocol: s.Protocol(), Index: s.Index,
		Owner: s.Cluster.Owner, Identity: m.Identity.NodeCertificate(), Vouch: vouch, Level: backup.LevelSecret, Lock: text, LeftOut: left}
	for _, f := range change {
		f(&manifest)
	}

	pik, err := m.Identity.Signer()
	check(err)
	var file bytes.Buffer
	_, err = w.Finish(&file, manifest, pik)
	check(err)
	return file.Bytes(), left
}

func openKeys(t testing.TB, m *Member, file []byte, code *backup.Code, slots ...string) (restore.Opened, error) {
	t.Helper()
	return m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), code.Text(), nil, slots...)
}

func restoreKeys(t testing.TB, m *Member, r restore.Choice) (acts.ImportReport, error) {
	t.Helper()
	jobs, err := m.Restores.Restore(t.Context(), console, r)
	if err != nil {
		return acts.ImportReport{}, err
	}
	if len(jobs) != 1 {
		t.Fatalf("%d imports", len(jobs))
	}
	done, err := finish(t, m, jobs[0], nil)
	if err != nil {
		return acts.ImportReport{}, err
	}
	return *done.Report, nil
}

func labels(s restore.Slot, want func(restore.Key) bool) (list []string) {
	for _, k := range s.Keys {
		if want(k) {
			list = append(list, k.Key.Label)
		}
	}
	return list
}

// TestKeysFromBackup makes a backup without any secret, loses keys in each way, and restores them with the recovery code: those
// that were lost at once, those that were destroyed on purpose when somebody says so.
func TestKeysFromBackup(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "demo", model.Generated)
	a := members[0]
	b := members[1]
	for _, label := range []string{"lost", "destroyed", "stays"} {
		newKey(t, a, "demo", ecKey(label))
	}

	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, a, "demo", fixed)
	waitFor(t, a, "fixed", "node1", coverage.Present)
	if err := a.Keys.Look(t.Context(), "demo"); err != nil {
		t.Fatal(err)
	}

	code := backup.NewCode()
	file, left := keysBackedUp(t, a, code)
	if len(left) != 1 || left[0].Slot != "demo" || left[0].Keys != 1 || left[0].Why != "not extractable" {
		t.Errorf("left out: %+v", left)
	}
	if bytes.Contains(file, []byte("destroyed")) {
		t.Error("a label of a key can be read in the backup")
	}

	token, err := a.Slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}

	prints := map[string]string{}
	for _, k := range objectsOf(t, token).Keys {
		prints[k.Label] = keyforms.Fingerprint(k)
		if k.Label == "lost" {
			if changed, err := token.DestroyKeys(t.Context(), []hsm.Key{k}); err != nil || changed[0].Err != nil {
				t.Fatal(changed, err)
			}
		}
	}

	if _, err := a.Cluster.Apply(t.Context(), &commands.DestroyKey{Slot: "demo", Key: prints["destroyed"], Label: "destroyed"}, console); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "the keys are gone", func() bool {
		return a.Keys.Look(t.Context(), "demo") == nil && a.State().Keys["demo"]["node1"].List().Len() == 2
	})

	open, err := openKeys(t, a, file, code)
	if err != nil {
		t.Fatal(err)
	}
	if len(open.Slots) != 1 || open.Node != "node1" || open.Foreign {
		t.Fatalf("opened %+v", open)
	}

	slot := open.Slots[0]
	if got := labels(slot, func(k restore.Key) bool { return k.Action == keysync.ActionSkip }); !slices.Equal(got, []string{"stays"}) {
		t.Errorf("there already: %v", got)
	}
	if got := labels(slot, func(k restore.Key) bool { return k.Destroyed != "" }); !slices.Equal(got, []string{"destroyed"}) {
		t.Errorf("destroyed on purpose: %v", got)
	}
	if got := labels(slot, func(k restore.Key) bool { return k.Deleted != "" }); !slices.Equal(got, []string{"lost"}) {
		t.Errorf("deleted on this node: %v", got)
	}
	if _, err := restoreKeys(t, a, restore.Choice{ID: open.ID}); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "only if you select their keys") {
		t.Errorf("nothing is missing without a reason: %v", err)
	}

	everything := restore.Choice{ID: open.ID, Keys: []string{"lost", "destroyed"}}
	if _, err := restoreKeys(t, a, everything); !isUnconfirmed(err, "destroyed") || !strings.Contains(fmt.Sprint(err), `"destroyed"`) {
		t.Errorf("a destroyed key without a word about it: %v", err)
	}
	if _, ordered := a.State().Destruction("demo", prints["destroyed"]); !ordered {
		t.Error("the order to destroy is gone although nothing was restored")
	}

	everything.Destroyed = true
	report, err := restoreKeys(t, a, everything)
	if err != nil || report.Imported != 2 || !report.Receipt {
		t.Fatalf("restored: %+v, %v", report, err)
	}

	for _, k := range objectsOf(t, token).Keys {
		if want, known := prints[k.Label]; known && keyforms.Fingerprint(k) != want {
			t.Errorf("%q is another key than before", k.Label)
		}
		if k.Label == "lost" {
			if _, err := token.Prove(k, []byte("a challenge of thirty-two bytes!")); err != nil {
				t.Error(err)
			}
		}
	}

	if _, ordered := a.State().Destruction("demo", prints["destroyed"]); ordered {
		t.Error("the key that came back is still to be destroyed")
	}
	if _, err := restoreKeys(t, a, everything); !acts.IsRefusal(err) {
		t.Errorf("the same once more: %v", err)
	}

	t.Run("on another node", func(t *testing.T) {
		open, err := openKeys(t, b, file, code, "demo")
		if err != nil {
			t.Fatal(err)
		}
		if report, err := restoreKeys(t, b, restore.Choice{ID: open.ID}); err != nil || report.Imported != 3 {
			t.Errorf("restored: %+v, %v", report, err)
		}
		waitFor(t, a, "lost", "node2", coverage.Present)
	})
	t.Run("refused", func(t *testing.T) { testBackupRefused(t, b, a, file, code) })
}

func isUnconfirmed(err error, field string) bool {
	u, ok := errors.AsType[*acts.Unconfirmed](err)
	return ok && slices.ContainsFunc(u.Needs, func(c acts.Confirmation) bool { return c.Field == field })
}

// testBackupRefused brings bad backups to a node. Nothing changes, on its token or in the state.
func testBackupRefused(t *testing.T, m, from *Member, good []byte, code *backup.Code) {
	token, err := m.Slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}

	before := len(objectsOf(t, token).Keys)
	hash := len(m.State().Packages)
	swapped := bytes.Clone(good)
	swapped[len(swapped)-3000] ^= 1
	another, _ := keysBackedUp(t, from, code, func(man *backup.Manifest) { man.Vouch = bytes.Repeat([]byte{1}, 32) })

	foreignLock, _ := keysBackedUp(t, from, code, func(man *backup.Manifest) {
		text, err := from.Backups.MakeLock(t.Context(), backup.NewCode())
		if err != nil {
			t.Fatal(err)
		}
		man.Lock = text
	})

	for _, c := range []struct {
		name  string
		file  []byte
		code  *backup.Code
		slots []string
		says  string
	}{
		{"another recovery code", good, backup.NewCode(), nil, "recovery code"},
		{"cut off", good[:len(good)-2048], code, nil, "too early"},
		{"damaged", swapped, code, nil, "damaged"},
		{"planted", another, code, nil, "does not confirm"},
		{"locked for another code", foreignLock, code, nil, "another card or recovery code"},
		{"a slot that it does not have", good, code, []string{"other"}, `no keys of slot "other"`},
		{"no backup", []byte("Dear administrator"), code, nil, ""},
	} {
		if _, err := openKeys(t, m, c.file, c.code, c.slots...); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", c.name, err)
		}
	}

	if now := len(objectsOf(t, token).Keys); now != before || len(m.State().Packages) != hash {
		t.Errorf("%d keys on the token, %d before", now, before)
	}
}

func objectsOf(t testing.TB, token *hsm.Token) hsm.Objects {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// TestRestoreForOneSlot: who may restore keys to one slot opens no others, although the recovery code would.
func TestRestoreForOneSlot(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "mine", model.Generated)
	newSlot(t, []*Member{m}, "theirs", model.Generated)
	newKey(t, m, "mine", ecKey("one"))
	newKey(t, m, "theirs", ecKey("two"))
	carl := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"})
	if _, err := m.Cluster.Apply(t.Context(), &commands.PutAccount{Name: "carl", Hash: "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA",
		New: true, Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{"mine"}}}}, console); err != nil {
		t.Fatal(err)
	}

	code := backup.NewCode()
	file, _ := keysBackedUp(t, m, code)
	open := func(slots ...string) (restore.Opened, error) {
		return m.Restores.Open(t.Context(), carl, bytes.NewReader(file), int64(len(file)), code.Text(), nil, slots...)
	}

	r, err := open()
	if err != nil || len(r.Slots) != 2 {
		t.Fatalf("opened %+v, %v", r, err)
	}

	for _, s := range r.Slots {
		if (s.Problem == "") != (s.Slot == "mine") {
			t.Errorf("slot %s: %q", s.Slot, s.Problem)
		}
	}

	var opened []string
	for _, e := range m.State().Audit {
		if e.Act == "backup.open" && e.Result == model.Done {
			opened = append(opened, e.Object)
		}
	}

	if !slices.Equal(opened, []string{"slot/mine"}) {
		t.Errorf("opened are the keys of %v", opened)
	}
	if _, err := open("theirs"); !errors.Is(err, model.Denied) {
		t.Errorf("another's slot by name: %v", err)
	}
}

// TestRestoreInterrupted: a restore that ends before its import leaves a package, which is imported later without the recovery code.
func TestRestoreInterrupted(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "demo", model.Generated)
	k := newKey(t, m, "demo", ecKey("one"))
	code := backup.NewCode()
	file, _ := keysBackedUp(t, m, code)
	token, err := m.Slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}

	for _, have := range objectsOf(t, token).Keys {
		if have.Label == k.Label {
			if _, err := token.DestroyKeys(t.Context(), []hsm.Key{have}); err != nil {
				t.Fatal(err)
			}
		}
	}

	open, err := openKeys(t, m, file, code)
	if err != nil {
		t.Fatal(err)
	}

	release, _ := m.Sync.Acquire("demo") // another import is at it
	if _, err := restoreKeys(t, m, restore.Choice{ID: open.ID, Keys: []string{"one"}}); err == nil || !strings.Contains(err.Error(), "imported later") {
		t.Errorf("while another import runs: %v", err)
	}

	release()
	list, err := m.Sync.Packages(coverage.PackageFilter{})
	if err != nil || len(list) != 1 || list[0].State != coverage.PackageWaiting || !list[0].ForMe {
		t.Fatalf("packages: %+v, %v", list, err)
	}
	if p, err := m.Sync.Preview(t.Context(), console.Actor, list[0].SHA256); err != nil || p.New != 1 {
		t.Errorf("preview: %+v, %v", p, err)
	}

	job, err := m.Sync.Import(t.Context(), console, list[0].SHA256)
	done, err := finish(t, m, job, err)
	if err != nil || done.Report.Imported != 1 {
		t.Errorf("imported later: %+v, %v", done.Report, err)
	}
}

// TestRestoreToAnotherCluster: keys of a lost cluster come to a slot of a new one when a person says that this is meant. The audit log
// names who has opened the backup, and who has restored.
func TestRestoreToAnotherCluster(t *testing.T) {
	t.Parallel()
	lost := newCluster(t, 1)[0]
	fresh := newCluster(t, 1)[0]
	newSlot(t, []*Member{lost}, "demo", model.Generated)
	newSlot(t, []*Member{fresh}, "demo", model.Generated)
	k := newKey(t, lost, "demo", ecKey("ca"))
	code := backup.NewCode()
	file, _ := keysBackedUp(t, lost, code)
	open, err := openKeys(t, fresh, file, code)
	if err != nil || !open.Foreign {
		t.Fatalf("opened %+v, %v", open, err)
	}

	if _, err := restoreKeys(t, fresh, restore.Choice{ID: open.ID}); !isUnconfirmed(err, "other_cluster") {
		t.Errorf("without a word about the other cluster: %v", err)
	}
	if report, err := restoreKeys(t, fresh, restore.Choice{ID: open.ID, Foreign: true}); err != nil || report.Imported != 1 {
		t.Fatalf("restored: %+v, %v", report, err)
	}

	token, err := fresh.Slots.Token("demo")
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(objectsOf(t, token).Keys, func(have hsm.Key) bool { return have.Label == k.Label && bytes.Equal(have.Public, k.Public) }) {
		t.Error("the key is not on the token of the other cluster")
	}

	for _, act := range []string{"backup.open", "backup.restore"} {
		if !slices.ContainsFunc(fresh.State().Audit, func(e model.Entry) bool {
			return e.Act == act && e.Object == "slot/demo" && e.Actor == console.Actor && strings.Contains(e.Detail, "1 key")
		}) {
			t.Errorf("the audit log has no %s", act)
		}
	}
}
