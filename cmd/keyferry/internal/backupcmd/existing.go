// This file compares existing destinations, recovery codes and keys for escrow with those that a command would create, for --if-not-exists.

package backupcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/outbound"
)

func findDestination(ctx context.Context, a *base.App, name string) (d model.Destination, exists bool, err error) {
	list, err := api.ListDestinations.Call(ctx, a.Client(), api.None{})
	i := slices.IndexFunc(list.Added, func(d model.Destination) bool { return d.Name == name })
	if i < 0 {
		return d, false, err
	}
	return list.Added[i], true, nil
}

func existingDestination(ctx context.Context, a *base.App, q api.PutDestinationRequest) (*base.Existing, error) {
	has, exists, err := findDestination(ctx, a, q.Destination)
	if !exists {
		return nil, err
	}

	wanted, err := outbound.DestinationOf(q.Destination, q.DestinationSettings)
	if err != nil {
		return nil, err
	}

	e := &base.Existing{What: fmt.Sprintf("the destination %q", has.Name), Value: has}
	base.Compare(e, "its address", has.Address, wanted.Address)
	base.Compare(e, "--region", has.Region, wanted.Region)
	base.Compare(e, "--host-key", has.HostKey, wanted.HostKey)
	if has.Issuers != wanted.Issuers {
		e.Differs("it has other certificates than --issuer-file")
	}
	if outbound.KindOf(has.Address) == outbound.S3 {
		e.Note = base.SecretsNotCompared
		e.Input = a.Skipping("Access key ID", "Secret access key")
	}
	return e, nil
}

func existingRecoveryCode(ctx context.Context, a *base.App) (*base.Existing, error) {
	v, err := api.GetBackupStatus.Call(ctx, a.Client(), api.None{})
	if err != nil || v.Code == nil {
		return nil, err
	}

	e := &base.Existing{What: "the recovery code with the check value " + v.Code.Check, Value: v.Code}
	if !v.Code.Confirmed {
		e.Differs(`it must be entered again: run "keyferry backup code --again"`)
	}
	return e, nil
}

func existingMasterKey(ctx context.Context, a *base.App, slot, label string, active bool) (*base.Existing, error) {
	v, err := api.GetEscrow.Call(ctx, a.Client(), api.None{})
	i := slices.IndexFunc(v.Masters, func(m escrow.Master) bool { return m.Slot == slot && m.Label == label })
	if i < 0 {
		return nil, err
	}

	e := &base.Existing{What: fmt.Sprintf("the master escrow key %q", label), Value: v.Masters[i]}
	base.CompareGiven(e, "--activate", v.Masters[i].Active, active)
	return e, nil
}

// existingEscrowCopy does not count a copy that has failed its check, so that the command replaces it.
func existingEscrowCopy(ctx context.Context, a *base.App, key api.KeyRef) (*base.Existing, error) {
	d, err := api.GetKey.Call(ctx, a.Client(), key)
	if err != nil || d.Escrowed.IsZero() || d.EscrowCopy.Newest().Failed() {
		return nil, err
	}
	return &base.Existing{What: fmt.Sprintf("a copy of the key %q in escrow", d.Key.Label), Value: d.EscrowCopy, Note: d.EscrowCopy.Warning()}, nil
}
