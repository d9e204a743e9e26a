// Package recovery recovers a cluster that has permanently lost its majority.
package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// Recovery forces one node to continue without the others. Nothing can be replicated before that, so it keeps consents in memory.
type Recovery struct {
	h    *acts.Host
	deps Deps

	mu     sync.Mutex
	agreed map[string]agreement // by account
}

// Deps holds the dependencies of Recovery on the rest of the node.
type Deps struct {
	Seen       func(node string) acts.Seen
	HoldsOwner func() bool   // whether the owner key is here
	Reconnect  func()        // closes the connections to former members
	Doubt      func() string // see Remains; may be nil
}

func New(h *acts.Host, deps Deps) *Recovery {
	return &Recovery{h: h, deps: deps}
}

// An agreement is a user's consent, given on this node.
type agreement struct {
	vote     model.Vote
	sentence string // to which the person agreed
}

const agreementLife = time.Hour

// A Remains describes a cluster without a majority, as one of its nodes sees it.
type Remains struct {
	Node     string        `json:"node"`               // the node that would continue alone
	Majority bool          `json:"majority,omitempty"` // whether the cluster has one
	Obstacle string        `json:"obstacle,omitempty"` // why it cannot be forced; empty if it can
	Doubt    string        `json:"doubt,omitempty"`    // a fault of this node that could explain why it reaches no others
	Further  string        `json:"further,omitempty"`  // a reachable node with a longer log, which should be forced instead
	Sentence string        `json:"sentence"`           // the sentence that confirms the forced recovery
	Nodes    []RemainsNode `json:"nodes"`
	Lost     []LostKey     `json:"lost"` // keys that only the abandoned nodes have, as far as is known
	Changed  time.Time     `json:"changed,omitzero"`
	Owner    bool          `json:"owner"` // this node holds the owner key, without which none can join

	Acts      int `json:"acts"`      // the number of actions that were running on the nodes left behind when the majority was lost
	Approvals int `json:"approvals"` // the number of waiting requests for approval
	Packages  int `json:"packages"`  // the number of pending packages from or for this node

	Agreed []string `json:"agreed"` // users who have agreed
	Has    int      `json:"has"`    // how many of Agreed count
	Needs  int      `json:"needs"`
	Role   string   `json:"role,omitempty"` // the role that those who agree must have
}

// A RemainsNode is one node of a cluster that has lost its majority.
type RemainsNode struct {
	Name    string        `json:"name"`
	Answers bool          `json:"answers"`
	Cause   string        `json:"cause,omitempty"` // why it does not answer, although it runs
	Voter   bool          `json:"voter"`
	Last    time.Time     `json:"last,omitzero"` // when it last answered; zero if it has not answered since this node started
	Reach   cluster.Reach `json:"reach"`         // how far its log went when it last answered, if that is known
	More    bool          `json:"more"`          // its log goes further than that of this node
	Keys    int           `json:"keys"`
	Alone   int           `json:"alone"` // how many of its keys are on no node that stays

	Diverged bool `json:"diverged,omitempty"` // it has applied other changes, so it may have more keys than Keys and Alone count
}

// LostKey is a key that would be on no node of the cluster any more. It stays in its HSM.
type LostKey struct {
	Nodes []string   `json:"nodes"` // the nodes that have it
	Slot  string     `json:"slot"`
	Mode  string     `json:"mode"` // who has the code of the token, on the first of them
	Key   model.Held `json:"key"`
}

// addLostKey adds a key that is on a node, and on none that stays.
func (v *Remains) addLostKey(node string, k model.StolenKey, listed map[string]int) {
	i, ok := listed[k.Name()]
	if !ok {
		i = len(v.Lost)
		listed[k.Name()] = i
		v.Lost = append(v.Lost, LostKey{Slot: k.Slot, Mode: k.Mode, Key: coverage.InWords(k.Key)})
	}
	v.Lost[i].Nodes = append(v.Lost[i].Nodes, node)
}

