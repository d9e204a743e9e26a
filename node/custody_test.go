package node

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots/custody"
)

const custodianPassphrase = "a passphrase of "

func as(name string) model.Actor { return model.Actor{Kind: model.ByAccount, Name: name} }

// newCustodians makes accounts with a custodian passphrase each.
func newCustodians(t testing.TB, m *Member, names ...string) {
	t.Helper()
	for _, name := range names {
		_, err := m.Cluster.Apply(t.Context(), &commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: model.CryptoUser}}, New: true,
			Hash: "$argon2id$v=19$m=65536,t=3,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA"}, console)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Custody.SetUp(t.Context(), callers.Unreviewed(as(name)), []byte(custodianPassphrase+name), false); err != nil {
			t.Fatal(err)
		}
	}
}

// come has a custodian enter the passphrase at a node, and returns what came of it.
func come(t testing.TB, m *Member, name string, requests ...string) []acts.Opening {
	t.Helper()
	nodetest.Eventually(t, "the custodian is known at "+m.Name(), func() bool { return m.State().Custodians[name].Key != "" })
	job, err := m.Custody.Activate(t.Context(), callers.Unreviewed(as(name)),
		custody.Activation{Passphrase: []byte(custodianPassphrase + name), Requests: requests})
	done, _ := finish(t, m, job, err)
	return done.Openings
}

func results(list []acts.Opening) map[string]string {
	m := map[string]string{}
	for _, o := range list {
		m[o.Node] = o.Result
	}
	return m
}

// want checks what became of a slot on the nodes.
func wantResults(t testing.TB, list []acts.Opening, want map[string]string) {
	t.Helper()
	got := results(list)
	for node, result := range want {
		if got[node] != result {
			t.Errorf("%s: %q, want %q in %+v", node, got[node], result, list)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%+v, want %v", list, want)
	}
}

func everywhere(result string, members ...*Member) map[string]string {
	m := map[string]string{}
	for _, o := range members {
		m[o.Name()] = result
	}
	return m
}

// together lets custodians come again for as long as it takes: on a slow machine a leader is lost in the
// middle now and then, which is told them, and their shares are spent.
func together(t testing.TB, done func() bool, again func()) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for range 10 {
		for range 50 { // what was done may not be known here yet
			if done() {
				return
			}
			<-tick.C
		}
		again()
	}
	if !done() {
		t.Error("not done, however often they came")
	}
}

// shared tells whether a node knows that the tokens of some have a generation.
func shared(m *Member, on []*Member, label string, generation int) bool {
	for _, o := range on {
		seat := m.State().Slots[label].Seats[o.Name()]
		if seat.Mode != model.Shared || seat.Generation != generation || seat.Next != 0 {
			return false
		}
	}
	return true
}

func openEverywhere(t testing.TB, members []*Member, label string) bool {
	for _, m := range members {
		if stateOf(t, m, label) != model.Active {
			return false
		}
	}
	return true
}

// sharedEverywhere waits until all nodes know that all tokens have a generation.
func sharedEverywhere(t testing.TB, members []*Member, label string, generation int) {
	t.Helper()
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" sees the shared code everywhere", func() bool { return shared(m, members, label, generation) })
	}
}

func stateOf(t testing.TB, m *Member, label string) model.SeatState {
	t.Helper()
	v, err := m.Slots.One(label)
	if err != nil {
		t.Fatal(err)
	}
	return v.State
}

