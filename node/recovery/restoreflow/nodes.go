package restoreflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/members/forward"
)

// This file collects the steps of the other nodes, and describes them for people.

// Peers carries messages to the flows of other nodes. It is a *forward.Peer.
type Peers interface {
	SendRestore(ctx context.Context, node string, m forward.RestoreMessage) (json.RawMessage, error)
}

// A NodeView says how far the restore has come on another node.
type NodeView struct {
	Node     string      `json:"node"`
	State    State       `json:"state"`             // of the node as a whole: "working", "waiting" or "done"
	Joined   bool        `json:"joined"`            // false for a node that is still expected
	Unknown  bool        `json:"unknown,omitempty"` // it has not joined, and the lost cluster had no node with this name
	Included bool        `json:"included"`          // this node's flow does its part, and gives it the codes that it needs
	By       model.Actor `json:"by,omitzero"`       // in whose name it continues automatically
	Problem  string      `json:"problem,omitempty"` // why its steps are not known, or why it does not take them
	Steps    []Step      `json:"steps"`
}

// Awaited returns how many nodes of the lost cluster have not been replaced yet.
func Awaited(s *state.State) int {
	if !s.Unfinished() || s.Backup.After.ItemDismissed(model.ItemNodes) {
		return 0
	}
	return max(0, len(s.Backup.After.Nodes)-len(s.Nodes))
}

// Overview is View with the other nodes.
func (f *Flow) Overview(ctx context.Context, actor model.Actor) (View, error) {
	m, err := f.current()
	if m == nil || err != nil {
		return f.View(ctx, actor)
	}

	// The round comes first and the other nodes last, so that no step asks for what the round believes to be delivered or imported.
	r := f.newRound(m)
	v, err := f.View(ctx, actor)
	if err != nil {
		return v, err
	}

	all := r.askOthers(ctx, actor)
	names := slices.Collect(maps.Keys(r.s.Nodes))
	all[m.Name()] = report{Steps: v.Steps}
	if Awaited(r.s) > 0 {
		names = append(names, r.s.Backup.After.Nodes...)
	}
	if Awaited(r.s) > 0 && r.lead != nil {
		names = append(names, r.lead.nodes...)
	}

	for _, node := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if node != m.Name() {
			v.Nodes = append(v.Nodes, r.describe(node, all))
		}
	}
	return v, nil
}

func (r *round) otherMembers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.s.Nodes)), func(node string) bool { return node == r.m.Name() })
}

// askOthers returns the report of each other member, by name.
func (r *round) askOthers(ctx context.Context, actor model.Actor) map[string]report {
	nodes := r.otherMembers()
	reports := make([]report, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		wg.Go(func() { reports[i] = r.ask(ctx, node, actor) })
	}
	wg.Wait()

	all := map[string]report{}
	for i, node := range nodes {
		all[node] = reports[i]
	}
	return all
}

func (r *round) ask(ctx context.Context, node string, actor model.Actor) (answer report) {
	if r.s.Nodes[node].Status != model.Connected {
		return report{err: errors.New("the node has not finished joining")}
	}

	var q question
	if r.lead != nil {
		q.Flow = r.lead.id
	}

	raw, err := r.tell(ctx, node, actor, q, nil)
	if err != nil {
		return report{err: err}
	}
	if err := json.Unmarshal(raw, &answer); err != nil {
		return report{err: fmt.Errorf("reading the steps of the node: %w", err)}
	}
	answer.Steps = seenSteps(r.s, actor, answer.Steps)
	return answer
}

func (r *round) tell(ctx context.Context, node string, actor model.Actor, q question, sealed []byte) (json.RawMessage, error) {
	plain, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return r.m.Peers.SendRestore(ctx, node, forward.RestoreMessage{Actor: actor, Plain: plain, Sealed: sealed})
}

func (a report) step(slot string) (step Step, known bool) {
	i := slices.IndexFunc(a.Steps, func(s Step) bool { return s.Slot == slot })
	if i < 0 {
		return Step{}, false
	}
	return a.Steps[i], true
}

// isBusy reports whether the node is changing a token. Copies arrive without the flow.
func (a report) isBusy() bool {
	return slices.ContainsFunc(a.Steps, func(s Step) bool { return s.State == Working && s.Action != Copy })
}

// describe returns the progress of a node as it will be once the flow has given it what it can.
func (r *round) describe(node string, all map[string]report) NodeView {
	answer := all[node]
	member, joined := r.s.Nodes[node]
	v := NodeView{Node: node, State: Waiting, Joined: joined, Included: r.lead.includes(node), By: answer.By, Steps: []Step{}}
	switch {
	case !joined:
		v.Unknown = !isKnown(r.s, node)
		return v
	case answer.err != nil && time.Since(member.Joined).Abs() < settleTime: // the nodes have not found each other yet
		v.State = Working
		return v
	case answer.err != nil:
		v.Problem = answer.err.Error()
		return v
	}

	starting := false
	if v.Included {
		v.Problem = r.lead.contacts[node].obstacle(answer)
		starting = v.Problem == "" && !r.lead.contacts[node].begun
	}

	for _, step := range answer.Steps {
		step = r.reword(node, step, all)
		if v.Problem == "" && (r.canGive(node, step, all) || (starting && step.State == Pending)) {
			step = Step{Slot: step.Slot, State: Working, Action: step.Action, Text: "The node gets its turn in a moment."}
		}
		v.Steps = append(v.Steps, step)
	}

	switch steps := (View{Restored: true, Steps: v.Steps}); {
	case steps.Complete():
		v.State = Done
		v.Problem = ""
	case starting || steps.Count(Working) > 0:
		v.State = Working
	}
	return v
}

// obstacle says why an included node gets nothing, or returns "".
func (c contact) obstacle(answer report) string {
	switch {
	case c.begun && !answer.Follows:
		return "the node was restarted, or somebody has continued there: continue here to include it again"
	case c.declined || time.Since(c.since) > askTimeout: // a module that restarts makes single deliveries fail
		return c.problem
	}
	return ""
}

// reword adapts a step of another node to a person on this one.
func (r *round) reword(node string, step Step, all map[string]report) Step {
	own, here := all[r.m.Name()].step(step.Slot)
	imports := here && own.State != Done && (own.Action != Import || own.Need != Person) // some keys are only for a better protected token
	needsCode := step.Need == RecoveryCode || step.Need == Code || step.Need == NewCode
	awaitsKeys := step.State == Waiting && (step.Need == Files || step.Need == Decision) && imports
	stuck := own.Action == Import && (own.State == Failed || own.Need == Files || own.Need == Decision)
	switch {
	case awaitsKeys && stuck && hasRestoredKeys(r.s, step.Slot, node): // what is left is this node's step
		return Step{Slot: step.Slot, State: Done, Text: "The token has all keys that were restored."}
	case awaitsKeys:
		return Step{Slot: step.Slot, State: Waiting, Action: Copy, Text: "The token gets its keys once " + r.m.Name() + " has them."}
	case step.Need == Files || step.Need == Cards || (needsCode && !isEntitled(r.s, node, step)):
		step.Need = Visit
	}
	return step
}

// hasRestoredKeys reports whether keys of a slot are back, and a node has all of them that can be copied.
func hasRestoredKeys(s *state.State, slot, node string) bool {
	lacking, _ := checklist.Lacking(s, s.Slots[slot], node)
	return lacking == 0 && s.Keys[slot][node].List().Len() > 0
}
