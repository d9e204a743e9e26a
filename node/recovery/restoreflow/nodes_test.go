package restoreflow

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/members/forward"
)

// otherNodes answers with fixed steps, and collects what the nodes get.
type otherNodes struct {
	mu      sync.Mutex
	reports map[string]report
	got     map[string][]string // the codes, by node
	stopped []string
}

func (o *otherNodes) SendRestore(_ context.Context, node string, m forward.RestoreMessage) (json.RawMessage, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var q question
	if err := json.Unmarshal(m.Plain, &q); err != nil {
		return nil, err
	}
	if q.Stop {
		o.stopped = append(o.stopped, node)
	}

	answer := o.reports[node]
	if m.Sealed == nil {
		return json.Marshal(answer)
	}

	var d delivery
	if err := json.Unmarshal(m.Sealed, &d); err != nil {
		return nil, err
	}
	for _, c := range d.Answers.Codes {
		o.got[node] = append(o.got[node], string(c.Code))
	}
	for range d.RecoveryCodes {
		o.got[node] = append(o.got[node], "recovery")
	}

	answer.Follows = true
	if len(d.Answers.Codes)+len(d.RecoveryCodes) > 0 {
		answer.Steps = []Step{{Slot: slot, State: Working, Action: answer.Steps[0].Action}}
	}
	o.reports[node] = answer
	return nil, nil
}

func (o *otherNodes) shows(node string, step Step) {
	step.Slot = slot
	o.reports[node] = report{Steps: []Step{step}, Follows: o.reports[node].Follows, Complete: step.State == Done}
}

// newLeader returns node1 of a cluster that had three nodes, and whose lost tokens were in a mode. node1 has all keys.
func newLeader(t *testing.T, mode string, joined ...string) (*machine, *otherNodes) {
	s := withSlot(restored(lostCluster()), func(slot *model.Slot) { slot.Vacant = []model.Vacancy{{Node: "node2", Mode: mode}} })
	s.Backup.After.Nodes = []string{"node1", "node2", "node3"}
	s.Backup.After.Slots = nil // so node1 has no step

	m := newMember(t, s)
	others := &otherNodes{reports: map[string]report{}, got: map[string][]string{}}
	m.member.Peers = others
	m.admit(joined...)
	m.unlock(recoveryCode)
	return m, others
}

func (m *machine) admit(nodes ...string) {
	for _, node := range nodes {
		m.replica.state.Nodes = statetest.Set(m.replica.state.Nodes, node, model.Node{Name: node, Status: model.Connected})
	}
}

// serves runs enough rounds for each node to get its turn.
func (m *machine) serves() {
	for range 4 {
		m.round().advance(m.t.Context())
		if r := m.round(); r.lead != nil {
			r.serveOthers(m.t.Context())
		}
	}
}

func including(isNew bool, nodes ...string) Answers {
	return Answers{Others: &Others{Nodes: nodes, Codes: []OtherCode{{Slot: slot, Code: []byte("secret"), New: isNew}}}}
}

func TestWhichCodesAnotherNodeGets(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		mode          string
		outsideDomain bool
		step          Step
		answers       Answers
		want          []string
	}{
		{"it creates a token", model.Manual, false, waiting(Create, NewCode, ""), including(true, "node2"), []string{"secret"}},
		{"it was not named", model.Manual, false, waiting(Create, NewCode, ""), including(true, "node3"), nil},
		{"its token needs no code", model.Generated, false, waiting(Create, NewCode, ""), including(true, "node2"), nil},
		{"its token exists, and the code is new", model.Manual, false, waiting(Create, Code, ""), including(true, "node2"), nil},
		{"its token is new, and the code is not", model.Manual, false, waiting(Create, NewCode, ""), including(false, "node2"), nil},
		{"it joins a domain", model.Generated, true, waiting(Join, RecoveryCode, ""), including(true, "node2"), []string{"recovery"}},
		{"it only claims to join a domain", model.Generated, false, waiting(Join, RecoveryCode, ""), including(true, "node2"), nil},
		{"it claims to have a file", model.Generated, true, waiting(Import, RecoveryCode, ""), including(true, "node2"), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, others := newLeader(t, c.mode, "node2")
			if c.outsideDomain {
				m.replica.state = withSlot(withToken(m.replica.state, "node2"), func(slot *model.Slot) { slot.Domain.ID = "domain" })
			}

			others.shows("node2", c.step)
			m.answer(cleo, c.answers)
			m.serves()
			if !slices.Equal(others.got["node2"], c.want) {
				t.Errorf("node2 got %q, want %q", others.got["node2"], c.want)
			}
		})
	}
}

func TestCodeOfExistingTokensIsTriedInTurn(t *testing.T) {
	t.Parallel()
	for _, accepted := range []bool{true, false} {
		m, others := newLeader(t, model.Manual, "node2", "node3")
		others.shows("node2", waiting(Create, Code, ""))
		others.shows("node3", waiting(Create, Code, ""))
		m.answer(cleo, including(false, "node2", "node3"))
		m.serves()
		if len(others.got["node3"]) > 0 {
			t.Fatal("node3 got the code before node2 had tried it")
		}

		others.shows("node2", waiting(Create, Code, ""))
		if accepted {
			others.shows("node2", Step{State: Done})
		}

		m.serves()
		m.answer(cleo, Answers{})
		m.serves()
		if len(others.got["node2"]) != 1 || (len(others.got["node3"]) == 1) != accepted {
			t.Errorf("the first token has accepted the code: %t, and the nodes got %q", accepted, others.got)
		}
	}
}

