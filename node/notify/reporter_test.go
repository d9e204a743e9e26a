package notify

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
)

var ops = Recipient{Name: "ops", Severity: "warn"}

const (
	minute = time.Minute
	long   = 30 * time.Minute // longer than any hold or retry
)

func TestOnceAcrossLeadersAndRestarts(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.begin("a", "node3", "bad")
		w.after(minute, "ops")
		w.kill("node1") // the next leader does not start the hold again
		w.after(90*time.Second, "ops", "+a")
		w.start("node1")

		for _, name := range w.names() {
			w.kill(name)
			time.Sleep(minute)
			w.start(name)
			w.after(minute, "ops", "+a")
		}

		w.end("a")
		w.after(long, "ops", "+a", "-a")
		if got := w.got("ops"); !got[0].Began.Equal(got[1].Began) {
			t.Errorf("the end has another beginning: %+v", got)
		}
	})
}

func TestCrashBeforeTheDeliveryIsRecorded(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.set(func() { w.delay["ops"] = 50 * time.Second })
		w.begin("a", "", "bad")
		w.after(150*time.Second, "ops", "+a")
		w.kill("node1")
		w.end("a")
		w.after(long, "ops", "+a", "+a", "-a")
	})
}

func TestOneSlowCheckDelaysNothing(t *testing.T) {
	play(t, 1, func(w *world) {
		w.add(ops)
		w.after(minute, "ops")
		w.stall.Store(10)
		w.after(30*time.Second, "ops")
		w.begin("a", "node1", "bad")
		w.after(150*time.Second, "ops", "+a")
	})
}

func TestOneAddressIsRefused(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(Recipient{Name: "ops", Severity: "warn", Where: partlyRefused})
		w.begin("a", "node3", "bad")
		w.after(long, "ops", "+a")
		r := w.nodes["node1"].process.reporter
		views := r.Overview(w.t.Context()).Recipients
		if len(views) != 1 || !views[0].Fails() || views[0].Waiting > 0 {
			t.Errorf("the refusal is not shown, or the message still waits: %+v", views)
		}
	})
}

func TestOutOfSightIsNotOver(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.begin("a", "node3", "bad")
		w.after(long, "ops", "+a")
		w.kill("node3")
		w.end("a")
		w.after(long, "ops", "+a")
		w.start("node3")
		w.after(2*minute, "ops", "+a", "-a")
	})
}

func TestFlapping(t *testing.T) {
	play(t, 1, func(w *world) {
		w.add(ops)
		flap := func(on, off time.Duration) {
			for range 20 {
				w.begin("a", "node1", "bad")
				time.Sleep(on)
				w.end("a")
				time.Sleep(off)
			}
		}

		flap(90*time.Second, 5*minute)
		w.after(0, "ops")
		flap(20*time.Second, 30*time.Second)
		w.after(0, "ops", "+a")
		w.after(long, "ops", "+a", "-a")
	})
}

func TestWhoGetsWhat(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.add(Recipient{Name: "pager", Severity: "bad"})
		w.begin("a", "", "warn")
		w.begin("b", "", "info")
		w.after(4*minute, "ops")
		w.after(2*minute, "ops", "+a")
		w.after(0, "pager")
		w.begin("a", "", "bad")
		w.after(minute, "ops", "+a", "+a")
		w.begin("a", "", "warn")
		w.after(long, "pager", "+a")

		w.add(Recipient{Name: "late", Severity: "bad", Approvals: true, KeyLabels: true}, "node2")
		w.begin(KindApproval, "", "info")
		w.after(20*time.Second, "late", "+a", "+"+KindApproval)
		w.end(KindApproval)
		w.after(20*time.Second, "late", "+a", "+"+KindApproval, "-"+KindApproval)
		w.after(0, "ops", "+a", "+a")
		if plain, labeled := w.got("ops")[0], w.got("late")[0]; plain.Text != "plain" || labeled.Text != "with a label" || labeled.Sender != "node2" {
			t.Errorf("without labels: %+v; with labels: %+v", plain, labeled)
		}
	})
}

func TestAnotherNodeSends(t *testing.T) {
	play(t, 7, func(w *world) {
		w.add(ops)
		w.set(func() {
			for _, name := range w.names()[:6] {
				w.broken["ops from "+name] = true
			}
		})
		w.begin("a", "", "bad")
		w.after(4*minute, "ops", "+a")
	})
}

