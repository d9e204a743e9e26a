// This file implements kept mode, which users know as "stored mode". It suits modules that cannot change a PIN, so the file also
// answers what else a module cannot do.

package slots

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/presets"
)

// Kept is the mode in which users know the code of a token and the node stores it too, so the slot opens after a restart and the
// code never changes. The cluster records it as manual mode with a flag, because users have the code.
const Kept = presets.KeptMode

// ModeOf returns the mode of a slot on a node as users see it.
func ModeOf(mode string, f model.CodeFacts) string {
	if f.Kept {
		return Kept
	}
	return mode
}

// ModeName returns the name of a mode for use in a sentence. Kept mode is called "stored" there; the value of Kept is released, and
// cannot change.
func ModeName(mode string) string {
	if mode == Kept {
		return "stored"
	}
	return mode
}

// clusterMode is the reverse of ModeOf.
func clusterMode(mode string) (_ string, kept bool) {
	if mode == Kept {
		return model.Manual, true
	}
	return mode, false
}

// isKept reports whether the seat is in kept mode.
func (r *seatRecord) isKept() bool { return r.Mode == model.Manual && r.Code != nil }

// opensAutomatically reports whether the node opens the slot after a restart.
func (r *seatRecord) opensAutomatically() bool { return r.Mode == model.Generated || r.isKept() }

// setKept switches to kept mode. The token checks the code once.
func (s *changer) setKept(ctx context.Context, caller callers.Caller, t *seat, code []byte) error {
	rec := s.recordOf(t)
	switch {
	case rec.Mode != model.Manual:
		return acts.Refuse("slot %q is in %s mode, so nobody else has its authentication code: switch it to manual mode first", rec.Slot, rec.Mode)
	case len(code) == 0:
		return acts.Refuse("enter the current authentication code of slot %q", rec.Slot)
	}

	return s.switchMode(ctx, caller, rec.Slot, Kept, "", func() error {
		mod, err := s.deps.Module(rec.Module)
		if err != nil {
			return err
		}

		token := mod.Token(rec.Serial)
		s.mu.Lock()
		open := t.open
		s.mu.Unlock()

		if _, same := token.Holds(code); open && same {
			return s.keepAndReport(ctx, t, code)
		}

		if open { // the token was opened with another code, so another program may have changed it since
			if err := token.TryCode(ctx, code); err != nil {
				return codeError(rec.Slot, err)
			}
			if err := token.Logout(ctx); err != nil {
				return err
			}
		}

		// Pass the current time, because even a module that has just started may have cached the old code.
		if err := s.login(ctx, t, code, caller.String(), time.Now()); err != nil {
			return err
		}
		return s.keepAndReport(ctx, t, code)
	})
}

// keepAndReport stores a code that the token has accepted, and reports the seat to the cluster.
func (s *changer) keepAndReport(ctx context.Context, t *seat, code []byte) error {
	err := s.keepCode(t, code)
	if err == nil {
		s.report(ctx, t) // now, because the user is waiting for the result
	}
	return err
}

// keepCode stores a code that the token has accepted.
func (s *opener) keepCode(t *seat, code []byte) error {
	rec := s.recordOf(t)
	sealed, err := s.sealCode(&rec, code)
	if err != nil {
		return err
	}
	return s.setStored(t, sealed)
}

// setStored replaces the stored copy of a manual code, or drops it if sealed is nil. The token's code does not change.
func (s *opener) setStored(t *seat, sealed []byte) error {
	defer s.Nudge()
	return s.update(t, func() {
		since := t.rec.CodeSince
		t.rec.set(model.Manual, sealed)
		t.rec.CodeSince = since
		if !t.open {
			t.reason = waitingReason(t.rec)
		}
	})
}

