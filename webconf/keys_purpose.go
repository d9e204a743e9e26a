package webconf

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// otherPurposes returns the purposes that a key can be given instead of its current one.
func otherPurposes(s *cluster.State, slot, class, fingerprint string) (list []choice) {
	now := s.KeyKind(slot, fingerprint)
	if class != cluster.PrivateKey || now == cluster.UseEscrow {
		return nil
	}
	for _, c := range keyKinds(s.Slots[slot], cluster.NewKeyUse, now) {
		if losing := signing.ClientsLosing(s, slot, fingerprint, c.Value, time.Now()); len(losing) > 0 {
			c.Words += " (no longer usable by " + words.And(losing) + ")"
		}
		if !c.Chosen {
			list = append(list, c)
		}
	}
	return list
}

func setKeyPurpose(c *call, d coverage.KeyDetails) error {
	f := c.readForm("purpose")
	if f.text("use") == "" {
		f.fail("", "Select a purpose.")
		return showKey(c, f)
	}
	if err := c.m.Keys.SetPurpose(c.Request().Context(), c.actor, d.Slot, d.Key.Fingerprint, f.text("use")); err != nil {
		return c.again(f, "", err, showKey)
	}
	return c.done(paths.Key(d.Slot, d.Key.Fingerprint), fmt.Sprintf("The key %s is now for %s.", situation.KeyName(d.Key), purposeWords[f.text("use")]))
}
