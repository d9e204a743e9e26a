// This file compares existing slots and key domains with those that a command would create, for --if-not-exists and --node.

package slotcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
)

// existingSlot compares the settings that were given, and the protection that they imply. Other defaults depend on the other nodes.
// whole also compares what the slot is for. It returns nil if this node lacks the slot.
func existingSlot(ctx context.Context, a *base.App, r slots.Request, whole bool) (*base.Existing, error) {
	n := r.NewSlot
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	here := slices.IndexFunc(list.Here, func(v slots.View) bool { return v.Label == n.Label })
	if here < 0 {
		return nil, err
	}

	v := list.Here[here]
	e := &base.Existing{What: fmt.Sprintf("the slot %q of %s", n.Label, list.Node), Value: v}
	i := slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == n.Label })
	if i < 0 || list.Slots[i].Seats[list.Node].Serial == "" {
		e.Arriving = true
		e.Differs("its creation has not finished")
		return e, nil
	}

	slot := list.Slots[i]
	if p, known := presets.Named(r.For); known && whole && n.Serial == "" && !v.Kept { // a takeover turns the preset's mode into stored mode
		n.Mode = cmp.Or(n.Mode, p.Mode)
	}

	switch {
	case n.Serial != "":
		e.Input = func() {
			code, _ := promptTokenCode(ctx, a, "Current authentication code of the token", n.Module)
			clear(code)
		}
	case n.Mode == slots.Kept:
		e.Input = a.Skipping(storedCodePrompt(n.Label))
	case n.Mode == model.Manual:
		e.Input = a.Skipping("Authentication code of slot " + n.Label)
	}

	base.CompareGiven(e, "--mode", slots.ModeName(slots.ModeOf(v.Mode, v.CodeFacts)), slots.ModeName(n.Mode))
	base.CompareGiven(e, "--module", v.Module, n.Module)
	if !n.OrNew || !hasToken(slot, n.Serial) { // otherwise the token is that of another node
		base.CompareGiven(e, "--serial", v.Serial, n.Serial)
	}
	base.CompareGiven(e, "--sync", syncFlag(cmp.Or(slot.Sync.Mode, model.ByHand)), syncFlag(n.Sync))
	if r.WithDomain != nil {
		base.Compare(e, "--domain", slot.Domain.ID != "", *r.WithDomain)
	}
	if r.PresetWantsDomain() && !slot.Sync.SealsKeyPairs() {
		base.Compare(e, "--domain", slot.Domain.ID != "", true)
	}
	base.CompareGiven(e, "--non-extractable", slot.Sync.Seal, r.NonExtractable)
	if whole {
		r.Mode = n.Mode
		comparePurpose(e, slot, r)
	}

	if v.State != model.Active {
		e.Note = "It is not active."
	}
	return e, nil
}

// comparePurpose compares the allowed purposes of a slot, and the protection of its keys, with those that a request gives a new slot.
func comparePurpose(e *base.Existing, slot model.Slot, r slots.Request) {
	allowed := slices.DeleteFunc(model.Uses(), func(use string) bool { return !slot.Settings.Allows(use) })
	switch {
	case len(r.Uses) > 0:
		base.CompareSets(e, "--allow", allowed, r.Uses)
	case r.Uses == nil && r.For != "":
		base.Compare(e, "--for", presets.Of(slot), presets.Current(r.For))
	}

	r.Uses = allowed
	if r.WithDomain == nil && !r.PresetWantsDomain() && !slot.Sync.SealsKeyPairs() {
		base.CompareGiven(e, "--domain", slot.Domain.ID != "", r.WantsDomain())
	}
}

// hasToken reports whether some node has the token with a serial number in a slot.
func hasToken(slot model.Slot, serial string) bool {
	for _, seat := range slot.Seats {
		if seat.Serial == serial {
			return true
		}
	}
	return false
}

// syncFlag returns the value of --sync for a synchronization mode.
func syncFlag(mode string) string {
	if mode == model.ByHand {
		return base.SyncByFiles
	}
	return mode
}

// existingSlots returns nil if this node lacks a slot of the cluster.
func existingSlots(ctx context.Context, a *base.App) (*base.Existing, error) {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	if err != nil || len(base.LackingSlots(list)) > 0 {
		return nil, err
	}
	return &base.Existing{What: "a token of " + list.Node + " in each slot", Value: list.Here}, nil
}

func existingDomain(ctx context.Context, a *base.App, slot api.SlotRef) (*base.Existing, error) {
	v, err := api.GetDomain.Call(ctx, a.Client(), slot)
	if err != nil || v.Check == "" {
		return nil, err
	}
	return &base.Existing{What: "the key domain of slot " + v.Slot, Value: v, Input: a.Skipping("SO PIN of the token"),
		Note: fmt.Sprintf(`"keyferry domains show %s" shows which tokens are in it.`, v.Slot)}, nil
}
