package exposure

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

func TestWarningOfANewKey(t *testing.T) {
	manual := model.Seat{Mode: model.Manual}
	nss := model.Seat{Mode: model.Manual, NoSeal: true}
	generated := model.Seat{Mode: model.Generated}
	wrapping := model.Slot{WrappingKeys: []model.WrappingKey{{ID: "owned"}}}
	const domain = "keyferry domains create ca"
	const noDomain = "On node2, the HSM can neither keep a key domain"
	for name, c := range map[string]struct {
		slot  model.Slot
		other model.Seat // beside a token with a generated code
		app   model.App
		use   string
		says  string
	}{
		"only the nodes know the codes": {other: generated, use: model.UseCA},
		"people know a code":            {other: manual, use: model.UseCA, says: domain},
		"an adopted token":              {other: model.Seat{Mode: model.Generated, Adopted: true}, use: model.UseCA, says: domain},
		"an application": {other: generated, use: model.UseCA, says: domain,
			app: model.App{Slots: []string{"ca"}, Delivery: model.Delivery{Kind: model.DeliverFile}}},

		"no CA key":       {other: manual},
		"a key domain":    {other: manual, use: model.UseCA, slot: model.Slot{Domain: model.Domain{ID: "domain"}}},
		"non-extractable": {other: manual, use: model.UseCA, slot: model.Slot{Sync: model.SyncPolicy{Seal: true}}},

		"NSS":       {other: nss, use: model.UseCA, says: noDomain},
		"a YubiHSM": {other: model.Seat{Mode: model.Manual, Family: "yubihsm"}, use: model.UseCA, says: noDomain},

		"only other types become non-extractable": {other: manual, use: model.UseCA, says: domain,
			slot: model.Slot{Sync: model.SyncPolicy{Seal: true, Types: []string{"RSA"}}}},
		"a SmartCard-HSM with the slot's DKEK": {other: model.Seat{Mode: model.Manual, Family: hsm.FamilySmartCardHSM, WrappingKey: "owned"},
			use: model.UseCA, slot: wrapping},
		"a YubiHSM with the slot's wrap key": {other: model.Seat{Mode: model.Manual, Family: "yubihsm", WrappingKey: "owned"},
			use: model.UseCA, slot: wrapping, says: noDomain},

		"NSS has joined a slot with non-extractable keys": {other: nss, use: model.UseCA, says: noDomain,
			slot: model.Slot{Sync: model.SyncPolicy{Seal: true}}},
	} {
		c.slot.Seats = map[string]model.Seat{"node1": generated, "node2": c.other}
		s := &state.State{Slots: map[string]model.Slot{"ca": c.slot}, Apps: map[string]model.App{"ejbca": c.app}}

		if got := NewKeyWarning(s, "ca", c.use, "EC P-256"); (got == "") != (c.says == "") || !strings.Contains(got, c.says) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestSealingSomeTypesLeavesAnEmptySlotUnprotected(t *testing.T) {
	for want, sync := range []model.SyncPolicy{sealing(), sealing("RSA")} {
		slot := model.Slot{Sync: sync, Seats: map[string]model.Seat{"node1": {Mode: model.Manual}}}
		s := &state.State{Slots: map[string]model.Slot{"ca": slot}}

		if got := Unprotected(s, "ca"); len(got) != want {
			t.Errorf("with the types %v, the unprotected nodes are %v", sync.Types, got)
		}
	}
}
