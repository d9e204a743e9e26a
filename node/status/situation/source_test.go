package situation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// A history changes a model of a cluster at random.
type history struct {
	*rand.Rand
	s    *state.State
	seen map[string]acts.Seen
	now  time.Time
}

func newHistory(r *rand.Rand, nodes, slots, keys int) *history {
	h := &history{Rand: r, now: time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC), seen: map[string]acts.Seen{}}
	h.s = statetest.New(nodes, slots, keys, h.now.Add(-time.Hour))
	for name := range h.s.Nodes {
		h.seen[name] = acts.Seen{Answers: true}
	}
	return h
}

func (h *history) look() *Situation { return &Situation{Now: h.now, State: h.s, Seen: h.seen} }

func pick[T any](h *history, list ...T) T { return list[h.IntN(len(list))] }

const historyNodes, historySlots, historyKeys = 4, 2, 5

// step makes one change, and returns its name.
func (h *history) step() string {
	node := statetest.Node(h.IntN(historyNodes))
	other := statetest.Node(h.IntN(historyNodes))
	label := statetest.Slot(h.IntN(historySlots))
	next := *h.s
	s := &next
	key := statetest.Key(label, h.IntN(historyKeys+2), h.now)
	fp := key.Fingerprint
	slot := s.Slots[label]
	soon := h.now.Add(coverage.CacheAge * time.Duration(1+h.IntN(3)))
	slot.Label = label
	inventory := func(change func(*model.Inventory)) { s = statetest.WithInventory(s, label, node, change) }

	seat := func(change func(*model.Seat)) {
		seat := slot.Seats[node]
		change(&seat)
		slot.Seats = statetest.Set(slot.Seats, node, seat)
		s.Slots = statetest.Set(s.Slots, label, slot)
	}

	changes := map[string]func(){
		"key": func() { s = statetest.WithKey(s, label, node, key) },
		"key everywhere": func() {
			key.Obstacle = pick(h, "", "", coverage.ObstacleExtractable, coverage.ObstaclePublic)
			for name := range slot.Seats {
				s = statetest.WithKey(s, label, name, key)
			}
		},
		"key that stays": func() {
			key = statetest.Key(label, 50, h.now)
			key.Obstacle = coverage.ObstacleExtractable
			s = statetest.WithKey(s, label, node, key)
		},
		"obstacle": func() { key.Obstacle = coverage.ObstacleExtractable; s = statetest.WithKey(s, label, node, key) },
		"doubt":    func() { key.Traits = "u1 k1"; s = statetest.WithKey(s, label, node, key) },
		"no entry": func() {
			key.Entry = reconcile.Encoded{}
			key.Stored = "00"
			s = statetest.WithKey(s, label, node, key)
		},
		"rename": func() {
			key.StoredSince = h.now
			s = statetest.WithKey(s, label, node, statetest.Named(key, pick(h, "key-0001", "a", "z"), reconcile.Version(h.IntN(3))))
		},
		"same label": func() {
			key = statetest.Named(statetest.Key(label, 100+h.IntN(3), h.now), pick(h, "a", "z"), 0)
			key.Class = pick(h, model.SecretKey, model.SecretKey, model.PrivateKey) // only key pairs may share it
			s = statetest.WithKey(s, label, node, key)
		},
		"key lost": func() { inventory(func(i *model.Inventory) { *i = i.WithoutKey(fp) }) },
		"key deleted": func() {
			inventory(func(i *model.Inventory) {
				*i = i.WithoutKey(fp)
				i.Gone = statetest.Set(i.Gone, fp, model.Gone{Key: key, At: h.now, Due: pick(h, time.Time{}, soon)})
			})
		},
		"certificates deleted": func() {
			key.Certs = ""
			key.Certificates = 0
			s = statetest.WithKey(s, label, node, statetest.Named(key, key.Label, 0))
			inventory(func(i *model.Inventory) { i.CertificatesDeleted = statetest.Set(i.CertificatesDeleted, fp, soon) })
		},
		"release": func() {
			inventory(func(i *model.Inventory) {
				i.Released = statetest.Set(i.Released, fp, h.now)
				i.Gone = nil
			})
		},
		"listed": func() { inventory(func(i *model.Inventory) { i.Reported = pick(h, h.now, h.now, time.Time{}) }) },
		"activation": func() {
			seat(func(seat *model.Seat) {
				seat.State = pick(h, model.Active, model.Active, model.Down)
				seat.Since = h.now
				seat.Receiver = "statement"
			})
		},
		"token": func() {
			seat(func(seat *model.Seat) {
				seat.Waits = h.IntN(4) == 0
				seat.Level = h.IntN(3)
				seat.Serial = pick(h, node, other)
			})
		},
		"same token": func() { seat(func(seat *model.Seat) { seat.Receiver = "e30.eyJ0cmFuc3BvcnQiOiJ4In0.eA" }) }, // {"transport":"x"}
		"no token": func() {
			slot.Seats = statetest.Without(slot.Seats, node)
			s.Slots, s.Keys = statetest.Set(s.Slots, label, slot), statetest.Set(s.Keys, label, statetest.Without(s.Keys[label], node))
		},
		"policy": func() {
			slot.Sync = model.SyncPolicy{Mode: pick(h, model.Automatic, model.OnApproval, model.ByHand, model.ByDevice),
				Nodes: pick(h, nil, nil, []string{statetest.Node(0), statetest.Node(1)}), Most: h.IntN(2), Deletions: h.IntN(2)}
			s.Slots = statetest.Set(s.Slots, label, slot)
		},
		"no slot": func() {
			if h.IntN(4) == 0 {
				s.Slots, s.Keys = statetest.Without(s.Slots, label), statetest.Without(s.Keys, label)
			}
		},
		"trust": func() { s.Trust = statetest.Set(s.Trust, node, pick(h, nil, s.Trust[other])) },
		"member": func() {
			s.Nodes = statetest.Set(s.Nodes, node, model.Node{Name: node, Joined: h.now, Protocol: pick(h, 7, model.Protocol, model.Protocol)})
			if h.IntN(4) == 0 {
				s.Nodes = statetest.Without(s.Nodes, node)
			}
		},
		"package": func() {
			p := model.Package{
				ID:        node,
				Slot:      label,
				Source:    other,
				Receivers: slices.Sorted(maps.Keys(s.Nodes)),
				Keys:      []string{fp},
				Auto:      true,
				Created:   h.now,
				Expires:   soon,
			}
			s.Packages = statetest.Set(s.Packages, p.ID, p)
		},
		"acceptance or seal": func() {
			if len(s.Seals) < len(s.Accepted) {
				s.Seals = statetest.Set(s.Seals, fp+" "+label, model.SealOrder{Slot: label, Key: fp, Cause: model.SealForSlot, Begun: true})
			} else {
				s.Accepted = statetest.Set(s.Accepted, fp+" "+label, model.Acceptance{Slot: label, Key: fp})
			}
		},
		"destruction": func() {
			d := model.Destruction{Slot: label, Key: key, Time: h.now}
			s.Destroyed = statetest.Set(s.Destroyed, d.Name(), d)
		},
		"backup": func() {
			held := s.Keys[label][node].List().Map()
			s = statetest.WithBackup(s, label, node, model.StoredBackup{File: node, Local: h.IntN(2) == 0, Index: h.Uint64(), Opens: catalog.Opens(s),
				Keys: catalog.KeysOf(slices.Collect(maps.Keys(held)), held)})
		},
		"recovery code": func() {
			s.Backup.Code.Public = pick(h, []byte{1}, []byte{1}, []byte{2}, nil)
			s.Backup.Code.Set = h.now
		},
		"answer": func() {
			h.seen = statetest.Set(h.seen, node, acts.Seen{Answers: h.IntN(3) > 0, Last: h.now})
			s = h.s
		},
		"time": func() {
			h.now = h.now.Add(coverage.CacheAge * pick[time.Duration](h, 1, 1, 100, -1))
			s = h.s
		},
	}

	name := pick(h, append(slices.Sorted(maps.Keys(changes)), "time", "time", "answer", "key everywhere", "key lost", "activation", "same label")...)
	changes[name]()
	h.s = s
	return name
}

