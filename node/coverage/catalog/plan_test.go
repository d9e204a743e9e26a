package catalog

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// withRoot returns a world whose only key is backed up on the server.
func withRoot() *world {
	w := newWorld()
	w.put("root", "node1", "ca", "")
	w.settle()
	return w
}

func (w *world) settle() {
	w.react()
	w.report()
}

// rotate creates several keys, each of which causes a backup.
func (w *world) rotate() {
	for range keepAutomatic + 2 {
		w.put("issuing", "node1", "key at "+w.now.String(), "")
		w.s.Audit = []model.Entry{{Time: w.now}}
		w.settle()
	}
}

func TestOnlyPeopleFreeTheLastBackup(t *testing.T) {
	for _, c := range []struct {
		ender   model.Ender
		age     time.Duration
		pending bool
		kept    bool
	}{
		{ender: model.EndedByPerson, age: KeepDestroyed - time.Hour, kept: true},
		{ender: model.EndedByPerson, age: KeepDestroyed},
		{ender: model.EndedByPerson, age: KeepDestroyed, pending: true, kept: true},
		{ender: model.EndedByLoss, age: KeepDestroyed},
		{ender: model.EndedByClient, age: KeepDeleted - time.Hour, kept: true},
		{ender: model.EndedByClient, age: KeepDeleted},
		{ender: model.EndedByAPIToken, kept: true},
		{ender: model.EndedByDeletion, kept: true},
		{ender: model.EndedByFailure, kept: true},
	} {
		w := withRoot()
		d := model.Destruction{Slot: "root", Key: w.s.Keys["root"]["node1"].List().Get("ca"), Time: w.now.Add(-c.age), EndedBy: c.ender}
		if c.pending {
			d.Nodes = map[string]model.Destroyed{"node1": {}}
		}
		w.s.Destroyed[d.Name()] = d
		w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithoutKey("ca")
		w.rotate()
		stored := w.restores(true, func(_ string, c content) bool { return c.keys[slotKey{"root", "ca"}] != "" })
		if k, readable := SourceOf(w.s, "root", "ca", "node1"); stored != c.kept || readable != c.kept || k.Restorable() != c.kept {
			t.Errorf("%+v: stored %t, source %+v", c, stored, k)
		}
	}
}

func TestNamesOfAbsentKeys(t *testing.T) {
	pair := func(label, id string) model.Held {
		return model.Held{Class: model.PrivateKey, Label: label, ID: id}
	}

	secret := func(label, id string) model.Held {
		return model.Held{Class: model.SecretKey, Label: label, ID: id}
	}

	s := &state.State{Keys: map[string]map[string]model.Inventory{"s": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{
		"a": pair("Krill", "01"), "b": secret("seal", "02"), "c": pair("seal", "03")})}}}
	lost := model.LostSlot{Label: "s", Keys: map[string]model.LostKey{}}
	for fp, h := range s.Keys["s"]["node1"].List().All() {
		lost.Keys[fp] = model.LostKey{Label: h.Label, Latest: Latest(s, Key{Slot: "s", Fingerprint: fp}, "node1")}
	}

	for _, names := range []Names{NamesIn(s, "s"), NamesInLost(s, lost)} {
		for h, taken := range map[model.Held]bool{
			pair("Krill", "09"): false, pair("Krill", ""): true, pair("other", "01"): true, pair("seal", "09"): true,
			secret("Krill", "09"): true, secret("other", "09"): false,
		} {
			if names.Other(h) != taken {
				t.Errorf("%s key %q with ID %q: taken is %t", h.Class, h.Label, h.ID, !taken)
			}
		}
	}
}

