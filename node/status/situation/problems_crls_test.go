package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestCRLProblems(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	list := func(age, days int) model.SignedCRL {
		return model.SignedCRL{DER: []byte{1}, Issuer: "name", ThisUpdate: now.AddDate(0, 0, -age), NextUpdate: now.AddDate(0, 0, days-age)}
	}

	revoked := func(ago time.Duration) []model.Revocation {
		return []model.Revocation{{Serial: "1", Time: now.Add(-ago), Version: 1}}
	}

	renamed := list(0, 365)
	renamed.Issuer = "earlier"
	part := list(0, 365)
	part.Scoped = true
	for name, c := range map[string]struct {
		list           model.CRL
		severity, says string
	}{
		"valid":            {model.CRL{Current: list(300, 365)}, "", ""},
		"short and valid":  {model.CRL{Current: list(5, 9)}, "", ""},
		"none":             {model.CRL{}, Warn, "has not signed a CRL yet"},
		"expires":          {model.CRL{Current: list(306, 365)}, Warn, "expires in"},
		"short, expires":   {model.CRL{Current: list(7, 9)}, Warn, "expires in"},
		"expired":          {model.CRL{Current: list(10, 9)}, Bad, "expired"},
		"too long":         {model.CRL{Current: list(30, 3650)}, Warn, "longer than the setting of 365 days"},
		"a part":           {model.CRL{Current: part}, Warn, "only some certificates"},
		"an earlier part":  {model.CRL{Current: list(2, 365), Partial: true}, Warn, "only some certificates"},
		"renamed":          {model.CRL{Current: renamed}, Warn, "earlier name"},
		"incomplete":       {model.CRL{Current: list(2, 365), Revocations: revoked(time.Hour)}, Warn, "lacks 1 revocation"},
		"long incomplete":  {model.CRL{Current: list(2, 365), Revocations: revoked(25 * time.Hour)}, Bad, "lacks 1 revocation"},
		"before a restore": {model.CRL{Current: list(2, 365), Generation: "earlier"}, Bad, "does not know"},
	} {
		c.list.Slot = "RootCA"
		c.list.Key = "key"
		c.list.Settings = model.CRLSettings{On: true, Days: 365}
		key := model.Held{Fingerprint: "key", Label: "root", Summaries: model.ListOf(model.CertificateSummary{CAName: "name"})}
		v := &Situation{Node: "node1", Now: now, State: &state.State{
			CRLs: map[string]model.CRL{"key": c.list},
			Keys: map[string]map[string]model.Inventory{"RootCA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": key})}},
			Slots: map[string]model.Slot{"RootCA": {Label: "RootCA",
				Seats:   map[string]model.Seat{"node1": {Node: "node1", Mode: model.Shared, Generation: 1}},
				Custody: []model.Split{{Generation: 1, Threshold: 2, Shares: []model.Share{{Account: "frida"}, {Account: "greta"}}}}}},
		}}

		switch got := v.crlProblems(); {
		case c.says == "" && len(got) == 0:
		case len(got) != 1 || got[0].Severity != c.severity || !strings.Contains(got[0].Text, c.says):
			t.Errorf("%s: %+v", name, got)
		case got[0].Kind != crlUnconfirmed.Code && !strings.Contains(got[0].Remedy, "2 of its 2 custodians have to activate it together: frida"):
			t.Errorf("%s: the remedy is %q", name, got[0].Remedy)
		}
	}
}

func TestOnlineCAWithTheSettingsOfARoot(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		issuer         string
		days, protocol int
		chosen, alerts bool
	}{
		"left as it was":    {"root", 365, model.Protocol, false, true},
		"chosen":            {"root", 365, model.Protocol, true, false},
		"shortened":         {"root", 30, model.Protocol, false, false},
		"a root":            {"name", 365, model.Protocol, false, false},
		"during an upgrade": {"root", 365, model.ProtocolCRLDefaults - 1, false, false},
	} {
		key := model.Held{Fingerprint: "key", Label: "issuing", Summaries: model.ListOf(model.CertificateSummary{Issuer: c.issuer, CAName: "name"})}
		list := model.CRL{Slot: "CA", Key: "key", Settings: model.CRLSettings{On: true, Days: c.days}, DaysChosen: c.chosen,
			Current: model.SignedCRL{DER: []byte{1}, Issuer: "name", ThisUpdate: now, NextUpdate: now.AddDate(0, 0, c.days)}}
		v := &Situation{Node: "node1", Now: now, State: &state.State{
			Nodes: map[string]model.Node{"node1": {Protocol: c.protocol}},
			CRLs:  map[string]model.CRL{"key": list},
			Keys:  map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": key})}},
			Slots: map[string]model.Slot{"CA": {Label: "CA", Seats: map[string]model.Seat{"node1": {Node: "node1", Mode: model.Generated}}}},
		}}

		got := v.crlProblems()
		if (len(got) > 0) != c.alerts || (c.alerts && !strings.Contains(got[0].Remedy, "crl enable CA issuing --days 7 --automatic")) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestUncoveredRevocations(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	on := model.CRLSettings{On: true}
	revoked := func(issuer, serial string, version uint64) []model.Revocation {
		return []model.Revocation{{Issuer: issuer, Serial: serial, Version: version}}
	}

	for name, c := range map[string]struct {
		list model.CRL
		says string
	}{
		"covered":               {model.CRL{Settings: on, Revocations: revoked("name", "1", 0)}, ""},
		"under an earlier name": {model.CRL{Settings: on, Revocations: revoked("earlier", "1", 0)}, "another name"},
		"expired since":         {model.CRL{Settings: on, Revocations: revoked("earlier", "2", 0)}, ""},
		"switched off":          {model.CRL{Revocations: revoked("name", "1", 1)}, "switched off"},
		"handed over":           {model.CRL{Revocations: revoked("name", "1", 0)}, ""},
	} {
		c.list.Slot = "CA"
		c.list.Key = "key"
		c.list.Issuer = "name"
		c.list.Current = model.SignedCRL{DER: []byte{1}, Issuer: "name"}
		v := &Situation{Now: now, State: &state.State{CRLs: map[string]model.CRL{"key": c.list},
			Issued: []model.IssuedCertificate{{Slot: "CA", Key: "key", Issuer: "earlier", Serial: "2", Until: now.Add(-time.Hour)}},
			Keys:   map[string]map[string]model.Inventory{"CA": {"node1": model.Inventory{}.WithKeys(map[string]model.Held{"key": {Fingerprint: "key"}})}}}}
		if got := v.uncoveredProblems(); (len(got) == 0) != (c.says == "") || (len(got) > 0 && !strings.Contains(got[0].Remedy, c.says)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
