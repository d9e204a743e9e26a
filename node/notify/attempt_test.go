package notify

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A pause holds for all nodes, whatever else would cause an attempt, and what was accepted before it is not sent again.
func TestPause(t *testing.T) {
	const pause = 10 * minute // longer than any backoff
	for name, meanwhile := range map[string]func(*world){
		"nothing":    func(*world) {},
		"reload":     func(w *world) { w.nodes["node2"].process.reporter.SetRecipients(w.nodes["node2"].recipients) },
		"new leader": func(w *world) { w.kill("node1") },
		"no sender":  func(w *world) { w.kill("node2") },
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(w *world) {
				w.add(ops, "node2", "node3")
				w.set(func() { w.limited["ops"] = Interrupted{Err: errors.New("429"), Accepted: 1, Pause: pause} })
				w.begin("a", "", "bad")
				w.begin("b", "", "bad")
				w.after(3*minute, "ops", "+a")
				w.begin("c", "", "bad")
				meanwhile(w)
				w.after(pause-minute, "ops", "+a")
				w.after(2*minute, "ops", "+a", "+b", "+c")

				w.set(func() {
					if tries := w.tries["ops"]; len(tries) != 2 || tries[1].Sub(tries[0]) < pause {
						t.Errorf("attempts at %v", tries)
					}
				})
			})
		})
	}
}

func TestEndOfPause(t *testing.T) {
	for name, c := range map[string]struct {
		stop Interrupted
		wait time.Duration
	}{
		"none, so the next node continues": {Interrupted{Accepted: 1}, 0},
		"too long":                         {Interrupted{Accepted: 1, Pause: 1000 * time.Hour}, MaxPause},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, 3, func(w *world) {
				w.add(ops)
				c.stop.Err = errors.New("503")
				w.set(func() { w.limited["ops"] = c.stop })
				w.begin("a", "", "bad")
				w.begin("b", "", "bad")
				w.after(3*minute+c.wait, "ops", "+a", "+b")
			})
		})
	}
}

// Only the node that has reached some addresses knows which, so it alone tries again, for as long as it can.
func TestUnevenDeliveryStaysWithItsNode(t *testing.T) {
	for sender, meanwhile := range map[string]func(*world){
		"node2": func(*world) {},
		"node1": func(w *world) { w.kill("node2") },
	} {
		t.Run(sender, func(t *testing.T) {
			play(t, 3, func(w *world) {
				var tried []string
				refused := true
				mail := ops
				mail.Send = func(_ context.Context, messages []Message) error {
					w.mu.Lock()
					defer w.mu.Unlock()
					tried = append(tried, messages[0].Sender)
					switch {
					case len(tried) == 1:
						return errors.New("no connection")
					case refused:
						return Interrupted{Err: errors.New("452"), Uneven: true}
					}
					w.inbox["ops"] = append(w.inbox["ops"], messages...)
					return nil
				}
				for _, m := range w.nodes {
					m.process.reporter.SetRecipients([]Recipient{mail})
					w.set(func() { m.recipients = []Recipient{mail} })
				}

				w.begin("a", "", "bad")
				w.after(3*minute, "ops")
				meanwhile(w)
				w.set(func() {
					refused = false
					if len(tried) < 3 || !slices.Equal(slices.Compact(slices.Clone(tried)), []string{"node1", "node2"}) {
						t.Errorf("these nodes have tried: %v", tried)
					}
				})

				w.after(2*minute, "ops", "+a")
				if got := w.got("ops")[0].Sender; got != sender {
					t.Errorf("%s has sent it", got)
				}
			})
		})
	}
}

// A restored ledger has ends, but no recipients, until a node reports one.
func TestEndsOfRestoredLedgerAreSent(t *testing.T) {
	play(t, 1, func(w *world) {
		n := model.Notice{ID: "old", Kind: "old", Node: "lost", Witness: "lost", Severity: "bad", Began: now().Add(-time.Hour), Raised: true,
			Notified: []string{"ops"}, Ended: now(), Owed: []string{"ops"}}
		w.set(func() { w.shared = model.Notices{Version: 7, List: map[string]model.Notice{n.Key(): n}} })
		w.after(long, "ops")
		w.add(ops)
		w.after(long, "ops", "-old")
	})
}
