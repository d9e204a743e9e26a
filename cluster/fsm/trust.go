package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetTrust(c *commands.SetTrust, s *state.State, m model.Meta) error {
	for _, name := range []string{c.Trusting, c.Trusted} {
		if _, err := s.FindNode(name); err != nil {
			return err
		}
	}
	if c.Trust {
		addTrust(s, c.Trusting, c.Trusted, m)
		return nil
	}
	e, ok := s.Edge(c.Trusting, c.Trusted)
	if !ok || !e.Holds() {
		return model.Refuse("no-trust", c.Trusting, c.Trusted)
	}
	e.Removed, e.By = m.Time, m.Actor.String()
	setEdge(s, c.Trusting, e)
	return nil
}

// setEdge puts e in the place of the edge to the same node.
func setEdge(s *state.State, trusting string, e model.Edge) {
	edges := slices.Clone(s.Trust[trusting])
	i, found := state.FindEdge(edges, e.Node)
	if found {
		edges[i] = e
	} else {
		edges = slices.Insert(edges, i, e)
	}
	s.Trust = cow.With(s.Trust, trusting, edges)
}

// addTrust makes an edge, where it does not hold already. It begins anew then: what was made before is not
// taken by it.
func addTrust(s *state.State, trusting, trusted string, m model.Meta) {
	if !s.Trusts(trusting, trusted) {
		setEdge(s, trusting, model.Edge{Node: trusted, Since: m.Time, By: m.Actor.String()})
	}
}

// trustAll makes edges both ways between node and every other member.
func trustAll(s *state.State, node string, m model.Meta) {
	for _, other := range s.MembersExcept(node) {
		addTrust(s, node, other, m)
		addTrust(s, other, node, m)
	}
}

// distrustAgain removes the edges from and to a returning node that the lost cluster had removed.
func distrustAgain(s *state.State, node string, m model.Meta) {
	for _, other := range s.MembersExcept(node) {
		for _, c := range []commands.SetTrust{{Trusting: node, Trusted: other}, {Trusting: other, Trusted: node}} {
			if !s.GuardsAllAccess() || !s.DistrustedBeforeRestore(c.Trusting, c.Trusted) {
				continue
			}

			setEdge(s, c.Trusting, model.Edge{Node: c.Trusted, Since: m.Time, Removed: m.Time, By: s.Backup.After.By})
			object, detail := c.Describe()
			trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Detail: detail + ", as before the restore"})
		}
	}
}

// removeTrust forgets every edge from and to node.
func removeTrust(s *state.State, node string) {
	s.Trust = cow.Without(s.Trust, node)
	for _, trusting := range cow.SortedKeys(s.Trust) {
		edges := slices.DeleteFunc(slices.Clone(s.Trust[trusting]), func(e model.Edge) bool { return e.Node == node })
		if len(edges) == 0 {
			s.Trust = cow.Without(s.Trust, trusting)
		} else {
			s.Trust = cow.With(s.Trust, trusting, edges)
		}
	}
}
