package node

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
)

// sharing has some nodes use one SoftHSM for their slots, as if it were a partition of a network HSM. Each has an admin
// token in another one.
func sharing(t *testing.T, nodes ...string) func(*Config) {
	soft := hsmtest.SoftHSM(t, t.TempDir())
	return func(c *Config) {
		if !strings.Contains(fmt.Sprint(nodes), c.Name) {
			return
		}
		own := c.Modules[0]
		own.Name, c.AdminModule = "own", "own"
		c.Modules = []ModuleConfig{{Name: "softhsm", Path: soft.Path, Env: soft.Env}, own}
	}
}

// takeOn has a node take the token that another one has made in a slot.
func takeOn(t *testing.T, m *Member, label, serial string) {
	t.Helper()
	if err := m.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Mode: cluster.Manual, Code: []byte(manualCode), Serial: serial}); err != nil {
		t.Fatal(err)
	}
}

// sharedSlot gives all members a token in a slot; those that share a SoftHSM get the one of the first.
func sharedSlot(t *testing.T, members []*Member, label string, same int) {
	t.Helper()
	newSlot(t, members[:1], label, cluster.Manual)
	for _, m := range members[1:same] {
		takeOn(t, m, label, members[0].State().Slots[label].Seats[members[0].Name()].Serial)
	}
	for _, m := range members[same:] {
		newSlot(t, []*Member{m}, label, cluster.Manual)
	}
	for _, m := range members {
		nodetest.Eventually(t, m.Name()+" knows who sees the same token", func() bool {
			return len(coverage.SameTokens(m.State().Slots[label])) == same
		})
	}
}

// TestOneTokenOfTwoNodes: what two nodes see together is one copy. It does not travel between them, goes to a third node from
// there and comes back from it once, and what one of the two removes is gone for both.
func TestOneTokenOfTwoNodes(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3, sharing(t, "node1", "node2"))
	sharedSlot(t, members, "demo", 2)
	newKey(t, members[0], "demo", ecKey("ca"))
	for _, m := range members {
		waitFor(t, m, "ca", "node1", coverage.Present)
		waitFor(t, m, "ca", "node2", coverage.Present)
		waitFor(t, m, "ca", "node3", coverage.Missing)
	}
	k := members[2].Keys.Coverage()[0]
	if !k.Alone || fmt.Sprint(k.Same) != "[[node1 node2]]" {
		t.Errorf("%+v", k)
	}
	if _, err := members[0].Sync.Build(t.Context(), console, "demo", []string{"node2"}); err == nil || !strings.Contains(err.Error(), "it sees the same token as node1") {
		t.Errorf("a package for the same token: %v", err)
	}
	remove := func(last bool) error {
		return members[1].Keys.RemoveHere(t.Context(), console, "demo", k.Key.Fingerprint, "ca", last)
	}
	if err := remove(false); err == nil || !strings.Contains(err.Error(), "node1 and node2 see the same token, which alone holds the key") {
		t.Errorf("the last copy: %v", err)
	}
	travellers(t, members[0], "demo", cluster.SyncPolicy{Mode: cluster.ByDevice})
	if _, err := members[0].Sync.Build(t.Context(), console, "demo", []string{"node3"}); err == nil || !strings.Contains(err.Error(), "copy the keys of this slot themselves") {
		t.Errorf("a package where the device copies keys: %v", err)
	}
	travellers(t, members[0], "demo", cluster.SyncPolicy{Mode: cluster.Automatic})
	waitFor(t, members[0], "ca", "node3", coverage.Present)
	newKey(t, members[2], "demo", ecKey("other"))
	waitFor(t, members[0], "other", "node1", coverage.Present)
	waitFor(t, members[0], "other", "node2", coverage.Present)
	if err := remove(false); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "both have noticed that the key is gone", func() bool {
		held := members[0].State().Keys["demo"]
		return len(held["node1"].Gone) == 1 && len(held["node2"].Gone) == 1
	})
	if !slices.ContainsFunc(members[0].State().Audit, func(e cluster.Entry) bool {
		return e.Act == "key.remove-here" && strings.Contains(e.Detail, "from node/node2 and node/node1")
	}) {
		t.Error("the trail does not say that the key was removed for both nodes")
	}
	if w := members[0].Sync.Waiting(); len(w) != 1 || len(w[0].Removed) != 1 || len(w[0].Removed[0].Nodes) != 1 {
		t.Errorf("to be decided: %+v", w)
	}
	if _, err := members[0].Sync.Restore(t.Context(), console, keysync.Choice{Slot: "demo", All: true}); err != nil {
		t.Fatal(err)
	}
	waitFor(t, members[0], "ca", "node2", coverage.Present)
	waitFor(t, members[0], "ca", "node1", coverage.Present)
	onceOnToken(t, members[0], "demo", "ca", "other")
	for _, p := range members[0].State().Packages {
		if p.Source != "node3" && fmt.Sprint(p.Receivers) != "[node3]" {
			t.Errorf("a package of %s for %v", p.Source, p.Receivers)
		}
	}
}

