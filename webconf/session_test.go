package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestLogin: right and wrong passwords, a new token at each login, logout, and what ends sessions from
// outside.
func TestLogin(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.browser(t)
	b.get("/login").wants(t, http.StatusOK, "Log in", "Account name")
	b.post("/login", "name", testAccount, "password", "wrong password").wants(t, http.StatusUnauthorized, "There is a problem",
		"The account name or the password is wrong.")
	b.post("/login", "name", "nobody", "password", "wrong password").wants(t, http.StatusUnauthorized, "The account name or the password is wrong.")
	b.get("/slots").wants(t, http.StatusSeeOther)
	r := b.post("/login", "name", testAccount, "password", testPassword, "next", "/slots?x=1")
	if r.status != http.StatusSeeOther || r.location() != "/slots?x=1" {
		t.Fatalf("login: %d to %q", r.status, r.location())
	}
	token := r.header.Get("Set-Cookie")
	b.follow(r).wants(t, http.StatusOK, "No slots yet", testAccount)
	if again := b.post("/login", "name", testAccount, "password", testPassword); again.header.Get("Set-Cookie") == token || again.header.Get("Set-Cookie") == "" {
		t.Error("a second login has no new token")
	}
	if len(a.web.console.Sessions.Sessions(testAccount)) != 1 {
		t.Errorf("%d sessions after a second login in the same browser", len(a.web.console.Sessions.Sessions(testAccount)))
	}
	b.post("/logout").wants(t, http.StatusSeeOther)
	b.get("/").wants(t, http.StatusSeeOther)
	if len(a.web.console.Sessions.Sessions(testAccount)) != 0 {
		t.Error("the session outlives the logout")
	}
	for _, next := range []string{"https://evil.example/", "//evil.example", `/\evil.example`, "javascript:alert(1)", "x"} {
		if r := b.post("/login", "name", testAccount, "password", testPassword, "next", next); r.location() != "/" {
			t.Errorf("next=%s leads to %s", next, r.location())
		}
	}
}

// TestSessionsEndWithTheAccount: with a new password, and when it is removed.
func TestSessionsEndWithTheAccount(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	mine, other := a.loggedIn(t), a.loggedIn(t)
	const better = "a long way to Tipperary, again"
	mine.post("/account/password", "old", "wrong", "new", better, "again", better).wants(t, http.StatusUnprocessableEntity, "The current password is wrong.")
	mine.post("/account/password", "old", testPassword, "new", "short", "again", "short").wants(t, http.StatusUnprocessableEntity, "needs at least 12")
	mine.post("/account/password", "old", testPassword, "new", better, "again", "another").wants(t, http.StatusUnprocessableEntity,
		"The two entries of the new password differ.")
	mine.follow(mine.post("/account/password", "old", testPassword, "new", better, "again", better)).wants(t, http.StatusOK, "Your password has been changed.")
	other.get("/").wants(t, http.StatusSeeOther)
	other.get("/login").wants(t, http.StatusOK)
	other.post("/login", "name", testAccount, "password", testPassword).wants(t, http.StatusUnauthorized)

	bob := commands.PutAccount{Name: "bob", Hash: a.State().Accounts[testAccount].Hash, Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}, New: true}
	if _, err := a.Cluster.Apply(t.Context(), &bob, root); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Cluster.Apply(t.Context(), &commands.RemoveAccount{Name: testAccount}, root); err != nil {
		t.Fatal(err)
	}
	mine.get("/").wants(t, http.StatusSeeOther)
	mine.post("/new-slot", "label", "x", "mode", "generated").wants(t, http.StatusSeeOther)
	if len(a.Slots.Here()) != 0 {
		t.Error("a session without an account made a slot")
	}
}

// endedSession: the login page says once that a session has ended.
func endedSession(t *testing.T, a *appliance) {
	b := a.loggedIn(t)
	for _, s := range a.web.console.Sessions.Sessions(testAccount) {
		a.web.console.Sessions.EndSession(testAccount, s.ID)
	}
	b.follow(b.get("/slots")).wants(t, http.StatusOK, "Your session has ended.")
	if text := b.get("/login").text(); strings.Contains(text, "Your session has ended.") {
		t.Error("it is said twice")
	}
}

// fromAnotherNode: after a link from a page of another site, the browser keeps the cookie back once.
func fromAnotherNode(t *testing.T, a *appliance) {
	stranger := a.browser(t)
	r := stranger.get("/slots", "Sec-Fetch-Site", "cross-site")
	r.wants(t, http.StatusOK, "One moment")
	if !strings.Contains(r.body, `content="0; url=/login?next=%2Fslots"`) {
		t.Errorf("it does not go on by itself: %s", r.body)
	}
	b := a.loggedIn(t)
	if r := b.get("/login?next=%2Fslots"); r.status != http.StatusSeeOther || r.location() != "/slots" {
		t.Errorf("whoever is logged in gets %d to %s", r.status, r.location())
	}
}

// TestManyTries are refused with a time to wait.
func TestManyTries(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.browser(t)
	b.post("/login", "name", "nobody", "password", "x").wants(t, http.StatusUnauthorized, "Error: Log in", "is wrong")
	for a.web.console.Tries.Allow("127.0.0.1") { // as many more tries, without the time that their hashes take
	}
	last := b.post("/login", "name", "nobody", "password", "x")
	last.wants(t, http.StatusTooManyRequests, "Too many attempts", "Too many attempts from your address: wait a moment and try again.")
	if last.header.Get("Retry-After") == "" {
		t.Error("nothing says when to try again")
	}
}
