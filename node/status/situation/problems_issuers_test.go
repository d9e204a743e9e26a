package situation

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestVanishedIssuer(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	own := strings.Repeat("a", model.CertDigestLength)
	root := reconcile.Issuer{Digest: strings.Repeat("b", model.CertDigestLength), Subject: "root"}
	copyOf := func(by string, ago time.Duration, issuers, dropped []reconcile.Issuer) model.Inventory {
		digests := []string{own}
		for _, i := range issuers {
			digests = append(digests, i.Digest)
		}
		entry := reconcile.Entry{Objects: []reconcile.Object{{Digest: own, By: by}}, Issuers: issuers, Dropped: dropped}
		return model.Inventory{}.WithKeys(map[string]model.Held{
			"key": {Fingerprint: "key", Certs: model.NewCerts(digests), CertsSince: now.Add(-ago), Entry: entry.Encode()}})
	}

	roots := []reconcile.Issuer{root}
	renewed := []reconcile.Issuer{{Digest: strings.Repeat("c", model.CertDigestLength), Subject: "root"}}
	lost := copyOf("root", time.Hour, nil, roots)
	ordered := copyOf("root", time.Hour, roots, nil)
	ordered.Orders = map[string]model.CertificateOrder{root.Digest + "00": {}}
	astray := model.Inventory{}.WithKeys(map[string]model.Held{"key": {Fingerprint: "key", Astray: model.NewCerts([]string{own})}})
	for name, c := range map[string]struct {
		one, other model.Inventory
		alerts     int
	}{
		"on all nodes":           {lost, lost, 1},
		"one node has yet to":    {lost, ordered, 1},
		"on one node":            {lost, copyOf("root", time.Hour, roots, nil), 0},
		"under the key's old ID": {lost, astray, 0},
		"just now":               {copyOf("root", time.Second, nil, roots), model.Inventory{}, 0},
		"long ago":               {copyOf("root", issuerNotice+time.Hour, nil, roots), model.Inventory{}, 0},
		"renewed":                {copyOf("root", time.Hour, renewed, roots), model.Inventory{}, 0},
		"the key has another CA": {copyOf("other", time.Hour, nil, roots), model.Inventory{}, 0},
	} {
		v := &Situation{Now: now, certified: certifiedKeys{"CA": {{fingerprint: "key", label: "web"}}}, State: &state.State{
			Slots: map[string]model.Slot{"CA": {}}, Keys: map[string]map[string]model.Inventory{"CA": {"node1": c.one, "node2": c.other}}}}
		if got := v.vanishedCertificateProblems(); len(got) != c.alerts {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