// TestShared is a slot that two of three people open together, through its whole life: its code is shared,
// it is closed and opened, custodians are replaced, the code is changed while a node is away, and the node
// takes it when it is back.
func TestShared(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	members := newCluster(t, 3)
	a, b, c := members[0], members[1], members[2]
	newSlot(t, members, "vault", model.Generated)
	newCustodians(t, a, "anna", "berta", "clara", "dora")
	if err := a.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta", "clara"}}); err != nil {
		t.Fatal(err)
	}
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" knows the custodians", func() bool { return len(m.Custody.Needs()) == 1 })
	}

	// Nothing changes before the second comes, from another node; the first does not count twice.
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" answers", func() bool { return a.Peers.Answers(m.Name()) && b.Peers.Answers(m.Name()) })
	}
	wantResults(t, come(t, a, "anna"), everywhere(acts.Waits, members...))
	b.Peers.Recheck(t.Context(), func(acts.Health) bool { return true })
	for _, m := range []*Member{a, b} { // neither waits for its next health check
		if needs := m.Peers.Seen("node3").Health.Needs; len(needs) != 1 || needs[0].Have != 1 {
			t.Errorf("%s knows these needs of node3: %+v", m.Name(), needs)
		}
	}
	again := come(t, b, "anna")
	wantResults(t, again, everywhere(acts.Waits, members...))
	if !strings.Contains(again[0].Detail, "1 of 2") || !strings.Contains(again[0].Detail, "already") {
		t.Errorf("the same person twice: %+v", again)
	}
	come(t, c, "clara")
	together(t, func() bool { return shared(a, members, "vault", 1) }, func() { come(t, a, "anna"); come(t, c, "clara") })
	sharedEverywhere(t, members, "vault", 1)

	closeAll(t, members, "vault")
	wantResults(t, come(t, b, "berta"), everywhere(acts.Waits, members...))
	come(t, c, "clara")
	together(t, func() bool { return openEverywhere(t, members, "vault") }, func() { come(t, b, "berta"); come(t, c, "clara") })
	for _, m := range members {
		if stateOf(t, m, "vault") != model.Active {
			t.Errorf("the slot is not open on %s", m.Name())
		}
	}

	// Others take the place of custodians, and the code stays.
	request, err := b.Custody.Replace(t.Context(), console, custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"dora", "berta"}})
	if err != nil {
		t.Fatal(err)
	}
	if list := come(t, a, "anna"); len(list) != 0 { // who does not agree to it gives nothing for it
		t.Errorf("anna gave something: %+v", list)
	}
	wantResults(t, come(t, a, "anna", request), everywhere(acts.Waits, b))
	come(t, a, "clara", request)
	nodetest.Eventually(t, "the custodians are others", func() bool {
		p, _ := a.State().Slots["vault"].Newest()
		return slices.Equal(p.Holders(), []string{"berta", "dora"}) && p.Generation == 1
	})
	closeAll(t, members, "vault")
	if list := come(t, a, "anna"); len(list) != 0 {
		t.Errorf("anna is no custodian any more: %+v", list)
	}
	wantResults(t, come(t, a, "berta"), everywhere(acts.Waits, members...))
	come(t, a, "dora")
	together(t, func() bool { return openEverywhere(t, members, "vault") }, func() { come(t, a, "berta"); come(t, a, "dora") })

	// The code is changed while node3 is away. It comes back, and takes it.
	cfg := c.node.cfg
	c.node.Close()
	nodetest.Eventually(t, "node3 is away", func() bool { return !a.Peers.Seen("node3").Answers })
	if err := a.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta", "dora"}}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 needs shares", func() bool { return len(b.Custody.Needs()) == 1 })
	away := come(t, a, "berta")
	if got := results(away); got["node1"] != acts.Waits || got["node2"] != acts.Waits || got["node3"] != acts.Unreachable {
		t.Errorf("%+v", away)
	}
	come(t, a, "dora")
	together(t, func() bool { return shared(a, members[:2], "vault", 2) }, func() { come(t, a, "berta"); come(t, a, "dora") })
	sharedEverywhere(t, members[:2], "vault", 2)
	if n := len(a.State().Slots["vault"].Custody); n != 2 {
		t.Errorf("%d generations, with node3 on the old one", n)
	}
	back := open(t, cfg)
	if c, err = back.Member(); err != nil {
		t.Fatal(err)
	}
	members[2] = c
	nodetest.Eventually(t, "node3 is back", func() bool {
		return a.Peers.Seen("node3").Answers && c.Identity.Open() && c.Cluster.Status().Quorum && len(c.Custody.Needs()) == 2
	})
	come(t, b, "berta")
	come(t, b, "dora")
	together(t, func() bool { return shared(b, members, "vault", 2) }, func() { come(t, b, "berta"); come(t, b, "dora") })
	sharedEverywhere(t, members, "vault", 2)
	if n := len(a.State().Slots["vault"].Custody); n != 1 {
		t.Errorf("%d generations, with nobody on the old one", n)
	}
	if stateOf(t, c, "vault") != model.Active {
		t.Error("the slot is not open on node3")
	}
	codesEverywhere(t, members)
}

