package keysync

import (
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
)

// simulate runs f in a world, and closes it. What it does at random follows from a seed, which a failure shows.
func simulate(t *testing.T, size simSize, f func(w *simWorld, r *rand.Rand)) {
	dir, err := os.MkdirTemp("/dev/shm", "keyferry-sim-") // in memory: there is no power that could fail
	if err != nil {
		dir = t.TempDir()
	}
	defer os.RemoveAll(dir)
	synctest.Test(t, func(t *testing.T) {
		w := newSimWorld(t, dir, size)
		defer w.close()
		f(w, rand.New(rand.NewPCG(testenv.Seed(t), 0)))
	})
}

// complete tells whether each node has each key.
func (w *simWorld) complete() bool {
	s := w.voters[0].State()
	for i := range w.size.slots {
		for _, n := range w.nodes {
			if s.Keys[simSlot(i)][n.name].List().Len() != w.made[simSlot(i)] {
				return false
			}
		}
	}
	return true
}

// travelling counts the packages that some node has not answered.
func (w *simWorld) travelling() (n int) {
	for _, p := range w.voters[0].State().Packages {
		for _, node := range p.Receivers {
			if len(p.Receipts[node].Node)+len(p.Refusals[node].Node) == 0 {
				n++
			}
		}
	}
	return n
}

// check verifies the final state, whatever happened: each key is on each token, was put there once, and all voters
// have one state. It returns how often keys were sent, counted for each receiver.
func (w *simWorld) check() (sent int) {
	w.t.Helper()
	for _, n := range w.nodes {
		n.token.mu.Lock()
		for slot, made := range w.made {
			if len(n.token.held[slot]) != made {
				w.t.Errorf("%s has %d of %d keys in %s", n.name, len(n.token.held[slot]), made, slot)
			}
		}
		for key, times := range n.token.put {
			if times != 1 {
				w.t.Errorf("%s got the key %s %d times", n.name, key, times)
			}
		}
		n.token.mu.Unlock()
	}
	for _, p := range w.leader().State().Packages {
		sent += len(p.Keys) * len(p.Receivers)
	}
	for _, n := range w.nodes {
		n.stop()
	}
	w.wait("all voters are at one index", time.Minute, func() bool {
		for _, c := range w.voters {
			if c.State().Index != w.voters[0].State().Index {
				return false
			}
		}
		return true
	})
	for i, c := range w.voters {
		if c.State().Hash() != w.voters[0].State().Hash() {
			w.t.Errorf("voter %d has another state than the first", i+1)
		}
	}
	return sent
}

// TestKeysReachAll: keys that are made on several nodes at once are sent once to each other node.
func TestKeysReachAll(t *testing.T) {
	simulate(t, simSize{nodes: 12, voters: 3, slots: 2}, func(w *simWorld, r *rand.Rand) {
		for range 6 {
			w.generate(r.IntN(12), r.IntN(2), 1+r.IntN(40))
			time.Sleep(time.Duration(r.IntN(1000)) * time.Millisecond)
		}
		w.wait("each node has each key", 2*time.Minute, w.complete)
		w.wait("all packages are answered", time.Minute, func() bool { return w.travelling() == 0 })
		want := 0
		for _, made := range w.made {
			want += made * (w.size.nodes - 1)
		}
		if sent := w.check(); sent != want {
			t.Errorf("keys were sent %d times, and not %d", sent, want)
		}
	})
}

