package exposure

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

func sealing(types ...string) model.SyncPolicy { return model.SyncPolicy{Seal: true, Types: types} }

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

		"some types are sealed": {change: func(s *model.Slot) { s.Sync = sealing("RSA", "EC") }, want: true},
		"all pairs are sealed":  {change: func(s *model.Slot) { s.Sync = sealing("RSA", "EC", "Ed25519", "ML-DSA") }},
		"a token cannot seal": {want: true, change: func(s *model.Slot) {
			s.Sync = sealing()
			s.Seats["node2"] = model.Seat{Mode: model.Generated, NoSeal: true}
		}},
		"a SmartCard-HSM with the slot's DKEK": {change: func(s *model.Slot) {
			s.WrappingKeys = []model.WrappingKey{{ID: "owned"}}
			s.Seats["node1"] = model.Seat{Mode: model.Generated, Family: hsm.FamilySmartCardHSM, WrappingKey: "owned"}
		}},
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
		"non-extractable":      {slot: model.Slot{Seats: in(model.Generated), Sync: sealing()}},
		"only RSA is sealed":   {slot: model.Slot{Seats: in(model.Generated), Sync: sealing("RSA")}, want: true},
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
		sync              model.SyncPolicy
		want              bool
	}{
		"secret code":          {mode: model.Generated, use: model.UseOther},
		"application has it":   {mode: model.Generated, use: model.UseOther, app: app, want: true},
		"people have it":       {mode: model.Manual, use: model.UseOther, want: true},
		"key domain":           {mode: model.Manual, use: model.UseOther, domain: "domain"},
		"CA keys were allowed": {mode: model.Manual, use: model.UseCA},
		"non-extractable":      {mode: model.Manual, use: model.UseOther, sync: sealing()},
		"only RSA is sealed":   {mode: model.Manual, use: model.UseOther, sync: sealing("RSA"), want: true},
	} {
		slot := model.Slot{Seats: map[string]model.Seat{"node1": {Mode: c.mode}}, Domain: model.Domain{ID: c.domain}, Sync: c.sync,
			Settings: model.SlotSettings{Version: 1, Uses: []string{c.use}}}

		s := &state.State{Slots: map[string]model.Slot{"web": slot}, Apps: map[string]model.App{"nginx": c.app}}
		if got := ExposedByCAPurposes(s, "web"); got != c.want {
			t.Errorf("%s: exposed is %v", name, got)
		}
	}
}

func TestCAKeyThatThePurposesNoLongerAllow(t *testing.T) {
	app := model.App{Name: "nginx", Slots: []string{"web"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	slot := model.Slot{Seats: map[string]model.Seat{"node1": {Mode: model.Generated}}, Settings: model.SlotSettings{Version: 1, Uses: []string{model.UseOther}}}
	for _, extractable := range []bool{true, false} {
		key := model.Held{Fingerprint: "ab", Class: model.PrivateKey, Use: model.UseCA, Extractable: extractable}
		keys := map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{"ab": key})}
		s := &state.State{Slots: map[string]model.Slot{"web": slot}, Keys: map[string]map[string]model.Inventory{"web": keys}}

		got := [3]bool{len(ExposedBy(s, app)) > 0, ExposedByManualMode(s, "web", "node1"), ExposedByManualToken(s, "web", "node2", false)}
		if got != [3]bool{extractable, extractable, extractable} {
			t.Errorf("extractable is %v, and the answers for an application, the mode and a token are %v", extractable, got)
		}
	}
}

func TestSealingProtectsOnlyOnceNoCAKeyWaits(t *testing.T) {
	app := model.App{Name: "ejbca", Slots: []string{"ca"}, Delivery: model.Delivery{Kind: model.DeliverFile}}
	slot := model.Slot{Seats: map[string]model.Seat{"node1": {Mode: model.Generated}}, Sync: sealing()}
	for _, waits := range []bool{true, false} {
		key := model.Held{Fingerprint: "ab", Class: model.PrivateKey, Use: model.UseCA, Extractable: waits}
		keys := inventories{"node1": model.Inventory{}.WithKeys(map[string]model.Held{"ab": key})}
		s := &state.State{Slots: map[string]model.Slot{"ca": slot}, Keys: map[string]inventories{"ca": keys}}

		if got := ExposedBy(s, app); (len(got) > 0) != waits {
			t.Errorf("the key waits: %v; the application exposes %v", waits, got)
		}
	}
}

func TestManualModeConcernsOnlyItsToken(t *testing.T) {
	seats := map[string]model.Seat{"seals": {Mode: model.Generated}, "cannot": {Mode: model.Generated, NoSeal: true}}
	s := &state.State{Slots: map[string]model.Slot{"ca": {Seats: seats, Sync: sealing()}}}

	for node, want := range map[string]bool{"seals": false, "cannot": true} {
		if got := ExposedByManualMode(s, "ca", node); got != want {
			t.Errorf("%s: exposed is %v", node, got)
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
