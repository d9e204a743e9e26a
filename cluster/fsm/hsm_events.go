package fsm

import "slices"

// This file names the audit entries about what happens to an HSM without an order. A node observes its tokens and modules, and sends
// notes. The entries about keys follow from its reports instead: see keys_lost.go.

// AlertHSM marks the entry with which an event begins.
const AlertHSM = "hsm"

// The acts with which an event begins.
const (
	NoteTokenErased   = "hsm.token-erased"
	NoteTokenGone     = "hsm.token-gone"
	NoteTokenError    = "hsm.token-error"
	NoteTokenLocked   = "hsm.token-locked"
	NoteTokenRefuses  = "hsm.token-refuses" // its stored code
	NoteTokenFinalTry = "hsm.token-final-try"
	NoteModuleFailed  = "hsm.module-failed"

	actKeysGone = "hsm.keys-gone"
)

// The acts with which an event ends.
const (
	NoteTokenWorks  = "hsm.token-ok"
	NoteModuleWorks = "hsm.module-ok"

	actKeysBack    = "hsm.keys-back"
	actKeysGivenUp = "hsm.keys-given-up"
)

var hsmNotes = []string{NoteTokenErased, NoteTokenGone, NoteTokenError, NoteTokenLocked, NoteTokenRefuses, NoteTokenFinalTry, NoteModuleFailed,
	NoteTokenWorks, NoteModuleWorks}

// recordHSMEvent writes the entry for a note, unless the log has it already. A node repeats a note until it knows that it has arrived.
// The detail has the time of the event, so two events never have the same note.
func (s *State) recordHSMEvent(c *RecordNote, m Meta) {
	for i := range slices.Backward(s.Audit) {
		if e := &s.Audit[i]; e.Act == c.Act && e.Node == m.Node && e.Object == c.Object && e.Detail == c.Detail {
			return
		}
	}

	e := Entry{Act: c.Act, Object: c.Object, Result: c.Result, Detail: c.Detail}
	if c.Act != NoteTokenWorks && c.Act != NoteModuleWorks {
		e.Alert = AlertHSM
	}
	s.record(m, e)
}
