package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

func TestCRLProblems(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	list := func(age, days int) cluster.SignedCRL {
		return cluster.SignedCRL{DER: []byte{1}, Issuer: "name", ThisUpdate: now.AddDate(0, 0, -age), NextUpdate: now.AddDate(0, 0, days-age)}
	}
	revoked := func(ago time.Duration) []cluster.Revocation {
		return []cluster.Revocation{{Serial: "1", Time: now.Add(-ago), Version: 1}}
	}
	renamed := list(0, 365)
	renamed.Issuer = "earlier"
	for name, c := range map[string]struct {
		list           cluster.CRL
		severity, says string
	}{
		"valid":            {cluster.CRL{Current: list(300, 365)}, "", ""},
		"short and valid":  {cluster.CRL{Current: list(5, 9)}, "", ""},
		"none":             {cluster.CRL{}, Warn, "has not signed a revocation list yet"},
		"expires":          {cluster.CRL{Current: list(306, 365)}, Warn, "expires in"},
		"short, expires":   {cluster.CRL{Current: list(7, 9)}, Warn, "expires in"},
		"expired":          {cluster.CRL{Current: list(10, 9)}, Bad, "expired"},
		"renamed":          {cluster.CRL{Current: renamed}, Warn, "earlier name"},
		"incomplete":       {cluster.CRL{Current: list(2, 365), Revocations: revoked(time.Hour)}, Warn, "lacks 1 revocation"},
		"long incomplete":  {cluster.CRL{Current: list(2, 365), Revocations: revoked(25 * time.Hour)}, Bad, "lacks 1 revocation"},
		"before a restore": {cluster.CRL{Current: list(2, 365), Generation: "earlier"}, Bad, "does not know"},
	} {
		c.list.Slot, c.list.Key, c.list.Settings.On = "RootCA", "key", true
		key := cluster.Held{Fingerprint: "key", Label: "root", Summaries: cluster.ListOf(cluster.CertificateSummary{CAName: "name"})}
		v := &Situation{Node: "node1", Now: now, State: &cluster.State{
			CRLs: map[string]cluster.CRL{"key": c.list},
			Keys: map[string]map[string]cluster.Inventory{"RootCA": {"node1": {Keys: map[string]cluster.Held{"key": key}}}},
			Slots: map[string]cluster.Slot{"RootCA": {Label: "RootCA",
				Seats:   map[string]cluster.Seat{"node1": {Node: "node1", Mode: cluster.Shared, Generation: 1}},
				Custody: []cluster.Split{{Generation: 1, Threshold: 2, Shares: []cluster.Share{{Account: "frida"}, {Account: "greta"}}}}}},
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
