package keysync

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/keyferry/keyferry/internal/retry"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// A simWorld is a cluster of many nodes in one process, in a synctest bubble: time passes only when everybody waits.
//
// Real are: Raft between the voters, with its log and snapshots on disk; commands, their authorization and the State;
// the engine of each node with its loops, pauses, jobs and store; certificates and statements of receiver keys. In place
// of an HSM and of package files each node has a simToken. A node without a vote looks at the State of a voter: it is the
// same on all nodes, and a hundred copies would not fit into one machine. It shares that voter's census, which follows from the State.
type simWorld struct {
	t      *testing.T
	dir    string
	size   simSize
	voters []*cluster.Cluster
	links  []*raft.InmemTransport        // between the voters
	census []map[string]*coverage.Census // by voter and slot
	nodes  []*simNode
	ctx    context.Context
	stop   context.CancelFunc
	owner  *ecdsa.PrivateKey
	poc    *x509.Certificate
	seal   syncpkg.SealKey
	made   map[string]int // keys, by slot
	logged atomic.Int64   // bytes of commands that were proposed
}

type simSize struct{ nodes, voters, slots int }

// A simNode is one node: what outlives its daemon, and the daemon while it runs.
type simNode struct {
	w     *simWorld
	name  string
	dir   string
	token *simToken
	pik   *ecdsa.PrivateKey
	cut   atomic.Pointer[state.State] // what it knew when it was cut off; nil while it is connected

	mu  sync.Mutex
	run *simRun // nil while its daemon does not run
}

// A simRun is a daemon from its start to its end.
type simRun struct {
	h     *acts.Host
	store *store.Store
	peers *simPeers
	sync  *Sync
	tasks sync.WaitGroup
	stop  context.CancelFunc
	ended atomic.Bool // what it still tries changes nothing
}

func simSlot(i int) string { return fmt.Sprintf("slot-%02d", i) }

