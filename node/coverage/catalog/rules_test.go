package catalog

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestCalendar(t *testing.T) {
	w := newWorld()
	w.now = time.Date(2026, 9, 9, 23, 0, 0, 0, time.UTC)
	n := w.nodes["node2"]
	for range 24 * 100 {
		w.now = w.now.Add(59 * time.Minute) // and one for the backup
		w.store(n, n.places[0], false)
	}

	months := map[string]int{}
	for _, r := range n.catalog {
		months[r.Created.Format("2006-01")]++
	}

	// The newest 14 are of one day; 13 more days; and the newest of each earlier month.
	if want := map[string]int{"2026-12": 27, "2026-11": 1, "2026-10": 1, "2026-09": 1}; !maps.Equal(months, want) {
		t.Errorf("kept are %v", months)
	}
}

// TestDisplacesOnlyItsKind: neither a burst of changes nor backups that nothing opens push out those of the schedule.
func TestDisplacesOnlyItsKind(t *testing.T) {
	w := newWorld()
	n := w.nodes["node2"]
	for range keepNewest {
		w.store(n, n.places[0], false)
	}

	for i := range 50 {
		w.put("root", n.name, fmt.Sprint(i), "")
		w.react()
	}

	w.s.Cluster.Owner = []byte("new")
	for range 50 {
		w.store(n, n.places[0], false)
	}

	regular := n.catalog.Where(func(r Record) bool { return !r.Automatic && r.Opens != "" })
	if len(regular) != keepNewest || len(n.catalog) != keepNewest+keepAutomatic+keepUnopenable {
		t.Errorf("%d backups are kept, %d of them of the schedule", len(n.catalog), len(regular))
	}
}

// A key that was due when the HSM refused keys is promised no backup, but a later one is.
func TestRefusedKey(t *testing.T) {
	w := newWorld()
	w.put("root", "node1", "ca", "")
	w.report()
	due := w.s.BackupDueSince("root", "node1", "ca")
	for refused, want := range map[time.Time]Cause{due: Refused, due.Add(-time.Second): Pending} {
		w.s.Backup.Runs = map[string][]model.BackupRun{"node1": {{Refused: refused}}}
		if k := OfKey(w.s, "root", "ca"); k.Cause != want {
			t.Errorf("refused until %v: %+v", refused, k)
		}
	}
}

func TestCauses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		status Status
		cause  Cause
	}{
		"new":       {func(*world) {}, Missing, Pending},
		"backed up": {(*world).react, Good, ""},
		"server down": {func(w *world) {
			w.nodes["node1"].places[1].broken = true
			w.react()
		}, Local, ""},
		"renewed": {func(w *world) {
			w.react()
			w.put("root", "node1", "ca", "")
		}, Outdated, Pending},
		"closed": {func(w *world) {
			w.seat("root", "node1", func(s *model.Seat) { s.State = model.Down })
			w.react()
		}, Missing, Closed},
		"new recovery code": {func(w *world) {
			w.react()
			w.newRecoveryCode()
		}, Missing, Pending},
		"new owner": {func(w *world) {
			w.s.Cluster.Owner = []byte("new")
			w.store(w.nodes["node1"], w.nodes["node1"].places[1], false)
		}, Missing, NoCode},
		"sealed": {func(w *world) {
			w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithoutKey("ca")
			w.put("root", "node1", "ca", "not-extractable")
			w.react()
		}, Missing, Stays},
		"no unwrapping": {func(w *world) {
			w.seat("root", "node1", func(s *model.Seat) {
				s.Sends = hsm.SchemeRSA
				s.Opens = coverage.TellSchemes(nil)
			})
		}, Missing, NoTrial},
		"its kind has failed the self-test": {func(w *world) {
			h := w.s.Keys["root"]["node1"].List().Get("ca")
			h.Type = "EC P-384"
			w.s.Keys["root"]["node1"] = w.s.Keys["root"]["node1"].WithKey("ca", h)
			w.seat("root", "node1", func(s *model.Seat) { s.NotBackedUp = "EC" })
		}, Missing, Refused},
		"another kind has failed": {func(w *world) {
			w.seat("root", "node1", func(s *model.Seat) { s.NotBackedUp = "Ed25519" })
		}, Missing, Pending},
		"no relay": {func(w *world) {
			w.seat("root", "node1", func(s *model.Seat) {
				s.Sends = hsm.SchemeRSA
				s.Relay = coverage.RelayRefused
			})
		}, Missing, NoRelay},
		"a relay in software": {func(w *world) {
			w.seat("root", "node1", func(s *model.Seat) {
				s.Sends = hsm.SchemeRSA
				s.Relay = coverage.RelaySoftware
			})
		}, Missing, Pending},
	} {
		w := newWorld()
		w.put("root", "node1", "ca", "")
		c.change(w)
		w.report()
		if k := OfKey(w.s, "root", "ca"); k.Status != c.status || k.Cause != c.cause || Of(w.s).Complete() != k.Restorable() {
			t.Errorf("%s: %+v, complete: %t", name, k, Of(w.s).Complete())
		}
	}
}

