package model

// This file names the audit entries about what happens to an HSM without an order. A node observes its tokens and modules, and sends
// notes. The entries about keys follow from its reports instead: see cluster/fsm/internal/whereabouts/lost.go.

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

	ActKeysGone = "hsm.keys-gone"
)

// The acts with which an event ends.
const (
	NoteTokenWorks  = "hsm.token-ok"
	NoteModuleWorks = "hsm.module-ok"

	ActKeysBack    = "hsm.keys-back"
	ActKeysGivenUp = "hsm.keys-given-up"
)
