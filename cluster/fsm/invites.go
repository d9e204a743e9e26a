package fsm

import (
	"maps"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyAddInvite(c *commands.AddInvite, s *state.State, m model.Meta) error {
	left := make(map[string]model.Invite, len(s.Invites)+1)
	for hash, i := range s.Invites {
		if m.Time.Before(i.Expires) {
			left[hash] = i
		}
	}
	_, member := s.Nodes[c.Node]
	_, exists := left[c.Hash]
	switch {
	case exists:
		return model.Refuse("code-exists")
	case member:
		return model.Refuse("member-already", c.Node)
	case len(left) >= model.MaxInvites:
		return model.Refuse("codes-full", len(left))
	}
	left[c.Hash] = model.Invite{Hash: c.Hash, Node: c.Node, Created: m.Time, Expires: m.Time.Add(time.Duration(c.Seconds) * time.Second), By: m.Actor.String()}
	s.Invites = left
	return nil
}

func applyRemoveInvite(c *commands.RemoveInvite, s *state.State) error {
	if _, ok := s.Invites[c.Hash]; !ok {
		return model.Refuse("no-code")
	}
	s.Invites = cow.Without(s.Invites, c.Hash)
	return nil
}

func dropInvites(s *state.State, drop func(model.Invite) bool) {
	s.Invites = maps.Clone(s.Invites)
	maps.DeleteFunc(s.Invites, func(_ string, i model.Invite) bool { return drop(i) })
}

func applyAdmitNode(c *commands.AdmitNode, s *state.State, m model.Meta) error {
	n := c.Node
	if err := model.Check(s.CheckInvite(c.Invite, n.Name, n.Key, m.Time), s.RefuseIfOffline()); err != nil {
		return err
	}
	if s.Cluster.Next != nil {
		return model.Refuse("owner-changing")
	}
	if old, ok := s.Nodes[n.Name]; ok {
		if old.Key != n.Key {
			return model.Refuse("node-exists", n.Name)
		}
		switch {
		case s.Replays(earlier.AdmissionOverwritesNode):
			n = n.Keeping(old)
		case old.Status == model.Connected:
			n = old // any member can repeat this, and only the node itself says where it is: see SetNode
		default:
			n = n.Keeping(old)
		}
	} else if n = n.Keeping(model.Node{Status: model.Initializing, Joined: m.Time}); len(s.Nodes) >= model.MaxNodes {
		return model.Refuse("nodes-full", len(s.Nodes))
	}
	if err := s.CheckNode(n); err != nil {
		return err
	}
	_, again := s.Nodes[n.Name]
	s.Nodes = cow.With(s.Nodes, n.Name, n)
	if !again {
		trustAll(s, n.Name, m)
		distrustAgain(s, n.Name, m)
	}
	invite := s.Invites[c.Invite]
	invite.Used = n.Key
	s.Invites = cow.With(s.Invites, c.Invite, invite)
	return nil
}
