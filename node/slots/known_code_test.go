package slots

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

func TestApplicationThatCouldTakeCAKeys(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	for name, c := range map[string]struct {
		change func(*model.Slot)
		old    model.App
		want   bool
	}{
		"plain slot":       {change: func(*model.Slot) {}, want: true},
		"had no code":      {change: func(*model.Slot) {}, old: model.App{Slots: app.Slots}, want: true},
		"has the code":     {change: func(*model.Slot) {}, old: app},
		"key domain":       {change: func(s *model.Slot) { s.Domain.ID = "domain" }},
		"non-extractable":  {change: func(s *model.Slot) { s.Sync.Seal = true }},
		"no CA keys":       {change: func(s *model.Slot) { s.Settings = model.SlotSettings{Version: 1, Uses: []string{model.UseOther}} }},
		"people have code": {change: func(s *model.Slot) { s.Seats["node2"] = model.Seat{Mode: model.Manual} }},
	} {
		slot := model.Slot{Label: "ca", Seats: map[string]model.Seat{"node1": {Mode: model.Generated}}}
		c.change(&slot)

		s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Apps: map[string]model.App{app.Name: c.old}}
		if got := ExposedBy(s, app); (len(got) > 0) != c.want {
			t.Errorf("%s: exposes %v", name, got)
		}
	}
}

func TestManualTokenThatCouldTakeCAKeys(t *testing.T) {
	in := func(mode string) map[string]model.Seat { return map[string]model.Seat{"node1": {Mode: mode}} }
	lost := func(mode string) []model.Vacancy { return []model.Vacancy{{Node: "node2", Mode: mode}} }
	for name, c := range map[string]struct {
		slot            model.Slot
		returning, want bool
	}{
		"further token":        {slot: model.Slot{Seats: in(model.Generated)}, want: true},
		"token that returns":   {returning: true, want: true},
		"generated one lost":   {slot: model.Slot{Vacant: lost(model.Generated)}, want: true},
		"manual one lost":      {slot: model.Slot{Seats: in(model.Generated), Vacant: lost(model.Manual)}},
		"people have the code": {slot: model.Slot{Seats: in(model.Manual)}, returning: true},
		"key domain":           {slot: model.Slot{Seats: in(model.Generated), Domain: model.Domain{ID: "domain"}}},
	} {
		s := &state.State{Slots: map[string]model.Slot{"ca": c.slot}}
		if got := ExposedByManualToken(s, "ca", "node2", c.returning); got != c.want {
			t.Errorf("%s: exposed is %v", name, got)
		}
	}
}

func TestPurposesThatExposeCAKeys(t *testing.T) {
	app := model.App{Slots: []string{"web"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	for name, c := range map[string]struct {
		mode, use, domain string
		app               model.App
		want              bool
	}{
		"secret code":          {mode: model.Generated, use: model.UseOther},
		"application has it":   {mode: model.Generated, use: model.UseOther, app: app, want: true},
		"people have it":       {mode: model.Manual, use: model.UseOther, want: true},
		"key domain":           {mode: model.Manual, use: model.UseOther, domain: "domain"},
		"CA keys were allowed": {mode: model.Manual, use: model.UseCA},
	} {
		slot := model.Slot{Seats: map[string]model.Seat{"node1": {Mode: c.mode}}, Domain: model.Domain{ID: c.domain},
			Settings: model.SlotSettings{Version: 1, Uses: []string{c.use}}}

		s := &state.State{Slots: map[string]model.Slot{"web": slot}, Apps: map[string]model.App{"nginx": c.app}}
		if got := ExposedByCAPurposes(s, "web"); got != c.want {
			t.Errorf("%s: exposed is %v", name, got)
		}
	}
}

func TestDomainProtectsOnlyTokensThatHaveJoined(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	outsider := model.Seat{Mode: model.Generated}
	joined := outsider
	joined.Domain = "domain"
	slot := model.Slot{Label: "ca", Domain: model.Domain{ID: "domain"}, Seats: map[string]model.Seat{"joined": joined, "empty": outsider, "older": outsider}}
	keys := model.Inventory{}.WithKeys(map[string]model.Held{"key": {Fingerprint: "key"}})
	s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Keys: map[string]map[string]model.Inventory{"ca": {"joined": keys, "older": keys}}}

	if outside := KeysOutsideDomain(s, "ca"); len(outside) != 1 || outside[0] != "older" || len(ExposedBy(s, app)) == 0 {
		t.Errorf("the keys are unprotected on %v, and the application exposes %v", outside, ExposedBy(s, app))
	}

	slot.Seats["older"] = joined
	if exposed := ExposedBy(s, app); len(exposed) > 0 {
		t.Errorf("after the join, the application exposes %v", exposed)
	}
}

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
		keys := model.Inventory{}.WithKeys(map[string]model.Held{"ab": {Fingerprint: "ab", Class: model.PrivateKey, Type: "EC P-256", Extractable: true, Use: c.use}})
		s := &state.State{Slots: map[string]model.Slot{"ca": c.slot}, Apps: map[string]model.App{"ejbca": c.app},
			Keys: map[string]map[string]model.Inventory{"ca": {"node1": keys, "node2": keys}}}

		if got := NewKeyWarning(s, "ca", "ab"); (got == "") != (c.says == "") || !strings.Contains(got, c.says) {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestSealingCoversOnlyTheTypesThatAreCopied(t *testing.T) {
	key := model.Held{Fingerprint: "ab", Class: model.PrivateKey, Type: "EC P-256", Extractable: true, Use: model.UseCA}
	keys := map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{"ab": key})}
	for family, want := range map[string]bool{"EC": true, "RSA": false} {
		slot := model.Slot{Sync: model.SyncPolicy{Seal: true, Types: []string{family}}}
		s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Keys: map[string]map[string]model.Inventory{"ca": keys}}

		if got := SealsCAKeys(s, "ca"); got != want {
			t.Errorf("with the type %s, the answer is %v", family, got)
		}
	}
}
