package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A world is a model of a cluster in virtual time. Its reporters are real; Raft, the network, problems and recipients are stand-ins.
type world struct {
	stall atomic.Int64 // how long the next check takes, in seconds

	t *testing.T

	mu       sync.Mutex
	nodes    map[string]*machine
	leader   string
	full     bool          // no disk takes a write
	shared   model.Notices // as committed
	writes   int
	looks    int
	problems map[string]Problem       // that exist, by ID
	history  map[string][]span        // when they existed
	delay    map[string]time.Duration // of recipients
	broken   map[string]bool          // "recipient", or "recipient from node"
	limited  map[string]Interrupted   // by recipient: its answer to the next batch
	tries    map[string][]time.Time   // by recipient
	inbox    map[string][]Message
	running  sync.WaitGroup
}

// address is in every error of a recipient.
const address = "gone@example.org"

// A logWriter fails the test if a node logs an address.
type logWriter struct{ *world }

func (w logWriter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(address)) {
		w.t.Errorf("the log has an address: %s", line)
	}
	return len(line), nil
}

type span struct{ from, to time.Time }

type machine struct {
	name       string
	side       int // of a partition
	sealed     bool
	removed    bool
	recipients []Recipient
	replica    model.Notices
	disk       []byte
	process    *process // nil while it is down
}

// A process is one run of a daemon, and the Host of its reporter.
type process struct {
	*world
	*machine
	reporter *Reporter
	stop     context.CancelFunc
}

// play runs a story in a cluster of so many nodes, of which node1 leads.
func play(t *testing.T, nodes int, story func(*world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, nodes: map[string]*machine{}, leader: "node1", problems: map[string]Problem{}, history: map[string][]span{},
			delay: map[string]time.Duration{}, broken: map[string]bool{}, limited: map[string]Interrupted{},
			tries: map[string][]time.Time{}, inbox: map[string][]Message{}}
		for i := range nodes {
			name := fmt.Sprint("node", i+1)
			w.nodes[name] = &machine{name: name}
		}

		for _, name := range w.names() {
			time.Sleep(1100 * time.Millisecond) // so that their rounds differ
			w.start(name)
		}
		defer func() {
			for _, name := range w.names() {
				w.kill(name)
			}
			w.running.Wait()
		}()
		story(w)
	})
}

func (w *world) names() []string { return slices.Sorted(maps.Keys(w.nodes)) }

// set changes the world, and has a leader elected where that is needed.
func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.replicate()
	change()
	if !w.majority(w.nodes[w.leader]) {
		if i := slices.IndexFunc(w.names(), func(name string) bool { return w.majority(w.nodes[name]) }); i >= 0 {
			w.leader = w.names()[i]
		}
	}
	w.replicate()
}

func (w *world) replicate() {
	for _, m := range w.nodes {
		if w.majority(m) {
			m.replica = w.shared
		}
	}
}

func (m *machine) takesPart() bool { return m.process != nil && !m.sealed && !m.removed }

func (m *machine) reaches(o *machine) bool { return m.takesPart() && o.takesPart() && m.side == o.side }

func (w *world) majority(m *machine) bool {
	votes := 0
	for _, o := range w.nodes {
		if m.reaches(o) {
			votes++
		} else if !o.removed {
			votes--
		}
	}
	return votes > 0
}

func (w *world) start(name string) {
	ctx, stop := context.WithCancel(context.Background())
	p := &process{world: w, machine: w.nodes[name], stop: stop}
	p.reporter = NewReporter(name, p, Default, slog.New(slog.NewTextHandler(logWriter{w}, &slog.HandlerOptions{Level: slog.LevelDebug})))
	w.set(func() {
		p.reporter.SetRecipients(p.recipients)
		p.machine.process = p
	})
	w.running.Go(func() { p.reporter.Run(ctx) })
}

