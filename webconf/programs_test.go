package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
)

// connectPrograms connects an application and a client to the slot "code", and finds both on the pages of the slot and its key.
func connectPrograms(t *testing.T, a *appliance, b *browser, key string) {
	b.get("/new-program?slot=code").has(t, `href="/new-application?slot=code"`, `href="/new-signing-client?kind=https&amp;slot=code"`)
	b.get("/new-application?slot=code").has(t, `name="slots" value="code" checked`)
	b.get("/new-signing-client?kind=https&slot=code").has(t, `name="kind" value="https"`, `value="code" required checked`, `value="keys" required checked`)
	b.post("/new-application", "name", "local", "kind", "none", "slots", "code").wants(t, http.StatusSeeOther)

	form := func(more ...string) []string {
		return append([]string{"name", "remote", "kind", clientpages.ByModule, "slot", "code", "rights", "sign", "rights", "delete", "per_minute", "9"}, more...)
	}

	saved := func(what, purpose string, keys ...string) {
		t.Helper()
		if c := a.State().Clients["remote"]; !slices.Equal(c.Keys, keys) || !slices.Equal(c.Uses, []string{purpose}) {
			t.Errorf("%s: keys %q for %q", what, c.Keys, c.Uses)
		}
	}

	const edit = "/signing-clients/remote/edit"
	b.post(clientpages.SigningPath, form("which", clientpages.TheseKeys, "uses", "other")...).wants(t, http.StatusUnprocessableEntity, "Select at least one key")
	b.post(clientpages.SigningPath, form("which", clientpages.AllKeys, "keys-code", key)...).
		wants(t, http.StatusUnprocessableEntity, "Select at least one purpose")
	b.post(clientpages.SigningPath, form("which", clientpages.TheseKeys, "keys-code", key, "uses", "ca")...).wants(t, http.StatusOK, "Enrollment code of remote")
	saved("these keys, with a hidden purpose", model.UseOther, key)
	for _, path := range []string{base.ProgramsPath, clientpages.SigningPath, base.ProgramsPath + "?slot=code", paths.Slot("code"), paths.Key("code", key)} {
		b.get(path).wants(t, http.StatusOK, "local Application on all nodes", "remote PKCS#11 client", "Sign and destroy keys Only release 2026")
	}
	b.get(paths.Key("code", key)+"/rename").wants(t, http.StatusOK, "The other nodes follow")
	b.get(base.ProgramsPath+"?slot=tls").wants(t, http.StatusOK, "No programs yet")

	b.post(edit, form("which", clientpages.AllKeys, "keys-code", key, "uses", "ca")...).wants(t, http.StatusSeeOther)
	saved("all keys, with a hidden key", model.UseCA)
	if strings.Contains(b.get(paths.Key("code", key)).text(), "remote PKCS#11 client") {
		t.Error("the key lists a client for another purpose")
	}
	b.post(edit, form("keys-code", key, "uses", "ca")...).wants(t, http.StatusSeeOther) // as the command line can
	b.get(edit).wants(t, http.StatusOK, "Keep it limited to keys for")
	b.post(edit, form("which", clientpages.TheseKeys, "keys-code", key, "keep_uses", "yes")...).wants(t, http.StatusSeeOther)
	saved("saved as it was shown", model.UseCA, key)

	b.post("/signing-clients/revoke", "name", "remote").wants(t, http.StatusSeeOther)
	b.post("/applications/local/remove", "name", "local").wants(t, http.StatusSeeOther)
}

// An application that loses its code has an alert, and "Programs" agrees.
func TestApplicationLacksCode(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.colleague(t, "otto", model.RoleGrant{Role: model.Auditor})
	a.slot(t, "tls", model.Generated)

	put := func(d model.Delivery) {
		if err := a.Apps.Put(t.Context(), root, model.App{
			Name:     "web",
			Slots:    []string{"tls"},
			Restart:  model.Restart{Kind: model.RestartNone},
			Delivery: d,
		}, nil); err != nil {
			t.Fatal(err)
		}
	}

	put(model.Delivery{Kind: model.DeliverFile, Owner: "nobody-at-all"})
	eventually(t, "the failed delivery", func() bool { return strings.Contains(b.get("/alerts").text(), "web cannot log in on node1") })
	if err := a.Slots.SetMode(t.Context(), root, "tls", model.Manual, nil, []byte(testPassword)); err != nil {
		t.Fatal(err)
	}

	b.get("/alerts").wants(t, http.StatusOK, "web gets no authentication code for slot tls on node1", "Before it restarts")
	b.get(base.ProgramsPath).wants(t, http.StatusOK, "Lacks a code", "but it lacks an authentication code")
	put(model.Delivery{Kind: model.DeliverFile, Manual: true})
	eventually(t, "the end of the alert", func() bool { return !strings.Contains(b.get("/alerts").text(), "Application web") })
}
