package fsm

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Identity keys and owner keys are replaced while the cluster runs. For as long as that takes the old and the new
// are both believed, so that no connection has to fail; who is done says so.

func applyReplaceIdentity(c *commands.ReplaceIdentity, s *state.State, m model.Meta) error {
	n := s.Nodes[m.Node]
	switch {
	case s.Cluster.Next != nil:
		return model.Refuse("identities-wait")
	case c.Key == n.Key:
	case n.Changing:
		return model.Refuse("identity-changing", n.Name, n.Past[len(n.Past)-1].Until.UTC().Format(time.RFC3339))
	case n.Had(c.Key):
		return model.Refuse("identity-before", n.Name)
	default:
		past := append(slices.Clone(n.Past), model.PastIdentity{Identity: n.Identity, Key: n.Key, Until: m.Time})
		excess := max(0, len(past)-model.MaxPast)
		retireIdentityKeys(s, past[:excess])
		n.Past, n.Changing = past[excess:], true
	}
	n.Identity, n.Key = c.Identity, c.Key
	if err := s.CheckNode(n); err != nil {
		return err
	}
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	return nil
}

func applyRetireIdentity(c *commands.RetireIdentity, s *state.State, m model.Meta) error {
	n := s.Nodes[m.Node]
	if n.Key != c.Key {
		return model.Refuse("identity-unused", n.Name)
	}
	if !n.Changing {
		return nil
	}
	n.Changing = false
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "node/" + n.Name, Result: model.Done, Detail: "key " + n.Past[len(n.Past)-1].Key})
	return nil
}

func applyReplaceOwner(c *commands.ReplaceOwner, s *state.State) error {
	is := func(other []byte) bool { return slices.Equal(other, c.Owner) }
	switch {
	case is(s.Cluster.Next):
		return model.Refuse("owner-awaited", strings.Join(s.Awaited(), ", "))
	case is(s.Cluster.Owner):
		return model.Refuse("owner-same")
	case slices.ContainsFunc(s.Cluster.Former, is):
		return model.Refuse("owner-before")
	}
	s.Cluster.Next = c.Owner
	updateNodes(s, func(n model.Node) model.Node { n.Renewed = nil; return n })
	return nil
}

// updateNodes changes what is known of all nodes.
func updateNodes(s *state.State, f func(model.Node) model.Node) {
	for _, name := range cow.SortedKeys(s.Nodes) {
		s.Nodes = cow.With(s.Nodes, name, f(s.Nodes[name]))
	}
}

func applyCertifyUnder(c *commands.CertifyUnder, s *state.State, m model.Meta) error {
	n := s.Nodes[m.Node]
	switch {
	case s.Cluster.Next == nil || model.CertificateHash(s.Cluster.Next) != c.Owner:
		return model.Refuse("owner-other")
	case n.Key != c.Key:
		return model.Refuse("certificate-of-another-node", n.Name)
	}
	n.Renewed = c.Identity
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "node/" + n.Name, Result: model.Done, Detail: "owner " + c.Owner})
	finishOwner(s, m)
	return nil
}

// finishOwner makes the next owner the owner once all nodes are certified by it.
func finishOwner(s *state.State, m model.Meta) {
	if s.Cluster.Next == nil || len(s.Awaited()) > 0 {
		return
	}
	former := append(slices.Clone(s.Cluster.Former), s.Cluster.Owner)
	s.Cluster.Former = former[max(0, len(former)-model.MaxPast):]
	s.Cluster.Owner, s.Cluster.Next = s.Cluster.Next, nil
	updateNodes(s, func(n model.Node) model.Node { n.Identity, n.Renewed = n.Renewed, nil; return n })
	for _, id := range cow.SortedKeys(s.Approvals) { // they rest on the owner before, or on a key that is gone with the change
		a := s.Approvals[id]
		if (a.Kind == new(commands.ReplaceOwner).Kind() || a.Kind == new(commands.ReplaceIdentity).Kind()) && a.StateAt(m.Time) == model.ApprovalWaiting {
			endApproval(s, a, m, model.ApprovalWithdrawn, "the owner of the cluster was replaced meanwhile: ask again")
		}
	}
	trail.Record(s, m, model.Entry{Act: commands.ActOwnerReplaced, Object: "owner/" + model.CertificateHash(s.Cluster.Owner), Result: model.Done,
		Detail: "before: " + model.CertificateHash(former[len(former)-1])})
}
