package webconf

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
)

// firstBackup creates the recovery code, and waits for the scheduled backup that follows it.
func (a *appliance) firstBackup(t *testing.T) {
	t.Helper()
	code, err := a.Backups.NewCode(root.Actor, false)
	if err == nil {
		err = a.Backups.ConfirmCode(t.Context(), root, code)
	}
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the first backup", func() bool {
		runs := a.State().Backup.Runs[a.Name()]
		return len(runs) > 0 && !runs[0].Good.IsZero()
	})
}

// verdictOn waits until a key of the slot ca has a status.
func (a *appliance) verdictOn(t *testing.T, label string, want catalog.Status) (k catalog.Key) {
	t.Helper()
	eventually(t, label+" is "+string(want), func() bool {
		for _, k = range catalog.OfSlot(a.State(), "ca") {
			if k.Label == label {
				return k.Status == want
			}
		}
		return false
	})
	return k
}

// TestBackupOffers follows keys through the pages that close their slot, remove them and accept them. No backup follows a change here.
func TestBackupOffers(t *testing.T) {
	t.Parallel()
	nas := filepath.Join(t.TempDir(), "nas")
	if err := os.Mkdir(nas, 0o700); err != nil {
		t.Fatal(err)
	}

	a := newCluster(t, 1, func(c *node.Config) {
		c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}}
	})[0]

	a.administrator(t)
	alice := a.loggedIn(t)
	uma := a.colleague(t, "uma", model.RoleGrant{Role: model.CryptoUser})
	a.slot(t, "ca", model.Manual)
	app := a.application(t, "ca")
	fixed := ecKey("fixed")
	fixed.Extractable = false
	generate(t, app, ecKey("root"), fixed)
	first := a.verdictOn(t, "root", catalog.Missing)
	stays := a.verdictOn(t, "fixed", catalog.Missing)

	activate := func() {
		t.Helper()
		if err := a.Slots.Activate(t.Context(), root, "ca", []byte(testCode)); err != nil {
			t.Fatal(err)
		}
	}

	alice.get(paths.Key("ca", first.Fingerprint)).wants(t, http.StatusOK, "In no backup", "no recovery code yet")
	alice.send(paths.Destroy("ca", first.Fingerprint), "name", "root").
		wants(t, http.StatusConflict, "lost for good", "cannot be restored from a stored backup or from escrow")
	uma.get("/slots/ca/deactivate").wants(t, http.StatusOK, "There is no current backup of the key root.", "created or entered the recovery code")
	uma.follow(uma.post("/slots/ca/deactivate")).wants(t, http.StatusOK, "has been deactivated", "There is no current backup of the key root:", "recovery code")

	a.firstBackup(t)
	eventually(t, "the slot is reported closed", func() bool { return catalog.OfKey(a.State(), "ca", first.Fingerprint).Cause == catalog.Closed })
	alice.get(paths.Key("ca", first.Fingerprint)).wants(t, http.StatusOK, "Its slot is closed", "Activate the slot")
	activate()
	uma.follow(uma.post("/slots/ca/deactivate", "backup", "no")).wants(t, http.StatusOK, "has been deactivated", "There is no current backup of the key root.")
	activate()
	uma.get("/slots/ca/deactivate").wants(t, http.StatusOK, "Back up first, then deactivate", "Deactivate without a backup")
	if err := os.Rename(nas, nas+".away"); err != nil {
		t.Fatal(err)
	}

	uma.follow(uma.post("/slots/ca/deactivate")).wants(t, http.StatusOK, "has been deactivated", "failed in nas")
	if a.Slots.IsOpen("ca") {
		t.Fatal("the slot is still active after its backup has failed")
	}
	activate()
	if err := os.Rename(nas+".away", nas); err != nil {
		t.Fatal(err)
	}

	generate(t, app, ecKey("fresh")) // which the node may not have listed yet
	uma.post("/backups").wants(t, http.StatusForbidden)
	uma.follow(uma.post("/slots/ca/deactivate")).wants(t, http.StatusOK, "has been deactivated")
	a.verdictOn(t, "fresh", catalog.Local)
	file := a.verdictOn(t, "root", catalog.Local).Backup.File

	alice.get(paths.Key("ca", first.Fingerprint)).wants(t, http.StatusOK, file, "stored in nas", "is lost with it")
	destroy := alice.send(paths.Destroy("ca", first.Fingerprint), "name", "root")
	destroy.wants(t, http.StatusConflict, "can be restored from the backup "+file, "stays for 14 more days")
	if strings.Contains(destroy.body, "lost for good") {
		t.Error("a key with a backup is said to be gone for good")
	}
	alice.post("/slots/ca/remove").wants(t, http.StatusConflict, "The keys fresh and root can be restored from the backup "+file,
		"The key fixed cannot be restored")

	path := paths.Key("ca", stays.Fingerprint)
	alice.get(path).wants(t, http.StatusOK, "No backup restores this key", "Accept key")
	alice.follow(alice.post(path+"/accept", "reason", "cloned by the HSM")).wants(t, http.StatusOK, "Accepted: the key fixed")
	if !slices.ContainsFunc(a.State().Audit, func(e model.Entry) bool { return strings.Contains(e.Detail, "no backup restores it: cloned") }) {
		t.Error("the audit log does not say that no backup restores the key")
	}
}