func TestFailingRecipient(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.add(Recipient{Name: "chat", Severity: "warn"}, "node2")
		w.set(func() {
			w.broken["chat"] = true
			w.delay["chat"] = time.Hour
		})

		w.begin("a", "", "bad")
		w.after(150*time.Second, "ops", "+a")
		w.end("a")
		w.after(2*time.Hour, "ops", "+a", "-a", "+fails-chat")

		w.set(func() {
			if n := len(w.tries["chat"]); n < 18 || n > 26 {
				t.Errorf("%d attempts in two hours", n)
			}
		})

		chat := w.nodes["node3"].process.reporter.Overview(w.t.Context()).Recipients[0]
		if !chat.Fails() || chat.Waiting != 2 || chat.Next.IsZero() || chat.NodeRecipients[0].Error == "" || !chat.Delivered.IsZero() {
			t.Errorf("another node shows %+v", chat)
		}

		w.set(func() {
			w.broken["chat"] = false
			w.delay["chat"] = 0
		})
		w.after(long, "chat", "-a", "+fails-chat", "-fails-chat")
		w.after(0, "ops", "+a", "-a", "+fails-chat", "-fails-chat")
	})
}

// The wait after a failure ends when there is a reason to try again, and only then.
func TestRetryAtOnce(t *testing.T) {
	for name, reason := range map[string]func(*world, *process){
		"reload": func(_ *world, p *process) { p.reporter.SetRecipients(p.recipients) },
		"test": func(w *world, p *process) {
			p.reporter.Test(w.t.Context(), p.reporter.Overview(w.t.Context()).Recipients, model.Actor{}, "")
		},
		"news": func(w *world, _ *process) {
			w.set(func() { clear(w.broken) })
			w.begin(KindApproval, "", "info")
		},
	} {
		play(t, 7, func(w *world) {
			w.add(Recipient{Name: "ops", Severity: "warn", Approvals: true})
			w.set(func() {
				for _, node := range w.names() {
					w.broken["ops from "+node] = true
				}
			})

			w.begin("a", "", "bad")
			time.Sleep(long)
			p := w.nodes["node7"].process
			for time.Until(p.Shared().Recipients[0].Next) < 4*minute {
				time.Sleep(Default.Every)
			}

			w.set(func() {
				w.broken["ops from node7"] = false
				w.tries["ops"] = nil
			})

			time.Sleep(minute)
			w.set(func() {
				if n := len(w.tries["ops"]); n > 0 {
					t.Errorf("%s: %d attempts without a reason", name, n)
				}
			})

			reason(w, p)
			time.Sleep(2 * Default.Every)
			if got := w.got("ops"); !slices.ContainsFunc(got, func(m Message) bool { return m.ID == "a" }) {
				t.Errorf("%s: the recipient has got %+v", name, got)
			}
		})
	}
}

// Each node shows that a problem is absent, also if the leader has no recipient.
func TestOverviewOfAnAbsentProblem(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops, "node2")
		shows := func(wait time.Duration, want string) {
			t.Helper()
			time.Sleep(wait)
			for name, m := range w.nodes {
				if got := m.process.reporter.Overview(w.t.Context()).Notices; len(got) != 1 || !strings.HasPrefix(got[0].State(), want) {
					t.Errorf("%s shows %+v, want %q", name, got, want)
				}
			}
		}

		w.begin("a", "node3", "bad")
		shows(20*time.Second, "Will be reported")
		w.end("a")
		shows(20*time.Second, "No longer seen")
		w.begin("a", "node3", "bad")
		shows(20*time.Second, "Will be reported")
		shows(long, "Delivered")
		w.end("a")
		shows(20*time.Second, "Over")
		time.Sleep(long)
		w.begin("b", "node3", "info")
		shows(20*time.Second, "No recipient asks")
	})
}

// Without a majority nothing can be recorded for the cluster, so its problems are held from when the majority returns.
func TestHoldBeginsWithTheMajority(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.kill("node1")
		w.kill("node2")
		w.begin("a", "", "warn")
		time.Sleep(minute)
		w.start("node1")
		w.after(Default.Other-Default.Every, "ops")
		w.after(minute, "ops", "+a")
	})
}

func TestRecipientOfAnOfflineNode(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops, "node3")
		time.Sleep(minute)
		w.kill("node3")
		w.begin("a", "", "bad")
		time.Sleep(long)
		w.end("a")
		time.Sleep(long)
		if o := w.nodes["node2"].process.reporter.Overview(w.t.Context()); !o.Recipients[0].Fails() || len(o.Recipients[0].Offline) != 1 {
			t.Errorf("%+v", o)
		}
		w.start("node3")
		w.after(long, "ops", "-a", "+fails-ops", "-fails-ops")
	})
}

