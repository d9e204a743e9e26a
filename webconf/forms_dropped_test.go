package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

const notCarriedOut = "was not carried out"

// dropsForm sends a form without a session. The login page must say so, and lead to a page.
func (a *appliance) dropsForm(t *testing.T, o offer) {
	t.Helper()
	if o.to.Path == "/theme" || o.to.Path == "/logout" { // they need no login to succeed
		return
	}

	b := a.browser(t)
	defer b.client.CloseIdleConnections()

	login := b.follow(b.post(o.to.RequestURI()))
	next := formTo(t, login.body, "/login").values.Get("next")
	if !strings.Contains(login.text(), notCarriedOut) || a.web.console.RouteOf(get, throughNode.ReplaceAllString(next, "")).Path == "" {
		t.Errorf("%s of %s is dropped without a word, or the login leads to %q", o.to, o.from, next)
	}
}

// TestDroppedForm ends a session in each way, and sends a form in it. The next login says once that it was not carried out.
func TestDroppedForm(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	const better = "a long way to Tipperary, again"

	for name, end := range map[string]func(name string){
		"idle": func(name string) {
			a.web.console.Sessions.EndSession(name, a.web.console.Sessions.Sessions(name)[0].ID)
		},
		"by-officer": func(name string) {
			if err := a.Accounts.EndAllSessions(t.Context(), root, name); err != nil {
				t.Fatal(err)
			}
		},
		"new-password": func(name string) {
			other := a.browser(t)
			other.post("/login", "name", name, "password", testPassword).wants(t, http.StatusSeeOther)
			other.post("/account/password", "old", testPassword, "new", better, "again", better).wants(t, http.StatusSeeOther)
		},
		"removed": func(name string) {
			if _, err := a.Cluster.Apply(t.Context(), &commands.RemoveAccount{Name: name}, root); err != nil {
				t.Fatal(err)
			}
		},
	} {
		a.unhurried()
		b := a.colleague(t, name, model.RoleGrant{Role: model.CryptoOfficer})
		end(name)

		page := b.follow(b.post("/new-slot", "label", "late", "mode", model.Generated))
		page.wants(t, http.StatusOK, notCarriedOut)

		login := formTo(t, page.body, "/login")
		login.values.Set("name", testAccount)
		login.values.Set("password", testPassword)
		r := b.submit(login)
		if r.location() != "/new-slot" {
			t.Errorf("%s: the login leads to %q", name, r.location())
		}
		b.follow(r).wants(t, http.StatusOK, "The last form that you sent "+notCarriedOut)

		b.post("/logout")
		if strings.Contains(b.follow(b.post("/logout")).text(), notCarriedOut) {
			t.Errorf("%s: it is said again", name)
		}
	}

	if len(a.Slots.Here()) != 0 {
		t.Error("a dropped form has created a slot")
	}
}
