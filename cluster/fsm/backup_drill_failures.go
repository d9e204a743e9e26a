package fsm

import "maps"

// This file decides which backups still count for a key that has failed in a drill. A drill verifies the backup file before an HSM sees
// it. So if a key fails, an HSM is the cause, and the next backup would fail in the same way. Only another drill can show that a backup
// is different.

// A DrillFailure says which backups count for a key that has failed in a drill. It is never changed, only replaced.
type DrillFailure struct {
	Nodes map[string]DrilledBackups `json:"nodes"` // by the node that created the backups
}

// DrilledBackups names two backups of a node by the log index of their states; 0 is none.
type DrilledBackups struct {
	Failed   uint64 `json:"failed,omitempty"`   // the newest in which the key has failed
	Verified uint64 `json:"verified,omitempty"` // a backup in which a later drill has verified the key
}

// Repaired reports whether later backups can be relied on again. That needs a verified backup that is not older than the failed one.
func (b DrilledBackups) Repaired() bool { return b.Verified >= b.Failed }

// Counts reports whether a backup of a node may be said to restore the key.
func (t Tested) Counts(s *State, node string, index uint64) bool {
	return t.Result != TestFailed && t.Failure.counts(s, node, index)
}

// counts reports whether the backup of a node with a log index counts despite the failure. f may be nil.
func (f *DrillFailure) counts(s *State, node string, index uint64) bool {
	if f == nil {
		return true
	}
	// Of a node whose backups were drilled, the verified backup counts. Later ones count if no newer backup than that has failed.
	if b, drilled := f.Nodes[node]; drilled {
		return b.Verified > 0 && (index == b.Verified || (index > b.Verified && b.Repaired()))
	}
	// No drill has tested this node's backups. They do not count while a member's failure is not repaired, because the node may have the
	// same kind of HSM.
	for name, b := range f.Nodes {
		if _, member := s.Nodes[name]; member && !b.Repaired() {
			return false
		}
	}
	return true
}

// after returns the failure record of a key as it is after a report about the key. f may be nil.
func (f *DrillFailure) after(s *State, c *ReportTested) *DrillFailure {
	// Only two reports change the record: a failure, and the verification of a backup that did not count. Both must name the backup's node.
	if c.From == "" || (c.Result != TestFailed && (c.Result != TestVerified || f.counts(s, c.From, c.Index))) {
		return f
	}

	nodes := map[string]DrilledBackups{}
	if f != nil {
		maps.Copy(nodes, f.Nodes)
	}

	maps.DeleteFunc(nodes, func(name string, _ DrilledBackups) bool { return s.Nodes[name].Name == "" })
	b := nodes[c.From]
	if c.Result == TestFailed {
		b = DrilledBackups{Failed: max(b.Failed, c.Index, 1)} // at least 1, because 0 stands for none
	} else if !b.Repaired() || c.Index >= b.Failed { // verifying an older backup must not undo a repair
		b.Verified = c.Index
	}
	nodes[c.From] = b
	return &DrillFailure{nodes}
}
