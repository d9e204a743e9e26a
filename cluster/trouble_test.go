package cluster

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// trouble is what nodes suffer that run and are not cut off.
type trouble struct {
	mu    sync.Mutex
	links map[[2]string]path // from one node to another
	full  map[string]bool    // nodes whose disk takes no more
	lies  map[string]bool    // nodes whose disk says that it did not write, and did
	off   map[string]time.Duration

	logFull string                   // a node whose disk still takes its term, but no entries
	frozen  map[string]chan struct{} // writes wait until it is closed
}

// A path is one direction between two nodes.
type path struct {
	lost  bool
	delay time.Duration
}

func newTrouble() *trouble {
	return &trouble{links: map[[2]string]path{}, full: map[string]bool{}, lies: map[string]bool{}, off: map[string]time.Duration{}}
}

func (b *trouble) set(change func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
}

// loses lets time pass for what goes from one node to another, and tells whether it is lost.
func (b *trouble) loses(from, to string) bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	l := b.links[[2]string{from, to}]
	b.mu.Unlock()
	if !l.lost && l.delay > 0 {
		time.Sleep(l.delay)
	}
	return l.lost
}

// within gives a node a clock that can be wrong and a disk that can be full.
func (b *trouble) within(cfg *Config, node string) {
	cfg.now = func() time.Time {
		b.mu.Lock()
		defer b.mu.Unlock()
		return time.Now().Add(b.off[node])
	}
	cfg.Write = func(place string, write func() error) error {
		if !strings.HasPrefix(place, "raft") {
			return write()
		}
		b.mu.Lock()
		full, lies, thawed := b.full[node] || b.logFull == node && place == "raft log", b.lies[node], b.frozen[node]
		b.mu.Unlock()
		if thawed != nil {
			<-thawed
		}
		if full {
			return fmt.Errorf("%s: %w", place, syscall.ENOSPC)
		}
		if err := write(); err != nil || !lies {
			return err
		}
		return fmt.Errorf("%s: %w", place, syscall.EIO)
	}
}

// badLink is the Transport of a node whose messages may come late, or not at all, in one direction.
type badLink struct {
	*raft.InmemTransport
	bad  *trouble
	node string
}

var errNoAnswer = errors.New("no answer in time")

func (l badLink) send(to raft.ServerAddress, call func() error) error {
	if l.bad.loses(l.node, string(to)) {
		time.Sleep(time.Second)
		return errNoAnswer
	}
	err := call()
	if l.bad.loses(string(to), l.node) {
		time.Sleep(time.Second)
		return errNoAnswer
	}
	return err
}

// AppendEntriesPipeline has Raft send one message after the other: those in a pipeline would pass by what is wrong here.
func (l badLink) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (l badLink) AppendEntries(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	return l.send(to, func() error { return l.InmemTransport.AppendEntries(id, to, q, a) })
}

func (l badLink) RequestVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	return l.send(to, func() error { return l.InmemTransport.RequestVote(id, to, q, a) })
}

func (l badLink) RequestPreVote(id raft.ServerID, to raft.ServerAddress, q *raft.RequestPreVoteRequest, a *raft.RequestPreVoteResponse) error {
	return l.send(to, func() error { return l.InmemTransport.RequestPreVote(id, to, q, a) })
}

func (l badLink) TimeoutNow(id raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, a *raft.TimeoutNowResponse) error {
	return l.send(to, func() error { return l.InmemTransport.TimeoutNow(id, to, q, a) })
}

func (l badLink) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, q *raft.InstallSnapshotRequest, a *raft.InstallSnapshotResponse, data io.Reader) error {
	return l.send(to, func() error { return l.InmemTransport.InstallSnapshot(id, to, q, a, data) })
}

// A harm is what can happen to a node. Do returns when it is over.
type harm struct {
	name string
	do   func(w *world, node string, pause time.Duration, r *rand.Rand)
}

