package coverage

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// seeing has nodes of the slot ca state the transport key of one token each, and some of them the same.
func seeing(s *state.State, tokens ...string) *state.State {
	for _, nodes := range tokens {
		for _, node := range strings.Fields(nodes) {
			seat := s.Slots["ca"].Seats[node]
			seat.Receiver = "head." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"node":%q,"transport":%q}`, node, nodes)) + ".signature"
			s.Slots["ca"].Seats[node] = seat
		}
	}
	return s
}

// moment is soon after heldBy's keys were made.
var moment = time.Date(2026, 5, 1, 13, 1, 0, 0, time.UTC)

func TestSameTokens(t *testing.T) {
	slot := seeing(heldBy(nil), "node1 node3", "node2").Slots["ca"]
	same := SameTokens(slot)
	for _, c := range []struct{ got, want any }{
		{same.Groups(), "[[node1 node3]]"}, {same.Others("node3"), "[node1]"}, {same.Others("node2"), "[]"}, {SameToken(slot, "node1"), "[node3]"},
		{same.Count([]string{"node1", "node2", "node3"}), "2"}, {same.Count([]string{"node3"}), "1"},
		{same.One([]string{"node1", "node3"}), "true"}, {same.One([]string{"node2"}), "true"},
		{same.One([]string{"node2", "node3"}), "false"}, {same.One(nil), "false"},
		{same.Without("node1", []string{"node1", "node2", "node3"}), "[node2]"}, {same.Without("node2", []string{"node2"}), "[node2]"},
		{SameTokens(heldBy(nil).Slots["ca"]).Count([]string{"node1", "node2"}), "2"}, // they have stated nothing
		{SameTokenWords(same["node1"]), "node1 and node3 see the same token: this is one copy, as far as Keyferry can tell"},
	} {
		if fmt.Sprint(c.got) != c.want {
			t.Errorf("%v, want %v", c.got, c.want)
		}
	}
}

// TestCoverageOfOneToken: node1 and node2 see one token.
func TestCoverageOfOneToken(t *testing.T) {
	gone := func(s *state.State, node string, at time.Time) {
		inv := s.Keys["ca"][node]
		inv.Gone = map[string]model.Gone{"f1": {At: at}}
		s.Keys["ca"][node] = inv
	}

	for _, c := range []struct {
		name  string
		held  string // nodes
		now   time.Time
		do    func(*state.State)
		want  string // on node1, node2 and node3
		alone bool
		ways  string // where something becomes of it
		says  string // about node2
	}{
		{name: "on their token only", held: "node1 node2", want: "present present missing", alone: true, ways: "node3 due"},
		{name: "on both tokens", held: "node1 node2 node3", want: "present present present"},
		{name: "on the other token only", held: "node3", want: "missing missing present", alone: true, ways: "node1 due, node2 due"},
		{name: "not listed by one yet", held: "node1", want: "present unknown missing", alone: true, ways: "node3 due", says: "has not listed it yet"},
		{name: "never listed by one", held: "node1", now: moment.Add(time.Hour), want: "present missing missing", alone: true, ways: "node3 due",
			says: "delete the keys whose ID begins with keyferry:transport from the copy"},
		{name: "removed by one", held: "node3", do: func(s *state.State) {
			gone(s, "node1", moment.Add(-time.Second))
			gone(s, "node2", moment.Add(-2*time.Second))
		}, want: "missing removed present", alone: true, ways: "node1 cannot go as it is, node2 removed here",
			says: "it was removed from the token that node1 and node2 see, at 2026-05-01 13:00:58 UTC"},
		{name: "erased", held: "node3", do: func(s *state.State) {
			gone(s, "node2", moment)
			s.Keys["ca"]["node2"].Gone["f1"] = model.Gone{At: moment, Wiped: true}
		}, want: "missing removed present", alone: true, ways: "node1 cannot go as it is, node2 removed here",
			says: "the token of node2 was found erased at 2026-05-01 13:01:00 UTC"},
		{name: "restored on one", held: "node3", do: func(s *state.State) {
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

		s := seeing(heldBy(held), "node1 node2", "node3")
		slot := s.Slots["ca"]
		slot.Sync.Mode = model.Automatic
		s.Slots["ca"] = slot
		if c.do != nil {
			c.do(s)
		}
		if c.now.IsZero() {
			c.now = moment
		}

		k := Of(s, allAnswer, c.now)[0]
		got := fmt.Sprint(k.Nodes["node1"], " ", k.Nodes["node2"], " ", k.Nodes["node3"])
		if got != c.want || k.Alone != c.alone || !strings.Contains(k.Reasons["node2"], c.says) {
			t.Errorf("%s: %s, alone %v, node2: %s", c.name, got, k.Alone, k.Reasons["node2"])
		}

		var became []string
		for _, w := range Ways(s, "ca", s.Slots["ca"].Sync, c.now) {
			became = append(became, w.Node+" "+string(w.State))
		}

		if got := strings.Join(became, ", "); got != c.ways {
			t.Errorf("%s: ways: %s", c.name, got)
		}
		if one := OneKey(s, s.Slots["ca"], "f1", allAnswer, c.now); fmt.Sprintf("%+v", one) != fmt.Sprintf("%+v", k) {
			t.Errorf("%s: alone it is\n%+v, among all\n%+v", c.name, one, k)
		}
	}
}

// TestCertificatesOfOneToken: a certificate that one node has seen beside a key is there for the other, too.
func TestCertificatesOfOneToken(t *testing.T) {
	s := seeing(heldBy(map[string][]string{"node1": {"ca 01 f1"}, "node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}), "node1 node2")
	h := s.Keys["ca"]["node1"].List().Get("f1")
	h.Certificates = 1
	h.Certs = model.NewCerts([]string{strings.Repeat("ab", 32)})
	h.CertsSince = moment
	s.Keys["ca"]["node1"] = s.Keys["ca"]["node1"].WithKey("f1", h)
	list := Ways(s, "ca", model.SyncPolicy{Mode: model.Automatic}, moment)
	if len(list) != 1 || list[0].Node != "node3" || !list[0].Certs || fmt.Sprint(list[0].Senders) != "[node1]" {
		t.Errorf("%+v", list)
	}
}

// TestDestroyedOnOneToken: what node1 has destroyed is gone for node2, whose slot is closed, and not for node3.
func TestDestroyedOnOneToken(t *testing.T) {
	s := seeing(heldBy(map[string][]string{"node2": {"ca 01 f1"}, "node3": {"ca 01 f1"}}), "node1 node2", "node3")
	d := model.Destruction{Slot: "ca", Key: model.Held{Fingerprint: "f1"},
		Nodes: map[string]model.Destroyed{"node1": {Time: moment}, "node2": {}, "node3": {}}}
	s.Destroyed = map[string]model.Destruction{d.Name(): d}
	if open := Destructions(s)[0].Open(); open != 2 {
		t.Errorf("%d nodes have it, and node2 shows it", open)
	}
	seat := s.Slots["ca"].Seats["node2"]
	seat.State = model.Down
	s.Slots["ca"].Seats["node2"] = seat
	if got := Destructions(s)[0]; got.Open() != 1 || !got.Nodes["node3"].Time.IsZero() || d.Open() != 2 {
		t.Errorf("%+v", got.Nodes)
	}
}
