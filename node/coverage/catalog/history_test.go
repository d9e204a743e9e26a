package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestHistories plays random histories. After each step, whatever the verdict promises must be in the files, and retention must have
// kept the last backup of each key. At the end, when all works again, the backups must be good.
//
//make:soak-models
func TestHistories(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("KEYFERRY_HISTORIES"), "40"))
	if err != nil {
		t.Fatal(err)
	}

	first := testenv.Seed(t)
	complete := 0
	for round := range rounds {
		h := history{world: newWorld(), rand: rand.New(rand.NewPCG(first, uint64(round))), kept: map[kept]bool{}, spoiled: map[slotKey]uint64{}}
		for range 80 {
			h.step()
			if h.rand.IntN(3) == 0 {
				h.synchronize()
				h.react()
			}
			h.report()
			c := Of(h.s)
			if err := cmp.Or(h.promises(c), h.retention()); err != nil {
				t.Fatalf("history %d: %v\n%s", round, err, strings.Join(h.log, "\n"))
			}
			if c.Complete() {
				complete++
			}
		}

		h.heal()
		if c := Of(h.s); !c.Survives() || h.promises(c) != nil {
			t.Fatalf("history %d: at the end, the coverage is %+v\n%s", round, c, strings.Join(h.log, "\n"))
		}
	}

	t.Logf("%d of %d states were called complete", complete, rounds*80)
	if complete < rounds {
		t.Error("too few states were called complete to show anything")
	}
}

type history struct {
	*world
	rand *rand.Rand
	log  []string
	kept map[kept]bool

	spoiled map[slotKey]uint64 // no backup before this log index restores the key
}

// kept is a key that a place had a backup of.
type kept struct {
	*place
	slotKey
	secrets int // that open it; 0: any
}

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

func (h *history) step() {
	n := h.nodes[pick(h.rand, []string{"node1", "node2"})]
	slot := pick(h.rand, slotNames)
	p := pick(h.rand, n.places)
	fp := ""
	if fps := slices.Sorted(h.s.Keys[slot][n.name].List().Fingerprints()); len(fps) > 0 {
		fp = pick(h.rand, fps)
	}

	open := h.open(slot, n.name)
	fresh := fmt.Sprint("key", h.s.Index)
	steps := []struct {
		name     string
		weight   int
		possible bool
		do       func()
	}{
		{"new key", 6, open, func() { h.put(slot, n.name, fresh, "") }},
		{"accepted key that cannot leave", 1, open, func() {
			h.put(slot, n.name, fresh, coverage.ObstacleExtractable)
			h.s.Accepted[fresh+" "+slot] = model.Acceptance{}
		}},
		{"new certificate", 3, open && fp != "", func() { h.put(slot, n.name, fp, "") }},
		{"destroyed", 1, fp != "", func() { h.remove(slotKey{slot, fp}, true) }},
		{"deleted by a program", 1, fp != "", func() { h.remove(slotKey{slot, fp}, false) }},
		{"closed", 3, true, func() { h.seat(slot, n.name, func(s *model.Seat) { s.State = model.Down }) }},
		{"opened", 4, true, func() { h.seat(slot, n.name, func(s *model.Seat) { s.State = model.Active }) }},
		{"new code", 2, open, func() {
			h.codes[n.name]++
			h.seat(slot, n.name, func(s *model.Seat) { s.CodeSince = h.now })
		}},
		{"policy", 2, true, func() { h.guards++; h.s.Policies["key.destroy"] = model.Policy{Version: h.s.Index} }},
		{"level", 1, true, func() { h.guards++; h.seat(slot, n.name, func(s *model.Seat) { s.Level++ }) }},
		{"new owner", 1, true, func() { h.guards++; h.s.Cluster.Owner = []byte(fresh) }},
		{"recovery code again", 4, true, h.confirmOwner},
		{"new recovery code", 1, true, h.newRecoveryCode},
		{"new cards", 1, true, func() {
			h.secrets++
			h.s.Backup.Cards = model.BackupCards{Need: 2, Lock: []byte(strconv.Quote(fresh)), Known: []model.BackupCard{{Share: 1}, {Share: 2}}}
		}},
		{"clock jumps", 2, true, func() { n.skew = time.Duration(h.rand.IntN(3)-1) * 400 * 24 * time.Hour }},
		{"a month of nightly backups", 1, true, func() {
			for range 30 {
				h.now = h.now.Add(24 * time.Hour)
				h.store(n, p, false)
			}
		}},
		{"destination fails", 1, !n.offline, func() { p.broken = true }},
		{"destination works", 3, true, func() { p.broken = false }},
		{"file deleted", 2, !n.offline && len(p.files) > 0, func() {
			delete(p.files, pick(h.rand, slices.Sorted(maps.Keys(p.files))))
			maps.DeleteFunc(h.kept, func(k kept, _ bool) bool { return k.place == p })
		}},
		{"drill fails", 1, fp != "", func() { h.failDrill(slotKey{slot, fp}) }},
		{"HSMs repaired, and downloads drilled", 3, true, h.passDrills},
		{"offline", 1, true, func() { n.offline = true }},
		{"online", 3, true, func() { n.offline = false }},
	}

	var choices []int
	for i, s := range steps {
		if s.possible {
			choices = append(choices, slices.Repeat([]int{i}, s.weight)...)
		}
	}

	s := steps[pick(h.rand, choices)]
	h.tick()
	h.log = append(h.log, fmt.Sprintf("%d: %s (%s, %s, %s, %s)", h.s.Index, s.name, n.name, slot, p.name, fp))
	s.do()
}