// closeAll closes a slot on every node.
func closeAll(t testing.TB, members []*Member, label string) {
	t.Helper()
	for _, m := range members {
		if err := m.Slots.Deactivate(t.Context(), console, label); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range members {
		for _, o := range members {
			nodetest.Eventually(t, "closed", func() bool { return m.State().Slots[label].Seats[o.Name()].State == model.Down })
		}
	}
}

// TestSharedRefusals is what goes wrong with shares and the people who hold them.
func TestSharedRefusals(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "vault", model.Manual)
	newCustodians(t, m, "anna", "berta", "clara")
	ctx := t.Context()
	publish := func(threshold int, holders ...string) error {
		return m.Custody.Publish(ctx, console, custody.NewCustody{Slot: "vault", Threshold: threshold, Holders: holders})
	}
	for name, err := range map[string]error{
		"1 of 2":     publish(1, "anna", "berta"),
		"0 of 2":     publish(0, "anna", "berta"),
		"3 of 2":     publish(3, "anna", "berta"),
		"one holder": publish(2, "anna"),
		"nobody":     publish(2),
		"twice":      publish(2, "anna", "anna"),
		"no account": publish(2, "anna", "zoe"),
		"no slot":    m.Custody.Publish(ctx, console, custody.NewCustody{Slot: "nowhere", Threshold: 2, Holders: []string{"anna", "berta"}}),
		"no node": m.Custody.Publish(ctx, console,
			custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta"}, Nodes: []string{"node9"}}),
		"not yet":      m.Slots.Prepare(ctx, console, "vault", []byte(manualCode)),
		"no right":     m.Custody.Publish(ctx, callers.Unreviewed(as("anna")), custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta"}}),
		"not a person": m.Custody.SetUp(ctx, console, []byte("a long passphrase"), false),
		"again":        m.Custody.SetUp(ctx, callers.Unreviewed(as("anna")), []byte("a long passphrase"), false),
		"short":        m.Custody.SetUp(ctx, callers.Unreviewed(as("berta")), []byte("short"), true),
		"not UTF-8":    m.Custody.SetUp(ctx, callers.Unreviewed(as("berta")), []byte("a long passphrase \xff"), true),
		"long":         m.Custody.SetUp(ctx, callers.Unreviewed(as("berta")), []byte(strings.Repeat("x", nodekey.MaxPassphrase+1)), true),
		"another's":    m.Custody.Change(ctx, callers.Unreviewed(as("berta")), "anna", []byte(custodianPassphrase+"anna"), []byte("a long passphrase")),
		"at a console": m.Custody.Change(ctx, console, "clara", []byte("another passphrase"), []byte("a long passphrase")),
		"wrong old":    m.Custody.Change(ctx, callers.Unreviewed(as("berta")), "", []byte("another passphrase"), []byte("a long passphrase")),
	} {
		if err == nil || !acts.IsRefusal(err) && !errors.Is(err, model.Denied) {
			t.Errorf("%s: %v", name, err)
		}
	}
	notes := map[string]int{}
	for _, e := range m.State().Audit {
		if e.Act == model.NoteShareRefused {
			notes[e.Actor.String()+" "+e.Object+" "+e.Result]++
		}
	}
	if want := map[string]int{"account/berta account/berta refused": 1, "console/root account/clara refused": 1}; !maps.Equal(notes, want) {
		t.Errorf("wrong old passphrases are recorded as %v, want %v", notes, want)
	}
	if err := publish(2, "anna", "berta", "clara"); err != nil {
		t.Fatal(err)
	}
	// A manual code is needed once more, and a wrong one is not taken.
	if needs := m.Custody.Needs(); len(needs) != 0 {
		t.Errorf("without the present code: %+v", needs)
	}
	if err := m.Slots.Prepare(ctx, console, "vault", []byte("not the code")); !acts.IsRefusal(err) {
		t.Errorf("a wrong present code: %v", err)
	}
	if stateOf(t, m, "vault") != model.Active {
		t.Error("a wrong present code closed the slot")
	}
	if err := m.Slots.Prepare(ctx, console, "vault", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}
	if _, err := m.Custody.Activate(ctx, callers.Unreviewed(as("anna")), custody.Activation{Passphrase: []byte("not her passphrase")}); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), "passphrase is wrong") {
		t.Errorf("a wrong passphrase: %v", err)
	}
	if _, err := m.Custody.Activate(ctx, callers.Unreviewed(as("anna")), custody.Activation{}); !acts.IsRefusal(err) {
		t.Errorf("nothing at all: %v", err)
	}
	// A custodian who is removed in the middle does not count, and another can still come.
	wantResults(t, come(t, m, "anna"), everywhere(acts.Waits, m))
	if _, err := m.Cluster.Apply(ctx, &commands.RemoveAccount{Name: "anna"}, console); err != nil {
		t.Fatal(err)
	}
	if n := m.Custody.Needs(); len(n) != 1 || n[0].Have != 0 || n[0].Threshold != 2 {
		t.Errorf("after anna is gone: %+v", n)
	}
	wantResults(t, come(t, m, "berta"), everywhere(acts.Waits, m))
	wantResults(t, come(t, m, "clara"), everywhere(acts.Changed, m))
	closeAll(t, members, "vault")
	if err := m.Slots.Activate(ctx, console, "vault", []byte(manualCode)); !acts.IsRefusal(err) {
		t.Errorf("the old code: %v", err)
	}
	leaving(t, members)
}