// shown is all that readers can find out about some keys.
func shown(t *testing.T, list []coverage.KeyCoverage) (lines []string) {
	for _, k := range list {
		text, err := json.Marshal(k)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, fmt.Sprintln(string(text), k.WhyStays(), k.Unhindered(), k.Complete(), k.Lacks(), k.Stuck(), k.Incomplete(), k.Has(coverage.Unknown)))
	}
	return lines
}

func outageCounts(v *Situation) map[string]int {
	counts := map[string]int{}
	for label, o := range v.Outages() {
		counts[label] = len(o.Keys)
	}
	return counts
}

// plainBackups judges each key separately.
func plainBackups(s *state.State) catalog.Coverage {
	var keys []catalog.Key
	for slot, held := range s.Keys {
		for fp := range coverage.KeyNames(held) {
			if _, destroyed := s.Destruction(slot, fp); !destroyed {
				keys = append(keys, catalog.OfKey(s, slot, fp))
			}
		}
	}

	slices.SortFunc(keys, func(a, b catalog.Key) int {
		return cmp.Or(cmp.Compare(a.Label, b.Label), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})

	for _, v := range s.VanishedKeys() {
		keys = append(keys, catalog.OfKey(s, v.Slot, v.Key.Fingerprint))
	}

	slices.SortStableFunc(keys, func(a, b catalog.Key) int { return cmp.Compare(a.Slot, b.Slot) })
	c := catalog.Of(s)
	c.Keys = keys
	return c
}

// checkIdle fails if a census that is kept gives other ways than a new one, or calls a node idle that has something to send. It
// counts the idle nodes of slots in which keys are in transit.
func checkIdle(t *testing.T, h *history, censuses map[string]*coverage.Census) (count int) {
	for label, slot := range h.s.Slots {
		censuses[label] = cmp.Or(censuses[label], coverage.NewCensus())
		ways := coverage.Ways(h.s, label, slot.Sync, h.now)
		if kept := censuses[label].Ways(h.s, label, slot.Sync, h.now); !reflect.DeepEqual(kept, ways) {
			t.Fatalf("the ways are\n%+v, want\n%+v", kept, ways)
		}

		for node := range slot.Seats {
			idle, _ := censuses[label].Idle(h.s, label, node, h.now)
			if want, _ := coverage.NewCensus().Idle(h.s, label, node, h.now); idle != want {
				t.Fatalf("%s is idle: %v, want %v", node, idle, want)
			}
			if !idle {
				continue
			}

			for _, w := range ways {
				if w.State == coverage.WayDue && slices.Contains(w.Senders, node) {
					t.Fatalf("%s is idle, but can send %+v", node, w)
				}
				if w.State == coverage.WayGoing {
					count++
				}
			}
		}
	}

	return count
}

// After any changes, a Source gives what a full comparison gives, and leaves its earlier results as they were. KEYFERRY_HISTORIES says
// how many histories are tried.
func TestSourceIsCurrent(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("KEYFERRY_HISTORIES"), "15"))
	if err != nil {
		t.Fatal(err)
	}

	first := testenv.Seed(t)
	presences := map[coverage.Presence]int{}
	statuses := map[catalog.Status]int{}

	waited := 0
	idle := 0
	for round := range rounds {
		censuses := map[string]*coverage.Census{}
		h := newHistory(rand.New(rand.NewPCG(first, uint64(round))), historyNodes, historySlots, historyKeys)
		source := new(Source)
		var steps []string

		before := source.Complete(h.look)
		was := shown(t, before.Coverage)
		for range 40 {
			for range pick(h, 1, 1, 1, 3) {
				steps = append(steps, h.step())
			}

			v := source.Complete(h.look)
			plain := coverage.Of(h.s, func(name string) acts.Seen { return h.seen[name] }, h.now)
			is := shown(t, v.Coverage)
			backups := v.BackedUp()
			single := *v
			single.Coverage = plain // whose keys form no groups
			idle += checkIdle(t, h, censuses)
			if len(backups.Keys) == 0 {
				backups.Keys = nil
			}

			for what, pair := range map[string][2]any{
				"coverage": {is, shown(t, plain)}, "summary": {v.Summary, coverage.Summarize(plain)}, "earlier coverage": {shown(t, before.Coverage), was},
				"backups": {backups, plainBackups(h.s)}, "waiting": {v.Waiting, new(keysync.WaitingCache).Of(h.s, h.now)},
				"copies": {v.Copies(), single.Copies()}, "nodes that lack keys": {v.lackingKeys(), single.lackingKeys()},
				"alert": {v.missingKeyProblems(), single.missingKeyProblems()}, "outages": {outageCounts(v), outageCounts(&single)},
			} {
				if !reflect.DeepEqual(pair[0], pair[1]) {
					t.Fatalf("history %d, after %q: the %s is\n%+v, want\n%+v", round, steps, what, pair[0], pair[1])
				}
			}

			sameNodes := slices.EqualFunc(before.Coverage, plain, func(a, b coverage.KeyCoverage) bool { return a.Key == b.Key && maps.Equal(a.Nodes, b.Nodes) })
			if v.Turn == before.Turn && !sameNodes {
				t.Fatalf("history %d, after %q: the coverage has changed, and its turn has not", round, steps)
			}

			for _, k := range plain {
				for _, p := range k.Nodes {
					presences[p]++
				}
			}

			for _, k := range backups.Keys {
				statuses[k.Status]++
			}

			before = v
			was = is
			waited += len(v.Waiting)
		}
	}

	t.Log(presences, statuses, waited, idle)
	if len(presences) < 9 || len(statuses) < 5 || waited == 0 || idle == 0 {
		t.Error("the histories have too little variety to show anything")
	}
}