// newSimWorld makes a cluster in which each node has a token in each slot, and keys travel by themselves.
func newSimWorld(t *testing.T, dir string, size simSize) *simWorld {
	t.Helper()
	w := &simWorld{t: t, dir: dir, size: size, made: map[string]int{}}
	w.ctx, w.stop = context.WithCancel(context.Background())
	var err error
	if w.owner, err = ecdsa.GenerateKey(elliptic.P521(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	der, err := identity.OwnerCertificate("Simulation", w.owner, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	w.poc, _ = x509.ParseCertificate(der)
	sealing, err := hpke.MLKEM1024P384().GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	w.seal = syncpkg.NewSealKey(sealing.PublicKey())
	w.startVoters()
	for i := range size.nodes {
		w.admit(i)
	}
	w.wait("the votes are given", time.Minute, func() bool { return len(w.leader().Status().Voters) == size.voters })
	for _, n := range w.nodes {
		n.start()
	}
	go w.introduce()
	return w
}

// startVoters starts Raft on those nodes that have a vote.
func (w *simWorld) startVoters() {
	for i := range w.size.voters {
		c, err := cluster.Open(cluster.Config{Dir: filepath.Join(w.dir, fmt.Sprintf("raft%d", i))})
		if err != nil {
			w.t.Fatal(err)
		}
		_, transport := raft.NewInmemTransportWithTimeout(raft.ServerAddress(simName(i)), time.Second)
		w.voters, w.links = append(w.voters, c), append(w.links, transport)
		w.census = append(w.census, map[string]*coverage.Census{})
		for slot := range w.size.slots {
			w.census[i][simSlot(slot)] = coverage.NewCensus()
		}
		for j, other := range w.links {
			transport.Connect(raft.ServerAddress(simName(j)), other)
			other.Connect(raft.ServerAddress(simName(i)), transport)
		}
		if err := c.Start(cluster.Network{Node: simName(i), Transport: transport}, i == 0); err != nil {
			w.t.Fatal(err)
		}
	}
}

func simName(i int) string { return fmt.Sprintf("node%03d", i+1) }

// admit makes node i a member with a token in each slot.
func (w *simWorld) admit(i int) {
	n := &simNode{w: w, name: simName(i), dir: filepath.Join(w.dir, simName(i))}
	n.token = newSimToken(n)
	if err := os.MkdirAll(filepath.Join(n.dir, "packages"), 0o700); err != nil {
		w.t.Fatal(err)
	}
	n.pik, _ = ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	request, err := identity.Request(n.name, "serial-"+n.name, n.pik)
	if err != nil {
		w.t.Fatal(err)
	}
	csr, _ := x509.ParseCertificateRequest(request)
	der, err := identity.Certificate(csr, w.poc, w.owner, time.Now())
	if err != nil {
		w.t.Fatal(err)
	}
	pic, _ := x509.ParseCertificate(der)
	self := model.Node{Name: n.name, Serial: "serial-" + n.name, PeerAddress: n.name + ".example:8441", WebURL: "https://" + n.name + ".example",
		Version: "1", Protocol: model.Protocol, Identity: der, Key: model.KeyHash(pic)}
	console, daemon := model.Actor{Kind: model.ByConsole, Name: "root"}, model.Actor{Kind: model.ByNode, Name: n.name}
	if i == 0 {
		w.must(n.name, console, &commands.CreateCluster{ID: "simulation", Name: "Simulation", Owner: w.poc.Raw, Node: self})
	} else {
		_, hash := model.NewJoinCode()
		w.must(simName(0), console, &commands.AddInvite{Hash: hash, Seconds: 60})
		w.must(simName(0), model.Actor{Kind: model.ByNode, Name: simName(0)}, &commands.AdmitNode{Invite: hash, Node: self})
		if i < w.size.voters {
			w.must(n.name, daemon, &commands.ConnectNode{Status: model.Connected})
		}
	}
	w.nodes = append(w.nodes, n)
	transport, _ := ecdh.P521().GenerateKey(rand.Reader)
	for slot := range w.size.slots {
		statement, err := syncpkg.SignReceiverKeys(syncpkg.ReceiverKeys{Cluster: "simulation", Node: n.name, Slot: simSlot(slot), Scheme: syncpkg.SchemeECDHP521,
			Transport: transport.PublicKey().Bytes(), Seal: w.seal, Created: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)}, n.pik)
		if err != nil {
			w.t.Fatal(err)
		}
		w.must(n.name, console, &commands.PutSeat{Slot: simSlot(slot), Sync: model.Automatic,
			Seat: model.Seat{Module: "simulated", Serial: fmt.Sprintf("%s-%02d", n.name, slot),
				Mode: model.Generated, State: model.Active, Receiver: statement, MinCode: 4, MaxCode: 255}})
	}
}

// leader is the voter that leads.
func (w *simWorld) leader() *cluster.Cluster {
	for {
		for _, c := range w.voters {
			if c.Status().Role == "leader" {
				return c
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func (w *simWorld) must(node string, actor model.Actor, cmd commands.Command) {
	w.t.Helper()
	if _, err := w.propose(context.Background(), node, actor, cmd); err != nil {
		w.t.Fatalf("%s of %s: %v", cmd.Kind(), node, err)
	}
}

// propose has the leader carry out a command of a node, as if it came over a link.
func (w *simWorld) propose(ctx context.Context, node string, actor model.Actor, cmd commands.Command) (uint64, error) {
	data, err := json.Marshal(cmd)
	if err != nil {
		return 0, err
	}
	w.logged.Add(int64(len(data)))
	answer := w.leader().Answer(ctx, node, cluster.Request{Kind: cmd.Kind(), Actor: actor, Data: data})
	if answer.Error != nil {
		return answer.Index, answer.Error
	}
	return answer.Index, nil
}

// introduce tells nodes which others answer, as Peers.watch would.
func (w *simWorld) introduce() {
	for w.ctx.Err() == nil {
		for _, n := range w.nodes {
			m := n.member()
			if m == nil || n.cut.Load() != nil {
				continue
			}
			back := false
			m.peers.mu.Lock()
			for _, other := range w.nodes {
				if other != n && other.member() != nil && other.cut.Load() == nil {
					back = back || time.Since(m.peers.seen[other.name].Last) >= simSilence
					m.peers.seen[other.name] = acts.Seen{Answers: true, Last: time.Now()}
				}
			}
			m.peers.mu.Unlock()
			if back {
				m.sync.AnswersAgain()
			}
		}
		retry.Sleep(w.ctx, simSilence/3)
	}
}

// generate makes keys on a node, as an application does.
func (w *simWorld) generate(node, slot, keys int) {
	w.made[simSlot(slot)] += keys
	w.nodes[node].token.generate(simSlot(slot), keys)
}

// wait lets time pass until ok, and returns how much did.
func (w *simWorld) wait(what string, most time.Duration, ok func() bool) time.Duration {
	w.t.Helper()
	began := time.Now()
	for !ok() {
		if time.Since(began) > most {
			w.t.Fatalf("waited %s in vain: %s\n%s", most, what, w.missing())
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(began)
}

// missing says what becomes of the first keys that nodes lack.
func (w *simWorld) missing() (lines string) {
	s := w.voters[0].State()
	for i := range w.size.slots {
		list := coverage.Ways(s, simSlot(i), s.Slots[simSlot(i)].Sync, time.Now())
		lines += fmt.Sprintf("%s: %v\n", simSlot(i), countWays(list))
		for _, way := range list[:min(len(list), 3)] {
			lines += fmt.Sprintf("%+v\n%s\n", way, way.Words(time.Now()))
		}
	}
	return lines
}

// close ends all daemons, and then Raft.
func (w *simWorld) close() {
	for _, n := range w.nodes {
		n.stop()
	}
	w.stop()
	for i, c := range slices.Backward(w.voters) {
		for _, other := range w.links {
			other.Disconnect(raft.ServerAddress(simName(i)))
		}
		if err := c.Close(); err != nil {
			w.t.Error(err)
		}
	}
}

// member is the daemon's part in the cluster, nil while it does not run.
func (n *simNode) member() *simRun {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run == nil || n.run.ended.Load() {
		return nil
	}
	return n.run
}

// start starts the daemon: of what the engine knew before there is only the store.
func (n *simNode) start() {
	s, err := store.Open(n.dir, nil)
	if err != nil {
		n.w.t.Fatal(err)
	}
	s.NoSync()
	n.token.change(func(t *simToken) {
		for _, c := range t.compared {
			c.Reset()
		}
	})
	ctx, cancel := context.WithCancel(context.Background())
	run := &simRun{stop: cancel, store: s, peers: &simPeers{seen: map[string]acts.Seen{}}}
	voter := slices.Index(n.w.nodes, n) % len(n.w.voters)
	run.h = acts.NewHost(acts.Host{Node: n.name, Cluster: &simReplica{Cluster: n.w.voters[voter], n: n, run: run}, Store: s, Log: slog.New(slog.DiscardHandler),
		Now: time.Now, Fault: func(string) {}, Write: func(_ string, write func() error) error { return write() }, Removed: func() time.Time {
			return time.Time{}
		}, Member: func() error { return nil }, Go: run.tasks.Go})
	run.sync = New(run.h, Deps{Dir: n.dir, Full: func() bool {
		return false
	}, Slots: simSlots{}, Peers: run.peers, Identity: simOwner{n.w.poc}, MemberKeys: n.memberKeys})
	run.sync.transferer = &simPorter{run, n}
	maps.Copy(run.sync.tasks.census, n.w.census[voter])
	n.mu.Lock()
	n.run = run
	n.mu.Unlock()
	for _, loop := range []func(context.Context){run.sync.Run, run.sync.Resume, n.looks} {
		run.tasks.Go(func() { loop(ctx) })
	}
}

// looks tells the cluster what is on the tokens, as Keys.watch would.
func (n *simNode) looks(ctx context.Context) {
	for {
		for slot := range n.w.size.slots {
			n.token.report(ctx, simSlot(slot)) // an error is of the way there: the next look repeats it
		}
		if retry.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}

// die ends what the daemon can do, at once and wherever it is.
func (n *simNode) die() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.run != nil {
		n.run.ended.Store(true)
		n.run.stop()
		n.run.h.Jobs.Stop()
	}
}

// stop is die, and waits until nothing of the daemon is left.
func (n *simNode) stop() {
	n.die()
	n.mu.Lock()
	run := n.run
	n.run = nil
	n.mu.Unlock()
	if run != nil {
		run.h.Jobs.Close()
		run.tasks.Wait()
		run.store.Close()
	}
}

// A simReplica is a node's part in the replicated state: it looks at that of a voter, and proposes in its own name.
type simReplica struct {
	*cluster.Cluster
	n   *simNode
	run *simRun
}

func (r *simReplica) State() *state.State {
	if s := r.n.cut.Load(); s != nil {
		return s
	}
	return r.Cluster.State()
}

func (r *simReplica) Watch() (*state.State, <-chan struct{}) {
	if s := r.n.cut.Load(); s != nil {
		return s, nil // nothing new comes; who waits looks again after a second
	}
	return r.Cluster.Watch()
}

func (r *simReplica) Status() cluster.Status {
	status := r.Cluster.Status()
	status.Quorum = status.Quorum && r.n.cut.Load() == nil
	return status
}

var errSimCut = &model.Error{Code: model.NoLeader, Message: "the node is cut off"}

func (r *simReplica) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	if r.run.ended.Load() || r.n.cut.Load() != nil {
		return 0, errSimCut
	}
	index, err := r.n.w.propose(ctx, r.n.name, caller.Actor, cmd)
	for r.Cluster.State().Index < index { // Apply returns once this node sees what it did
		_, changed := r.Cluster.Watch()
		if r.Cluster.State().Index < index {
			<-changed
		}
	}
	if r.run.ended.Load() || r.n.cut.Load() != nil {
		return 0, cmp.Or(err, errors.New("the answer did not arrive"))
	}
	return index, err
}

// cutOff takes a node's network away for a while.
func (n *simNode) cutOff(d time.Duration) {
	n.cut.Store(n.w.voters[0].State())
	time.Sleep(d)
	n.cut.Store(nil)
}

// simSlots are slots that are all open, without tokens.
type simSlots struct{}

func (simSlots) IsOpen(string) bool { return true }

func (simSlots) FixedKeys(string) bool { return false }
func (simSlots) Token(string) (*hsm.Token, error) {
	return nil, errors.New("there are no tokens here")
}

// simSilence is how long a node may be quiet before its state counts as unknown.
const simSilence = 6 * time.Second

// simPeers is who of the other nodes answers.
type simPeers struct {
	Peers
	mu   sync.Mutex
	seen map[string]acts.Seen
}

func (p *simPeers) Seen(name string) acts.Seen {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.seen[name]
	s.Answers = !s.Last.IsZero() && time.Since(s.Last) < simSilence
	return s
}

// simOwner is the owner of the cluster. Nobody signs packages.
type simOwner struct{ poc *x509.Certificate }

func (o simOwner) Owners() []*x509.Certificate       { return []*x509.Certificate{o.poc} }
func (o simOwner) Signer() (crypto.Signer, error)    { return nil, errors.New("there is no HSM here") }
func (o simOwner) Sealing() (hpke.PrivateKey, error) { return nil, errors.New("there is no HSM here") }

// memberKeys are the identity keys of the members, each under its certificate by the owner.
func (n *simNode) memberKeys(now time.Time) syncpkg.Trust {
	return func(_, name, _ string) (*ecdsa.PublicKey, error) {
		pic, err := x509.ParseCertificate(n.w.voters[0].State().Nodes[name].Identity)
		if err != nil {
			return nil, err
		}
		return identity.CheckIdentity(pic, n.w.poc, now)
	}
}
