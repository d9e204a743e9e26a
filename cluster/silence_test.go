package cluster

import (
	"fmt"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/internal/testenv"
)

// A leader that freezes is replaced in half a second. What was on its way to it is done in that time, too, and it leads no
// more when it wakes up.
func TestLeaderFreezes(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.watch = true
				w.grow(nodes)
				for i := range 5 {
					time.Sleep(5*time.Second + time.Duration(i)*17*time.Millisecond)
					old, client := w.leader(), w.follower()
					w.freeze(old.name, true)
					start := time.Now()
					w.apply(client.name, putApp("on-its-way"), anna)
					if took := time.Since(start); took > 500*time.Millisecond {
						t.Errorf("it was done after %v", took)
					}
					w.wait("the old leader gives up", func() bool { return old.Status().Role != "leader" })
					if took := time.Since(start); took > 2*time.Second {
						t.Errorf("the old leader believed in itself for %v", took)
					}
					w.freeze(old.name, false)
					w.check()
				}
			})
		})
	}
}

// A leader stays when it is silent for a moment only, when one follower does not hear it, and when followers hear nobody.
func TestNoChangeWithoutCause(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.watch = true
		w.grow(3)
		leader, deaf := w.leader(), w.follower()
		term := leader.Status().Term
		unchanged := func(when string) {
			t.Helper()
			w.apply(deaf.name, putApp("x"), anna)
			if s := leader.Status(); s.Role != "leader" || s.Term != term {
				t.Fatalf("%s: %s is a %s in term %d, after term %d", when, leader.name, s.Role, s.Term, term)
			}
		}
		for range 50 {
			w.isolate(leader.name, true)
			time.Sleep(50 * time.Millisecond)
			w.isolate(leader.name, false)
			time.Sleep(time.Second)
		}
		unchanged("short pauses")
		w.isolate(deaf.name, true)
		time.Sleep(10 * time.Second)
		w.isolate(deaf.name, false)
		unchanged("one follower was cut off")
	})
}

// A node without a vote is no majority, not even of a single voter.
func TestNonvoterDoesNotStand(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"it is cut off":       func(w *world) { w.isolate("node2", true) },
		"the voter is frozen": func(w *world) { w.freeze("node1", true) },
		"the voter is killed": func(w *world) { w.kill("node1") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.watch = true
				w.grow(2)
				w.apply("node1", &commands.SetVote{Node: "node2"}, anna)
				w.voters("node1")
				time.Sleep(time.Second)
				nonvoter := w.follower()
				before := nonvoter.Status()
				fault(w)
				time.Sleep(5 * time.Second)
				if s := nonvoter.Status(); s.Role != before.Role || s.Term != before.Term {
					t.Errorf("it is a %s in term %d, and was a %s in term %d", s.Role, s.Term, before.Role, before.Term)
				}
				w.freeze("node1", false)
			})
		})
	}
}

// A cluster that starts has a leader as soon as a majority is there, in whatever order they come.
func TestColdStart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.watch = true
		w.grow(3)
		names := []string{"node1", "node2", "node3"}
		for i, pause := range []time.Duration{0, 10 * time.Millisecond, 70 * time.Millisecond, time.Second, 10 * time.Second, time.Minute} {
			w.check()
			// All at once. If they stop in different terms, Raft's own timeout can start an election that is lost.
			for _, name := range names {
				w.isolate(name, true)
			}
			for _, name := range names {
				w.kill(name)
			}
			time.Sleep(time.Second)
			w.start(names[i%3], false)
			time.Sleep(pause)
			w.start(names[(i+1)%3], false)
			start := time.Now()
			w.apply(names[i%3], putApp("first"), anna)
			if took := time.Since(start); took > 300*time.Millisecond {
				t.Errorf("with %v between two nodes, the first command took %v", pause, took)
			}
			w.start(names[(i+2)%3], false)
		}
		w.check()
	})
}