func TestVanishedKeyStaysInThePlan(t *testing.T) {
	w := withRoot()
	w.s.Vanished = map[string]model.Vanished{"ca root": {Slot: "root", Key: w.s.Keys["root"]["node1"].List().Get("ca")}}
	w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithoutKey("ca")
	w.rotate()
	c := Of(w.s)
	if files := c.Needed(); !c.Survives() || len(files) != 2 || files[1].Keys != 1 {
		t.Fatalf("the plan: %+v", files)
	}

	w.s.Keys["root"]["node2"] = w.s.Keys["root"]["node2"].WithKey("new", model.Held{Fingerprint: "new", Label: "ca"})
	if !slices.ContainsFunc(OfKeys(w.s), func(k Key) bool { return k.Cause == NameTaken && k.Wanting() }) {
		t.Error("it counts as restorable although another key has its label")
	}

	// The other key has another label on node1. That frees the name only if it is a rename, which node2 has yet to follow.
	for version, taken := range map[reconcile.Version]bool{0: true, 7: false} {
		entry := reconcile.Entry{Label: reconcile.Name{Digest: "ab", Version: version}}.Encode()
		w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithKey("new", model.Held{Fingerprint: "new", Label: "successor", Entry: entry})
		if slices.ContainsFunc(OfKeys(w.s), func(k Key) bool { return k.Cause == NameTaken }) != taken {
			t.Errorf("with a label of version %d, the name counts as taken: %t", version, !taken)
		}
	}

	w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithoutKey("new")
	w.s.Keys["root"]["node2"] = w.s.Keys["root"]["node2"].WithoutKey("new")
	if _, readable := SourceOf(w.s, "root", "ca", "node2"); readable {
		t.Error("node2 has no such destination")
	}

	for _, p := range w.nodes["node1"].places {
		clear(p.files)
	}

	w.settle()
	if Of(w.s).Complete() || OfKey(w.s, "root", "ca").Cause != Vanished {
		t.Errorf("without its backup: %+v", OfKey(w.s, "root", "ca"))
	}
}

func TestPlanNamesTheBackupOfARemovedNode(t *testing.T) {
	w := withRoot()
	reported := w.s.Backup.Keys["node1 root"]
	reported.Files = slices.DeleteFunc(reported.Files, func(f model.StoredBackup) bool { return f.Local })
	reported.Node = "removed/old"
	reported.Files[0].File = "old.tar"
	w.s.Backup.Keys = map[string]model.BackedUp{"removed/old root": reported}
	c := Of(w.s)
	if !slices.ContainsFunc(c.Needed(), func(n Needed) bool { return n.Unchecked && n.Node == "old" && n.Keys == 1 }) || c.Complete() {
		t.Errorf("the plan: %+v; complete: %t", c.Needed(), c.Complete())
	}
	if k, readable := SourceOf(w.s, "root", "ca", "node1"); k.Backup.Node != "old" || !readable {
		t.Errorf("its source: %+v", k)
	}

	w.newRecoveryCode()
	if OfKey(w.s, "root", "ca").Unchecked.File != "" {
		t.Error("the plan has a file that the recovery code does not open")
	}
}

// A restore from an earlier state would lose the key without a word.
func TestAcceptedKeyNeedsABackupThatNamesIt(t *testing.T) {
	w := withRoot()
	w.put("root", "node1", "fixed", coverage.ObstacleExtractable)
	w.s.Accepted["fixed root"] = model.Acceptance{}
	if c := Of(w.s); c.Complete() {
		t.Errorf("backups are complete before one knows the key: %+v", c)
	}
	w.settle()
	if !Of(w.s).Survives() {
		t.Errorf("no backup follows: %+v", Of(w.s))
	}
}

func TestPlanNamesTheStateFirst(t *testing.T) {
	w := withRoot()
	w.seat("root", "node1", func(s *model.Seat) { s.State = model.Down })
	w.s.Settings.Version++
	w.settle()
	files := Of(w.s).Needed()
	if len(files) != 2 || !files[0].State || files[0].Keys != 0 || files[0].Local || files[1].Keys != 1 || !files[0].Created.After(files[1].Created) {
		t.Errorf("the plan: %+v", files)
	}
}