func TestRepeatCostsNoWrites(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(Recipient{Name: "alertmanager", Severity: "warn", Repeat: minute})
		w.begin("a", "", "bad")
		time.Sleep(5 * minute)
		w.set(func() {
			w.writes = 0
			w.tries["alertmanager"] = nil
		})
		time.Sleep(time.Hour)
		w.set(func() {
			if n := len(w.tries["alertmanager"]); n != 60 || w.writes > 0 {
				t.Errorf("%d repetitions in an hour, %d writes", n, w.writes)
			}
		})
	})
}

// The ledger records that a test has reached a recipient, so that all nodes know it, also after a restart.
func TestFirstDeliveryIsRecorded(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(Recipient{Name: "ops", Severity: "warn"})
		time.Sleep(minute)
		p := w.nodes["node3"].process
		if r := p.Shared().Recipients[0]; !r.Delivered.IsZero() {
			t.Errorf("before the test: %+v", r)
		}
		p.reporter.Test(w.t.Context(), p.reporter.Overview(w.t.Context()).Recipients, model.Actor{}, "")
		time.Sleep(minute)
		if r := p.Shared().Recipients[0]; r.Delivered.IsZero() || r.By != "node3" {
			t.Errorf("after the test: %+v", r)
		}
	})
}

func TestNoRecipientNoWork(t *testing.T) {
	play(t, 3, func(w *world) {
		w.begin("a", "node2", "bad")
		w.set(func() { w.nodes["node2"].side = 1 })
		time.Sleep(long)
		w.set(func() {
			if w.looks+w.writes > 0 || w.nodes["node2"].disk != nil {
				t.Errorf("%d looks, %d writes", w.looks, w.writes)
			}
		})
	})
}

func TestLostMajority(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.begin("old", "node1", "bad")
		w.after(long, "ops", "+old")
		w.kill("node2")
		w.kill("node3")
		w.after(3*minute, "ops", "+old", "+alone-node1")
		w.begin("new", "node1", "bad")
		w.after(3*minute, "ops", "+old", "+alone-node1", "+new")
		w.kill("node1")
		w.start("node1")
		w.end("new")
		w.after(long, "ops", "+old", "+alone-node1", "+new", "-new")
		w.start("node2")
		w.after(long, "ops", "+old", "+alone-node1", "+new", "-new", "-alone-node1")
	})
}

// After a power cut each node is alone for a while. What it has begun to hold then is for the cluster to report.
func TestShortLossOfMajority(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.kill("node1")
		w.kill("node2")
		w.begin("a", "node3", "bad")
		time.Sleep(minute)
		w.start("node1")
		w.after(long, "ops", "+a")
	})
}

// One refused write does not make the leader keep two ledgers.
func TestOneFailedWrite(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		time.Sleep(minute)
		w.set(func() { w.full = true })
		w.begin("a", "", "bad")
		time.Sleep(15 * time.Second)
		w.end("a")
		w.set(func() { w.full = false })
		time.Sleep(long)
		if own := w.nodes["node1"].process.reporter.ownLedger(); len(own.Recipients) > 0 {
			t.Errorf("%+v", own)
		}
	})
}

func TestSealedAfterAPowerCut(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops, "node2")
		w.begin("a", "node2", "bad")
		w.after(long, "ops", "+a")
		seal := func(sealed bool) {
			w.set(func() {
				for _, m := range w.nodes {
					m.sealed = sealed
				}
			})
		}

		seal(true)
		w.after(long, "ops", "+a", "+sealed-node2")
		seal(false)
		w.after(long, "ops", "+a", "+sealed-node2", "-sealed-node2")
	})
}

func TestRemovedNodeFallsSilent(t *testing.T) {
	play(t, 3, func(w *world) {
		w.add(ops)
		w.begin("a", "node3", "bad")
		w.after(long, "ops", "+a")
		w.set(func() { w.nodes["node3"].side = 1 })
		w.after(long, "ops", "+a", "+alone-node3")
		w.set(func() { w.nodes["node3"].removed = true })
		time.Sleep(long)
		got := w.got("ops")[2:]
		if len(got) != 2 || slices.ContainsFunc(got, func(m Message) bool {
			return m.Ended.IsZero() || !strings.Contains(m.Text, "node3 is no longer a member")
		}) {
			t.Errorf("after the removal: %+v", got)
		}
	})
}

func TestFullDisk(t *testing.T) {
	play(t, 1, func(w *world) {
		w.add(ops)
		time.Sleep(minute)
		w.set(func() { w.full = true })
		w.begin("disk", "node1", "bad")
		w.after(long, "ops", "+disk")
		w.set(func() { w.full = false })
		w.end("disk")
		w.after(long, "ops", "+disk", "-disk")
	})
}

