package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func clientOnNodes(name string) model.Client {
	c := pkcs11Client(name)
	c.OnNodes = true
	return c
}

// reportsAgent enrolls node1 for a client, with its first PIN.
func reportsAgent(name string) step {
	own := model.NodeAgent{Certificate: machineCertificate("agent of " + name).Hash, PIN: testInvite(72), Ready: true}
	return step{"node1", daemon1, &commands.ReportAgent{Client: name, Code: clientOnNodes(name).Code.Hash, Agent: own}}
}

// agentsAll sets each field of a client on the nodes.
func agentsAll(s *state.State) {
	c := clientOnNodes("on-nodes")
	c.SlotID = 1
	c.TokenLabel = "payments"
	c.OwnKeys = true
	c.Own = map[string]bool{"key-1": true}
	c.Owner = "wildfly"
	c.Agents = map[string]model.NodeAgent{"node1": {Certificate: testInvite(71), PIN: testInvite(72), Ready: true, Problem: "its agent is not running"}}
	s.Clients = cow.With(s.Clients, c.Name, c)
}

func TestClientOnNodes(t *testing.T) {
	add := func(c model.Client) step { return step{"node1", anna, &commands.AddClient{Client: c}} }
	added := play(t, clientsBase(t), add(clientOnNodes("ca")))
	enrolled := play(t, added, reportsAgent("ca"))
	ready := func(s *state.State) []string { return s.Clients["ca"].ReadyNodes() }

	t.Run("an enrollment is logged once", func(t *testing.T) {
		again := play(t, enrolled, reportsAgent("ca"))
		last := again.Audit[len(again.Audit)-1]
		if !slices.Equal(ready(again), []string{"node1"}) || len(again.Audit) != len(added.Audit)+1 || !strings.Contains(last.Detail, "node node1") {
			t.Errorf("ready on %q, with the last entry %+v", ready(again), last)
		}
	})

	t.Run("its PIN enrolls no other machine", func(t *testing.T) {
		wantReason(t, "the first PIN", added, enrolls("ca"), "client-code")
	})

	t.Run("slot IDs stay, and free ones are used", func(t *testing.T) {
		s := play(t, added, add(clientOnNodes("second")), step{"node1", anna, &commands.RevokeClient{Name: "ca", Slot: "payments"}},
			add(clientOnNodes("third")))
		if second, third := s.Clients["second"].SlotID, s.Clients["third"].SlotID; second != 1 || third != 0 {
			t.Errorf("the slot IDs are %d and %d", second, third)
		}
	})

	t.Run("each token has its own label", func(t *testing.T) {
		long := strings.Repeat("x", model.MaxLabel)
		s := play(t, added, add(clientOnNodes("second")), add(clientOnNodes("payments")), add(clientOnNodes(long+"a")), add(clientOnNodes(long+"b")))
		for name, want := range map[string]string{"ca": "payments", "second": "second", "payments": "payments-2", long + "a": long, long + "b": long[2:] + "-2"} {
			if got := s.Clients[name].TokenLabel; got != want {
				t.Errorf("the token of %s is called %q, want %q", name, got, want)
			}
		}
	})

	t.Run("a node cannot take another client's certificate", func(t *testing.T) {
		report := reportsAgent("second")
		report.cmd.(*commands.ReportAgent).Agent.Certificate = enrolled.Clients["ca"].Agents["node1"].Certificate
		wantReason(t, "a used certificate", play(t, enrolled, add(clientOnNodes("second"))), report, "signing-credential")
	})

	t.Run("a new PIN ends all enrollments", func(t *testing.T) {
		issue := newCode("ca", "payments")
		issue.Replaces = enrolled.Clients["ca"].Version
		wantReason(t, "an enrollment code", enrolled, step{"node1", anna, issue}, "no-signing-client")

		issue.PIN = true
		s := play(t, enrolled, step{"node1", anna, issue}, reportsAgent("ca"))
		if c := s.Clients["ca"]; c.Agents != nil || !c.Code.Until.IsZero() || !slices.Equal(s.ClientPINs(), []string{issue.Code}) {
			t.Errorf("after a report about the old PIN: %+v", c)
		}
	})

	t.Run("only a node that takes part is enrolled", func(t *testing.T) {
		waits := *enrolled
		slot := waits.Slots["payments"]
		seat := slot.Seats["node1"]
		seat.Waits = true
		slot.Seats = cow.With(slot.Seats, "node1", seat)
		waits.Slots = cow.With(waits.Slots, "payments", slot)

		trackAgents(&waits, enrolled)
		if s := play(t, &waits, reportsAgent("ca")); s.Clients["ca"].Agents != nil || len(ready(enrolled)) != 1 {
			t.Errorf("the enrollments are %+v, and were %q", s.Clients["ca"].Agents, ready(enrolled))
		}
	})

	t.Run("another owner is more access", func(t *testing.T) {
		c := enrolled.Clients["ca"]
		change := &commands.ChangeClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute, Replaces: c.Version}
		if gained := rules.Of(change).Access(enrolled); len(gained) != 0 {
			t.Errorf("without a change: %+v", gained)
		}

		change.Owner = "wildfly"
		if gained := rules.Of(change).Access(enrolled); len(gained) != 1 || gained[0].Way != access.Client ||
			gained[0].Owner != "wildfly" {
			t.Errorf("with an owner: %+v", gained)
		}

		remote := pkcs11Client("remote")
		remote.Owner = "wildfly"
		wantReason(t, "a client on another machine", added, add(remote), "client-no-pin-file")
	})

	t.Run("an offline machine can have one", func(t *testing.T) {
		offline := *added
		offline.Settings.Offline = true
		wantReason(t, "on the nodes", &offline, add(clientOnNodes("second")), "")
		wantReason(t, "on another machine", &offline, add(pkcs11Client("remote")), "offline-machine")
	})

	t.Run("it waits for the upgrade", func(t *testing.T) {
		old := *added
		n := old.Nodes["node1"]
		n.Protocol = 7
		old.Nodes = cow.With(old.Nodes, "node1", n)
		wantCode(t, old.CheckSupported(add(clientOnNodes("second")).cmd), model.Upgrade)
	})
}
