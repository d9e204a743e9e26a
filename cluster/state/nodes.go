package state

import (
	"crypto/x509"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// FindNode finds a member, or says which name is wrong.
func (s *State) FindNode(name string) (model.Node, error) {
	n, ok := s.Nodes[name]
	if !ok {
		return n, model.Refuse("no-node", name)
	}
	return n, nil
}

// CheckInvite tells whether the code with this hash would let in a node with this name and identity key
// at the time now. Ask before proposing AdmitNode: the guesses of a stranger do not belong into the log.
func (s *State) CheckInvite(hash, node, key string, now time.Time) error {
	i, ok := s.Invites[hash]
	switch {
	case !ok:
		return model.Refuse("code-unknown")
	case i.Used != "" && i.Used != key:
		return model.Refuse("code-used")
	case !now.Before(i.Expires):
		return model.Refuse("code-expired", i.Expires.UTC().Format(time.RFC3339))
	case i.Node != "" && i.Node != node:
		return model.Refuse("code-of-another", i.Node, node)
	}
	return nil
}

// CheckNode refuses what would make n collide with another member.
func (s *State) CheckNode(n model.Node) error {
	if err := s.CheckNotBarred(n); err != nil {
		return err
	}
	_, member := s.Nodes[n.Name]
	moves := member // two nodes may exchange their addresses, and one has to be first
	if s.Replays(earlier.AddressesExclusive) {
		moves = false
	}

	for _, name := range cow.SortedKeys(s.Nodes) {
		other := s.Nodes[name]
		switch {
		case name == n.Name:
		case other.Had(n.Key):
			return model.Refuse("identity-of-another", name)
		case other.PeerAddress == n.PeerAddress && !moves:
			return model.Refuse("address-of-another", name, n.PeerAddress)
		case other.Serial == n.Serial && n.Serial != "":
			return model.Refuse("admin-token-of-another", name, n.Serial)
		}
	}
	if low := s.Protocol(); n.Protocol < low {
		return model.Refuse("node-too-old", n.Name, n.Protocol, low)
	}
	return nil
}

// MembersExcept are the names of all nodes but one, in order.
func (s *State) MembersExcept(but string) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(name string) bool { return name == but })
}

// CrossedRemoval reports whether a command was refused because its node has just been removed. It was already on its way, which is no alert.
func (s *State) CrossedRemoval(why *model.Error, m model.Meta) bool {
	if s.Replays(earlier.LateCommandsAlert) {
		return false
	}
	if why.Reason != "not-a-member" {
		return false
	}
	for _, e := range slices.Backward(s.Audit) {
		if m.Time.Sub(e.Time) > time.Minute {
			break
		}
		if e.Act == "node.remove" && e.Object == "node/"+m.Node && e.Result == model.Done {
			return true
		}
	}
	return false
}

// KnowsIdentity reports whether an identity key is or was that of any member, by its KeyHash.
func (s *State) KnowsIdentity(key string) bool {
	for _, n := range s.Nodes {
		if n.Had(key) {
			return true
		}
	}
	_, left := s.LeftBehind(key)
	return left || s.Barred(key) || slices.Contains(s.Cluster.Retired, key)
}

// HasNamesake reports whether, in s, a name still belongs to an earlier node than the one that joined at the given time. A new node
// passes through such states while it catches up with the log, and must not take the earlier node's place.
func (s *State) HasNamesake(name string, joined time.Time) bool {
	n, there := s.Nodes[name]
	return there && n.Joined.Before(joined)
}

// Admits tells whether a certificate that names node and was signed under identity belongs to a member.
// It is what a Link needs for its Admit.
func (s *State) Admits(node string, identity *x509.Certificate) error {
	n, err := s.FindNode(node)
	if err != nil {
		return err
	}
	if !n.Admits(model.KeyHash(identity)) {
		return model.Errorf(model.Denied, "the identity key is not the one that node %q is registered with", node)
	}
	return nil
}

// Awaited are the nodes that have no certificate of the next owner yet, in order.
func (s *State) Awaited() []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(name string) bool { return s.Nodes[name].Renewed != nil })
}