// Remains previews a forced recovery on this node.
func (r *Recovery) Remains(actor model.Actor) (Remains, error) {
	reach, err := r.h.Cluster.Reach()
	if err != nil {
		return Remains{}, err
	}

	seen := map[string]acts.Seen{}
	for name := range r.h.State().Nodes {
		seen[name] = r.deps.Seen(name)
	}

	v := remains(r.h.State(), r.h.Cluster.Status(), r.h.Name(), reach, seen)
	if view := r.h.StateFor(actor); view.Hidden().Any() { // without the numbers of what is in hidden slots
		shown := remains(view, r.h.Cluster.Status(), r.h.Name(), reach, seen)
		v.Nodes = shown.Nodes
		v.Acts = shown.Acts
		v.Approvals = shown.Approvals
		v.Packages = shown.Packages
	}

	v.Owner = r.deps.HoldsOwner()
	if r.deps.Doubt != nil {
		v.Doubt = r.deps.Doubt()
	}

	votes := r.votes(v.Sentence)
	v.Agreed = []string{}
	for _, vote := range votes {
		v.Agreed = append(v.Agreed, vote.Account)
	}
	v.Has, v.Needs, v.Role = r.h.State().Agreement(votes, actor, r.h.Name())
	return v, nil
}

// remains describes what would be lost if the node here continued alone, and whether it may. reach says how far its own log goes.
func remains(s *state.State, status cluster.Status, here string, reach cluster.Reach, seen map[string]acts.Seen) Remains {
	v := Remains{Node: here, Majority: status.Quorum, Lost: []LostKey{}, Nodes: []RemainsNode{}}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Nodes)), func(n string) bool { return n == here })
	lost := s.HeldOnlyBy(others)
	up := 0             // voters that are known to run
	obstructed := false // some node runs, but cannot work with this one or cannot vote
	tooOld := slices.IndexFunc(others, func(n string) bool { return seen[n].Obstacle == acts.TooOld })

	best := reach
	listed := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		n := RemainsNode{Name: name, Answers: name == here || seen[name].Answers, Voter: slices.Contains(status.Voters, name),
			Last: seen[name].Last, Reach: seen[name].Health.Reach, Alone: len(lost[name])}
		if name == here {
			n.Reach = reach
		}

		n.More = reach.Before(n.Reach)
		for _, held := range s.Keys {
			n.Keys += held[name].List().Len()
		}

		for _, k := range lost[name] {
			v.addLostKey(name, k, listed)
		}

		if seen[name].Obstacle != "" {
			n.Cause = seen[name].Error
			obstructed = true
		}

		obstructed = obstructed || (seen[name].Answers && !seen[name].Votes())
		if n.Diverged = seen[name].Obstacle == acts.Diverged; n.Diverged {
			// positions in different histories cannot be compared
			n.Reach = cluster.Reach{}
			n.More = false
		}

		if n.Voter && (n.Answers || seen[name].Runs()) {
			up++
		}
		if n.Answers && best.Before(n.Reach) {
			best = n.Reach
			v.Further = name
		}
		v.Nodes = append(v.Nodes, n)
	}

	if len(others) == 0 && !status.Quorum { // a removed node may still have a vote that is needed
		others = slices.DeleteFunc(slices.Clone(status.Voters), func(n string) bool { return n == here })
	}

	v.Sentence = strings.ToUpper(fmt.Sprintf("force %s to rule without %s", here, strings.Join(others, " and ")))
	switch {
	case len(others) == 0:
		v.Obstacle = "this node is the only one of the cluster"
	case status.Quorum:
		v.Obstacle = "the cluster has its majority, so this is not needed. Remove a broken node instead"
	case tooOld >= 0: // even if most nodes are off, because it may have newer data
		v.Obstacle = others[tooOld] + " is not lost: " + seen[others[tooOld]].Error
	case up > len(status.Voters)/2 && obstructed:
		v.Obstacle = "a majority of the nodes is running. The alerts say what keeps them apart, and how to correct that"
	case up > len(status.Voters)/2:
		v.Obstacle = "a majority of the nodes is online. They choose a leader within seconds, if they can reach each other. " +
			"But a repaired node that waits for the cluster's data does not vote while another node is offline: " +
			"if that one is permanently lost, stop the daemon of the repaired node, and try again"
	}

	v.countPending(s)
	return v
}

