package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
)

// TestAcceptedKeyOnAStoppedNode: the forecast names a key that only node3 has, and an urgent alert does once node3 has stopped.
// A root key whose slot is closed on purpose is in neither.
func TestAcceptedKeyOnAStoppedNode(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 3)
	a := nodes[0]
	holder := nodes[2]
	a.administrator(t)
	alice := a.loggedIn(t)

	for slot, label := range map[string]string{"issuing": "signKey", "root": "rootKey"} {
		holder.slot(t, slot, model.Manual)
		key := ecKey(label)
		key.Extractable = false
		generate(t, holder.application(t, slot), key)
	}

	eventually(t, "node1 knows both keys", func() bool { return coverage.Summarize(a.Keys.Coverage()).Stuck == 2 })
	alice.get("/").wants(t, http.StatusOK, "2 keys cannot be copied to other nodes: signKey and rootKey.", "Cannot be copied")

	for _, k := range a.Keys.Coverage() {
		alice.post(paths.Key(k.Slot, k.Key.Fingerprint)+"/accept", "reason", "made for node3").wants(t, http.StatusSeeOther)
	}
	newSocket(t, holder.web).ask(post, "/slots/root/deactivate", nil, http.StatusOK, new(any))
	nodetest.Settle(t, a.Member, nodes[1].Member, holder.Member)

	var forecasts []coverage.Forecast
	api := newSocket(t, a.web)
	api.ask(get, "/forecast", nil, http.StatusOK, &forecasts)
	if f := forecasts[2]; f.UnusableKeys() != 1 || f.Slots[0].Unusable[0].Label != "signKey" || forecasts[0].UnusableKeys() > 0 {
		t.Errorf("the forecasts are %+v", forecasts)
	}
	alice.get(paths.Slots+"?open=restart").wants(t, http.StatusOK, "no other node can use the key signKey")

	holder.Node().Close()
	var alerts []situation.Problem
	eventually(t, "node1 has an urgent alert", func() bool {
		api.ask(get, "/alerts", nil, http.StatusOK, &alerts)
		alerts = slices.DeleteFunc(alerts, func(p situation.Problem) bool { return p.Severity != situation.Bad })
		return len(alerts) > 0
	})

	const says = "No node can use the key signKey of slot issuing."
	if p := alerts[0]; len(alerts) != 1 || p.Kind != "keys_unusable" || p.Text != says || !strings.Contains(p.Remedy, "Bring node3 back online.") {
		t.Errorf("the urgent alerts are %+v", alerts)
	}
	alice.get("/").wants(t, http.StatusOK, "1 of 2 keys is not usable on any node", says)

	series := scrape(t, metricsOf(a.web.console.Situations.Current(a.Member)))
	if series["keyferry_keys_unusable{slot=issuing}"] != 1 || series["keyferry_keys_unusable{slot=root}"] != 0 {
		t.Errorf("metrics: %v", series)
	}
}
