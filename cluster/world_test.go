package cluster

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// world is a group of nodes in one process, in a synctest bubble: time passes only when everybody waits.
type world struct {
	t     *testing.T
	dir   string
	log   *slog.Logger
	mu    sync.Mutex
	nodes map[string]*member // running
	known map[string]*member // running, or the last that was
	cuts  map[[2]string]bool
	// frozen nodes take requests and do not answer.
	frozen map[string]bool
	// protocol is what nodes speak that start; 0: what this program does.
	protocol int
	// members is Config.Member of the nodes that start.
	members bool
	// watch makes nodes notice at once when another's process ends.
	watch bool
	// lose, when set, decides whether the answer to a forwarded request is lost on its way back.
	lose func(from, to string) bool
	// bad is what is wrong with nodes that run and are connected; nil: nothing can be.
	bad *trouble
	// configure, when set, changes the Config of the nodes that start.
	configure func(cfg *Config, node string)
}

// member is a running node.
type member struct {
	*Cluster
	name      string
	transport *raft.InmemTransport
	ended     chan struct{} // closed when the node stops
}

// inWorld runs f in a bubble, then closes the nodes.
func inWorld(t *testing.T, f func(t *testing.T, w *world)) {
	t.Helper()
	dir := t.TempDir()
	defer allowUnanswered()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, dir: dir, nodes: make(map[string]*member), known: make(map[string]*member), cuts: make(map[[2]string]bool), frozen: make(map[string]bool)}
		w.log = slog.New(slog.NewTextHandler(testWriter{t}, &slog.HandlerOptions{Level: slog.LevelWarn}))
		defer func() {
			for _, name := range slices.Sorted(maps.Keys(w.nodes)) {
				w.stop(name)
			}
		}()
		f(t, w)
	})
}

// allowUnanswered accepts that a bubble ends while somebody waits for Raft. A request that is committed in the moment in
// which Raft ends is answered by nobody: runFSM leaves what is queued.
func allowUnanswered() {
	failure := recover()
	if failure == nil {
		return
	}
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for stack := range strings.SplitSeq(string(stacks), "\n\n") {
		heading, _, _ := strings.Cut(stack, "\n")
		if strings.Contains(heading, "synctest bubble") && !strings.Contains(stack, "raft.(*deferError).Error(") {
			panic(failure)
		}
	}
	if !strings.Contains(fmt.Sprint(failure), "blocked goroutines remain") {
		panic(failure)
	}
}

type testWriter struct{ t *testing.T }

func (w testWriter) Write(b []byte) (int, error) {
	w.t.Logf("%s", b)
	return len(b), nil
}