func (h *history) failDrill(k slotKey) {
	h.spoiled[k] = math.MaxUint64
	h.drilled(k, model.TestFailed, model.DrilledBackups{Failed: h.s.Index})
}

func (h *history) passDrills() {
	h.tick()
	for k, until := range h.spoiled {
		if until == math.MaxUint64 {
			h.spoiled[k] = h.s.Index
			h.drilled(k, model.TestVerified, model.DrilledBackups{Failed: h.s.Index - 1, Verified: h.s.Index})
		}
	}
}

func (h *history) heal() {
	h.passDrills()
	h.confirmOwner()
	for name, n := range h.nodes {
		n.offline = false
		for _, p := range n.places {
			p.broken = false
		}
		for _, slot := range slotNames {
			h.seat(slot, name, func(s *model.Seat) { s.State = model.Active })
		}
	}

	h.synchronize()
	h.react()
	h.report()
}

// promises compares a verdict with the files.
func (h *history) promises(c Coverage) error {
	latest := h.latest()
	if len(c.Keys) != len(latest) {
		return fmt.Errorf("%d keys are judged, and there are %d", len(c.Keys), len(latest))
	}

	for _, k := range c.Keys {
		if !k.Restorable() {
			continue
		}
		places := h.nodes[k.Backup.Node].places
		p := places[slices.IndexFunc(places, func(p *place) bool { return p.name == k.Backup.Target })]
		key := slotKey{k.Slot, k.Fingerprint}
		if f := p.files[k.Backup.File]; p.broken || !f.opens || f.secrets != h.secrets || f.index < h.spoiled[key] ||
			f.keys[key] != latest[key].Stored || p.local != (k.Status == Local) {
			return fmt.Errorf("the verdict is %+v, and the file has %+v", k, f)
		}
	}

	if !c.Complete() {
		return nil
	}
	if !h.restores(c.Survives(), func(_ string, f content) bool { return f.guards == h.guards }) {
		return fmt.Errorf("no file has the current guards: %+v", c)
	}

	for name := range h.nodes {
		if !h.restores(false, func(node string, f content) bool { return node == name && f.codes == h.codes[name] }) {
			return fmt.Errorf("no file has the current codes of %s: %+v", name, c)
		}
	}
	return nil
}

// retention checks that each place still has a backup of each key that it had one of.
func (h *history) retention() error {
	has := map[kept]bool{}
	for _, n := range h.nodes {
		for _, p := range n.places {
			for _, f := range p.files {
				for key := range f.keys {
					if f.opens {
						has[kept{p, key, 0}], has[kept{p, key, f.secrets}] = true, true
					}
				}
			}
		}
	}

	for k := range h.kept {
		d, destroyed := h.s.Destruction(k.slot, k.fp)
		if !has[k] && !(destroyed && d.DeletedOn == "") && (k.secrets == 0 || k.secrets == h.secrets) {
			return fmt.Errorf("the last backup of %v in %s was deleted", k.slotKey, k.name)
		}
	}

	h.kept = has
	return nil
}