// checkCanChangeCode returns an error if the module lacks C_SetPIN.
func checkCanChangeCode(ctx context.Context, mod *hsm.Module) error {
	lacks, err := mod.Lacks(ctx, "C_SetPIN")
	if err != nil || !lacks {
		return err
	}
	return acts.Refuse("only the HSM's own tools can change the authentication codes of its tokens: module %s has no C_SetPIN. "+
		"In stored mode, Keyferry stores the current code, and activates the slot after a restart", mod.Name())
}

// FixedCodes reports whether only the HSM's own tools can change the codes of a module's tokens.
func (s *changer) FixedCodes(ctx context.Context, module string) bool {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	mod, err := s.deps.Module(module)
	if err != nil {
		return false
	}
	lacks, err := mod.Lacks(ctx, "C_SetPIN")
	return err == nil && lacks
}

// CodeForm describes the format of the codes of a module's tokens, if it is special.
func (s *changer) CodeForm(ctx context.Context, module string) string {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	mod, err := s.deps.Module(module)
	if err != nil {
		return ""
	}
	info, err := mod.Info(ctx)
	if maker := hsm.MakerOf(info); err == nil && maker != nil {
		return maker.Code
	}
	return ""
}

// Named returns hsm.Maker.Named of a module, if its maker is already known. It does not block.
func (s *table) Named(module string) string {
	mod, err := s.deps.Module(module)
	if err != nil || mod.Maker() == nil {
		return ""
	}
	return mod.Maker().Named
}

// lacks reports whether a module is already known to lack a function. It does not block.
func (s *table) lacks(module, function string) bool {
	mod, err := s.deps.Module(module)
	return err == nil && mod.KnownToLack(function)
}

// noDestroy reports whether a token is known not to destroy keys, and the protocol can record that.
func (s *table) noDestroy(module, serial string) bool {
	mod, err := s.deps.Module(module)
	return err == nil && mod.Token(serial).Profile().NoDestroy != ""
}

// noSeal reports whether a token is known not to enforce CKA_EXTRACTABLE.
func (s *table) noSeal(module, serial string) bool {
	mod, err := s.deps.Module(module)
	return err == nil && mod.Token(serial).Profile().NoSeal
}

// unsupported is hsm.Token.Unsupported for an open slot. The caller holds table.mu.
func (s *table) unsupported(t *seat) int {
	mod, err := s.deps.Module(t.rec.Module)
	if err != nil || !t.open {
		return 0
	}
	return mod.Token(t.rec.Serial).Unsupported()
}

// hidesOwnKeys is hsm.Token.HidesOwnKeys. The caller holds table.mu.
func (s *table) hidesOwnKeys(t *seat) bool {
	mod, err := s.deps.Module(t.rec.Module)
	return err == nil && mod.Token(t.rec.Serial).HidesOwnKeys()
}

// unnoticed is hsm.Module.Unnoticed for an open slot. The caller holds table.mu.
func (s *table) unnoticed(t *seat) string {
	mod, err := s.deps.Module(t.rec.Module)
	if err != nil || !t.open {
		return ""
	}
	return mod.Unnoticed()
}

// FixedKeys reports whether the module of a slot is already known not to allow changes to keys.
func (s *Slots) FixedKeys(slot string) bool {
	rec, err := s.record(slot)
	return err == nil && s.lacks(rec.Module, "C_SetAttributeValue")
}

// MayRename returns an error if the module of a slot cannot rename keys.
func (s *changer) MayRename(ctx context.Context, slot string) error {
	mod, err := s.Module(slot)
	if err != nil {
		return err
	}
	lacks, err := mod.Lacks(ctx, "C_SetAttributeValue")
	if err != nil || !lacks {
		return err
	}
	return acts.Refuse("keys in slot %q cannot be renamed on node %s: module %s has no C_SetAttributeValue. "+
		"Rename the other key, on a node that has it", slot, s.h.Name(), mod.Name())
}

// checkSlotCanChangeCode is checkCanChangeCode for a slot.
func (s *changer) checkSlotCanChangeCode(rec seatRecord) error {
	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	return checkCanChangeCode(ctx, mod)
}