func TestPlanNeedsPeopleAndCards(t *testing.T) {
	cards := func(lost bool) func(*state.State) {
		return func(s *state.State) {
			s.Backup.Cards = model.BackupCards{Need: 2, Lock: []byte("{}"), Known: []model.BackupCard{{Share: 1}, {Share: 2, Lost: lost}, {Share: 1}}}
		}
	}

	for name, c := range map[string]struct {
		change func(*state.State)
		good   bool
	}{
		"enough cards": {cards(false), true},
		"a lost card":  {cards(true), false},
		"no officer":   {func(s *state.State) { s.Accounts = nil }, false},
		"another policy": {func(s *state.State) {
			s.Policies["app.remove"] = model.Policy{Act: "app.remove", Needs: 2, Role: model.Auditor}
		}, true},
		"too few approvers": {func(s *state.State) {
			s.Policies["backup.restore"] = model.Policy{Act: "backup.restore", Needs: 2, Role: model.Auditor}
		}, false},
	} {
		w := withRoot()
		c.change(w.s)
		w.settle()
		if got := Of(w.s); got.Survives() != c.good || c.good == (len(got.Obstacles) > 0) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestIsLatest(t *testing.T) {
	old := withRoot()
	w := withRoot()
	w.put("root", "node1", "ca", "") // another certificate
	w.settle()
	latest := Latest(w.s, OfKey(w.s, "root", "ca"), "node1")
	m := backup.Manifest{ID: "another", Node: "node1"}
	if IsLatest(latest, m, old.s, "root", "ca") || !IsLatest(latest, m, w.s, "root", "ca") || latest.Outdated || latest.Node != "node1" {
		t.Errorf("latest: %+v", latest)
	}
}

func TestGone(t *testing.T) {
	w := withRoot()
	m := backup.Manifest{Node: "node1", Created: w.now}
	had := map[string]int{"root": 1}
	w.put("root", "node1", "next", "")
	if Gone(w.s, "node1", m, had) != nil {
		t.Error("a new key counts as a loss")
	}
	w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithoutKey("ca")
	if !slices.Equal(Gone(w.s, "node1", m, had), []string{"root"}) {
		t.Error("a new key hides a loss")
	}
}

func TestDrillsCountByKey(t *testing.T) {
	w := withRoot()
	w.put("issuing", "node1", "web", "")
	w.settle()
	w.s.Backup.Tested = map[string]model.Tested{"web issuing": {Time: w.now, Opens: Opens(w.s), Result: model.TestVerified}}
	at := func(later time.Duration) Drilled { return DrilledKeys(w.s, OfKeys(w.s), w.now, w.now.Add(later)) }
	if d := at(0); d.Verified != 1 || d.Untested != 1 || d.Overdue != nil {
		t.Errorf("after a drill of one slot: %+v", d)
	}
	if d := at(DrillInterval); d.Verified != 0 || len(d.Overdue) != 2 {
		t.Errorf("half a year later: %+v", d)
	}

	w.newRecoveryCode()
	if at(0).Verified != 0 {
		t.Error("a drill with the earlier code counts")
	}
}

func TestRefusedCode(t *testing.T) {
	w := withRoot()
	for _, refused := range []bool{true, false} {
		w.seat("root", "node1", func(seat *model.Seat) { seat.CodeRefused = refused })
		w.settle()
		if Of(w.s).Complete() == refused {
			t.Errorf("refused %t: nodes without codes %v", refused, Of(w.s).Codes)
		}
	}

	c := Catalog{{File: "right", Opens: Opens(w.s), Automatic: true}}
	for i := range uint64(keepAutomatic + 1) {
		c = NewCatalog(append(c, Record{Index: i + 1, Opens: Opens(w.s), Automatic: true, Refused: []string{"root"}}))
	}

	if spare := c.Spare(w.s); len(spare) != 1 || spare[0].File == "right" {
		t.Errorf("while the code is refused, these are deleted: %+v", spare)
	}

	c[0].Refused = nil
	if len(c.Spare(w.s)) != 2 {
		t.Error("the backup stays after the slot is repaired")
	}
}