// leaving gives the token a code of its own again, with two of them.
func leaving(t *testing.T, members []*Member) {
	t.Helper()
	m := members[0]
	if err := m.Slots.SetMode(t.Context(), console, "vault", model.Generated, nil, nil); !acts.IsRefusal(err) {
		t.Errorf("by one person: %v", err)
	}
	if _, err := m.Custody.Leave(t.Context(), console, "vault", model.Manual, []byte("short")); !acts.IsRefusal(err) {
		t.Errorf("a short code: %v", err)
	}
	id, err := m.Custody.Leave(t.Context(), console, "vault", model.Manual, []byte("battery staple"))
	if err != nil {
		t.Fatal(err)
	}
	come(t, m, "berta", id)
	come(t, m, "clara", id)
	v, err := m.Slots.One("vault")
	if err != nil || v.Mode != model.Manual {
		t.Errorf("the slot: %+v, %v", v, err)
	}
	closeAll(t, members, "vault")
	if err := m.Slots.Activate(t.Context(), console, "vault", []byte("battery staple")); err != nil {
		t.Error(err)
	}
	if n := len(m.State().Slots["vault"].Custody); n != 0 {
		t.Errorf("%d splits are kept for nobody", n)
	}
}

// TestSharedAndChangedByAnother brings a shared token back whose code another program has set: with that
// code, tried once, and without custodians.
func TestSharedAndChangedByAnother(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	m := members[0]
	newSlot(t, members, "vault", model.Manual)
	newCustodians(t, m, "anna", "berta")
	present := []byte(manualCode)
	for _, mode := range []string{model.Manual, model.Generated} {
		if err := m.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "vault", Threshold: 2, Holders: []string{"anna", "berta"}}); err != nil {
			t.Fatal(err)
		}
		storeSeat(t, m, "vault", map[string]any{"Mode": model.Shared, "Generation": 1, "Code": nil, "Told": false}) // and the token has another code
		m = reopen(t, m)
		nodetest.Eventually(t, "the slot waits for its custodians", func() bool {
			seat := m.State().Slots["vault"].Seats["node1"]
			return seat.Mode == model.Shared && seat.Generation == 1 && seat.State == model.Down
		})
		set := func(old string) error {
			return m.Slots.SetMode(t.Context(), console, "vault", mode, []byte(old), []byte("battery staple"))
		}
		for _, old := range []string{"", "not the code"} {
			if err := set(old); !acts.IsRefusal(err) {
				t.Errorf("to %s with the code %q: %v", mode, old, err)
			}
			if got := m.State().Slots["vault"].Seats["node1"]; got.Mode != model.Shared || got.Generation != 1 {
				t.Errorf("to %s with the code %q: %+v", mode, old, got)
			}
		}
		if err := set(string(present)); err != nil {
			t.Fatal(err)
		}
		present = []byte("battery staple")
		slot := m.State().Slots["vault"]
		if got := slot.Seats["node1"]; got.Mode != mode || got.Generation != 0 || len(slot.Custody) != 0 {
			t.Errorf("to %s: %+v, custody %+v", mode, got, slot.Custody)
		}
	}
	if stateOf(t, m, "vault") != model.Active {
		t.Error("the node made a code, and the slot is closed")
	}
}

