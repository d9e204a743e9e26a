package fsm

import (
	"bytes"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetRecoveryCode(c *commands.SetRecoveryCode, s *state.State, m model.Meta) error {
	next := model.RecoveryCode{Public: c.Public, Owner: c.Owner, Vouch: c.Vouch, Set: m.Time, By: m.Actor.String(), Lock: c.Lock}
	old := s.Backup.Code
	switch {
	case c.Owner != model.CertificateHash(s.Cluster.Owner):
		return model.Refuse("recovery-owner-changed")
	case old.Digest() == next.Digest(): // the code stays, and confirms the current owner
		next.Set = old.Set
		next.By = old.By
		if len(next.Lock) == 0 {
			next.Lock = old.Lock
		}
	case old.Digest() != c.Replaces && c.Replaces == "":
		return model.Refuse("recovery-code-exists", old.Set.UTC().Format("2006-01-02"))
	case old.Digest() != c.Replaces:
		return model.Refuse("recovery-code-changed")
	default:
		retireBackupKey(s)
	}

	if s.Backup.Cards.Need > 0 {
		next.Lock = nil // only the cards open the backup key: see BackupCards.Lock
	}
	if !bytes.Equal(next.Lock, old.Lock) {
		keepOfficerLock(s)
	}

	s.Backup.Code = next
	markRechecked(s, model.ItemCode)
	return nil
}

const maxEarlierKeys = 20 // backups for a forgotten backup key do not count

// retireBackupKey remembers the recovery code and the cards, before one of them changes.
func retireBackupKey(s *state.State) {
	code := s.Backup.Code.Digest()
	b := &s.Backup
	if s.Replays(earlier.EarlierBackupKeysForgotten) {
		return
	}
	if code == "" {
		return
	}
	e := model.EarlierKey{Opens: b.Opens(), Code: code, Need: b.Cards.Need}
	for _, k := range b.Cards.Known {
		if k.Share > 0 {
			e.Cards = append(e.Cards, k)
		}
	}
	b.Earlier = append([]model.EarlierKey{e}, b.Earlier[:min(len(b.Earlier), maxEarlierKeys-1)]...)
}

func applySetBackupPlan(c *commands.SetBackupPlan, s *state.State) error {
	s.Backup.Plan = model.BackupPlan(*c)
	return nil
}

func applyReportBackups(c *commands.ReportBackups, s *state.State, m model.Meta) error {
	runs := cow.With(s.Backup.Runs, m.Node, c.Runs)
	if len(c.Runs) == 0 {
		runs = cow.Without(s.Backup.Runs, m.Node)
	}
	if len(runs) == 0 {
		runs = nil // as a snapshot has it
	}
	s.Backup.Runs = runs
	return nil
}

// forgetBackups drops a node's reports on its backups. The files stay.
func forgetBackups(s *state.State, node string) {
	if _, told := s.Backup.Runs[node]; told {
		applyReportBackups(&commands.ReportBackups{}, s, model.Meta{Node: node})
	}
	for _, reported := range s.Backup.Keys {
		if reported.Node == node {
			forgetBackedUp(s, node, reported.Slot)
		}
	}
}

// applyReportRollback checks the report again. The node may only have been behind, but here the State is certain to have everything that
// was committed before the backup was found.
func applyReportRollback(c *commands.ReportRollback, s *state.State, m model.Meta) error {
	if !s.Reveals(c.Later) {
		return nil
	}
	loseHistory(s, s, model.LostHistory{Cause: model.LostInRollback}, m)
	s.Backup.Rollback = model.Rollback{Time: m.Time, Later: c.Later}
	doubtExports(s, state.Incident{Meta: m, Why: "the cluster was rolled back"})
	trail.Record(s, m, model.Entry{Act: commands.ActBackupRollback, Object: "backup/" + c.Later.ID, Result: model.Done,
		Detail: model.ClipTo("the cluster lacks changes that are in "+c.Later.File, model.MaxText)})
	return nil
}
