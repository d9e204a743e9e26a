package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyCreateCluster(c *commands.CreateCluster, s *state.State, m model.Meta) error {
	if s.Cluster.ID != "" {
		return model.Refuse("in-a-cluster", s.Cluster.Name)
	}
	if c.Node.Name != m.Node {
		return model.Refuse("speaks-for-another", m.Node, c.Node.Name)
	}
	n := c.Node.Keeping(model.Node{Status: model.Connected, Joined: m.Time})
	s.Cluster = model.Info{ID: c.ID, Name: c.Name, Created: m.Time, Owner: c.Owner}
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	return nil
}

func applySetNode(c *commands.SetNode, s *state.State, m model.Meta) error {
	if c.Node.Name != m.Node {
		return model.Refuse("speaks-for-another", m.Node, c.Node.Name)
	}
	old, n := s.Nodes[m.Node], c.Node
	if n.Key != old.Key {
		return model.Refuse("another-identity", n.Name)
	}
	if err := s.CheckNode(n); err != nil {
		return err
	}
	n = n.Keeping(old)
	n.Identity = old.Identity
	if changed := n.Changes(old); changed != "" {
		s.Nodes = cow.With(s.Nodes, n.Name, n)
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "node/" + n.Name, Result: model.Done, Detail: "changed: " + changed})
	}
	return nil
}

func applyConnectNode(c *commands.ConnectNode, s *state.State, m model.Meta) error {
	n := s.Nodes[m.Node]
	if n.Status == c.Status || n.Status == model.Connected {
		return nil
	}
	n.Status = c.Status
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "node/" + n.Name, Result: model.Done, Detail: string(c.Status)})
	return nil
}

func applyRemoveNode(c *commands.RemoveNode, s *state.State, m model.Meta) error {
	if left, was := s.RemovedMember(c.Node); was && c.Stolen {
		return recordTheft(s, left, m)
	}

	n, err := s.FindNode(c.Node)
	if err != nil {
		return err
	}
	if len(s.Nodes) == 1 {
		return model.Refuse("only-node", c.Node)
	}
	for _, label := range cow.SortedKeys(s.Slots) {
		if err := s.KeepsShared(label, c.Node, c.GiveUp || c.Stolen); err != nil {
			return err
		}
	}
	if c.Stolen {
		if c.Node == m.Node {
			return model.Refuse("stolen-itself", c.Node)
		}
		if err := recordTheft(s, n, m); err != nil {
			return err
		}
	}
	keepBackupsOf(s, c.Node)
	forgetNode(s, c.Node, m)
	finishOwner(s, m) // it may have been the last that had no certificate of the next owner
	return nil
}

// forgetNode drops all that is known of a node, except its identity keys.
func forgetNode(s *state.State, node string, m model.Meta) {
	n, protocol := s.Nodes[node], s.Protocol()
	retireIdentityKeys(s, append(slices.Clone(n.Past), model.PastIdentity{Key: n.Key}))
	s.Nodes = cow.Without(s.Nodes, node)
	withdrawNodeRequests(s, node, m)
	removeTrust(s, node)
	for _, label := range cow.SortedKeys(s.Slots) {
		removeSeat(s, label, node, protocol, m)
	}
	if earlier.RemovedTokensForgotten.AppliesIn(protocol) { // the last older node applies its own removal, too, and may hand out a snapshot
		forgetFormer(s)
	} else {
		revokeNodeConsent(s, n, m)
	}
	for _, name := range cow.SortedKeys(s.Apps) {
		app := s.Apps[name]
		app.Runs = cow.Without(app.Runs, node)
		app.EndTurn(node)
		s.Apps = cow.With(s.Apps, name, app)
	}
	for _, id := range cow.SortedKeys(s.Acts) {
		if act := s.Acts[id]; act.Node == node {
			s.Acts = cow.Without(s.Acts, id)
			trail.Record(s, m, model.Entry{Act: act.Act, Object: act.Object, Result: model.Failed, Detail: "the node was removed", ActID: id, Scope: act.Scope})
		}
	}
	forgetBackups(s, node)
}

func applySetVote(c *commands.SetVote, s *state.State) error {
	n, ok := s.Nodes[c.Node]
	if !ok {
		return model.Refuse("no-voter", c.Node)
	}
	n.NoVote = !c.May
	s.Nodes = cow.With(s.Nodes, c.Node, n)
	for _, other := range s.Nodes {
		if other.Status == model.Connected && !other.NoVote {
			return nil
		}
	}
	return model.Refuse("only-voter", c.Node)
}
