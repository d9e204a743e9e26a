package bench

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"golang.org/x/sys/unix"
)

var fullLoad = flag.Duration("fullload", 10*time.Minute, "how long clients write through all nodes at the end of BenchmarkCluster")

// BenchmarkCluster measures three daemons as people run them: commits beside the bare Raft library on the same disk, what
// a lost leader costs, a node that comes back, a start, idleness and pages. It takes twenty minutes; -bench 'Cluster$/Pages$'
// runs one part.
func BenchmarkCluster(b *testing.B) {
	f := newFleet(b)
	for _, d := range f.daemons {
		f.start(b, d)
	}
	f.settled(b)
	t := newTable("Cluster", "`make bench-cluster`: three daemons with a worker each on one machine, SoftHSM2, real flushes.")
	for _, part := range []struct {
		name string
		run  func(*testing.B, *table)
	}{
		{"Logins", f.logins},
		{"Pages", f.pages},
		{"Killed", func(b *testing.B, t *table) {
			t.against("kill -9 of the leader to the next accepted write", f.leaderLost(b, syscall.SIGKILL, 30), 50*time.Millisecond, 250*time.Millisecond)
		}},
		{"Frozen", func(b *testing.B, t *table) {
			t.against("frozen leader (SIGSTOP) to the next accepted write", f.leaderLost(b, syscall.SIGSTOP, 10), 500*time.Millisecond, 500*time.Millisecond)
		}},
		{"Start", f.coldStart},
		{"Commits", f.commits},
		{"Rejoin", f.rejoin},
		{"Sustained", f.sustained},
	} {
		if !b.Run(part.name, func(b *testing.B) {
			part.run(b, t)
			b.ReportMetric(0, "ns/op") // means nothing here
		}) {
			return // a table with gaps replaces none
		}
	}
	t.save(b)
}

// leaderLost takes the leader away, again and again, and measures until another daemon's API has accepted a write.
func (f *fleet) leaderLost(b *testing.B, how syscall.Signal, trials int) []time.Duration {
	var took []time.Duration
	for i := range trials {
		leader, others := f.settled(b)
		time.Sleep(time.Second + time.Duration(i)*7*time.Millisecond)
		began := time.Now()
		if how == syscall.SIGSTOP {
			hsmtest.Freeze(b, leader.cmd.Process.Pid)
		} else {
			leader.cmd.Process.Signal(how)
		}
		others[i%2].accepted(b)
		took = append(took, time.Since(began))
		if how == syscall.SIGSTOP {
			leader.cmd.Process.Signal(syscall.SIGCONT)
		} else {
			<-leader.ended
			f.start(b, leader)
		}
	}
	return took
}

// coldStart kills all daemons and starts them. It measures from when two of them can be reached and the API of one answers,
// which is after their workers have begun, until a write is accepted.
func (f *fleet) coldStart(b *testing.B, t *table) {
	var took []time.Duration
	for i := range 5 {
		f.settled(b)
		for _, d := range f.daemons {
			d.kill()
		}
		for _, d := range f.daemons {
			f.start(b, d)
		}
		reached := make(chan bool, len(f.daemons))
		for _, d := range f.daemons {
			go func() { d.reached(); reached <- true }()
		}
		<-reached
		<-reached
		d := f.daemons[i%3]
		d.answers(b)
		one, _ := d.accepted(b)
		took = append(took, one)
	}
	t.against("start of all three, from when two can be reached and the API answers to the first accepted write", took, 300*time.Millisecond, 300*time.Millisecond)
}