// A node that was away for minutes has what it missed at once.
func TestRejoin(t *testing.T) {
	for name, snapshot := range map[string]bool{"from the log": false, "from a snapshot": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.watch = true
				w.grow(3)
				leader, away := w.leader(), w.follower().name
				w.kill(away)
				for i := range 20 {
					w.apply(leader.name, putApp(fmt.Sprintf("app-%d", i)), anna)
				}
				if snapshot {
					compact(t, leader)
				}
				time.Sleep(2 * time.Minute)
				start := time.Now()
				m := w.start(away, false)
				w.wait("it has caught up", func() bool { return len(m.State().Apps) == 20 })
				if took := time.Since(start); took > 300*time.Millisecond {
					t.Errorf("it took %v", took)
				}
				if now := w.leader(); now != leader {
					t.Errorf("%s leads, before it was %s", now.name, leader.name)
				}
				w.check()
			})
		})
	}
}

// Of those who are left, the one with the longest log stands for election: the others would not vote for another.
func TestLongestLogStands(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.watch = true
		w.grow(3)
		leader, behind := w.leader(), w.follower() // the first of the others by name
		w.isolate(behind.name, true)
		w.apply(leader.name, putApp("missed"), anna)
		w.isolate(behind.name, false)
		start := time.Now()
		w.kill(leader.name)
		w.apply(behind.name, putApp("next"), anna)
		if took := time.Since(start); took > 50*time.Millisecond {
			t.Errorf("it took %v", took)
		}
		if now := w.leader(); now == behind {
			t.Errorf("%s leads, whose log was shorter", now.name)
		}
	})
}

// A change made through a follower is seen there at once.
func TestFollowerSeesItsChange(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		follower := w.follower()
		start := time.Now()
		for i := range 20 {
			w.apply(follower.name, putApp(fmt.Sprintf("app-%d", i)), anna)
		}
		if took := time.Since(start); took > 100*time.Millisecond {
			t.Errorf("20 changes took %v", took)
		}
		w.check()
	})
}

// A message is sent again only where it went into an old connection.
func TestFresh(t *testing.T) {
	old := fmt.Errorf("write: %w", syscall.EPIPE)
	refused := &link.DialError{Node: "node2", Address: "", Err: syscall.ECONNREFUSED}
	for _, c := range []struct {
		answers []error
		want    error
		sent    int
	}{
		{[]error{nil}, nil, 1},
		{[]error{io.EOF, old, nil}, nil, 3},
		{[]error{io.EOF, refused, nil}, refused, 2},
		{[]error{old, old, old, old, nil}, old, 4},
	} {
		sent := 0
		err := fresh(func() error { sent++; return c.answers[sent-1] })
		if err != c.want || sent != c.sent {
			t.Errorf("%v: %v after %d times", c.answers, err, sent)
		}
	}
}

// Only one voter stands for election after a leader has frozen, even if messages take time and the voters ask each other at
// almost the same moment. Two would split the votes.
func TestOneCandidate(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.watch, w.bad = true, newTrouble()
		w.grow(5)
		r := rand.New(rand.NewPCG(testenv.Seed(t), 0))
		for round := range 40 {
			w.bad.set(func() {
				for _, from := range sorted(w.nodes) {
					for _, to := range sorted(w.nodes) { // itself too: that is how it stands for election
						w.bad.links[[2]string{from, to}] = path{delay: time.Duration(r.IntN(10000)) * time.Microsecond}
					}
				}
			})
			time.Sleep(time.Duration(300+r.IntN(100)) * time.Millisecond)
			old := w.leader()
			term := old.Status().Term
			w.freeze(old.name, true)
			w.wait("another leader", func() bool { return w.leads(old.name) })
			w.freeze(old.name, false)
			w.check()
			if now := w.leader().Status().Term; now != term+1 {
				t.Errorf("round %d took %d elections", round, now-term)
			}
		}
	})
}
