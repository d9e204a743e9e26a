package node

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// codesEverywhere opens a manual slot of all nodes from one of them.
func codesEverywhere(t *testing.T, members []*Member) {
	t.Helper()
	newSlot(t, members, "hand", model.Manual)
	a := members[0]
	if err := members[2].Slots.ChangeCode(t.Context(), console, "hand", []byte(manualCode), []byte("battery staple")); err != nil {
		t.Fatal(err)
	}
	closeAll(t, members, "hand")
	tryAll := false
	activate := func(codes ...custody.CodeFor) []acts.Opening {
		t.Helper()
		job, err := a.Custody.Activate(t.Context(), console, custody.Activation{Codes: codes, TryAll: tryAll})
		done, _ := finish(t, a, job, err)
		for _, c := range codes {
			if !bytes.Equal(c.Code, make([]byte, len(c.Code))) {
				t.Error("a code is left in memory")
			}
		}
		return done.Openings
	}
	// A typing error reaches one token, unless the person asks for more.
	wantResults(t, activate(custody.CodeFor{Slot: "hand", Code: []byte("a typing error")}),
		map[string]string{"node1": acts.NotOpened, "node2": acts.NotTried, "node3": acts.NotTried})
	for i, m := range members {
		if v, err := m.Slots.One("hand"); err != nil || strings.Contains(v.Reason, "wrong") != (i == 0) {
			t.Errorf("the token of %s: %q, %v", m.Name(), v.Reason, err)
		}
	}
	job, err := a.Custody.Activate(t.Context(), console,
		custody.Activation{Codes: []custody.CodeFor{{Slot: "hand", Code: []byte("a typing error")}}, Nodes: []string{"node2", "node3"}})
	elsewhere, _ := finish(t, a, job, err)
	wantResults(t, elsewhere.Openings, map[string]string{"node2": acts.NotOpened, "node3": acts.NotTried})
	tryAll = true
	wantResults(t, activate(custody.CodeFor{Slot: "hand", Code: []byte("a typing error")}),
		map[string]string{"node1": acts.NotOpened, "node2": acts.NotOpened, "node3": acts.NotOpened})
	tryAll = false
	// node3 has another code: what is tried there is told, and only there nothing opens.
	list := activate(custody.CodeFor{Slot: "hand", Code: []byte(manualCode)})
	wantResults(t, list, map[string]string{"node1": acts.Opened, "node2": acts.Opened, "node3": acts.NotOpened})
	for _, o := range list {
		if o.Node == "node3" && !strings.Contains(o.Detail, "wrong") {
			t.Errorf("why not: %+v", o)
		}
	}
	nodetest.Eventually(t, "node1 knows", func() bool { return a.State().Slots["hand"].Seats["node2"].State == model.Active })
	wantResults(t, activate(custody.CodeFor{Slot: "hand", Node: "node3", Code: []byte("battery staple")}), map[string]string{"node3": acts.Opened})
	nodetest.Eventually(t, "node1 knows of node3 too", func() bool { return a.State().Slots["hand"].Seats["node3"].State == model.Active })
	for name, q := range map[string]custody.Activation{
		"no slot": {Codes: []custody.CodeFor{{Slot: "nowhere", Code: []byte("code code")}}}, "no code": {Codes: []custody.CodeFor{{Slot: "hand"}}},
		"no node": {Codes: []custody.CodeFor{{Slot: "hand", Code: []byte("code code")}}, Nodes: []string{"node9"}},
		"open":    {Codes: []custody.CodeFor{{Slot: "hand", Code: []byte("code code")}}},
	} {
		if _, err := a.Custody.Activate(t.Context(), console, q); !acts.IsRefusal(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
	nodetest.Eventually(t, "the act is in the trail under the node where it was done", func() bool {
		for _, e := range a.State().Audit {
			if e.Act == "slot.activate" && e.Node == "node2" && e.Actor.Name == "root@node1" && e.Result == model.Done {
				return true
			}
		}
		return false
	})
}
