package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestCRLProblems(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	list := func(age, days int) fsm.SignedCRL {
		return fsm.SignedCRL{DER: []byte{1}, Issuer: "name", ThisUpdate: now.AddDate(0, 0, -age), NextUpdate: now.AddDate(0, 0, days-age)}
	}

	revoked := func(ago time.Duration) []fsm.Revocation {
		return []fsm.Revocation{{Serial: "1", Time: now.Add(-ago), Version: 1}}
	}

	renamed := list(0, 365)
	renamed.Issuer = "earlier"
	part := list(0, 365)
	part.Scoped = true
	for name, c := range map[string]struct {
		list           fsm.CRL
		severity, says string
	}{
		"valid":            {fsm.CRL{Current: list(300, 365)}, "", ""},
		"short and valid":  {fsm.CRL{Current: list(5, 9)}, "", ""},
		"none":             {fsm.CRL{}, Warn, "has not signed a CRL yet"},
		"expires":          {fsm.CRL{Current: list(306, 365)}, Warn, "expires in"},
		"short, expires":   {fsm.CRL{Current: list(7, 9)}, Warn, "expires in"},
		"expired":          {fsm.CRL{Current: list(10, 9)}, Bad, "expired"},
		"too long":         {fsm.CRL{Current: list(30, 3650)}, Warn, "longer than the setting of 365 days"},
		"a part":           {fsm.CRL{Current: part}, Warn, "only some certificates"},
		"an earlier part":  {fsm.CRL{Current: list(2, 365), Partial: true}, Warn, "only some certificates"},
		"renamed":          {fsm.CRL{Current: renamed}, Warn, "earlier name"},
		"incomplete":       {fsm.CRL{Current: list(2, 365), Revocations: revoked(time.Hour)}, Warn, "lacks 1 revocation"},
		"long incomplete":  {fsm.CRL{Current: list(2, 365), Revocations: revoked(25 * time.Hour)}, Bad, "lacks 1 revocation"},
		"before a restore": {fsm.CRL{Current: list(2, 365), Generation: "earlier"}, Bad, "does not know"},
	} {
		c.list.Slot = "RootCA"
		c.list.Key = "key"
		c.list.Settings = fsm.CRLSettings{On: true, Days: 365}
		key := fsm.Held{Fingerprint: "key", Label: "root", Summaries: fsm.ListOf(fsm.CertificateSummary{CAName: "name"})}
		v := &Situation{Node: "node1", Now: now, State: &fsm.State{
			CRLs: map[string]fsm.CRL{"key": c.list},
			Keys: map[string]map[string]fsm.Inventory{"RootCA": {"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"key": key})}},
			Slots: map[string]fsm.Slot{"RootCA": {Label: "RootCA",
				Seats:   map[string]fsm.Seat{"node1": {Node: "node1", Mode: fsm.Shared, Generation: 1}},
				Custody: []fsm.Split{{Generation: 1, Threshold: 2, Shares: []fsm.Share{{Account: "frida"}, {Account: "greta"}}}}}},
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

func TestUncoveredRevocations(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	on := fsm.CRLSettings{On: true}
	revoked := func(issuer, serial string, version uint64) []fsm.Revocation {
		return []fsm.Revocation{{Issuer: issuer, Serial: serial, Version: version}}
	}

	for name, c := range map[string]struct {
		list fsm.CRL
		says string
	}{
		"covered":               {fsm.CRL{Settings: on, Revocations: revoked("name", "1", 0)}, ""},
		"under an earlier name": {fsm.CRL{Settings: on, Revocations: revoked("earlier", "1", 0)}, "another name"},
		"expired since":         {fsm.CRL{Settings: on, Revocations: revoked("earlier", "2", 0)}, ""},
		"switched off":          {fsm.CRL{Revocations: revoked("name", "1", 1)}, "switched off"},
		"handed over":           {fsm.CRL{Revocations: revoked("name", "1", 0)}, ""},
	} {
		c.list.Slot = "CA"
		c.list.Key = "key"
		c.list.Issuer = "name"
		c.list.Current = fsm.SignedCRL{DER: []byte{1}, Issuer: "name"}
		v := &Situation{Now: now, State: &fsm.State{CRLs: map[string]fsm.CRL{"key": c.list},
			Issued: []fsm.IssuedCertificate{{Slot: "CA", Key: "key", Issuer: "earlier", Serial: "2", Until: now.Add(-time.Hour)}},
			Keys:   map[string]map[string]fsm.Inventory{"CA": {"node1": fsm.Inventory{}.WithKeys(map[string]fsm.Held{"key": {Fingerprint: "key"}})}}}}
		if got := v.uncoveredProblems(); (len(got) == 0) != (c.says == "") || (len(got) > 0 && !strings.Contains(got[0].Remedy, c.says)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