func TestDeduce(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*world, *backup.Manifest)
		status  Status // of the key "first"
		partial bool
	}{
		"unchanged":       {func(*world, *backup.Manifest) {}, Good, false},
		"a later key":     {func(w *world, _ *backup.Manifest) { w.put("root", "node1", "later", "") }, Good, false},
		"renewed since":   {func(w *world, _ *backup.Manifest) { w.put("root", "node1", "first", "") }, Outdated, false},
		"a key was lost":  {func(w *world, _ *backup.Manifest) { w.remove(slotKey{"root", "second"}, false) }, Good, true},
		"a key left out":  {func(_ *world, m *backup.Manifest) { m.LeftOut = []backup.LeftOut{{Slot: "root", Keys: 1}} }, Missing, true},
		"too few keys":    {func(_ *world, m *backup.Manifest) { m.Parts[0].Keys = 1 }, Missing, true},
		"another history": {func(_ *world, m *backup.Manifest) { m.Audit.Hash = "other" }, Missing, true},
		"no confirmation": {func(_ *world, m *backup.Manifest) { m.Vouch = nil }, Missing, false},
	} {
		w := newWorld()
		w.put("root", "node1", "first", "")
		w.put("root", "node1", "second", "")
		w.s.Audit = []model.Entry{{Seq: 7, Hash: "seven", Time: w.now}}
		m := backup.Manifest{Node: "node1", Created: w.now.AddDate(1, 0, 0), Audit: backup.Audit{Seq: 7, Hash: "seven"}, Domain: w.s.Backup.Code.Digest(),
			Lock: append([]byte("\n  "), w.s.Backup.Code.Lock...), Vouch: []byte{1}, Parts: []backup.Part{{Slot: "root", Keys: 2}}}
		c.change(w, &m)
		r := Deduce(m, w.s)
		n := w.nodes["node1"]
		r.Target = "nas"
		n.catalog = Catalog{r}
		n.places[1].files[r.File] = content{}
		w.report()
		if k := OfKey(w.s, "root", "first"); k.Status != c.status || r.Partial != c.partial || OfKey(w.s, "root", "later").Status != Missing {
			t.Errorf("%s: %+v, partial: %t", name, k, r.Partial)
		}
	}
}

// TestFailedDrill: a drill of other keys does not make up for a failed one, and the backup before it is kept.
func TestFailedDrill(t *testing.T) {
	w := newWorld()
	n := w.nodes["node2"]
	w.put("root", n.name, "ca", "")
	w.put("issuing", n.name, "tls", "")
	w.store(n, n.places[0], true)
	w.store(n, n.places[0], true)
	r := n.catalog[0]
	before := n.catalog[1]
	drills := []model.Drill{{Backup: r.ID, Proved: 1, Failed: 1}, {Backup: r.ID, Proved: 1}, {Backup: r.ID, Proved: 2}}
	if !r.FailedAfter(drills[:2]) || r.FailedAfter(drills) || before.FailedAfter(drills[:1]) {
		t.Errorf("after a part: %t; after all keys: %t", r.FailedAfter(drills[:2]), r.FailedAfter(drills))
	}

	n.catalog[0].Failed = true
	w.seat("root", n.name, func(s *model.Seat) { s.State = model.Down })
	w.newRecoveryCode()
	for range 2 * keepAutomatic {
		w.store(n, n.places[0], true)
	}

	if _, kept := n.places[0].files[before.File]; !kept {
		t.Error("the last backup of the key that has failed no drill was deleted")
	}
}

// TestKeyThatFailed: new backups neither count nor displace the earlier ones, one of which a drill may still verify.
func TestKeyThatFailed(t *testing.T) {
	w := newWorld()
	key := slotKey{"root", "ca"}
	cache := new(Cache)
	n := w.nodes["node2"]
	w.put(key.slot, n.name, key.fp, "")
	for range keepAutomatic {
		w.store(n, n.places[0], true)
	}

	w.report()
	before := *w.s
	failed := n.catalog[0]
	first := n.catalog[keepAutomatic-1]
	w.drilled(key, model.TestFailed, model.DrilledBackups{Failed: failed.Index})
	if !cache.OfKeys(&before)[0].Restorable() || cache.OfKeys(w.s)[0].Restorable() {
		t.Error("the cache does not notice the drill")
	}

	for range 2 * keepAutomatic {
		w.store(n, n.places[0], true)
	}

	w.report()
	if k := OfKey(w.s, key.slot, key.fp); k.Cause != FailedDrill || k.Backup.File != "" || len(Sealable(w.s, key.slot, []string{key.fp})) > 0 {
		t.Errorf("after later backups: %+v", k)
	}
	if k, readable := SourceOf(w.s, key.slot, key.fp, n.name); !readable || !k.DrillFailed {
		t.Errorf("a restore cannot be tried, or has no warning: %+v", k)
	}

	w.drilled(key, model.TestVerified, model.DrilledBackups{Failed: failed.Index, Verified: first.Index})
	w.store(n, n.places[0], true)
	w.report()
	if k := OfKey(w.s, key.slot, key.fp); !k.Restorable() || k.Backup.File != first.File {
		t.Errorf("after a drill of the first backup: %+v", k)
	}
}