// reached waits until other nodes can connect.
func (d *daemon) reached() {
	for {
		if c, err := net.Dial("tcp", d.peer); err == nil {
			c.Close()
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// answers waits until the API does.
func (d *daemon) answers(b *testing.B) {
	for d.ask(b.Context(), http.MethodGet, "/status", nil, nil) != nil {
		time.Sleep(time.Millisecond)
	}
}

// rejoin starts a daemon that was away for two minutes, and measures from when its API answers until it has what the
// others wrote meanwhile.
func (f *fleet) rejoin(b *testing.B, t *table) {
	leader, others := f.settled(b)
	away := others[0]
	away.kill()
	time.Sleep(2 * time.Minute)
	name := fmt.Sprintf("while-away-%d", time.Now().UnixNano())
	if err := leader.put(b.Context(), name); err != nil {
		b.Fatal(err)
	}
	f.start(b, away)
	away.answers(b)
	began := time.Now()
	for away.ask(b.Context(), http.MethodGet, "/applications/"+name, nil, nil) != nil {
		time.Sleep(time.Millisecond)
	}
	t.against("back after two minutes away, from when the API answers until it has caught up", []time.Duration{time.Since(began)}, 300*time.Millisecond, 300*time.Millisecond)
}

// commits compares writes through the API with those of the bare library, in turns.
func (f *fleet) commits(b *testing.B, t *table) {
	leader, others := f.settled(b)
	bare := bareRaft(b, b.TempDir())
	entry := make([]byte, 256)
	for _, clients := range []int{1, 8, 64} {
		var floor, api, through load
		for range 3 {
			floor.run(b, clients, round, func(int) error { return bare.Apply(entry, time.Minute).Error() })
			api.run(b, clients, round, func(i int) error { return leader.put(b.Context(), fmt.Sprint("bench-", i)) })
			through.run(b, clients, round, func(i int) error { return others[i%2].put(b.Context(), fmt.Sprint("bench-", i)) })
		}
		t.add(fmt.Sprintf("commits, %d clients: the leader's API beside the bare library", clients), api.String(), floor.String(), api.over(&floor))
		t.add(fmt.Sprintf("commits, %d clients: the API of the others", clients), through.String(), floor.String(), through.over(&floor))
	}
	t.add("write of 256 bytes and fdatasync on the same disk", flushes(b).String(), "", "")
}

// sustained has 64 clients write through all daemons without a pause. The leader must not change for that.
func (f *fleet) sustained(b *testing.B, t *table) {
	f.settled(b)
	before := f.elections(b)
	var l load
	l.run(b, 64, *fullLoad, func(i int) error { return f.daemons[i%3].put(b.Context(), fmt.Sprint("bench-", i)) })
	changes := f.elections(b) - before
	t.add(fmt.Sprintf("changes of leader in %v of 64 clients writing through all nodes", *fullLoad), fmt.Sprintf("%d (%s)", changes, l.String()), "aim 0", "")
}

// elections counts how often a daemon was elected.
func (f *fleet) elections(b *testing.B) (n int) {
	for _, d := range f.daemons {
		log, err := os.ReadFile(d.log())
		if err != nil {
			b.Fatal(err)
		}
		n += bytes.Count(log, []byte(`msg="election won"`))
	}
	return n
}

// round is how long things that are compared are measured at a time.
const round = 3 * time.Second

// A load is how long some calls took, and how long all of them.
type load struct {
	took []time.Duration
	all  time.Duration
}

// run has clients call f again and again for a while.
func (l *load) run(b *testing.B, clients int, while time.Duration, f func(client int) error) {
	var mu sync.Mutex
	var running sync.WaitGroup
	began := time.Now()
	for i := range clients {
		running.Go(func() {
			for time.Since(began) < while {
				start := time.Now()
				if err := f(i); err != nil {
					b.Errorf("a write under load: %v", err)
					return
				}
				mu.Lock()
				l.took = append(l.took, time.Since(start))
				mu.Unlock()
			}
		})
	}
	running.Wait()
	l.all += time.Since(began)
}

func (l *load) median() time.Duration { slices.Sort(l.took); return l.took[len(l.took)/2] }
func (l *load) rate() float64         { return float64(len(l.took)) / l.all.Seconds() }
func (l *load) String() string        { return fmt.Sprintf("median %s, %.0f/s", ms(l.median()), l.rate()) }
func (l *load) over(floor *load) string {
	return fmt.Sprintf("time %.1f, rate %.2f", l.median().Seconds()/floor.median().Seconds(), l.rate()/floor.rate())
}

// flushes is what one flush costs.
func flushes(b *testing.B) *load {
	file, err := os.Create(filepath.Join(b.TempDir(), "flushed"))
	if err != nil {
		b.Fatal(err)
	}
	defer file.Close()
	l := &load{}
	l.run(b, 1, round, func(int) error {
		if _, err := file.WriteAt(make([]byte, 256), 0); err != nil {
			return err
		}
		return unix.Fdatasync(int(file.Fd()))
	})
	return l
}

// put changes an application, which is replicated and recorded in the audit trail.
func (d *daemon) put(ctx context.Context, name string) error {
	return d.ask(ctx, http.MethodPut, "/applications/"+name, map[string]any{"name": name, "restart": map[string]string{"kind": "none"}}, nil)
}
