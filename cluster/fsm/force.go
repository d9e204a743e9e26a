package fsm

import (
	"slices"
	"strings"
	"time"
)

// Where the majority of a cluster is lost for good, a person can force one node to go on without it. The others are
// left behind, and the cluster begins a new generation: nodes of two generations do not speak to each other, so the
// old majority cannot come back and rule beside the new one.

// Forced records that a node was forced to continue without the others.
type Forced struct {
	Generation string    `json:"generation"` // the generation of the cluster that began then
	Node       string    `json:"node"`       // the node that continued
	Time       time.Time `json:"time"`
	By         string    `json:"by"`
	Agreed     []string  `json:"agreed,omitempty"` // accounts of those who agreed, where a policy asks for them
	Index      uint64    `json:"index"`            // the position in the log; earlier entries are from the previous generation
	Left       []Left    `json:"left"`
}

// Left is a node that was left behind.
type Left struct {
	Node  string   `json:"node"`
	Keys  []string `json:"keys"`  // hashes of its current and earlier identity keys; see KeyHash
	Alone int      `json:"alone"` // how many keys were on nodes left behind only, this one among them

	Serial string `json:"serial,omitempty"` // of its admin token
}

// LeftBehind finds when the node with an identity key was left behind. A node that has joined anew is not.
func (s *State) LeftBehind(key string) (Forced, bool) {
	for _, n := range s.Nodes {
		if n.Admits(key) {
			return Forced{}, false
		}
	}
	for _, f := range slices.Backward(s.Forced) {
		if slices.ContainsFunc(f.Left, func(l Left) bool { return slices.Contains(l.Keys, key) }) {
			return f, true
		}
	}
	return Forced{}, false
}

// ForceRule has the node where it is asked for go on without the others. It never goes through Raft, which could not
// carry it: see Cluster.Force.
type ForceRule struct {
	Generation string `json:"generation"` // NewID
	Agreed     []Vote `json:"agreed"`     // of people who are logged in on that node
}

func (c *ForceRule) Kind() string { return "cluster.force" }
func (c *ForceRule) rules() rules { // a node that is cut off does not know of revocations
	return personal(noScope, effects{loss: anyLoss})
}

func (c *ForceRule) describe() (string, string) {
	if len(c.Agreed) == 0 {
		return "generation/" + c.Generation, ""
	}
	return "generation/" + c.Generation, clipTo("agreed by "+strings.Join(c.agreeing(), ", "), maxText)
}

func (c *ForceRule) agreeing() []string {
	var names []string
	for _, v := range c.Agreed {
		names = append(names, v.Account)
	}
	return names
}

func (c *ForceRule) validate() error {
	if len(c.Agreed) > maxForceVotes {
		return Errorf(Invalid, "%d people agree: %d are enough", len(c.Agreed), maxForceVotes)
	}
	for _, v := range c.Agreed {
		if err := checkAccountName(v.Account); err != nil {
			return err
		}
	}
	return checkToken("generation", c.Generation)
}

// agreed refuses what too few people have agreed to.
func (c *ForceRule) agreed(s *State, m Meta) error {
	if has, needs, role := s.Agreement(c.Agreed, m.Actor, m.Node); has < needs {
		return refuse("force-unapproved", legacyCount(needs, people(needs)), role, has)
	}
	return nil
}

func (c *ForceRule) apply(s *State, m Meta) error {
	if err := c.agreed(s, m); err != nil {
		return err
	}
	f := Forced{Generation: c.Generation, Node: m.Node, Time: m.Time, By: m.Actor.String(), Agreed: c.agreeing(), Index: s.Index, Left: s.leaving(s.members(m.Node))}
	for _, l := range f.Left {
		if err := (&RemoveNode{Node: l.Node, GiveUp: true}).apply(s, m); err != nil {
			return err
		}
		s.record(m, Entry{Act: "node.remove", Object: "node/" + l.Node, Result: Done,
			Detail: "left behind; " + plural(l.Alone, "key") + " of it on no node that stays"})
	}
	trusted := c.agreeing()
	if m.Actor.Kind == ByAccount {
		trusted = append(trusted, m.Actor.Name)
	}
	s.meet(incident{Meta: m, event: ForcedRecovery, protocol: s.Protocol(), why: "node " + m.Node + " continues alone",
		accounts: sorted(s.Accounts), trusted: trusted})
	s.beginRecheck(m, false)
	s.Cluster.Generation = c.Generation
	s.Forced = append(slices.Clone(s.Forced), f)
	s.Forced = s.Forced[max(0, len(s.Forced)-maxForced):]
	return nil
}

// leaving is what is remembered of nodes that are left behind.
func (s *State) leaving(nodes []string) []Left {
	left := []Left{}
	alone := s.countLeftBehind(nodes)
	for _, name := range nodes {
		n := s.Nodes[name]
		l := Left{Node: name, Keys: []string{n.Key}, Alone: alone[name]}
		if !s.replays(formerTokensNotStolen) {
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
func (s *State) Agreement(votes []Vote, actor Actor, node string) (has, needs int, role string) {
	p, ok := s.Policies["node.remove"]
	if !ok {
		return 0, 0, ""
	}
	p.Signed = false // a node that goes on alone believes what is in its own state, whoever changed that
	votes = slices.Clone(votes)
	for i := range votes { // they were given there just now, whatever its clock says
		votes[i].Node, votes[i].Time = node, s.Nodes[node].Joined.Add(1)
	}
	a := Approval{Asker: actor, Node: node, Votes: votes}
	return a.needs(p) - s.missing(a, []Policy{p}), a.needs(p), p.Role
}