// onceOnToken: no two nodes have put a key on the token that they see.
func onceOnToken(t *testing.T, m *Member, slot string, labels ...string) {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, label := range labels {
		n := 0
		for _, k := range o.Keys {
			if k.Label == label {
				n++
			}
		}
		if n != 1 {
			t.Errorf("%s is there %d times", label, n)
		}
	}
}

// TestCodeOfOneToken: two nodes see a token, and one of them changes its code.
func TestCodeOfOneToken(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2, sharing(t, "node1", "node2"))
	a, b := members[0], members[1]
	newSlot(t, members[:1], "demo", cluster.Manual)
	serial := a.State().Slots["demo"].Seats["node1"].Serial
	if err := b.node.modules[0].Restart(t.Context()); err != nil { // so that it shows the token
		t.Fatal(err)
	}
	lockedOut := func(what string, err error) {
		t.Helper()
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "and a code that only") {
			t.Errorf("%s: %v", what, err)
		}
	}
	lockedOut("to take it with a generated code", b.Slots.Create(t.Context(), console, slots.NewSlot{Label: "demo", Mode: cluster.Generated, Code: []byte(manualCode), Serial: serial, ReplaceCode: true, OpenAlone: true}))
	if _, err := b.Slots.One("demo"); err == nil {
		t.Error("the token is in the slot all the same")
	}
	takeOn(t, b, "demo", serial)
	nodetest.Eventually(t, "node1 knows who sees the token", func() bool {
		v, err := a.Slots.One("demo")
		return err == nil && fmt.Sprint(v.Same.Items()) == "[node2]"
	})
	lockedOut("generated mode", a.Slots.SetMode(t.Context(), console, "demo", cluster.Generated, []byte(manualCode), nil))
	lockedOut("new codes by schedule", a.Slots.SetRotation(t.Context(), console, "demo", 30))
	lockedOut("custodians", a.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "demo", Threshold: 2, Holders: []string{"alice", "bob"}}))

	newSlot(t, members[:1], "kept", cluster.Generated)
	token, err := a.Slots.Token("kept")
	if err != nil {
		t.Fatal(err)
	}
	code, _ := token.Code() // as an application has it
	if err := b.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := b.Slots.Create(t.Context(), console, slots.NewSlot{Label: "kept", Mode: cluster.Manual, Code: code, Serial: token.Serial}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node1 knows who sees the token whose code it keeps", func() bool {
		v, err := a.Slots.One("kept")
		return err == nil && len(v.Same.Items()) == 1
	})
	lockedOut("another generated code", a.Slots.Rotate(t.Context(), console, "kept"))

	const other = "battery staple"
	if err := a.Slots.ChangeCode(t.Context(), console, "demo", []byte(manualCode), []byte(other)); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 asks for the new code", func() bool {
		seat := a.State().Slots["demo"].Seats["node2"]
		return seat.State == cluster.Down && seat.Reason == "the code of this token was changed on node1: enter the new one here"
	})
	if err := b.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	info, err := a.node.modules[0].Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range info.Tokens {
		if token.Serial == serial && token.CodeCountLow {
			t.Error("the old code was tried")
		}
	}
	if err := b.Slots.Activate(t.Context(), console, "demo", []byte(other)); err != nil {
		t.Fatal(err)
	}
	if l, err := b.Slots.Leaving("demo"); err != nil || !strings.HasSuffix(l.WayBack(), "node1 sees the same token and still uses it: do not delete it.") {
		t.Errorf("what happens when the slot is removed from node2: %s, %v", l.WayBack(), err)
	}
	for range 3 {
		b.Slots.Nudge()
		time.Sleep(100 * time.Millisecond)
	}
	for _, m := range members {
		if v, err := m.Slots.One("demo"); err != nil || v.State != cluster.Active {
			t.Errorf("%s: %+v, %v", m.Name(), v, err)
		}
	}
}

