package state

import "github.com/keyferry/keyferry/cluster/model"

// This file decides which backups still count for a key that has failed in a drill. A drill verifies the backup file before an HSM sees
// it. So if a key fails, an HSM is the cause, and the next backup would fail in the same way. Only another drill can show that a backup
// is different.

// Tested returns what drills have shown of a key, or the zero Tested.
func (s *State) Tested(slot, fp string) model.Tested {
	if len(s.Backup.Tested) == 0 { // fast path: this is called for every key
		return model.Tested{}
	}
	return s.Backup.Tested[model.DestructionName(slot, fp)]
}

// BackupCounts reports whether a backup of a node may be said to restore the key.
func BackupCounts(t model.Tested, s *State, node string, index uint64) bool {
	return t.Result != model.TestFailed && CountsDespite(t.Failure, s, node, index)
}

// CountsDespite reports whether the backup of a node with a log index counts despite the failure. f may be nil.
func CountsDespite(f *model.DrillFailure, s *State, node string, index uint64) bool {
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
