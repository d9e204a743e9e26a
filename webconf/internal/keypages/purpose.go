package keypages

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// otherPurposes returns the purposes that a key can be given instead of its current one.
func otherPurposes(s *state.State, slot, class, fingerprint string) (list []base.Choice) {
	now := s.KeyKind(slot, fingerprint)
	if class != model.PrivateKey || now == model.UseEscrow {
		return nil
	}
	for _, c := range keyKinds(s.Slots[slot], model.NewKeyUse, now) {
		if losing := signing.ClientsLosing(s, slot, fingerprint, c.Value, time.Now()); len(losing) > 0 {
			c.Words += " (no longer usable by " + words.And(losing) + ")"
		}
		if !c.Chosen || s.PurposeGuessed(slot, fingerprint) { // a person can confirm a guess
			list = append(list, c)
		}
	}
	return list
}

func setKeyPurpose(c *base.Call, d coverage.KeyDetails) error {
	f := c.ReadForm("purpose")
	if f.Text("use") == "" {
		f.Fail("", "Select a purpose.")
		return ShowKey(c, f)
	}
	if err := c.Member.Keys.SetPurpose(c.Request().Context(), c.Caller(), d.Slot, d.Key.Fingerprint, f.Text("use")); err != nil {
		return c.ShowAgain(f, "", err, ShowKey)
	}
	return c.Done(paths.Key(d.Slot, d.Key.Fingerprint), fmt.Sprintf("The key %s is now for %s.", situation.KeyName(d.Key), base.PurposeWords[f.Text("use")]))
}

// keyKinds returns the purposes that the slot allows for a new or imported key. It selects chosen, or else the first one.
func keyKinds(slot model.Slot, use func(kind string) string, chosen string) []base.Choice {
	var list []base.Choice
	for _, kind := range model.KeyKinds() {
		if slot.Settings.Allows(use(kind)) {
			list = append(list, base.Choice{Value: kind, Words: base.KindWords[kind], Chosen: kind == chosen || (chosen == "" && len(list) == 0)})
		}
	}
	return list
}
