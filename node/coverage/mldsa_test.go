package coverage

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestWayOfMLDSA: node2 is sent a key only if its self-test has received that type, and what an older program has listed under
// the same names is no conflict.
func TestWayOfMLDSA(t *testing.T) {
	tested := TellMLDSA([]hsm.Ability{
		{Name: "export and import ML-DSA-44", Only: hsm.OnlySend},
		{Name: "export and import ML-DSA-65", OK: true},
		{Name: "export and import ML-DSA-87", Only: hsm.OnlyReceive},
	})
	for _, c := range []struct {
		name, typ, takes, namesake string
		only                       []string
		want                       WayState
		says                       string
	}{
		{name: "tested", typ: pubkey.MLDSA65, takes: tested, want: WayDue, says: "node1 sends it"},
		{name: "only received", typ: pubkey.MLDSA87, takes: tested, only: []string{"ML-DSA"}, want: WayDue, says: "node1 sends it"},
		{name: "only sent", typ: pubkey.MLDSA44, takes: tested, want: WayBlocked, says: "node2 cannot take ML-DSA-44 keys"},
		{name: "no ML-DSA", typ: pubkey.MLDSA65, want: WayBlocked, says: "use an HSM with ML-DSA"},
		{name: "by policy", typ: pubkey.MLDSA65, takes: tested, only: []string{"RSA"}, want: WayBlocked, says: "is not set to copy ML-DSA-65 keys"},
		{name: "listed by name", typ: pubkey.MLDSA65, namesake: hsm.NumberedMLDSA, want: WayBlocked, says: "cannot take"},
		{name: "another key", typ: pubkey.MLDSA65, takes: tested, namesake: pubkey.MLDSA65, says: "another key"},
	} {
		keys := map[string][]string{"node1": {"ca 01 f1"}}
		if c.namesake != "" {
			keys["node2"] = []string{"ca 01 f2"}
		}

		s := heldBy(keys)
		for node, typ := range map[string]string{"node1": c.typ, "node2": c.namesake} {
			for fp, h := range s.Keys["ca"][node].List().All() {
				h.Type = typ
				s.Keys["ca"][node] = s.Keys["ca"][node].WithKey(fp, h)
			}
		}

		for name, n := range s.Nodes {
			n.Protocol = model.Protocol
			s.Nodes[name] = n
		}

		slot := s.Slots["ca"]
		seat := slot.Seats["node2"]
		seat.Receiver = "statement"
		seat.MLDSA = c.takes
		slot.Seats["node2"] = seat
		slot.Sync = model.SyncPolicy{Mode: model.Automatic, Types: c.only}
		s.Slots["ca"] = slot
		k := OneKey(s, slot, "f1", allAnswer, time.Now())
		if k.Ways["node2"] != c.want || !strings.Contains(k.Reasons["node2"], c.says) || (k.Nodes["node2"] == Missing) != (c.want != "") {
			t.Errorf("%s: %s, %s: %s", c.name, k.Nodes["node2"], k.Ways["node2"], k.Reasons["node2"])
		}
	}
}

// TestVerifierOfMLDSA: a copy in escrow waits only for nodes that can test it, and says so if there is none.
func TestVerifierOfMLDSA(t *testing.T) {
	s := heldBy(map[string][]string{"node1": {"escrow 01 f1"}, "node2": {"escrow 01 f1"}})
	for name, n := range s.Nodes {
		n.Protocol = model.Protocol
		s.Nodes[name] = n
	}

	s.Escrow.Masters = map[string]model.MasterKey{"f1": {Slot: "ca", Label: "escrow"}}
	for _, c := range []struct{ typ, takes, says string }{
		{"EC P-256", "", "node2 must be online"},
		{pubkey.MLDSA65, pubkey.MLDSA65, "node2 must be online"},
		{pubkey.MLDSA65, pubkey.MLDSA44, "another node, whose HSM supports ECDH and has passed the self-test for ML-DSA-65"},
	} {
		seat := s.Slots["ca"].Seats["node2"]
		seat.MLDSA = c.takes
		s.Slots["ca"].Seats["node2"] = seat
		e := model.Escrowed{Node: "node1", Type: c.typ, Master: "f1"}
		if got := verifierNeeded(s, e); !strings.Contains(got, c.says) || CanVerify(s, e, "node2") != strings.HasPrefix(c.says, "node2") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