func TestCodesWaitForTheNodesThatAreExpected(t *testing.T) {
	t.Parallel()
	m, others := newLeader(t, model.Manual)
	answers := including(true, "node2", "node3")
	m.answer(cleo, answers)

	for _, node := range []string{"node2", "node9"} { // the second machine has another name than the lost one
		m.serves()
		m.admit(node)
		others.shows(node, waiting(Create, NewCode, ""))
		m.serves()
		if node == "node9" {
			if len(others.got[node]) > 0 {
				t.Fatal("a node that nobody has named got the code")
			}
			m.answer(cleo, Answers{Others: &Others{Nodes: []string{node}}})
			m.serves()
		}

		if !slices.Equal(others.got[node], []string{"secret"}) || !m.view(cleo).Unlocked {
			t.Fatalf("%s got %q, and the flow is %+v", node, others.got[node], m.view(cleo))
		}
		others.shows(node, Step{State: Done})
	}

	m.serves()
	if v := m.view(cleo); v.Unlocked || v.Leads || !isCleared(answers.Others.Codes[0].Code) {
		t.Errorf("the codes outlast the flow: %+v", v)
	}
}

func TestLeaderForgetsTheCodesForOthers(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*machine, *otherNodes){
		"it is stopped":            func(m *machine, _ *otherNodes) { m.StopEverywhere(m.t.Context(), cleo) },
		"another node is stopped":  func(m *machine, o *otherNodes) { o.reports["node2"] = report{Stopped: true} },
		"another person continues": func(m *machine, _ *otherNodes) { m.answer(console, Answers{}) },
	} {
		m, others := newLeader(t, model.Manual, "node2")
		answers := including(true, "node2", "node3")
		m.answer(cleo, answers)
		end(m, others)
		m.serves()
		if v := m.view(cleo); v.Leads || v.Unlocked || !isCleared(answers.Others.Codes[0].Code) {
			t.Errorf("%s, and the flow is %+v", name, v)
		}
		if name == "it is stopped" && !slices.Equal(others.stopped, []string{"node2"}) {
			t.Errorf("it has stopped %q", others.stopped)
		}
	}
}

// hears passes a message from the flow of node2.
func (m *machine) hears(actor model.Actor, q question, d *delivery) error {
	message := forward.RestoreMessage{Actor: actor, Plain: must(json.Marshal(q))}
	if d != nil {
		message.Sealed = must(json.Marshal(d))
	}
	_, err := m.Serve(m.t.Context(), "node2", message)
	return err
}

func TestFollowerForgetsTheCodes(t *testing.T) {
	ours := question{Flow: "ours"}
	codes := &delivery{Begin: true, Answers: codeForSlot([]byte("secret")), RecoveryCodes: [][]byte{[]byte(recoveryCode)}}
	for name, end := range map[string]func(*machine){
		"the leader stops":        func(m *machine) { _ = m.hears(cleo, question{Flow: ours.Flow, Stop: true}, nil) },
		"the leader is silent":    func(*machine) { <-time.After(lease + time.Second) },
		"a person continues here": func(m *machine) { m.answer(cleo, Answers{}) },
		"a person stops it here":  func(m *machine) { m.StopEverywhere(m.t.Context(), cleo); _ = m.hears(cleo, ours, codes) },
	} {
		synctest.Test(t, func(t *testing.T) { // time is virtual
			m := newMember(t, restored(lostCluster(rootKey)))
			if m.hears(sam, ours, codes) == nil || m.view(cleo).Unlocked {
				t.Fatal("the node follows a person who may not create slots")
			}
			if err := m.hears(cleo, ours, codes); err != nil {
				t.Fatal(err)
			}

			for range 2 {
				<-time.After(lease - time.Second)
				_ = m.hears(cleo, ours, nil)
				_ = m.hears(cleo, question{Flow: "another", Stop: true}, nil)
			}
			if r := m.round(); !r.unlocked || len(r.entered) != 1 || r.actor != cleo {
				t.Fatalf("the node has not kept the codes: %+v", r)
			}

			end(m)
			if r := m.round(); r.unlocked || len(r.entered) > 0 {
				t.Errorf("%s, and the node still has codes", name)
			}
		})
	}
}

func TestMistypedNodeDoesNotReplaceTheOthers(t *testing.T) {
	t.Parallel()
	m, _ := newLeader(t, model.Manual)
	m.answer(cleo, including(true, "node2", "node3"))
	if err := m.Continue(cleo, including(true, "nod2", "node3")); !acts.IsRefusal(err) || !m.round().lead.includes("node2") {
		t.Fatalf("got %v, and the restore includes %q", err, m.round().lead.nodes)
	}

	m.answer(cleo, including(true, "node2", "node3", "spare"))
	for _, n := range must(m.Overview(t.Context(), cleo)).Nodes {
		if !n.Included || n.Unknown != (n.Node == "spare") {
			t.Errorf("got %+v", n)
		}
	}
	m.answer(cleo, including(true, "node3", "spare"))
}
