// This file encrypts the codes (user PINs) that the node stores, and explains to users why a token has refused a code.

package slots

import (
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
)

// sealedName returns the name under which the record's codes are encrypted. It binds them to their slot and module.
func (r *seatRecord) sealedName() string { return "code of slot " + r.Slot + " in module " + r.Module }

func (s *recordStore) sealCode(r *seatRecord, code []byte) ([]byte, error) {
	return s.sealer.Seal(r.sealedName(), code)
}

func (s *recordStore) unsealCode(r *seatRecord, sealed []byte) ([]byte, error) {
	return s.sealer.Open(r.sealedName(), sealed)
}

// codeError explains to users why a token refused a code.
func codeError(slot string, err error) error {
	text := ""
	switch {
	case errors.Is(err, hsm.WrongCode):
		err = acts.Because(acts.WrongCode, err)
		text = fmt.Sprintf("the authentication code for slot %q is wrong; it was tried once, because tokens may lock after a few wrong ones", slot)
	case errors.Is(err, hsm.CodeLocked):
		err = acts.Because(acts.CodeLocked, err)
		text = fmt.Sprintf("the token of slot %q is locked after too many wrong authentication codes: unlock it with the SO PIN and the HSM's own tool", slot)
		if e, ok := errors.AsType[*hsm.Error](err); ok && e.Advice != "" {
			text = fmt.Sprintf("the token of slot %q is locked. %s", slot, e.Advice)
		}
	case errors.Is(err, hsm.CodeLength):
		text = fmt.Sprintf("the token of slot %q does not accept a code of that length", slot)
	case errors.Is(err, hsm.CodeNotSet):
		text = fmt.Sprintf("the token of slot %q has no authentication code: set one with the HSM's own tool, then enter it here", slot)
	case errors.Is(err, hsm.DiskFull):
		text = fmt.Sprintf("slot %q: %v", slot, err)
	default:
		return fmt.Errorf("slot %q: %w", slot, err)
	}

	return acts.Refusing(errs.Explain(err, "%s", text))
}

// closedReason says why a token has not opened. For a missing token it leaves out the slot, which the alert names itself.
func closedReason(slot string, err error) string {
	if errors.Is(err, hsm.NoToken) {
		return acts.Line(err.Error())
	}
	return acts.Line(codeError(slot, err).Error())
}

// KeepsCodesOf reports whether the node stores codes for a module's tokens, including those of removed slots.
func (s *table) KeepsCodesOf(module string) bool {
	return slices.ContainsFunc(s.recordsOf(module), func(r seatRecord) bool { return r.Code != nil || r.Pending != nil })
}
