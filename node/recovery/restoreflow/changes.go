package restoreflow

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file finds the entries of an audit log that would be missed if its history were left out. An act that the lists here do not name
// counts as a change, so a new kind of act leads to a question, and never to a silent loss.

// routineActs leave nothing in the state that a restore would bring back. A name that ends with a dot stands for all acts below it.
var routineActs = []string{
	"session.", "lease.", "approval.", "invite.", "share.", "package.", "ceremony.",
	"audit.export", "backup.create", "backup.test", "backup.drill", "backup.drilled", "backup.open", "backup.ask-cards",
	"backup.read-card", "card.answer", "custody.ask-card", "module.reload", "node.configure", "node.unseal", "notification.test",
	"account.key", "factor.used", "slot.activate", "slot.test", model.NoteRestoreFile, model.NoteRestoreCode, model.NoteRestoreStop,
}

// restoringActs are the steps of a restore. A second restore takes them again.
var restoringActs = []string{
	"cluster.restore", "backup.code", "backup.restore", "domain.join", "domain.relock", "domain.set", "module.register", "node.admit",
	"seat.put", "slot.create", "slot.deactivate", "slot.prepare", "slot.share", "sync.import", "sync.release",
}

// nodeChanges are the changes that nodes record in their own name.
var nodeChanges = []string{"backup.rollback", "key.deleted", "restore.finish"}

// changesAfter returns the changes in the audit log of s after the entry with the number seq. restoring leaves out the steps of a restore.
func changesAfter(s *state.State, seq uint64, restoring bool) (changes []model.Entry) {
	for _, e := range s.Audit {
		switch {
		case e.Seq <= seq || e.Result != model.Done || listed(routineActs, e.Act):
		case restoring && listed(restoringActs, e.Act):
		case e.Actor.Kind != model.ByNode || listed(nodeChanges, e.Act):
			changes = append(changes, e)
		}
	}
	return changes
}

func listed(list []string, act string) bool {
	kind, _, _ := strings.Cut(act, ".")
	return slices.Contains(list, act) || slices.Contains(list, kind+".")
}