// countPending adds the acts, approvals and packages that were in progress.
func (v *Remains) countPending(s *state.State) {
	now := time.Now()
	if n := len(s.Audit); n > 0 {
		v.Changed = s.Audit[n-1].Time
	}

	for _, a := range s.Acts {
		if a.Node != v.Node {
			v.Acts++
		}
	}

	for _, a := range s.Approvals {
		if a.StateAt(now) == model.ApprovalWaiting {
			v.Approvals++
		}
	}

	for _, p := range s.Packages {
		_, done := p.Receipts[v.Node]
		if now.Before(p.Expires) && ((slices.Contains(p.Receivers, v.Node) && !done) || (p.Source == v.Node && len(p.Receipts) < len(p.Receivers))) {
			v.Packages++
		}
	}
}

// votes returns the unexpired agreements to a sentence, by account.
func (r *Recovery) votes(sentence string) []model.Vote {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []model.Vote
	for _, name := range slices.Sorted(maps.Keys(r.agreed)) {
		if a := r.agreed[name]; a.sentence == sentence && time.Since(a.vote.Time) < agreementLife {
			list = append(list, a.vote)
		}
	}
	return list
}

// Agree records the consent of a user who is logged in on this node.
func (r *Recovery) Agree(actor model.Actor) error {
	v, err := r.Remains(actor)
	if err != nil {
		return err
	}

	account, ok := r.h.State().Accounts[actor.Name]
	switch {
	case v.Obstacle != "":
		return acts.Refuse("%s", v.Obstacle)
	case actor.Kind != model.ByAccount || actor.Token != "" || actor.ProviderOnly || !ok:
		return acts.Refuse("only people who are logged in to this node can agree")
	case v.Role == "":
		return acts.Refuse("no policy requires the consent of others")
	case !slices.ContainsFunc(account.InEffect().Roles, func(g model.RoleGrant) bool { return g.Role == v.Role && len(g.Slots) == 0 }):
		return acts.Refuse("only people with the role %s can agree, and %s does not have it", v.Role, actor.Name)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.agreed == nil {
		r.agreed = map[string]agreement{}
	}

	r.agreed[actor.Name] = agreement{model.Vote{Account: actor.Name, Since: account.Created, Node: r.h.Name(), Time: time.Now().UTC()}, v.Sentence}
	r.h.Log.Warn("somebody agrees that this node continues without the others", "account", actor.Name)
	return nil
}

// ErrSentence reports that the confirmation sentence was not typed exactly.
var ErrSentence = acts.Refuse("nothing was done: type the sentence exactly as shown, in capitals")

// checkForce returns an error unless the node can be forced with this sentence.
func (v Remains) checkForce(sentence string, behind bool) error {
	switch {
	case v.Obstacle != "":
		return acts.Refuse("nothing was done: %s", v.Obstacle)
	case strings.Join(strings.Fields(sentence), " ") != v.Sentence:
		return ErrSentence
	case v.Further != "" && !behind:
		return acts.Refuse("nothing was done: node %s is online, too, and has newer data. Continue with that one, or confirm that its changes may be lost", v.Further)
	case v.Has < v.Needs:
		return acts.Refuse("nothing was done: the policy on removing nodes applies here, too, "+
			"and %d of %d people with the role %s have agreed. "+
			"Each has to log in to this node and agree on the page \"Recover from a lost majority\"", v.Has, v.Needs, v.Role)
	}
	return nil
}

// Force makes this node continue without the others. behind allows that even if a reachable node has a longer log.
func (r *Recovery) Force(actor model.Actor, sentence string, behind bool) (model.Forced, error) {
	none := model.Forced{}
	if err := r.h.Member(); err != nil {
		return none, err
	}

	v, err := r.Remains(actor)
	if err == nil {
		err = v.checkForce(sentence, behind)
	}
	if err != nil {
		return none, err
	}

	r.h.Log.Warn("this node continues without the others", "by", actor, "agreed", v.Agreed, "without", v.Sentence)
	if err := r.h.Cluster.Force(&commands.ForceRule{Generation: model.NewID(), Agreed: r.votes(v.Sentence)}, actor); err != nil {
		return none, err
	}

	r.mu.Lock()
	r.agreed = nil // used once: new nodes may get the same names within the hour
	r.mu.Unlock()

	r.deps.Reconnect() // nodes that were left behind are disconnected
	forced := r.h.State().Forced
	return forced[len(forced)-1], nil
}