// start runs a node on the directory of its name.
func (w *world) start(name string, bootstrap bool) *member {
	w.t.Helper()
	cfg := Config{Dir: filepath.Join(w.dir, name), Log: w.log.With("on", name), Protocol: w.protocol, Member: w.members, noSync: true}
	if w.bad != nil {
		w.bad.within(&cfg, name)
	}
	if w.configure != nil {
		w.configure(&cfg, name)
	}
	c, err := Open(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	transport := newTransport(name)
	m := &member{c, name, transport, make(chan struct{})}
	w.mu.Lock()
	w.nodes[name], w.known[name] = m, m
	for other := range w.nodes {
		w.connect(name, other)
	}
	w.mu.Unlock()
	forward := Forwarder(forwarder{w, name})
	if w.watch {
		forward = watcher{forwarder{w, name}}
	}
	another := func() link.Transport { // others are connected to it when they start
		w.mu.Lock()
		defer w.mu.Unlock()
		m.transport = newTransport(name)
		return m.transport
	}
	network := Network{Node: name, Transport: transport, Forward: forward, Another: another}
	if w.bad != nil {
		network.Transport = badLink{transport, w.bad, name}
	}
	if err := c.Start(network, bootstrap); err != nil {
		w.t.Fatal(err)
	}
	return m
}

func newTransport(name string) *raft.InmemTransport {
	_, transport := raft.NewInmemTransportWithTimeout(raft.ServerAddress(name), 200*time.Millisecond)
	transport.Connect(raft.ServerAddress(name), transport) // as a Link does
	return transport
}

// connect joins the transports of two running nodes, unless there is a cut between them.
func (w *world) connect(a, b string) {
	if x, y := w.nodes[a], w.nodes[b]; a != b && x != nil && y != nil && !w.cuts[[2]string{a, b}] {
		x.transport.Connect(raft.ServerAddress(b), y.transport)
		y.transport.Connect(raft.ServerAddress(a), x.transport)
	}
}

// isolate cuts a node off from all others, or heals that.
func (w *world) isolate(name string, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for other := range w.nodes {
		if other == name {
			continue
		}
		w.cuts[[2]string{name, other}], w.cuts[[2]string{other, name}] = cut, cut
		if cut {
			w.nodes[name].transport.Disconnect(raft.ServerAddress(other))
			w.nodes[other].transport.Disconnect(raft.ServerAddress(name))
		} else {
			w.connect(name, other)
		}
	}
}

// freeze keeps a node from saying anything to others, or ends that.
func (w *world) freeze(name string, frozen bool) {
	w.mu.Lock()
	w.frozen[name] = frozen
	w.mu.Unlock()
	w.isolate(name, frozen)
}

// setLose sets lose while nodes run.
func (w *world) setLose(lose func(from, to string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lose = lose
}

// stop closes a node in good order.
func (w *world) stop(name string) {
	w.t.Helper()
	m := w.gone(name)
	if err := m.Close(); err != nil {
		w.t.Errorf("closing %s: %v", name, err)
	}
}

// kill takes a node away in the middle of what it does.
func (w *world) kill(name string) {
	w.t.Helper()
	w.isolate(name, true)
	m := w.gone(name)
	p := m.part.Load()
	p.cancel()
	if err := p.raft.Shutdown().Error(); err != nil {
		w.t.Errorf("killing %s: %v", name, err)
	}
	m.Close()
	w.mu.Lock()
	maps.DeleteFunc(w.cuts, func(pair [2]string, _ bool) bool { return pair[0] == name || pair[1] == name })
	w.mu.Unlock()
}

func (w *world) gone(name string) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.nodes[name]
	delete(w.nodes, name)
	close(m.ended)
	for _, other := range w.nodes {
		other.transport.Disconnect(raft.ServerAddress(name))
	}
	return m
}

// forwarder takes requests to other nodes of the world.
type forwarder struct {
	w    *world
	from string
}

func (f forwarder) Forward(ctx context.Context, to string, r Request) (Answer, error) {
	f.w.mu.Lock()
	target, cut, frozen, lose := f.w.nodes[to], f.w.cuts[[2]string{f.from, to}], f.w.frozen[to], f.w.lose
	f.w.mu.Unlock()
	if frozen {
		<-ctx.Done()
		return Answer{}, model.Errorf(model.Uncertain, "node %q does not answer", to)
	}
	if cut {
		select { // packets vanish
		case <-ctx.Done():
		case <-time.After(link.HandshakeTimeout):
		}
	}
	if cut || target == nil {
		return Answer{}, model.Errorf(model.NoLeader, "node %q cannot be reached", to)
	}
	if f.w.bad.loses(f.from, to) {
		<-ctx.Done()
		return Answer{}, model.Errorf(model.Uncertain, "node %q does not answer", to)
	}
	answer := target.Answer(ctx, f.from, r)
	if f.w.bad.loses(to, f.from) {
		<-ctx.Done()
		return Answer{}, model.Errorf(model.Uncertain, "the answer of node %q does not come", to)
	}
	if lose != nil && lose(f.from, to) {
		return Answer{}, model.Errorf(model.Uncertain, "the answer of node %q was lost", to)
	}
	return answer, nil
}

// watcher is a forwarder that knows when a node stops.
type watcher struct{ forwarder }

func (f watcher) Gone(ctx context.Context, node string) error {
	f.w.mu.Lock()
	target := f.w.nodes[node]
	f.w.mu.Unlock()
	if target == nil { // not reached
		<-ctx.Done()
		return ctx.Err()
	}
	select {
	case <-target.ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f watcher) Silence(ctx context.Context, node string) (Silence, error) {
	f.w.mu.Lock()
	target, cut := f.w.nodes[node], f.w.cuts[[2]string{f.from, node}]
	f.w.mu.Unlock()
	cut = cut || f.w.bad.loses(f.from, node) || f.w.bad.loses(node, f.from)
	if cut {
		<-ctx.Done()
	}
	if cut || target == nil {
		return Silence{}, model.Errorf(model.NoLeader, "node %q cannot be reached", node)
	}
	return target.silence(), nil
}

// grow makes a cluster of n nodes called node1, node2, ... All of them are connected in the end.
func (w *world) grow(n int) {
	w.t.Helper()
	w.start("node1", true)
	for _, st := range founding() {
		if create, ok := st.cmd.(*commands.CreateCluster); ok {
			create.Node = w.testNode("node1")
		}
		w.apply("node1", st.cmd, callers.Unreviewed(st.actor))
	}
	for i := 2; i <= n; i++ {
		w.admit(fmt.Sprintf("node%d", i))
		w.join(fmt.Sprintf("node%d", i))
	}
	// On all nodes: Raft elects nobody while the leader that alone knows of a new vote is away.
	for _, m := range w.nodes {
		w.wait("everybody has a vote", func() bool { return len(m.Status().Voters) == wantVoters(n) })
	}
}

// testNode is a node as its program describes it.
func (w *world) testNode(name string) model.Node {
	n := testNode(name)
	n.Protocol = cmp.Or(w.protocol, model.Protocol)
	return n
}

// admit lets a node in by a code, through node1.
func (w *world) admit(name string) {
	w.t.Helper()
	_, hash := model.NewJoinCode()
	w.apply("node1", &commands.AddInvite{Hash: hash, Seconds: 3600}, anna)
	w.apply("node1", &commands.AdmitNode{Invite: hash, Node: w.testNode(name)}, callers.Unreviewed(daemon1))
}

// join starts an admitted node, waits until it has caught up and says so.
func (w *world) join(name string) *member {
	w.t.Helper()
	m := w.start(name, false)
	w.wait(name+" sees itself", func() bool { _, ok := m.State().Nodes[name]; return ok })
	w.apply(name, &commands.ConnectNode{Status: model.Connected}, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: name}))
	return m
}

