package keycmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

func vanishedTable(list []model.Vanished, row func(...any)) {
	row("LABEL", "SLOT", "FINGERPRINT", "VANISHED", "THE KEY", base.IfEmpty("No vanished keys were found."))
	for _, v := range list {
		row(base.OrDash(v.Key.Label), v.Slot, fmt.Sprintf("%.16s", v.Key.Fingerprint), base.Ago(v.Time), v.Words())
	}
}

// vanishedIn returns the fingerprints of the keys that have vanished from a slot.
func vanishedIn(ctx context.Context, a *base.App, slot string) (fingerprints []string, err error) {
	list, err := api.ListVanishedKeys.Call(ctx, a.Client(), api.Page{})
	for _, v := range list {
		if v.Slot == slot {
			fingerprints = append(fingerprints, v.Key.Fingerprint)
		}
	}
	if err == nil && len(fingerprints) == 0 {
		err = fmt.Errorf("no key has vanished from slot %q", slot)
	}
	return fingerprints, err
}
