// This file finds existing tokens for new slots, and keeps tokens with the same serial number apart.

package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
)

var errNoSuchToken = errors.New("no token with the serial number")

// findExistingToken finds the existing token for a slot. The token's label need not be the slot's, since some HSMs give all tokens one
// label; among tokens with one serial number, the label decides. The module is restarted once before a token counts as missing,
// because only a restart makes it show tokens that other programs have created.
func (s *Slots) findExistingToken(ctx context.Context, mod *hsm.Module, caller callers.Caller, n NewSlot) (hsm.TokenInfo, error) {
	info, err := mod.Info(ctx)
	if err != nil {
		return hsm.TokenInfo{}, err
	}

	t, err := info.Find(n.Serial, n.Label)
	if errors.Is(err, hsm.NoToken) {
		if info, err = s.reloadTokens(ctx, mod, caller, n, info); err != nil {
			return t, err
		}
		t, err = info.Find(n.Serial, n.Label)
	}

	if errors.Is(err, hsm.NoToken) {
		t, err = info.Find(n.Serial, "")
		switch {
		case errors.Is(err, hsm.NotUnique):
			return t, acts.Refuse("no token with the serial number %s has the label %q: %w", n.Serial, n.Label, err)
		case err != nil:
			return t, acts.Refuse("module %s has %w %s; \"keyferry hsm\" lists its tokens", mod.Name(), errNoSuchToken, n.Serial)
		}
	}
	if err != nil {
		return t, acts.Refusing(fmt.Errorf("module %s: %w", mod.Name(), err))
	}

	mod.Know(t.Serial, t.Label)
	return t, nil
}

// reloadTokens restarts a module to find the token that n names, and returns what the module shows then. shown is what it shows now.
//
// A dry run restarts nothing, and asks a separate worker instead. It must not stop here: if the restart does not reveal the token, each
// further dry run would stop too, and nobody could confirm the review of what follows.
func (s *Slots) reloadTokens(ctx context.Context, mod *hsm.Module, caller callers.Caller, n NewSlot, shown hsm.Info) (hsm.Info, error) {
	reload := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.reload", Object: "slot/" + n.Label,
		Detail: "module " + mod.Name() + ", to find token " + n.Serial}
	err := s.h.Acts.DoLocally(ctx, reload, func() error { return mod.Restart(ctx) })
	if err == nil {
		return mod.Info(ctx)
	}
	if _, dryRun := review.Of(err); !dryRun {
		return hsm.Info{}, err
	}

	if _, err := shown.Find(n.Serial, ""); err == nil { // the token only has another label
		return shown, nil
	}
	return mod.FreshNow(ctx)
}

// checkUnused refuses a token that this node already uses, or that the cluster could not distinguish from a token in use.
func (s *Slots) checkUnused(module, serial string) error {
	if s.deps.Identity.IsOn(module, serial) {
		return acts.Refuse("token %s holds the identity of node %s, so applications must not use it: choose another token", serial, s.h.Name())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for label, t := range s.seats {
		switch {
		case t.rec.Serial != serial:
		case t.rec.Module == module:
			return acts.Refuse("token %s belongs to slot %q already", serial, label)
		default:
			return acts.Refuse("the token of slot %q in module %s has the same address, %s, and a node can use only one of them: "+
				"give this token another label in its module's settings, or use it on another node", label, t.rec.Module, serial)
		}
	}

	return nil
}

// readdress gives distinct addresses to tokens that an older version recorded under one serial number. It also clears Refused,
// because their codes went to the wrong token. It returns the changed records.
func readdress(records []seatRecord) (changed []seatRecord) {
	was := slices.Clone(records)
	for i := range records {
		r := &records[i]
		serial := records[i].Serial
		same := func(o seatRecord) bool { return o.Slot != r.Slot && o.Module == r.Module && o.Serial == serial }
		if serial == "" || !slices.ContainsFunc(was, same) {
			continue
		}
		// The token that the cluster already knows by the plain serial number keeps that address.
		if !r.Told || slices.ContainsFunc(was[:i], func(o seatRecord) bool { return same(o) && o.Told }) {
			r.Serial = hsm.Address(serial, r.Slot)
		}
		r.Refused = false
		changed = append(changed, *r)
	}

	return changed
}