// TestSharedCutOff stops the node between every two steps of taking a shared code, from every mode.
// Whatever the tokens have then, their slots open again.
func TestSharedCutOff(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), "node1")
	stopAt := ""
	cfg.Fault = func(step string) {
		if step == stopAt {
			stopAt = ""
			runtime.Goexit() // as if the process ended here: nothing after this happens
		}
	}
	n := open(t, cfg)
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}
	m, _ := n.Member()
	newCustodians(t, m, "anna", "berta")
	// The node carries out what is due in the order of labels: the later a slot is made, the earlier it comes.
	type cut struct{ label, from, step string }
	var cuts []cut
	for _, from := range []string{model.Generated, model.Manual, model.Shared} {
		for _, step := range []string{"shared: next stored", "shared: set on the token"} {
			c := cut{fmt.Sprintf("%c %s", 'z'-len(cuts), from), from, step}
			cuts = append(cuts, c)
			cutOff(t, m, c.label, c.from, func() { stopAt = c.step })
			if stopAt != "" {
				t.Fatalf("%s was not reached", c.step)
			}
			rec := storedSeat(t, m, c.label)
			if rec.Next > 0 && (rec.Carried == nil || !slices.ContainsFunc(rec.Carried.Splits, func(p model.Split) bool { return p.Generation == rec.Next })) {
				t.Errorf("%s, cut off at %s: the node lacks the shares of the new code", c.label, c.step)
			}
		}
	}
	n.Close()
	cfg.Fault = nil
	n = open(t, cfg)
	m, _ = n.Member()
	nodetest.Eventually(t, "a quorum", func() bool { return m.Cluster.Status().Quorum && m.Identity.Open() })
	if err := m.Slots.Activate(t.Context(), console, cuts[2].label, []byte(manualCode)); err != nil { // had not been asked yet
		t.Error(err)
	}
	nodetest.Eventually(t, "each slot is open or waits for its custodians", func() bool {
		needs := m.Custody.Needs()
		for _, c := range cuts {
			waits := slices.ContainsFunc(needs, func(n acts.ShareNeed) bool { return n.Slot == c.label && n.Purpose == acts.ForOpening })
			if !waits && stateOf(t, m, c.label) != model.Active {
				return false
			}
		}
		return true
	})
	come(t, m, "anna")
	come(t, m, "berta")
	for _, c := range cuts {
		nodetest.Eventually(t, c.label+" is open", func() bool { return stateOf(t, m, c.label) == model.Active })
		if rec := storedSeat(t, m, c.label); rec.Next != 0 || rec.Mode != model.Shared {
			t.Errorf("%s, cut off at %s: %+v", c.label, c.step, rec)
		}
	}
}

// cutOff makes a slot whose token is just getting a shared code when the node stops.
func cutOff(t *testing.T, m *Member, label, from string, arm func()) {
	t.Helper()
	mode := from
	if from == model.Shared {
		mode = model.Generated
	}
	newSlot(t, []*Member{m}, label, mode)
	publish := func() {
		t.Helper()
		if err := m.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: label, Threshold: 2, Holders: []string{"anna", "berta"}}); err != nil {
			t.Fatal(err)
		}
	}
	publish()
	switch from {
	case model.Manual:
		if err := m.Slots.Prepare(t.Context(), console, label, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}
	case model.Shared:
		come(t, m, "anna")
		come(t, m, "berta")
		publish()
	}
	come(t, m, "anna")
	arm()
	come(t, m, "berta")
}
