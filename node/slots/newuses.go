// This file sets the allowed purposes ("uses") of a slot while the slot is created.

package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// UsesObstacle returns why an actor cannot set the allowed purposes while creating a slot, or "".
func (s *Slots) UsesObstacle(actor model.Actor) string {
	switch current, set := s.h.State(), new(commands.SetSlotSettings); {
	case state.Authorize(current, actor, s.h.Name(), model.MayManageCodes, "") != nil:
		return "that needs a security officer"
	case current.Covers("", set.Kind()):
		return "a policy requires approval for that"
	}
	return ""
}

// createWithUses creates a slot, and sets its allowed purposes. It checks the purposes first, because the creation of a token cannot
// be undone.
func (s *Slots) createWithUses(ctx context.Context, caller callers.Caller, n NewSlot) error {
	if why := s.UsesObstacle(caller.Actor); why != "" {
		return acts.Refuse("create the slot without allowed purposes (--allow any), and have them set afterwards: %s", why)
	}

	for _, use := range n.Uses {
		if !slices.Contains(model.Uses(), use) {
			return acts.Refuse("there is no purpose %q: choose from %s", acts.Clipped(use), strings.Join(model.Uses(), ", "))
		}
	}

	if err := s.create(ctx, caller, n); err != nil {
		return err
	}
	if s.h.State().Slots[n.Label].Settings.Version != 0 { // the token has brought the purposes of its earlier slot
		return nil
	}
	return s.setFirstUses(ctx, caller, n.Label, n.Uses)
}

// setFirstUses sets the allowed purposes of a new slot. Another node that creates the slot at the same time may set the same ones first.
func (s *Slots) setFirstUses(ctx context.Context, caller callers.Caller, label string, uses []string) error {
	uses = slices.Compact(slices.Sorted(slices.Values(uses)))
	_, err := s.SetSettings(ctx, caller, &commands.SetSlotSettings{Slot: label, Uses: uses, Accounts: model.AllAccounts, Replaces: new(uint64)})

	current := slices.Sorted(slices.Values(s.h.State().Slots[label].Settings.Uses))
	if err == nil || (errors.Is(err, model.Changed) && slices.Equal(current, uses)) {
		return nil
	}
	return fmt.Errorf("the slot was created, but its allowed purposes are not set: %w", err)
}
