// A new key can lack attributes that its program's template asked for. This file records those in the cluster, and adds them to
// listings.

package objects

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/p11client/cryptoki"
)

// reportUnmet compares a new key, as the HSM shows it, with what its program has asked for.
func (c *change) reportUnmet(ctx context.Context, act string, k *key, asked []p11client.Asked) error {
	unmet := cryptoki.Unmet(asked, objectsOf(k.Key, k.fingerprint))
	if len(unmet) == 0 || c.state.Protocol() < fsm.ProtocolUnmet { // while a member is too old for the record, the agent lists them
		return nil
	}
	if len(unmet) > fsm.MaxUnmet {
		unmet = append(unmet[:fsm.MaxUnmet-1], "others")
	}
	profile := c.token.Profile()
	report := &fsm.ReportUnmet{Act: act, Slot: c.client.Slot, Key: k.fingerprint, Attributes: unmet, NoSeal: profile.NoSeal || profile.Family != ""}
	if _, err := c.o.h.Cluster.Apply(ctx, report, c.o.h.Self()); err != nil {
		return fmt.Errorf("the attributes that it lacks were not recorded: %w", err)
	}
	return nil
}

// withUnmet sets Details.Unmet in the objects of a key, to the attributes that it still lacks.
func withUnmet(s *fsm.State, slot string, objects []p11client.Object) []p11client.Object {
	unmet := strings.Join(s.UnmetOf(slot, objects[0].Ref).Attributes, ", ")
	for i := range objects {
		objects[i].Details.Unmet = unmet
	}
	return objects
}
