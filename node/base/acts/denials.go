package acts

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// RecordDenial writes a refusal for lack of permission to the audit log, unless the state machine has done so already. It has the limit
// of wrong secrets, without their delay.
func (a *Recorder) RecordDenial(actor model.Actor, object, detail string, refusal error) {
	if a.h.State().CheckSupported(&commands.RecordNote{Act: model.NoteDenied}) != nil { // such a note would block the outbox
		a.h.Log.Warn("a refusal is not recorded, because the upgrade is not complete", "actor", actor.String(), "refusal", detail)
		return
	}

	attempt := WrongSecret{Actor: actor, Act: model.NoteDenied, Object: object, Detail: detail}
	if e, ok := errors.AsType[*model.Error](refusal); ok && e.Logged {
		a.wrong.spend(attempt)
		return
	}

	if a.wrong.admit(attempt, a.noteSummary) {
		a.noteWrongSecret(attempt)
	}
}
