package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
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
		return errorf(Invalid, "%d people agree: %d are enough", len(c.Agreed), maxForceVotes)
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
	counts := Held.Identified
	if s.Protocol() < protocolIdentified { // the numbers are in the audit trail, which older programs compute, too
		counts = func(Held) bool { return true }
	}
	left, lost := []Left{}, s.heldOnlyBy(nodes, counts)
	for _, name := range nodes {
		n := s.Nodes[name]
		l := Left{Node: name, Keys: []string{n.Key}, Alone: len(lost[name])}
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

// HeldOnlyBy lists the keys that are on some of these nodes and on no other: by node. A key that is not identified is always
// listed, because this package cannot tell which nodes see the same token.
func (s *State) HeldOnlyBy(nodes []string) map[string][]StolenKey {
	return s.heldOnlyBy(nodes, Held.Identified)
}

// heldOnlyBy is HeldOnlyBy with the test of whether a key counts as a copy.
func (s *State) heldOnlyBy(nodes []string, counts func(Held) bool) map[string][]StolenKey {
	lost := map[string][]StolenKey{}
	for _, label := range sorted(s.Keys) {
		stays, copies, exact := map[string]bool{}, s.Copies(label), s.Protocol() >= protocolLosses
		for node, held := range s.Keys[label] {
			for fp, h := range held.Keys {
				stays[fp] = stays[fp] || !slices.Contains(nodes, node) && counts(h) && (!exact || copies.Usable(node, fp))
			}
		}
		for _, node := range nodes {
			held := s.Keys[label][node].Keys
			for _, fp := range sorted(held) {
				if !stays[fp] || !counts(held[fp]) {
					lost[node] = append(lost[node], StolenKey{Slot: label, Mode: s.Slots[label].Seats[node].Mode, Key: held[fp]})
				}
			}
		}
	}
	return lost
}

// Reach is how far the log of a node goes. Of two nodes without a leader, the one with the higher term knows more, and
// of two with the same, the one with the higher index.
type Reach struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// Before tells whether o goes further.
func (r Reach) Before(o Reach) bool { return r.Term < o.Term || r.Term == o.Term && r.Index < o.Index }

// Reach tells how far this node's log goes, committed or not.
func (c *Cluster) Reach() (Reach, error) {
	index, err := c.store.LastIndex()
	if err != nil {
		return Reach{}, err
	}
	var entry raft.Log
	if index > 0 {
		if err := c.store.GetLog(index, &entry); err != nil {
			return Reach{}, err
		}
	}
	r := Reach{entry.Term, index}
	snapshots, err := c.snaps.List()
	if err != nil {
		return Reach{}, err
	}
	if len(snapshots) > 0 && snapshots[0].Index > r.Index {
		r = Reach{snapshots[0].Term, snapshots[0].Index}
	}
	return r, nil
}

// Force has this node go on as the only one, with all that its log has: an entry may be confirmed without this node
// having heard so. Nobody but a person can know that the others do not come back. Raft ends and begins again meanwhile.
func (c *Cluster) Force(cmd *ForceRule, actor Actor) error {
	c.turning.Lock()
	defer c.turning.Unlock()
	p := c.part.Load()
	if err := check(actor.validate(), cmd.validate()); err != nil {
		return err
	}
	if c.Rejoining() {
		return errRejoining
	}
	if p == nil || c.Status().Quorum {
		return errorf(Conflict, "node %q has a majority, so it does not have to continue alone", c.Status().Node)
	}
	m := Meta{Time: time.Now().UTC().Truncate(time.Millisecond), Node: p.Node, Actor: actor}
	order := &entry{Kind: cmd.Kind(), Meta: m, command: cmd}
	if err := check(c.State().authorize(cmd, m), cmd.agreed(c.State(), m)); err != nil { // before anything is stopped
		return err
	}
	if err := c.end(p); err != nil {
		return errorf(Internal, "Raft does not end: %v", err)
	}
	next, err := c.rule(p, order)
	if err == nil {
		c.outcomes.skip() // who waits for a command that was in the log is told to look
		c.publish(next)
	}
	n := p.Network
	n.Transport = n.Another()
	if again := c.begin(n, false); again != nil {
		return errorf(Internal, "restart the daemon of this node: %v", again)
	}
	return err
}

// rule makes the snapshot with which the new generation begins. It is there as a whole or not at all, and from then on
// it counts: whatever is left of the old log lies before it.
func (c *Cluster) rule(p *part, order *entry) (*State, error) {
	last, err := c.Reach()
	if err != nil {
		return nil, err
	}
	s, err := c.ahead(last.Index)
	if err != nil {
		return nil, err
	}
	next, err := s.next(last.Index+1, order)
	if err != nil {
		return nil, err
	}
	c.cfg.Fault("force: before")
	self := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(p.Node), Address: raft.ServerAddress(p.Node)}}}
	sink, err := c.snaps.Create(raft.SnapshotVersionMax, next.Index, last.Term, self, next.Index, p.Transport)
	if err == nil {
		err = snapshot{next}.Persist(sink)
	}
	if err != nil {
		return nil, errorf(Internal, "the cluster is as it was: its new state cannot be written: %v", err)
	}
	c.cfg.Fault("force: decided")
	if err := c.dropReplacedLog(); err != nil {
		c.log.Warn("the log from before is not removed", "error", err)
	}
	return next, nil
}

// ahead is the State with everything up to the end of the log. It is not published: it may not come to be.
func (c *Cluster) ahead(last uint64) (*State, error) {
	s := c.State()
	first := s.Index + 1
	if snapshots, err := c.snaps.List(); err != nil {
		return nil, err
	} else if len(snapshots) > 0 { // which the State has, and the log may not
		first = max(first, snapshots[0].Index+1)
	}
	for i := first; i <= last; i++ {
		var l raft.Log
		if err := c.store.GetLog(i, &l); err != nil {
			return nil, err
		}
		if l.Type != raft.LogCommand {
			continue
		}
		e, err := decodeEntry(l.Data)
		if err != nil {
			return nil, err
		}
		s, _ = s.next(i, e) // what is refused stands in the trail
	}
	return s, nil
}
