package period

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// A node has a disk, and a clock that can be wrong.
type node struct {
	*Timers
	disk    map[string]Record
	damaged error
	ahead   time.Duration
	client  model.Client
}

func (n *node) Period(client string) (Record, error) { return n.disk[client], n.damaged }

func (n *node) PutPeriod(client string, r Record) error {
	n.disk[client] = r
	return nil
}

func (n *node) now() time.Time { return time.Now().Add(n.ahead).UTC() }

// run lets time pass while the daemon runs.
func (n *node) run(d time.Duration) {
	for end := time.Now().Add(d); ; time.Sleep(time.Second) {
		n.Save([]model.Client{n.client}, n.now())
		if !time.Now().Before(end) {
			return
		}
	}
}

// restart lets time pass while the daemon is off, and sets the clock.
func (n *node) restart(off, ahead time.Duration) {
	time.Sleep(off)
	n.ahead = ahead
	n.Timers = &Timers{Store: n}
}

func TestEndOfPeriod(t *testing.T) {
	const minute = time.Minute
	for name, c := range map[string]struct {
		history func(*node)
		left    time.Duration // of 30 minutes
		elapsed bool          // when it is over
	}{
		"a right clock":        {func(*node) {}, 30 * minute, true},
		"a clock behind":       {func(n *node) { n.ahead = -time.Hour }, 30 * minute, true},
		"a clock ahead":        {func(n *node) { n.ahead = 10 * minute }, 20 * minute, false},
		"a node that was away": {func(n *node) { n.restart(10*minute, 0) }, 20 * minute, false},
		"a damaged disk":       {func(n *node) { n.damaged = errors.New("damaged") }, 0, false},
		"a clock that is set back": {func(n *node) {
			n.run(10 * minute)
			n.ahead = -time.Hour
		}, 20 * minute, true},
		"a clock that has shown the end": {func(n *node) {
			n.ahead = time.Hour
			n.run(0)
			n.restart(2*time.Hour, -2*time.Hour+time.Minute)
		}, 0, false},
		"a restart with a clock behind": {func(n *node) {
			n.ahead = -time.Hour
			n.run(10 * minute)
			n.restart(5*minute, -time.Hour)
		}, 15 * minute, false},
		"a restart with a clock that is set back": {func(n *node) {
			n.run(10 * minute)
			n.restart(time.Hour, -65*minute)
		}, 0, false},
		"the next period": {func(n *node) {
			n.run(time.Hour)
			n.client.Switched = model.ClientSwitch{Index: 2, Time: n.now()}
			n.client.OpenUntil = n.now().Add(30 * minute)
		}, 30 * minute, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &node{disk: map[string]Record{}}
				n.restart(0, 0)
				n.client = model.Client{Name: "ci", Switched: model.ClientSwitch{Index: 1, Time: n.now()}, OpenUntil: n.now().Add(30 * minute)}
				c.history(n)

				began := time.Now()
				for !n.Over(n.client, n.now()) && time.Since(began) < time.Hour {
					n.run(time.Second)
				}
				if left, elapsed := time.Since(began), n.Elapsed(n.client, n.now()); left != c.left || elapsed != c.elapsed {
					t.Errorf("it is over after %v, elapsed: %t; want %v, %t", left, elapsed, c.left, c.elapsed)
				}
			})
		})
	}
}