// Once other nodes must follow the deletion of a certificate, their keys are no longer present, however new the last comparison is.
func TestPresenceEndsOnTime(t *testing.T) {
	h := newHistory(nil, 2, 1, 1)
	source := new(Source)
	slot := statetest.Slot(0)
	key := statetest.Key(slot, 0, h.now)
	entry := key.Entry.Decode()
	entry.Objects[0].Removed = 5
	key.Certs = ""
	key.Certificates = 0
	key.Stored = "00"
	key.Entry = entry.Encode()
	h.s = statetest.WithInventory(statetest.WithKey(h.s, slot, "node1", key), slot, "node1", func(i *model.Inventory) {
		i.CertificatesDeleted = map[string]time.Time{key.Fingerprint: h.now.Add(time.Second)}
	})

	for _, want := range []coverage.Presence{coverage.Present, coverage.Incomplete} {
		if got := source.Complete(h.look).Coverage[0].Nodes["node2"]; got != want {
			t.Errorf("at %v the key is %s, want %s", h.now, got, want)
		}
		h.now = h.now.Add(time.Second)
	}
}

// Readers share one result, keys share their maps, and a change leaves the other slots alone.
func TestSourceShares(t *testing.T) {
	h := newHistory(nil, 3, 2, 10)
	source := new(Source)
	h.seen["node3"] = acts.Seen{Last: h.now}
	var readers sync.WaitGroup
	seen := make([]*Situation, 4)
	for i := range seen {
		readers.Go(func() { seen[i] = source.Complete(h.look); seen[i].BackedUp() })
	}

	readers.Wait()
	for _, v := range seen {
		if &v.Coverage[0] != &seen[0].Coverage[0] || &v.BackedUp().Keys[0] != &seen[0].BackedUp().Keys[0] {
			t.Error("a reader has a result of its own")
		}
	}

	before := seen[0].Coverage
	if !cow.Same(before[0].Nodes, before[9].Nodes) || !cow.Same(before[0].Reasons, before[9].Reasons) {
		t.Error("keys with the same holders have maps of their own")
	}

	h.s = statetest.WithKey(h.s, statetest.Slot(1), "node1", statetest.Key(statetest.Slot(1), 10, h.now))
	if after := source.Complete(h.look).Coverage; len(after) != 21 || !cow.Same(after[0].Nodes, before[0].Nodes) {
		t.Errorf("%d keys, or the first slot was compared again", len(after))
	}
}
