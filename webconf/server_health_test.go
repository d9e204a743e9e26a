package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/slots"
)

func TestReadiness(t *testing.T) {
	const slot, both, majority = "slot=ca", "slot=ca&slot=t%2Fl+s", "majority=true"
	closed := "slot not open"
	for name, c := range map[string]struct {
		change func(*healthFacts)
		want   map[string]string // by query
	}{
		"all is well": {func(*healthFacts) {}, map[string]string{"": "", slot: "", both + "&" + majority: "", "slot=absent": closed}},
		"new":         {func(v *healthFacts) { *v = healthFacts{} }, map[string]string{"": "new", slot: "new"}},
		"sealed":      {func(v *healthFacts) { *v = healthFacts{sealed: true} }, map[string]string{"": "sealed"}},
		"removed":     {func(v *healthFacts) { v.removed = true }, map[string]string{"": "removed", slot: "removed"}},
		"joining":     {func(v *healthFacts) { v.joined = false }, map[string]string{"": "joining"}},
		"no majority": {func(v *healthFacts) { v.majority = false },
			map[string]string{"": "", slot: "", majority: "no majority", slot + "&" + majority: "no majority"}},
		"a closed slot":      {func(v *healthFacts) { v.slots[1].State = model.Down }, map[string]string{"": "", slot: "", both: closed}},
		"its module is down": {func(v *healthFacts) { v.modules["a"] = modules.Health{} }, map[string]string{"": "module down", slot: closed}},
		"another is down":    {func(v *healthFacts) { v.modules["b"] = modules.Health{} }, map[string]string{"": "module down", slot: "", both: closed}},
		"the HSM hangs": {func(v *healthFacts) {
			v.overdue = []acts.Overdue{{What: acts.DueKeys, Name: "ca", Cause: acts.CauseHSM}}
		},
			map[string]string{slot: closed}},
		"keys are not told": {func(v *healthFacts) {
			v.overdue = []acts.Overdue{{What: acts.DueKeys, Name: "ca", Cause: acts.CauseMajority}}
		}, map[string]string{slot: ""}},
	} {
		v := healthFacts{member: true, joined: true, majority: true, modules: map[string]modules.Health{"a": {Up: true}, "b": {Up: true}},
			slots: []slots.View{{Label: "ca", Module: "a", State: model.Active}, {Label: "t/l s", Module: "b", State: model.Active}}}
		c.change(&v)
		for query, want := range c.want {
			d, ok := parseReadinessQuery(query)
			if got := v.notReadyReason(d); !ok || got != want {
				t.Errorf("%s, ?%s: %q, want %q (accepted: %t)", name, query, got, want, ok)
			}
		}
	}

	for _, query := range []string{"slots=ca", "Slot=ca", "slot=", "slot", "majority", "majority=no", "slot=ca;majority=true", "slot=%zz"} {
		if d, ok := parseReadinessQuery(query); ok {
			t.Errorf("?%s is read as %+v", query, d)
		}
	}
}

// wantsHealth asks without a session, by GET and HEAD.
func (a *appliance) wantsHealth(t *testing.T, path string, status int, body string) {
	t.Helper()
	b := a.browser(t)
	if r := b.get(path); r.status != status || strings.TrimSpace(r.body) != body || r.header.Get("Cache-Control") != "no-store" ||
		r.header.Get("Set-Cookie") != "" {
		t.Errorf("GET %s: %d %q %v, want %d %q", path, r.status, r.body, r.header, status, body)
	}
	if r := b.do(head, path, nil); r.status != status {
		t.Errorf("HEAD %s: %d, want %d", path, r.status, status)
	}
}

func healthOfAMember(t *testing.T, a *appliance) {
	a.wantsHealth(t, "/health/live", http.StatusOK, "live")
	a.wantsHealth(t, "/health/ready", http.StatusOK, "ready")
	a.wantsHealth(t, "/health/ready?slot=TopSecretSlot&majority=true", http.StatusOK, "ready")
	a.wantsHealth(t, "/health/ready?slot=absent", http.StatusServiceUnavailable, "not ready: slot not open")
	a.wantsHealth(t, "/health/ready?slots=TopSecretSlot", http.StatusBadRequest, "the only parameters are slot=NAME and majority=true")
	a.wantsHealth(t, "/health/other", http.StatusNotFound, "Not Found")
	a.browser(t).post("/health/ready").wants(t, http.StatusMethodNotAllowed)
}
