package notify

import (
	"errors"
	"testing"
	"time"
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
