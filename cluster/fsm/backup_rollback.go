package fsm

import (
	"slices"
	"time"
)

// This file detects a rollback of the whole cluster. If all machines are reset to a snapshot, no node remembers what came after it. But a
// later backup shows the lost changes, because its signed manifest names the last entry of the audit log.

const backupRollback = "backup.rollback"

// A BackupPoint says where in the history of its cluster a stored backup was created.
type BackupPoint struct {
	ID         string    `json:"id"`
	File       string    `json:"file"` // "destination/file"
	Node       string    `json:"node"`
	Key        string    `json:"key"` // KeyHash of the identity that has signed it
	Created    time.Time `json:"created"`
	Generation string    `json:"generation,omitempty"`
	Seq        uint64    `json:"seq"` // of the last audit entry
	Hash       string    `json:"hash"`
}

// A Rollback records that a backup has changes which the cluster has lost.
type Rollback struct {
	Time  time.Time   `json:"time"` // when that was found
	Later BackupPoint `json:"later"`
}

// Era identifies a part of the history in which the cluster has lost no change. A restore, a forced recovery or a rollback ends it.
func (s *State) Era() string { return s.Cluster.Generation + s.Backup.Rollback.Later.ID }

// LacksChangesOf reports whether a backup of this cluster has changes that s lacks, and that no restore or forced recovery has given up
// on purpose. It also reports true on a node that is only behind the leader.
func (s *State) LacksChangesOf(p BackupPoint) bool {
	s = s.Whole()
	// A forced recovery starts a new generation, and the machines may have been reset to a time before it. The backup shows that only if it
	// is of a later generation: one that s has not left, and created after its node joined and after each forced recovery that s knows.
	if p.Generation != s.Cluster.Generation {
		givenUp := func(f Forced) bool { return f.Generation == p.Generation || !p.Created.After(f.Time) }
		return p.Generation != "" && p.Created.After(s.Nodes[p.Node].Joined) && !slices.ContainsFunc(s.Forced, givenUp)
	}
	// In the same generation, the backup's last audit entry is either beyond the end of the log, or differs from the entry with its number.
	e, kept := s.EntryAt(p.Seq)
	return p.Seq > LastAuditSeq(s) || (kept && e.Hash != p.Hash)
}

// Reveals reports whether a member's backup shows a rollback that is not recorded yet. A recorded rollback covers all older backups.
func (s *State) Reveals(p BackupPoint) bool {
	n, member := s.Nodes[p.Node]
	last := s.Backup.Rollback
	recorded := p.Hash == last.Later.Hash || !p.Created.After(last.Time) || !p.Created.After(last.Later.Created)
	if s.replays(rollbacksUnrecorded) {
		return false
	}
	return member && n.Admits(p.Key) && !recorded && s.LacksChangesOf(p)
}

// ReportRollback is a node's report of a verified backup that has changes which the node lacks.
type ReportRollback struct {
	Later BackupPoint `json:"later"`
}

func (c *ReportRollback) Kind() string               { return backupRollback }
func (c *ReportRollback) rules() rules               { return report(noScope) }
func (c *ReportRollback) describe() (string, string) { return "backup/" + c.Later.ID, "" }

func (c *ReportRollback) validate() error {
	p := c.Later
	return check(checkToken("id of the backup", p.ID), checkText("the file name of the backup", p.File, maxText), checkName("node of the backup", p.Node),
		checkHash("hash of the identity key", p.Key), checkInstant("time of the backup", p.Created), checkText("generation", p.Generation, maxText),
		checkHash("hash of the audit entry", p.Hash))
}

// apply checks the report again. The node may only have been behind, but here the State is certain to have everything that was committed
// before the backup was found.
func (c *ReportRollback) apply(s *State, m Meta) error {
	if !s.Reveals(c.Later) {
		return nil
	}
	s.Backup.Rollback = Rollback{Time: m.Time, Later: c.Later}
	s.beginRecheck(m, true)
	doubtExports(s, incident{Meta: m, why: "the cluster was rolled back"})
	s.record(m, Entry{Act: backupRollback, Object: "backup/" + c.Later.ID, Result: Done,
		Detail: clipTo("the cluster lacks changes that are in "+c.Later.File, maxText)})
	return nil
}