// kill ends a process at once: nothing that it still does has an effect.
func (w *world) kill(name string) {
	w.set(func() {
		if m := w.nodes[name]; m.process != nil {
			m.process.stop()
			m.process = nil
		}
	})
}

// partlyRefused is the address list of a recipient that gets its messages at some addresses only.
const partlyRefused = "left, pki"

// add gives nodes a recipient; without names, all of them.
func (w *world) add(r Recipient, nodes ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Send = func(ctx context.Context, messages []Message) error {
		err := w.receive(ctx, r.Name, messages)
		if err == nil && r.Where == partlyRefused {
			return Partial{errors.New(address + " is unknown")}
		}
		return err
	}

	for name, m := range w.nodes {
		if len(nodes) == 0 || slices.Contains(nodes, name) {
			m.recipients = append(m.recipients, r)
			if m.process != nil {
				m.process.reporter.SetRecipients(m.recipients)
			}
		}
	}
}

// receive takes messages at once and answers later, so that a crash can come in between.
func (w *world) receive(ctx context.Context, name string, messages []Message) error {
	w.mu.Lock()
	w.tries[name] = append(w.tries[name], time.Now())
	broken := w.broken[name] || w.broken[name+" from "+messages[0].Sender]
	delay := w.delay[name]
	stop, limited := w.limited[name]
	delete(w.limited, name)
	if limited {
		messages = messages[:stop.Accepted]
	}

	if !broken && len(messages) > 0 && w.nodes[messages[0].Sender].process != nil {
		w.inbox[name] = append(w.inbox[name], messages...)
		for _, m := range messages {
			w.judge(m)
		}
	}
	w.mu.Unlock()

	select {
	case <-time.After(delay):
	case <-ctx.Done():
		return ctx.Err()
	}

	if limited {
		return stop
	}
	if broken {
		return errors.New("the server refused " + address)
	}
	return nil
}

// judge compares a message with the truth.
func (w *world) judge(m Message) {
	spans, known := w.history[m.ID]
	existed := func(at time.Time) bool {
		return slices.ContainsFunc(spans, func(s span) bool { return !at.Before(s.from) && (s.to.IsZero() || at.Before(s.to)) })
	}
	switch {
	case !known || m.Kind == KindApproval || (w.nodes[m.Node] != nil && w.nodes[m.Node].removed):
	case !existed(m.Began), time.Since(m.Began) < Default.Bad:
		w.t.Errorf("a problem that has not lasted: %+v", m)
	case !m.Ended.IsZero() && (existed(m.Ended) || time.Since(m.Ended) < Default.Clear):
		w.t.Errorf("a false end: %+v", m)
	}
}

// begin creates a problem that only its node knows of or, without a node, one that all nodes with a majority see.
func (w *world) begin(id, node, severity string) {
	w.set(func() {
		if _, exists := w.problems[id]; !exists {
			w.history[id] = append(w.history[id], span{from: time.Now()})
		}
		w.problems[id] = Problem{
			ID:       id,
			Kind:     id,
			Node:     node,
			Witness:  node,
			Severity: severity,
			Wording:  Wording{Text: "plain"},
			Labeled:  Wording{Text: "with a label"},
		}
	})
}

func (w *world) end(id string) {
	w.set(func() {
		if _, exists := w.problems[id]; exists {
			w.history[id][len(w.history[id])-1].to = time.Now()
		}
		delete(w.problems, id)
	})
}

func (w *world) got(recipient string) []Message {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.inbox[recipient])
}

// after waits, and compares all that a recipient has got by then: "+id" for a beginning, "-id" for an end.
func (w *world) after(wait time.Duration, recipient string, want ...string) {
	w.t.Helper()
	time.Sleep(wait)
	var got []string
	for _, m := range w.got(recipient) {
		got = append(got, map[bool]string{true: "+", false: "-"}[m.Ended.IsZero()]+m.ID)
	}
	if !slices.Equal(got, want) {
		w.t.Fatalf("%s has got %v, want %v", recipient, got, want)
	}
}

