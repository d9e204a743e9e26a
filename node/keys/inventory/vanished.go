// This file lets a person confirm that vanished keys or certificates are gone for good.

package inventory

import (
	"context"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// ConfirmLoss records that vanished keys of a slot are gone for good, and returns them. Each name must match exactly one.
func (k *Keys) ConfirmLoss(ctx context.Context, caller callers.Caller, slot string, names []string, reason string) ([]model.Vanished, error) {
	return k.confirm(ctx, caller, &commands.ConfirmLoss{Slot: slot, Reason: strings.TrimSpace(reason)}, names)
}

// ConfirmCertificateLoss is ConfirmLoss for keys that stay, and whose certificates have vanished.
func (k *Keys) ConfirmCertificateLoss(ctx context.Context, caller callers.Caller, slot string, names []string, reason string) ([]model.Vanished, error) {
	return k.confirm(ctx, caller, &commands.ConfirmLoss{Slot: slot, Reason: strings.TrimSpace(reason), Certificates: true}, names)
}

func (k *Keys) confirm(ctx context.Context, caller callers.Caller, cmd *commands.ConfirmLoss, names []string) ([]model.Vanished, error) {
	if len(names) == 0 || len(names) > model.MaxConfirmedKeys {
		return nil, acts.Refuse("nothing was confirmed: name 1 to %d vanished keys", model.MaxConfirmedKeys)
	}

	all := k.h.State().VanishedKeys()
	what := "key"
	if cmd.Certificates {
		all = k.h.State().VanishedCertificates()
		what = "certificate of a key"
	}

	all = slices.DeleteFunc(all, func(v model.Vanished) bool { return v.Slot != cmd.Slot })
	var chosen []model.Vanished
	for _, name := range names {
		named := func(v model.Vanished) bool { return coverage.HasName(v.Key, name) }
		i := slices.IndexFunc(all, named)
		switch {
		case i < 0:
			return nil, acts.Refuse("nothing was confirmed: no %s %q has vanished from slot %q", what, acts.Clip(name, 64), acts.Clipped(cmd.Slot))
		case slices.ContainsFunc(all[i+1:], named):
			return nil, acts.Refuse("nothing was confirmed: several vanished keys are called %q, so name them by their fingerprints", acts.Clip(name, 64))
		case !slices.Contains(cmd.Keys, all[i].Key.Fingerprint):
			cmd.Keys = append(cmd.Keys, all[i].Key.Fingerprint)
			chosen = append(chosen, all[i])
		}
	}

	slices.Sort(cmd.Keys) // so that an approval holds for any order
	return chosen, k.h.Apply(ctx, cmd, caller)
}
