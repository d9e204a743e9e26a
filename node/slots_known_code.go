// This file has the ways in which a known code and CA keys meet after their slot was created. None gives away those keys by default.

package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/slots"
)

// PutApp is Apps.Put, but refuses to give an application a code that takes CA keys, unless the person has chosen withoutDomain.
func (m *Member) PutApp(ctx context.Context, caller callers.Caller, app model.App, replaces *uint64, withoutDomain bool) error {
	s := m.State()
	exposed := exposure.ExposedBy(s, app)

	// The cluster denies and records the attempt of anybody else, who must not learn the settings of the slot.
	mayDeliver := state.Authorize(s, caller.Actor, m.Name(), model.MayManageCodes, "") == nil
	if len(exposed) > 0 && mayDeliver && !withoutDomain {
		return m.refuseKnownCode("the application", exposed[0])
	}
	return m.Apps.Put(ctx, caller, app, replaces)
}

// SetMode is Slots.SetMode, but refuses to give people a code that takes CA keys, unless the person has chosen withoutDomain.
func (m *Member) SetMode(ctx context.Context, caller callers.Caller, label, mode string, old, code []byte, withoutDomain bool) error {
	defer clear(old)
	defer clear(code)

	if mode == model.Manual && exposure.ExposedByManualMode(m.State(), label, m.Name()) && !withoutDomain {
		return model.About("domain", m.refuseKnownCode("people", label))
	}
	return m.Slots.SetMode(ctx, caller, label, mode, old, code)
}

// SetSlotSettings is Slots.SetSettings, but refuses to allow CA keys that a known code takes, unless the person has chosen withoutDomain.
func (m *Member) SetSlotSettings(ctx context.Context, caller callers.Caller, c *commands.SetSlotSettings, withoutDomain bool) error {
	allowsCA := slices.Contains(c.Uses, model.UseNewCA) || slices.Contains(c.Uses, model.UseCA)
	if allowsCA && exposure.ExposedByCAPurposes(m.State(), c.Slot) && !withoutDomain {
		return acts.Refuse("nothing was changed, because people or applications have the authentication code of slot %q, and could take CA keys with it. %s",
			c.Slot, knownCodeAdvice(m.State().Slots[c.Slot], ""))
	}

	_, err := m.Slots.SetSettings(ctx, caller, c)
	return err
}

// checkManualToken refuses a further or returning token whose code would let people take CA keys, unless the request decides
// on a key domain itself. An existing token has its code already.
func (m *Member) checkManualToken(r slots.Request, preview slots.Return) error {
	if r.Mode != model.Manual || r.Serial != "" || r.WithDomain != nil {
		return nil
	}
	if exposure.ExposedByManualToken(m.State(), r.Label, m.Name(), preview.KeepsCode) {
		return m.refuseKnownCode("people", r.Label)
	}
	return nil
}

func (m *Member) refuseKnownCode(who, label string) error {
	if outside := exposure.KeysOutsideDomain(m.State(), label); len(outside) > 0 {
		return acts.Refuse("nothing was changed, because the key domain of slot %q does not protect its keys on %s yet, so %s could take them. "+
			"First run \"keyferry domains join %s\" there", label, text.And(outside), who, text.ShellWord(label))
	}

	slot := m.State().Labeled(label)
	if exposure.HoldsExtractableCAKey(m.State(), label) { // other purposes would leave them there
		return acts.Refuse("nothing was changed, because slot %q has CA keys, which %s could take with its authentication code. %s",
			label, who, knownCodeAdvice(slot, ""))
	}
	return acts.Refuse("nothing was changed, because slot %q allows CA keys, which %s could take with its authentication code. %s",
		label, who, knownCodeAdvice(slot, `, or purposes without CA keys ("keyferry slots purposes")`))
}

// knownCodeAdvice ends a refusal. alternative follows the advice to create a key domain.
func knownCodeAdvice(slot model.Slot, alternative string) string {
	const override = " To continue without a key domain, say so (--domain=false)"
	if advice := exposure.AdviceWithoutDomain(slot); advice != "" {
		return advice + override
	}

	if slot.Sync.SealsKeyPairs() {
		return exposure.AdviceWhileSealing + override
	}

	domain := fmt.Sprintf(`give it a key domain ("keyferry domains create %s")%s.`, text.ShellWord(slot.Label), alternative)
	if advice := exposure.AdviceOnTypes(slot); advice != "" {
		return advice + " Or " + domain + override
	}
	return "First " + domain + override
}
