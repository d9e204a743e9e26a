// A new key can lack attributes that its program's template asked for. This file records those in the cluster, and adds them to
// listings. It refuses a key that is to be non-extractable if the slot has no way to make it so.

package objects

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/pkcs11/cryptoki"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// checkProtectable refuses to create a key that its program wants non-extractable, if people or programs could always take it.
func (c *change) checkProtectable(key model.Held, asked []p11client.Asked) error {
	if !key.Extractable || !cryptoki.AsksNonExtractable(asked) || c.state.Protocol() < model.ProtocolPromises {
		return nil
	}

	inDomain := key.Class == model.PrivateKey && c.slot.Domain.ID != ""
	if inDomain || !state.CodeKnown(c.state, c.client.Slot) {
		return nil
	}

	if why := sealing.Inability(c.slot); why != "" {
		return p11client.Errorf(p11client.Invalid, "no key was created, because CKA_EXTRACTABLE=false cannot be honored: people or applications "+
			"know an authentication code of slot %q, and %s. Use a slot in generated mode whose codes no application has got, "+
			"or let the program ask for an extractable key", c.client.Slot, why)
	}
	return nil
}

// reportUnmet compares a new key, as the HSM shows it, with what its program has asked for.
func (c *change) reportUnmet(ctx context.Context, act string, k *key, asked []p11client.Asked) error {
	unmet := cryptoki.Unmet(asked, objectsOf(k.Key, k.fingerprint))
	if len(unmet) == 0 {
		return nil
	}
	if len(unmet) > model.MaxUnmet {
		unmet = append(unmet[:model.MaxUnmet-1], "others")
	}
	profile := c.token.Profile()
	report := &commands.ReportUnmet{Act: act, Slot: c.client.Slot, Key: k.fingerprint, Attributes: unmet, NoSeal: profile.NoSeal || profile.Family != ""}
	if _, err := c.o.h.Cluster.Apply(ctx, report, c.o.h.Self()); err != nil {
		return fmt.Errorf("the attributes that it lacks were not recorded: %w", err)
	}

	// checkProtectable has only foreseen the key's protection, and a code may have become known since.
	state := c.o.h.State()
	recorded := state.UnmetOf(c.client.Slot, k.fingerprint)
	why := sealing.Inability(state.Slots[c.client.Slot])
	if recorded.Promised && !recorded.MetWithoutSealing() && why != "" {
		return fmt.Errorf("CKA_EXTRACTABLE=false cannot be honored, because %s", why)
	}
	return nil
}

// withUnmet returns objects as their program is to see them. Those of a key get the attributes that it still lacks. A key that was created
// as non-extractable reads so from the start, because no client can extract it.
func withUnmet(s *state.State, slot string, objects []p11client.Object) []p11client.Object {
	objects = slices.Clone(objects)
	for i, o := range objects {
		unmet := s.UnmetOf(slot, o.Ref)
		objects[i].Details.Unmet = strings.Join(unmet.Attributes, ", ")
		objects[i].Details.Extractable = o.Details.Extractable && !unmet.Promised
	}
	return objects
}