// A flood of lesser problems leaves room for an urgent one, and a recipient that fails for good does not fill the ledger.
func TestLedgerIsBounded(t *testing.T) {
	l := newLedger(model.Notices{Recipients: []model.NoticeRecipient{{Name: "ops", Severity: "info"}}})
	at := time.Now()
	timing := Timing{Expire: time.Hour}
	for round := range 4 {
		o := clusterReport{now: at, resolved: map[string]bool{}, gone: func(string) bool { return false }, admits: func(Problem) bool { return true }}
		for id := range l.open() {
			o.resolved[id] = true
		}

		l.updateNotices(o, timing, nil)
		for i := range model.MaxNotices {
			o.found = append(o.found, Problem{ID: fmt.Sprint(round, "-", i), Severity: "warn"})
		}

		o.found = append(o.found, Problem{ID: fmt.Sprint("urgent-", round), Severity: "bad"})
		_, left := l.updateNotices(o, timing, nil)
		l.prune(at, timing)
		if _, there := l.open()[fmt.Sprint("urgent-", round)]; !there || left == 0 || len(l.List) > model.MaxNotices {
			t.Fatalf("round %d: urgent %v, %d left out, %d notices", round, there, left, len(l.List))
		}
		at = at.Add(time.Second)
	}

	l.prune(at.Add(2*time.Hour), timing)
	if len(l.List) != len(l.open()) {
		t.Errorf("%d old ends are kept", len(l.List)-len(l.open()))
	}
}

// TestRandomFaults has problems come and go among crashes, partitions, elections and failing recipients. The world judges each
// message. Once all is repaired, each recipient must know exactly the problems that exist.
//
//make:soak
func TestRandomFaults(t *testing.T) {
	first := testenv.Seed(t)
	runs := uint64(15)
	if os.Getenv("KEYFERRY_SOAK") != "" {
		runs = 500
	}

	for run := range runs {
		random := rand.New(rand.NewPCG(first, run))
		play(t, 1+2*random.IntN(3), func(w *world) {
			names := w.names()
			recipients := []string{"ops", "chat"}
			pick := func(list []string) string { return list[random.IntN(len(list))] }
			w.set(func() { w.delay["ops"] = 8 * time.Second })

			w.add(ops)
			w.add(Recipient{Name: "chat", Severity: "warn"}, pick(names))
			time.Sleep(minute)
			for range 60 {
				time.Sleep(time.Duration(random.IntN(200))*time.Second + 7*time.Millisecond)
				name := pick(names)
				owner := pick([]string{name, ""})
				m := w.nodes[name]
				switch random.IntN(10) {
				case 0, 1, 2:
					w.begin("problem-"+owner, owner, pick([]string{"bad", "warn"}))
				case 3, 4:
					w.end("problem-" + owner)
				case 5:
					w.kill(name)
				case 6:
					w.kill(name)
					w.set(func() {
						m.sealed = random.IntN(5) == 0
						m.side = 0
					})
					w.start(name)
				case 7:
					w.set(func() { m.side = random.IntN(2) })
				case 8:
					w.set(func() { w.leader = name })
				case 9:
					w.set(func() { w.broken[pick(recipients)] = random.IntN(2) == 0 })
				}
			}

			for _, name := range names {
				w.kill(name)
				w.set(func() {
					clear(w.broken)
					w.nodes[name].sealed = false
					w.nodes[name].side = 0
				})
				w.start(name)
			}

			time.Sleep(long)
			w.knowsAll(run, recipients)
			for _, owner := range append(names, "") {
				w.end("problem-" + owner)
			}

			time.Sleep(long)
			w.knowsAll(run, recipients)
			for _, name := range names {
				for _, l := range w.nodes[name].process.reporter.Ledgers() {
					if len(l.List) > 0 {
						w.t.Errorf("run %d: %s keeps %+v", run, name, l.List)
					}
				}
			}
		})
	}
}

// knowsAll checks that each recipient has an open message for what exists, and that the last message about anything else is an end.
func (w *world) knowsAll(run uint64, recipients []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range recipients {
		last := map[string]Message{}
		open := map[string]map[int64]bool{}
		for _, m := range w.inbox[name] {
			last[m.ID] = m
			if open[m.ID] == nil {
				open[m.ID] = map[int64]bool{}
			}
			open[m.ID][m.Began.UnixMilli()] = true
			if !m.Ended.IsZero() {
				delete(open[m.ID], m.Began.UnixMilli())
			}
		}

		for id, m := range last {
			if _, exists := w.problems[id]; !exists && m.Ended.IsZero() {
				w.t.Errorf("run %d: %s has no end of %+v", run, name, m)
			}
		}

		for id := range w.problems {
			if len(open[id]) == 0 {
				w.t.Errorf("run %d: %s does not know of %s", run, name, id)
			}
		}
	}
}