// onAnotherDisk returns a directory on another file system than the nodes' data, which a destination on another machine needs.
func onAnotherDisk(t *testing.T) string {
	t.Helper()
	var data, other syscall.Stat_t
	succeeds(t, syscall.Stat(t.TempDir(), &data))
	for _, parent := range []string{"/dev/shm", "/var/tmp"} {
		if syscall.Stat(parent, &other) != nil || other.Dev == data.Dev {
			continue
		}

		dir, err := os.MkdirTemp(parent, "keyferry-test-")
		succeeds(t, err)
		t.Cleanup(func() { os.RemoveAll(dir) })
		return dir
	}

	hsmtest.Missing(t, "a second file system on /dev/shm or /var/tmp")
	return ""
}

// TestSealAfterBackup: a slot that people open is backed up without the usual wait, and its keys are sealed only then.
func TestSealAfterBackup(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2, func(c *node.Config) {
		c.BackupQuiet = time.Minute
		c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: onAnotherDisk(t), OtherMachine: true}}
	})
	a := nodes[0]
	a.administrator(t)
	alice := a.loggedIn(t)
	for _, n := range nodes {
		n.slot(t, "ca", model.Manual)
	}

	form := []string{"step", "set", "sync", "automatic", "type", "EC", "seal", "yes", "backup_first", "yes"}
	alice.get("/slots/ca/sync").wants(t, http.StatusOK, "backed up before they are made non-extractable?")
	shown := alice.send("/slots/ca/sync", form...)
	shown.wants(t, http.StatusConflict, "That backup is their last")
	alice.confirmReview(shown).wants(t, http.StatusSeeOther)
	generate(t, a.application(t, "ca"), ecKey("root"))
	fp := a.verdictOn(t, "root", catalog.Missing).Fingerprint
	eventually(t, "both nodes have the key, and it waits", func() bool {
		p, _ := a.Sync.Policy("ca")
		return p.AwaitBackup == 1
	})

	alice.get("/slots/ca/sync").wants(t, http.StatusOK, "1 key is still extractable")
	alice.get(paths.Key("ca", fp)).wants(t, http.StatusOK, "Not yet: it waits for a backup on another machine", "Ordered by "+testAccount)
	alice.send("/slots/ca/sync", slices.Concat(form[:8], []string{"backup_first", "no"})...).wants(t, http.StatusConflict,
		"1 key (root) will become non-extractable.", "No current backup on another machine has 1 key (root)")
	alice.send("/slots/ca/sync", append(form, "keep", fp)...).wants(t, http.StatusUnprocessableEntity, "switch that off, too")

	for _, n := range nodes {
		if err := n.Slots.Deactivate(t.Context(), root, "ca"); err != nil {
			t.Fatal(err)
		}
	}

	for _, n := range nodes {
		eventually(t, "the slot is reported closed", func() bool { return n.State().Slots["ca"].Seats[n.Name()].State != model.Active })
	}

	a.firstBackup(t)
	opened := time.Now()
	if err := a.Slots.Activate(t.Context(), root, "ca", []byte(testCode)); err != nil {
		t.Fatal(err)
	}

	a.verdictOn(t, "root", catalog.Good)
	if waited := time.Since(opened); waited >= time.Minute {
		t.Errorf("the backup followed the activation after %v", waited)
	}
	if err := nodes[1].Slots.Activate(t.Context(), root, "ca", []byte(testCode)); err != nil {
		t.Fatal(err)
	}

	eventually(t, "both nodes have sealed the key", func() bool {
		held := a.State().Keys["ca"]
		return held["node1"].List().Get(fp).Obstacle != "" && held["node2"].List().Get(fp).Obstacle != ""
	})

	if k := catalog.OfKey(a.State(), "ca", fp); !k.Restorable() {
		t.Errorf("the sealed key is %s", k.Status)
	}
}
