package fsm

import (
	"reflect"
	"slices"
	"strconv"
)

// Protocol is the version of the commands and of what they mean that this program speaks. It goes up
// with every change that an older program would not follow: a new kind of command, a new field of one, a new permission, a
// different effect or limit. The leader proposes nothing that a member's Protocol does not cover.
//
// So a cluster can be upgraded node by node: as long as one member speaks an older Protocol, all write only what that
// one reads, also in snapshots. What is new begins with the last node.
const Protocol = 8

// MinProtocol is that of the oldest program that can run in a cluster with this one, Keyferry 1.2.0. Earlier protocols exist only in
// stored data: see replay.go.
const MinProtocol = 7

// kindsSince has the protocols of the commands that came after MinProtocol.
var kindsSince = map[string]int{
	"key.order-change": 8,
	"signing.agent":    8,
}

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

// Older are the members that an upgrade has not come to yet: others speak a newer Protocol than they.
func (s *State) Older() []string {
	newest := 0
	for _, n := range s.Nodes {
		newest = max(newest, n.Protocol)
	}
	return slices.DeleteFunc(sorted(s.Nodes), func(name string) bool { return s.Nodes[name].Protocol == newest })
}

// NeedsUpgrade reports whether some member has last run a program from before MinProtocol. Until that member has been upgraded or
// removed, the cluster takes only the commands that lead there.
func (s *State) NeedsUpgrade() bool { return len(s.Nodes) > 0 && s.Protocol() < MinProtocol }

// Follows refuses a command that some member's program would not understand.
func (s *State) Follows(cmd Command) error {
	return CheckProtocol(s, cmd, Actor{})
}

// CheckProtocol is State.Follows for a command together with its actor.
func CheckProtocol(s *State, cmd Command, actor Actor) error {
	if s.Protocol() >= Protocol {
		return nil // as long as nobody upgrades
	}

	if s.NeedsUpgrade() && !s.servesUpgrade(cmd) {
		n, _ := s.memberBelow(MinProtocol)
		return Errorf(Upgrade, "nothing can be changed until the upgrade is complete, because node %q has last run a version before 1.2.0 (%s): "+
			"upgrade and start that node, or remove it if it is gone for good", n.Name, n.Version)
	}

	need := max(protocol(cmd), fieldsSince(reflect.ValueOf(actor)))
	if n, found := s.memberBelow(need); found {
		return Errorf(Upgrade, "node %q runs an older program (%s), which does not know this yet, and must be upgraded first", n.Name, n.Version)
	}
	return nil
}

// memberBelow returns the first member that does not speak a protocol.
func (s *State) memberBelow(protocol int) (Node, bool) {
	for _, name := range sorted(s.Nodes) {
		if n := s.Nodes[name]; n.Protocol < protocol {
			return n, true
		}
	}
	return Node{}, false
}

// servesUpgrade reports whether a cluster needs a command to reach MinProtocol.
func (s *State) servesUpgrade(cmd Command) bool {
	switch c := cmd.(type) {
	case *SetNode, *ConnectNode, *RemoveNode, *ForceRule:
		return true
	case *ReportFactor, *ReportLock, *RecordNote: // people log in to remove a node
		return true
	case *RequestApproval:
		return c.Command == new(RemoveNode).Kind()
	case *Approve:
		return s.Approvals[c.ID].Kind == new(RemoveNode).Kind()
	case *Reject, *Withdraw:
		return true
	}
	return false
}

// protocol returns the protocol that cmd needs, or 0 if MinProtocol is enough.
func protocol(cmd Command) int {
	need := max(kindsSince[cmd.Kind()], fieldsSince(reflect.ValueOf(cmd)))
	if request, ok := cmd.(*RequestApproval); ok {
		if asked, err := request.command(); err == nil {
			need = max(need, protocol(asked))
		}
	}
	return need
}

// Spare clears those fields of the struct behind v that the oldest member could not read yet. Nodes use it for their own reports.
// A person's request that needs such a field is refused instead.
func (s *State) Spare(v any) {
	protocol := s.Protocol()
	if protocol >= Protocol {
		return
	}
	for field, value := range reflect.ValueOf(v).Elem().Fields() {
		if since, _ := strconv.Atoi(field.Tag.Get("since")); since > protocol {
			value.SetZero()
		}
	}
}

// fieldsSince is the highest Protocol that the fields ask for which are set in v. Fields that came after MinProtocol say in a
// tag since when they are there: since:"8".
func fieldsSince(v reflect.Value) (since int) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return fieldsSince(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if !field.IsExported() || value.IsZero() {
				continue
			}
			own, _ := strconv.Atoi(field.Tag.Get("since"))
			since = max(since, own, fieldsSince(value))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			since = max(since, fieldsSince(value))
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return 0
		}
		for _, value := range v.Seq2() {
			since = max(since, fieldsSince(value))
		}
	}
	return since
}
