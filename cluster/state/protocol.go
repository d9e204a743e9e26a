package state

import (
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Protocol is the highest Protocol that all members follow; 0 while there are none. It never goes down.
func (s *State) Protocol() int {
	low := 0
	for _, n := range s.Nodes {
		if low == 0 || n.Protocol < low {
			low = n.Protocol
		}
	}
	return low
}

// Replays reports whether r applies to the next log entry.
func (s *State) Replays(r earlier.Rule) bool { return r.AppliesIn(s.Protocol()) }

// KeepsCommandBytes reports whether the next log entry has its command in the bytes that its sender wrote.
func (s *State) KeepsCommandBytes() bool { return !s.Replays(earlier.LeadersReencodeCommands) }

// Older are the members that an upgrade has not come to yet: others speak a newer Protocol than they.
func (s *State) Older() []string {
	newest := 0
	for _, n := range s.Nodes {
		newest = max(newest, n.Protocol)
	}
	return slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(name string) bool { return s.Nodes[name].Protocol == newest })
}

// NeedsUpgrade reports whether some member has last run a program from before MinProtocol. Until that member has been upgraded or
// removed, the cluster takes only the commands that lead there.
func (s *State) NeedsUpgrade() bool { return len(s.Nodes) > 0 && s.Protocol() < model.MinProtocol }

// CheckSupported refuses a command that some member's program would not understand.
func (s *State) CheckSupported(cmd commands.Command) error {
	return CheckProtocol(s, cmd, model.Actor{})
}

// CheckProtocol is State.CheckSupported for a command together with its actor.
func CheckProtocol(s *State, cmd commands.Command, actor model.Actor) error {
	if s.Protocol() >= model.Protocol {
		return nil // as long as nobody upgrades
	}

	if s.NeedsUpgrade() && !s.servesUpgrade(cmd) {
		// An upgraded node is among them until a majority has recorded its version, so the message names all.
		older := slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(name string) bool { return s.Nodes[name].Protocol >= model.MinProtocol })
		return model.Errorf(model.Upgrade, "nothing can be changed until the upgrade is complete. The last recorded version is before 1.2.0 for %s: "+
			"upgrade and start all nodes, and remove any that is gone for good", strings.Join(older, ", "))
	}

	need := max(commands.Protocol(cmd), commands.FieldsSince(reflect.ValueOf(actor)))
	if n, found := s.memberBelow(need); found {
		return model.Errorf(model.Upgrade, "node %q runs an older program (%s), which does not know this yet, and must be upgraded first", n.Name, n.Version)
	}
	return nil
}

// memberBelow returns the first member that does not speak a protocol.
func (s *State) memberBelow(protocol int) (model.Node, bool) {
	for _, name := range cow.SortedKeys(s.Nodes) {
		if n := s.Nodes[name]; n.Protocol < protocol {
			return n, true
		}
	}
	return model.Node{}, false
}

// servesUpgrade reports whether a cluster needs a command to reach MinProtocol.
func (s *State) servesUpgrade(cmd commands.Command) bool {
	switch c := cmd.(type) {
	case *commands.SetNode, *commands.ConnectNode, *commands.RemoveNode, *commands.ForceRule:
		return true
	case *commands.ReportFactor, *commands.ReportLock, *commands.RecordNote: // people log in to remove a node
		return true
	case *commands.RequestApproval:
		return c.Command == new(commands.RemoveNode).Kind()
	case *commands.Approve:
		return s.Approvals[c.ID].Kind == new(commands.RemoveNode).Kind()
	case *commands.Reject, *commands.Withdraw:
		return true
	}
	return false
}

// Spare clears those fields of the struct behind v that the oldest member could not read yet. Nodes use it for their own reports.
// A person's request that needs such a field is refused instead.
func (s *State) Spare(v any) {
	protocol := s.Protocol()
	if protocol >= model.Protocol {
		return
	}
	for field, value := range reflect.ValueOf(v).Elem().Fields() {
		if since, _ := strconv.Atoi(field.Tag.Get("since")); since > protocol {
			value.SetZero()
		}
	}
}
