package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestSlotsAreRestoredSeparately: a closed slot and a pending approval hold up only their own keys, and a repeated form continues.
func TestSlotsAreRestoredSeparately(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	slots := []string{"closed", "first", "second"}
	for _, slot := range slots {
		a.slot(t, slot, model.Manual)
		b.post("/slots/"+slot+"/new-key", "label", "key-"+slot, "type", "ec-p256").wants(t, http.StatusSeeOther)
	}

	a.sees(t, 3)
	code := shownCode.FindString(b.post("/backups/code").body)
	b.post("/backups/code/confirm", "code", code).wants(t, http.StatusSeeOther)
	file := []byte(b.post("/backups/file").body)
	holds := func(slot string, n int) {
		t.Helper()
		eventually(t, "the keys of "+slot, func() bool { return a.State().Keys[slot]["node1"].List().Len() == n })
	}

	prints := map[string]string{}
	for _, slot := range slots {
		for fp, k := range a.State().Keys[slot]["node1"].List().All() {
			prints[slot] = fp
			if _, err := a.Cluster.Apply(t.Context(), &commands.DestroyKey{Slot: slot, Key: fp, Label: k.Label}, root); err != nil {
				t.Fatal(err)
			}
		}
		holds(slot, 0)
	}

	if err := a.Slots.Deactivate(t.Context(), root, "closed"); err != nil {
		t.Fatal(err)
	}

	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "backup.restore", Needs: 1, Role: model.Auditor}, root); err != nil {
		t.Fatal(err)
	}

	approve := func(slot string) {
		t.Helper()
		for id, request := range a.State().Approvals {
			if request.Slot == slot {
				vera.approves("/approvals/"+id).wants(t, http.StatusSeeOther)
			}
		}
	}

	path := b.sendBackup(file, code).location()
	b.post(path, "key", prints["closed"], "destroyed", "yes").wants(t, http.StatusUnprocessableEntity, "is closed")
	form := []string{"key", prints["first"], "key", prints["second"], "destroyed", "yes"}
	if page := b.follow(b.post(path, form...)).text(); strings.Count(page, "Needs approval") != 2 {
		t.Fatalf("both slots wait: %s", page)
	}

	approve("second")
	b.follow(b.post(path, form...)).wants(t, http.StatusOK, "Needs approval", "Import started")
	holds("second", 1)
	approve("first")
	b.follow(b.post(path, form...)).wants(t, http.StatusOK, "Restore keys from a backup first", "Restore keys from a backup second")
	holds("first", 1)
	if s := a.State(); len(s.Approvals) != 2 || len(s.Packages) != 2 {
		t.Errorf("%d requests and %d packages for two slots", len(s.Approvals), len(s.Packages))
	}
}