// TestKeysReachAllInTheEnd: so they do when nodes are away, die in the middle, or refuse keys for a while, and when people
// change the policy in the middle of a round.
func TestKeysReachAllInTheEnd(t *testing.T) {
	simulate(t, simSize{nodes: 9, voters: 3, slots: 2}, func(w *simWorld, r *rand.Rand) {
		order := r.Perm(w.size.nodes)
		sender, importer, refuser, cut, off := w.nodes[order[0]], w.nodes[order[1]], w.nodes[order[2]], w.nodes[order[3]], w.nodes[order[4]]
		step := []string{"build: exported", "build: kept", "build: recorded"}[r.IntN(3)]
		sender.token.change(func(t *simToken) { t.dies = func(at string) bool { return at == step } })
		left := 1 + r.IntN(20)
		importer.token.change(func(t *simToken) {
			t.dies = func(at string) bool { left--; return at == "import: proved" && left <= 0 }
		})
		refuser.token.change(func(t *simToken) { t.refuses = func(fp string) bool { return fp[0]%2 == 0 } })
		off.stop()
		go cut.cutOff(time.Duration(1+r.IntN(100)) * time.Second)

		for _, i := range append([]int{order[0]}, r.Perm(w.size.nodes)...) {
			if w.nodes[i] != off {
				w.generate(i, r.IntN(2), 1+r.IntN(20))
				time.Sleep(time.Duration(r.IntN(500)) * time.Millisecond)
			}
		}
		for _, p := range []model.SyncPolicy{{Mode: model.ByHand}, {Mode: model.Automatic, Nodes: []string{simName(1), simName(2), simName(3)}},
			{Mode: model.Automatic}} {
			w.must(simName(0), model.Actor{Kind: model.ByConsole, Name: "root"}, &commands.SetSync{Slot: simSlot(0), Sync: p})
			time.Sleep(time.Duration(r.IntN(3000)) * time.Millisecond)
		}
		time.Sleep(time.Duration(r.IntN(60)) * time.Second)
		for _, n := range []*simNode{sender, importer, refuser, off} {
			n.token.change(func(t *simToken) { t.dies, t.refuses = never, never })
			if n.member() == nil {
				n.stop()
				n.start()
			}
		}
		took := w.wait("each node has each key", 2*time.Hour, w.complete)
		w.wait("all packages are answered", time.Hour, func() bool { return w.travelling() == 0 })
		t.Logf("all was in place %s after the last fault was mended; keys were sent %d times", took.Round(time.Second), w.check())
	})
}

// TestPlannedSize has each key sent to each node exactly once. "make sim" runs it with as many nodes as planned for.
func TestPlannedSize(t *testing.T) {
	number := func(name string, usual int) int {
		if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
			return n
		}
		return usual
	}
	nodes, slots, keys := number("SIM_NODES", 12), number("SIM_SLOTS", 2), number("SIM_KEYS", 20)
	simulate(t, simSize{nodes: nodes, voters: 5, slots: slots}, func(w *simWorld, r *rand.Rand) {
		began, idle := spent(), peakMemory()
		logged, entries := w.logged.Load(), w.leader().State().Index
		for slot := range slots {
			w.generate(r.IntN(nodes), slot, keys)
		}
		took := w.wait("each node has each key", 24*time.Hour, w.complete)
		w.wait("all packages are answered", time.Hour, func() bool { return w.travelling() == 0 })
		logged, entries = w.logged.Load()-logged, w.leader().State().Index-entries
		computed, peak := spent()-began, peakMemory()
		want := keys * slots * (nodes - 1)
		if sent := w.check(); sent != want {
			t.Errorf("keys were sent %d times, and not %d", sent, want)
		}
		t.Logf("%d keys in each of %d slots reached %d nodes in %s, with %d entries of the log and %d bytes for each key and node",
			keys, slots, nodes, took.Round(time.Second/10), entries, logged/int64(want))
		t.Logf("computing time: %s, or %s for each key and node; before that, %s to create the cluster",
			computed.Round(time.Second/10), (computed / time.Duration(want)).Round(time.Microsecond), began.Round(time.Second/10))
		t.Logf("peak memory: %d MiB, of which %d MiB before the first key; %d bytes more for each key and node, in %d copies of the state",
			peak>>20, idle>>20, (peak-idle)/int64(want), len(w.voters))
	})
}

// peakMemory returns the largest resident size of this process so far, in bytes.
func peakMemory() int64 {
	var u syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return u.Maxrss << 10
}
