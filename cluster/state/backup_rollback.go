package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
)

// This file detects a rollback of the whole cluster. If all machines are reset to a snapshot, no node remembers what came after it. But a
// later backup shows the lost changes, because its signed manifest names the last entry of the audit log.

// Era identifies a part of the history in which the cluster has lost no change. A restore, a forced recovery or a rollback ends it.
func (s *State) Era() string { return s.Cluster.Generation + s.Backup.Rollback.Later.ID }

// LacksChangesOf reports whether a backup of this cluster has changes that s lacks, and that no restore or forced recovery has given up
// on purpose. It also reports true on a node that is only behind the leader.
func (s *State) LacksChangesOf(p model.BackupPoint) bool {
	s = s.Whole()
	// A forced recovery starts a new generation, and the machines may have been reset to a time before it. The backup shows that only if it
	// is of a later generation: one that s has not left, and created after its node joined and after each forced recovery that s knows.
	if p.Generation != s.Cluster.Generation {
		givenUp := func(f model.Forced) bool { return f.Generation == p.Generation || !p.Created.After(f.Time) }
		return p.Generation != "" && p.Created.After(s.Nodes[p.Node].Joined) && !slices.ContainsFunc(s.Forced, givenUp)
	}
	// In the same generation, the backup's last audit entry is either beyond the end of the log, or differs from the entry with its number.
	e, kept := s.EntryAt(p.Seq)
	return p.Seq > LastAuditSeq(s) || (kept && e.Hash != p.Hash)
}

// Reveals reports whether a member's backup shows a rollback that is not recorded yet. A recorded rollback covers all older backups.
func (s *State) Reveals(p model.BackupPoint) bool {
	n, member := s.Nodes[p.Node]
	last := s.Backup.Rollback
	recorded := p.Hash == last.Later.Hash || !p.Created.After(last.Time) || !p.Created.After(last.Later.Created)
	if s.Replays(earlier.RollbacksUnrecorded) {
		return false
	}
	return member && n.Admits(p.Key) && !recorded && s.LacksChangesOf(p)
}