// harms happen to every world, badHarms only where there is trouble.
var harms = []harm{
	{"killed", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.kill(node)
		time.Sleep(pause)
		w.start(node, false)
	}},
	{"away for long", func(w *world, node string, pause time.Duration, _ *rand.Rand) { // so it gets a snapshot
		w.kill(node)
		time.Sleep(pause)
		w.compact()
		w.start(node, false)
	}},
	{"cut off", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.isolate(node, true)
		time.Sleep(pause)
		w.isolate(node, false)
	}},
	{"frozen", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.freeze(node, true)
		time.Sleep(pause)
		w.freeze(node, false)
	}},
	{"lead given away", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.leader().HandOver(node) // to itself, at times
		time.Sleep(pause / 4)
	}},
	{"answers lost", func(w *world, _ string, pause time.Duration, _ *rand.Rand) {
		w.setLose(func(string, string) bool { return true })
		time.Sleep(pause / 4)
		w.setLose(nil)
	}},
}

var badHarms = []harm{
	{"one way cut", func(w *world, node string, pause time.Duration, r *rand.Rand) {
		w.bad.spoil(node, path{lost: true}, 1+r.IntN(2), 0)
		time.Sleep(pause)
		w.bad.mend()
	}},
	{"other way cut", func(w *world, node string, pause time.Duration, r *rand.Rand) {
		w.bad.spoil(node, path{lost: true}, 0, 1+r.IntN(2))
		time.Sleep(pause)
		w.bad.mend()
	}},
	{"slow link", func(w *world, node string, pause time.Duration, r *rand.Rand) {
		w.bad.spoil(node, path{delay: time.Duration(5+r.IntN(300)) * time.Millisecond}, 2, 2)
		time.Sleep(pause)
		w.bad.mend()
	}},
	{"full disk", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.bad.set(func() { w.bad.full[node] = true })
		time.Sleep(pause)
		w.bad.set(func() { w.bad.full[node] = false })
	}},
	{"disk fails late", func(w *world, node string, pause time.Duration, _ *rand.Rand) {
		w.bad.set(func() { w.bad.lies[node] = true })
		time.Sleep(pause)
		w.bad.set(func() { w.bad.lies[node] = false })
	}},
	{"clock jumps", func(w *world, node string, _ time.Duration, r *rand.Rand) { // and stays so
		w.bad.set(func() { w.bad.off[node] = time.Duration(r.IntN(7200)-3600) * time.Second })
	}},
}

// compact leaves the nodes that run hardly more of the log than a snapshot.
func (w *world) compact() {
	w.mu.Lock()
	running := slices.Collect(maps.Values(w.nodes))
	w.mu.Unlock()
	for _, m := range running {
		r := m.part.Load().raft
		conf := r.ReloadableConfig()
		conf.TrailingLogs = 5
		if err := errors.Join(r.ReloadConfig(conf), r.Snapshot().Error()); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			w.t.Errorf("%s cannot make a snapshot: %v", m.name, err)
		}
	}
}

// spoil does the same to the links from a node to some others, and from some others to it.
func (b *trouble) spoil(node string, l path, out, in int) {
	b.set(func() {
		for i := 1; i <= 3; i++ {
			other := fmt.Sprintf("node%d", i)
			if other == node {
				continue
			}
			if out--; out >= 0 {
				b.links[[2]string{node, other}] = l
			}
			if in--; in >= 0 {
				b.links[[2]string{other, node}] = l
			}
		}
	})
}

func (b *trouble) mend() { b.set(func() { clear(b.links) }) }

// harm does something to one node, mends it after a while, and returns what it was.
func (w *world) harm(r *rand.Rand) string {
	all := harms
	if w.bad != nil {
		all = append(slices.Clone(harms), badHarms...)
	}
	node := fmt.Sprintf("node%d", 1+r.IntN(3))
	if r.IntN(2) == 0 { // the leader more often
		node = w.leader().name
	}
	h := all[r.IntN(len(all))]
	h.do(w, node, time.Duration(r.IntN(4000))*time.Millisecond, r)
	return h.name
}