func (p *process) alive() bool { return p.machine.process == p }

func (p *process) NodeState() NodeState {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := NodeState{Cluster: "model"}
	for _, name := range p.names() {
		m := p.nodes[name]
		if !m.removed && !p.sealed {
			s.Members = append(s.Members, name)
		}
		if m != p.machine && p.reaches(m) {
			s.Answering = append(s.Answering, name)
			if len(m.recipients) > 0 {
				s.Notifying = append(s.Notifying, name)
			}
		}
	}

	switch {
	case !p.alive():
	case p.removed:
		s.Role = Outside
		s.Members = []string{p.name}
	case !p.majority(p.machine):
		s.Role = Alone
	case p.leader == p.name:
		s.Role = Leader
	}

	return s
}

// Look calls everything over that it does not find, so it is up to the reporter to ask the right node.
func (p *process) Look(all bool, open []model.Notice) (s Observation) {
	time.Sleep(time.Duration(p.stall.Swap(0)) * time.Second)
	p.mu.Lock()
	defer p.mu.Unlock()

	p.looks++
	majority := p.majority(p.machine)
	own := func(kind string) Problem {
		return Problem{ID: kind + "-" + p.name, Kind: kind, Node: p.name, Witness: p.name, Severity: "bad"}
	}

	if p.sealed {
		return Observation{Found: []Problem{own("sealed")}}
	}
	if !majority {
		s.Found = append(s.Found, own("alone"))
	}

	for _, id := range slices.Sorted(maps.Keys(p.problems)) {
		if f := p.problems[id]; f.Node == p.name || (f.Node == "" && all && majority) {
			s.Found = append(s.Found, f)
		}
	}

	for _, r := range p.replica.Recipients {
		if all && Failing(r) {
			s.Found = append(s.Found, Problem{ID: "fails-" + r.Name, Kind: KindRecipient, Subject: r.Name, Severity: "bad"})
		}
	}

	found := map[string]bool{}
	for _, f := range s.Found {
		found[f.ID] = true
	}

	for _, n := range open {
		if !found[n.ID] && (n.Node != "" || (all && majority)) {
			s.Over = append(s.Over, n.ID)
		}
	}
	return s
}

func (p *process) Describe(n model.Notice) Wording { return Wording{Text: n.Kind} }

func (p *process) peer(name string) (*Reporter, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m := p.nodes[name]; p.alive() && p.reaches(m) {
		return m.process.reporter, nil
	}
	return nil, errors.New("no answer")
}

func (p *process) Ask(_ context.Context, name string, q Query) (Report, error) {
	r, err := p.peer(name)
	if err != nil {
		return Report{}, err
	}
	return r.Answer(q), nil
}

func (p *process) Deliver(ctx context.Context, name string, batch Batch) error {
	r, err := p.peer(name)
	if err == nil {
		err = r.Send(ctx, batch)
	}
	_, lost := p.peer(name)
	return errors.Join(err, lost)
}

func (p *process) Shared() model.Notices {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.replica
}

func (p *process) Share(_ context.Context, c *commands.RecordNotices) (err error) {
	p.set(func() {
		if len(c.Put)+len(c.Drop) > model.MaxNoticeChanges {
			p.t.Errorf("the cluster does not take this command: %+v", c)
		}
		err = errors.New("not written")
		if p.alive() && p.majority(p.machine) && !p.full {
			p.shared, err = commands.NoticesAfter(p.shared, c)
			p.writes++
		}
	})
	return err
}

func (p *process) Kept() (l model.Notices, err error) {
	if p.disk != nil {
		err = json.Unmarshal(p.disk, &l)
	}
	return l, err
}

func (p *process) Keep(l model.Notices) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.alive() || p.full {
		return errors.New("not written")
	}
	p.disk, err = json.Marshal(l)
	return err
}