// TestTwoTransportKeys: another node that sees the token has made a transport key at the same moment. All state the same one
// from then on, and packages to either open.
func TestTwoTransportKeys(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a, b := members[0], members[1]
	newSlot(t, members, "demo", cluster.Manual)
	newKey(t, a, "demo", ecKey("before"))
	waitFor(t, a, "before", "node2", coverage.Missing)
	packages := []coverage.Staged{ship(t, a, b, "demo", "node2")}
	was := syncpkg.StatedTransport(a.State().Slots["demo"].Seats["node2"].Receiver)
	newKey(t, b, "demo", hsm.KeySpec{Type: "EC", Curve: "P-521", ID: []byte(identity.TransportID + "/node1"), Label: "keyferry:transport/node1", Usage: hsm.UseDerive})
	b.Slots.Restate(t.Context())
	b.Slots.Nudge()
	nodetest.Eventually(t, "node2 states the first of both keys", func() bool {
		return syncpkg.StatedTransport(a.State().Slots["demo"].Seats["node2"].Receiver) != was
	})
	newKey(t, a, "demo", ecKey("after"))
	waitFor(t, a, "after", "node2", coverage.Missing)
	packages = append(packages, ship(t, a, b, "demo", "node2"))
	for i, p := range packages {
		job, err := b.Sync.Import(t.Context(), console, p.SHA256)
		if done, err := finish(t, b, job, err); err != nil || done.Report.Imported != 1 {
			t.Errorf("package %d: %+v, %v", i+1, done.Report, err)
		}
	}
}

