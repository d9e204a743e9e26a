package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// Where the majority of a cluster is lost for good, a person can force one node to go on without it. The others are
// left behind, and the cluster begins a new generation: nodes of two generations do not speak to each other, so the
// old majority cannot come back and rule beside the new one.

// LeftBehind finds when the node with an identity key was left behind. A node that has joined anew is not.
func (s *State) LeftBehind(key string) (model.Forced, bool) {
	for _, n := range s.Nodes {
		if n.Admits(key) {
			return model.Forced{}, false
		}
	}
	for _, f := range slices.Backward(s.Forced) {
		if slices.ContainsFunc(f.Left, func(l model.Left) bool { return slices.Contains(l.Keys, key) }) {
			return f, true
		}
	}
	return model.Forced{}, false
}

// RecordsOfLeaving is what is remembered of nodes that are left behind.
func (s *State) RecordsOfLeaving(nodes []string) []model.Left {
	left := []model.Left{}
	alone := s.countLeftBehind(nodes)
	for _, name := range nodes {
		n := s.Nodes[name]
		l := model.Left{Node: name, Keys: []string{n.Key}, Alone: alone[name]}
		if !s.Replays(earlier.RemovedTokensNotStolen) {
			l.Serial = n.Serial
		}
		for _, p := range n.Past {
			l.Keys = append(l.Keys, p.Key)
		}
		left = append(left, l)
	}
	return left
}

// Agreement tells how many people have to agree before a node is forced to rule, and how many of the votes count. The
// nodes that are left behind are removed, so the policy on that holds.
func (s *State) Agreement(votes []model.Vote, actor model.Actor, node string) (has, needs int, role string) {
	p, ok := s.Policies["node.remove"]
	if !ok {
		return 0, 0, ""
	}
	p.Signed = false // a node that goes on alone believes what is in its own state, whoever changed that
	votes = slices.Clone(votes)
	for i := range votes { // they were given there just now, whatever its clock says
		votes[i].Node, votes[i].Time = node, s.Nodes[node].Joined.Add(1)
	}
	a := model.Approval{Asker: actor, Node: node, Votes: votes}
	return a.Needs(p) - s.MissingVotes(a, []model.Policy{p}), a.Needs(p), p.Role
}