// apply carries out a command on a node, and wants to see the result there at once.
func (w *world) apply(node string, cmd commands.Command, caller callers.Caller) uint64 {
	w.t.Helper()
	m := w.nodes[node]
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
	defer cancel()
	index, err := m.Apply(ctx, cmd, caller)
	if err != nil {
		w.t.Fatalf("%s on %s: %v", cmd.Kind(), node, err)
	}
	if s := m.State(); s.Index < index {
		w.t.Fatalf("%s on %s: applied at %d, but the node sees %d", cmd.Kind(), node, index, s.Index)
	}
	return index
}

// leader waits for the one leader that a majority follows.
func (w *world) leader() *member {
	w.t.Helper()
	var leader *member
	w.wait("a leader", func() bool {
		followers := make(map[string]int)
		for _, m := range w.nodes {
			followers[m.Status().Leader]++
		}
		for name, n := range followers {
			if m := w.nodes[name]; m != nil && m.Status().Role == "leader" && n > len(w.nodes)/2 {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

// leads tells whether a node other than this one believes that it leads.
func (w *world) leads(other string) bool {
	for name, m := range w.nodes {
		if name != other && m.Status().Role == "leader" {
			return true
		}
	}
	return false
}

// node is the last known incarnation of a node, running or not.
func (w *world) node(name string) *member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known[name]
}

// follower is some node that does not lead.
func (w *world) follower() *member {
	w.t.Helper()
	leader := w.leader()
	for _, name := range slices.Sorted(maps.Keys(w.nodes)) {
		if name != leader.name {
			return w.nodes[name]
		}
	}
	w.t.Fatal("the leader is alone")
	return nil
}

// wait lets time pass until ok, for two minutes at most.
func (w *world) wait(what string, ok func() bool) {
	w.t.Helper()
	if !await.Within(2*time.Minute, ok) {
		for name, m := range w.nodes {
			w.t.Logf("%s: %+v", name, m.Status())
		}
		w.t.Fatalf("waited in vain: %s", what)
	}
}

// check is the closing check of every scenario: all nodes come to the same index and the same state.
func (w *world) check() *state.State {
	w.t.Helper()
	index := w.apply(w.leader().name, &commands.BeginAct{ID: model.NewID(), Act: "check", Object: "world", Permission: model.MayView}, console)
	var first *state.State
	for _, name := range slices.Sorted(maps.Keys(w.nodes)) {
		m := w.nodes[name]
		w.wait(name+" has caught up", func() bool { return m.State().Index >= index })
		s := m.State()
		if first == nil {
			first = s
		}
		if s.Index != first.Index || s.Hash() != first.Hash() {
			w.t.Errorf("%s is at index %d with hash %s, others at %d with %s", name, s.Index, s.Hash(), first.Index, first.Hash())
		}
	}
	return first
}