// seeing has nodes of the slot ca state the transport key of one token each, and some of them the same.
func seeing(s *cluster.State, tokens ...string) *cluster.State {
	for _, nodes := range tokens {
		for _, node := range strings.Fields(nodes) {
			seat := s.Slots["ca"].Seats[node]
			seat.Receiver = "head." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"node":%q,"transport":%q}`, node, nodes)) + ".signature"
			s.Slots["ca"].Seats[node] = seat
		}
	}
	return s
}

// moment is soon after heldBy0's keys were made.
var moment = time.Date(2026, 5, 1, 13, 1, 0, 0, time.UTC)

func TestSameTokens(t *testing.T) {
	slot := seeing(heldBy0(nil), "node1 node3", "node2").Slots["ca"]
	same := coverage.SameTokens(slot)
	for _, c := range []struct{ got, want any }{
		{same.Groups(), "[[node1 node3]]"}, {same.Others("node3"), "[node1]"}, {same.Others("node2"), "[]"}, {coverage.SameToken(slot, "node1"), "[node3]"},
		{same.Count([]string{"node1", "node2", "node3"}), "2"}, {same.Count([]string{"node3"}), "1"},
		{same.One([]string{"node1", "node3"}), "true"}, {same.One([]string{"node2"}), "true"}, {same.One([]string{"node2", "node3"}), "false"}, {same.One(nil), "false"},
		{same.Without("node1", []string{"node1", "node2", "node3"}), "[node2]"}, {same.Without("node2", []string{"node2"}), "[node2]"},
		{coverage.SameTokens(heldBy0(nil).Slots["ca"]).Count([]string{"node1", "node2"}), "2"}, // they have stated nothing
		{coverage.SameTokenWords(same["node1"]), "node1 and node3 see the same token: this is one copy, as far as Keyferry can tell"},
	} {
		if fmt.Sprint(c.got) != c.want {
			t.Errorf("%v, want %v", c.got, c.want)
		}
	}
}

// TestCoverageOfOneToken: node1 and node2 see one token.
func TestCoverageOfOneToken(t *testing.T) {
	gone := func(s *cluster.State, node string, at time.Time) {
		inv := s.Keys["ca"][node]
		inv.Gone = map[string]cluster.Gone{"f1": {At: at}}
		s.Keys["ca"][node] = inv
	}
	for _, c := range []struct {
		name  string
		held  string // nodes
		now   time.Time
		do    func(*cluster.State)
		want  string // on node1, node2 and node3
		alone bool
		ways  string // where something becomes of it
		says  string // about node2
	}{
		{name: "on their token only", held: "node1 node2", want: "present present missing", alone: true, ways: "node3 due"},
		{name: "on both tokens", held: "node1 node2 node3", want: "present present present"},
		{name: "on the other token only", held: "node3", want: "missing missing present", alone: true, ways: "node1 due, node2 due"},
		{name: "not listed by one yet", held: "node1", want: "present unknown missing", alone: true, ways: "node3 due", says: "has not listed it yet"},
		{name: "never listed by one", held: "node1", now: moment.Add(time.Hour), want: "present missing missing", alone: true, ways: "node3 due", says: "delete the keys whose ID begins with keyferry:transport from the copy"},
		{name: "removed by one", held: "node3", do: func(s *cluster.State) {
			gone(s, "node1", moment.Add(-time.Second))
			gone(s, "node2", moment.Add(-2*time.Second))
		}, want: "missing removed present", alone: true, ways: "node1 cannot go as it is, node2 removed here", says: "it was removed from the token that node1 and node2 see, at 2026-05-01 13:00:58 UTC"},
		{name: "restored on one", held: "node3", do: func(s *cluster.State) {
			gone(s, "node2", moment.Add(-time.Minute))
			inv := s.Keys["ca"]["node1"]
			inv.Released = map[string]time.Time{"f1": moment}
			s.Keys["ca"]["node1"] = inv
		}, want: "missing missing present", alone: true, ways: "node1 due, node2 cannot go as it is", says: "through node1"},
	} {
		held := map[string][]string{}
		for _, node := range strings.Fields(c.held) {
			held[node] = []string{"ca 01 f1"}
		}
		s := seeing(heldBy0(held), "node1 node2", "node3")
		slot := s.Slots["ca"]
		slot.Sync.Mode = cluster.Automatic
		s.Slots["ca"] = slot
		if c.do != nil {
			c.do(s)
		}
		if c.now.IsZero() {
			c.now = moment
		}
		k := coverage.Of(s, allAnswer0, c.now)[0]
		if got := fmt.Sprint(k.Nodes["node1"], " ", k.Nodes["node2"], " ", k.Nodes["node3"]); got != c.want || k.Alone != c.alone || !strings.Contains(k.Reasons["node2"], c.says) {
			t.Errorf("%s: %s, alone %v, node2: %s", c.name, got, k.Alone, k.Reasons["node2"])
		}
		var became []string
		for _, w := range coverage.Ways(s, "ca", s.Slots["ca"].Sync, c.now) {
			became = append(became, w.Node+" "+string(w.State))
		}
		if got := strings.Join(became, ", "); got != c.ways {
			t.Errorf("%s: ways: %s", c.name, got)
		}
		if one := coverage.OneKey(s, s.Slots["ca"], "f1", allAnswer0, c.now); fmt.Sprintf("%+v", one) != fmt.Sprintf("%+v", k) {
			t.Errorf("%s: alone it is\n%+v, among all\n%+v", c.name, one, k)
		}
	}
}

// TestCertificatesOfOneToken: a certificate that one node has seen beside a key is there for the other, too.
func TestCertificatesOfOneToken(t *testing.T) {
	s := seeing(heldBy0(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}), "node1 node2")
	h := s.Keys["ca"]["node1"].Keys["f1"]
	h.Certificates, h.Certs, h.CertsSince = 1, cluster.NewCerts([]string{strings.Repeat("ab", 32)}), moment
	s.Keys["ca"]["node1"].Keys["f1"] = h
	list := coverage.Ways(s, "ca", cluster.SyncPolicy{Mode: cluster.Automatic}, moment)
	if len(list) != 1 || list[0].Node != "node3" || !list[0].Certs || fmt.Sprint(list[0].Senders) != "[node1]" {
		t.Errorf("%+v", list)
	}
}

// TestDestroyedOnOneToken: what node1 has destroyed is gone for node2, whose slot is closed, and not for node3.
func TestDestroyedOnOneToken(t *testing.T) {
	s := seeing(heldBy0(map[string][]string{"node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}), "node1 node2", "node3")
	d := cluster.Destruction{Slot: "ca", Key: cluster.Held{Fingerprint: "f1"}, Nodes: map[string]cluster.Destroyed{"node1": {Time: moment}, "node2": {}, "node3": {}}}
	s.Destroyed = map[string]cluster.Destruction{d.Name(): d}
	if open := coverage.Destructions(s)[0].Open(); open != 2 {
		t.Errorf("%d nodes have it, and node2 shows it", open)
	}
	seat := s.Slots["ca"].Seats["node2"]
	seat.State = cluster.Down
	s.Slots["ca"].Seats["node2"] = seat
	if got := coverage.Destructions(s)[0]; got.Open() != 1 || !got.Nodes["node3"].Time.IsZero() || d.Open() != 2 {
		t.Errorf("%+v", got.Nodes)
	}
}