// TestBackupOfAbandonedHistory: after a restore from an earlier backup, a later one of the lost cluster is not the newest.
func TestBackupOfAbandonedHistory(t *testing.T) {
	w := newWorld()
	n := w.nodes["node2"]
	w.s.Cluster.Generation = "restored"
	r := Deduce(backup.Manifest{Index: 5000, Domain: w.s.Backup.Code.Digest(), Lock: w.s.Backup.Code.Lock, Vouch: []byte{1}}, w.s)
	r.Target = "local"
	n.catalog = Catalog{r}
	n.places[0].files[r.File] = content{}
	w.react()
	if n.catalog.Lacks(w.s, n.name) != "" {
		t.Errorf("the newest is %+v", n.catalog.Newest(w.s))
	}
}

func TestPace(t *testing.T) {
	start := time.Now()
	// play returns the seconds at which backups begin. lacks is given the second, and the one at which the last backup began.
	play := func(seconds int, lacks func(now, last int) string) (began []int) {
		p := new(Pace)
		last := -1
		for now := range seconds {
			at := start.Add(time.Duration(now) * time.Second)
			if due := p.Next(lacks(now, last), at, time.Hour); !due.IsZero() && !due.After(at) {
				p.Began(at)
				began = append(began, now)
				last = now
			}
		}
		return began
	}

	changesUntil := func(end int) func(now, last int) string {
		return func(now, last int) string {
			if last >= min(now, end) {
				return ""
			}
			return fmt.Sprint(min(now, end))
		}
	}

	if got := play(600, changesUntil(20)); fmt.Sprint(got) != "[25]" {
		t.Errorf("a burst is backed up at %v", got)
	}
	if got := play(3600, changesUntil(3600)); len(got) > maxPerHour+8 || got[0] != 60 || got[len(got)-1] < 3300 {
		t.Errorf("changes that do not end are backed up at %v", got)
	}
	if got := play(11_000, func(int, int) string { return "the same" }); fmt.Sprint(got) != "[5 65 185 425 905 1865 3785 7385 10985]" {
		t.Errorf("a backup that fails is tried at %v", got)
	}
}

// TestSize: 5,000 keys in 100 backups add little to the replicated state, also if each backup is the last one of some keys.
func TestSize(t *testing.T) {
	w := newWorld()
	for i := range 5000 {
		fp := fmt.Sprintf("%064x", i)
		for node := range w.nodes {
			w.s.Keys["root"][node] = w.s.Keys["root"][node].WithKey(fp, model.Held{
				Fingerprint: fp,
				Class:       model.PrivateKey,
				Type:        "EC P-256",
				ID:          fp[44:],
				Label:       fp[54:],
				Stored:      fp[32:],
				Since:       w.now,
			})
		}
	}

	size := func() int {
		var b bytes.Buffer
		if err := w.s.WriteBackup(&b); err != nil {
			t.Fatal(err)
		}
		return b.Len()
	}

	before := size()
	for _, n := range w.nodes {
		for _, p := range n.places {
			for i := range 100 {
				var fps []string
				for k := range 50 {
					fps = append(fps, fmt.Sprintf("%064x", i*50+k))
				}
				r := Record{Target: p.name, File: fmt.Sprintf("keyferry-pki-%s-20261218T%06dZ.tar", n.name, i), ID: fps[0][32:], Opens: Opens(w.s), Local: p.local,
					Keys: map[string]Keys{"root": KeysOf(fps, w.s.Keys["root"][n.name].List().Map())}}
				n.catalog = append(n.catalog, r)
				p.files[r.File] = content{}
			}
		}
	}

	w.report()
	after := size()
	t.Logf("%d bytes without coverage, %d with it", before, after)
	if len(Of(w.s).With(Good)) != 5000 || after > before*3/2 {
		t.Errorf("%d keys are backed up, and the state has grown from %d to %d bytes", len(Of(w.s).With(Good)), before, after)
	}
}

// The last backup of a key that needs no wrapping key stays, and so does the last under each.
func TestWrappingKeysDisplaceOnlyTheirOwn(t *testing.T) {
	s := newWorld().s
	var c Catalog
	for _, under := range []string{"new", "old", "old", "", ""} {
		c = append(c, Record{Opens: Opens(s), Keys: map[string]Keys{"ca": KeysOf([]string{"root"}, nil)}, Under: map[string]string{"ca": under}})
	}
	if got := c.needed(s); !slices.Equal(got, []bool{true, true, false, true, false}) {
		t.Errorf("needed: %v", got)
	}
}
