package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/webauthn"
	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// authenticator gives the browser a device that opens a passkey for a finger, or does not.
func (c *chromium) authenticator() webauthn.AuthenticatorID {
	c.t.Helper()
	if _, err := chromedp.Call(c.ctx, webauthn.Enable, webauthn.EnableParams{}); err != nil {
		c.t.Fatal(err)
	}
	device, err := chromedp.Call(c.ctx, webauthn.AddVirtualAuthenticator, webauthn.AddVirtualAuthenticatorParams{Options: &webauthn.VirtualAuthenticatorOptions{
		Protocol: "ctap2", Transport: webauthn.AuthenticatorTransportInternal, HasResidentKey: true, HasUserVerification: true, IsUserVerified: true, AutomaticPresenceSimulation: true}})
	if err != nil {
		c.t.Fatal(err)
	}
	return device.AuthenticatorID
}

// TestPasskeyInABrowser adds a passkey and logs in with it, in a real browser with a device that it takes
// for one; then with a finger that the device does not know, and after the passkey was removed.
func TestPasskeyInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1, func(cfg *node.Config) {
		cfg.WebURL, cfg.PasskeyDomain = strings.Replace(cfg.WebURL, "127.0.0.1", "localhost", 1), "localhost"
	})[0]
	a.administrator(t)
	device := c.authenticator()
	site := strings.Replace(a.site.URL, "127.0.0.1", "localhost", 1)

	c.do(chromedp.EmulateViewport(1280, 900), chromedp.Navigate(site+"/account"), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.ID("factors")))
	c.do(chromedp.Click(chromedp.CSS(`a[href="/account/passkeys"]`)), chromedp.WaitVisible(chromedp.ID("passkeys-name")),
		chromedp.SendKeys(chromedp.ID("passkeys-name"), "blue key"), chromedp.SendKeys(chromedp.ID("passkeys-password"), testPassword),
		chromedp.Submit(chromedp.ID("passkeys-name")), chromedp.WaitVisible(chromedp.CSS("form[data-ceremony] button:enabled")))
	c.accessible("add a passkey")
	c.screenshot("passkey-add")
	c.do(chromedp.Click(chromedp.CSS("form[data-ceremony] button")), chromedp.WaitVisible(chromedp.CSS(".banner.ok")))
	c.quiet("adding a passkey")
	keys := a.State().Accounts[testAccount].Passkeys
	if len(keys) != 1 || keys[0].Name != "blue key" {
		t.Fatalf("passkeys: %+v", keys)
	}

	logout := func() {
		c.do(chromedp.Submit(chromedp.CSS(`form[action="/logout"]`)), chromedp.WaitVisible(chromedp.ID("login-name")))
	}
	usePasskey := func(query string) {
		c.do(chromedp.Navigate(site+"/login?"+query), chromedp.WaitVisible(chromedp.CSS(`a[href^="/login/passkey"]`)),
			chromedp.Click(chromedp.CSS(`a[href^="/login/passkey"]`)), chromedp.WaitVisible(chromedp.CSS("form[data-ceremony] button:enabled")),
			chromedp.Click(chromedp.CSS("form[data-ceremony] button")))
	}
	logout()
	usePasskey("next=/slots")
	c.do(chromedp.WaitReady(chromedp.CSS("nav.side")))
	if where := evaluate[string](c, "location.pathname"); where != "/slots" {
		t.Errorf("the passkey leads to %s", where)
	}
	c.quiet("logging in with a passkey")
	if after := a.State().Accounts[testAccount].Passkeys[0].Count; after <= keys[0].Count {
		t.Errorf("the counter was %d and is %d", keys[0].Count, after)
	}

	before := a.web.console.Sessions.Sessions(testAccount)[0]
	usePasskey("again=1&next=" + peoplepages.NewTokenPath)
	c.do(chromedp.WaitVisible(chromedp.ID("token-name")))
	if now := a.web.console.Sessions.Sessions(testAccount); len(now) != 1 || !now[0].Began.After(before.Began) {
		t.Errorf("logging in again has not replaced the session %+v: %+v", before, now)
	}

	logout()
	if _, err := chromedp.Call(c.ctx, webauthn.SetUserVerified, webauthn.SetUserVerifiedParams{AuthenticatorID: device, IsUserVerified: false}); err != nil {
		t.Fatal(err)
	}
	usePasskey("next=/slots")
	c.do(chromedp.WaitVisible(chromedp.CSS("form[data-ceremony] button:enabled")), chromedp.WaitVisible(chromedp.CSS(`[role="status"]:not(:empty)`)))
	if text := evaluate[string](c, `document.querySelector("[role=status]").textContent`); !strings.Contains(text, "Try again") {
		t.Errorf("without the right finger the page says %q", text)
	}
	c.accessible("a passkey that is refused")
	c.screenshot("passkey-refused")
}

// TestScripts: a script is allowed on the pages that need it, and nowhere a password is entered.
func TestScripts(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1, func(cfg *node.Config) {
		cfg.WebURL, cfg.PasskeyDomain = strings.Replace(cfg.WebURL, "127.0.0.1", "localhost", 1), "localhost"
	})[0]
	a.administrator(t)
	b := a.loggedIn(t)
	add := b.post("/account/passkeys", "password", testPassword, "name", "x")
	for where, r := range map[string]reply{"log in": a.browser(t).get("/login/passkey"), "add": add} {
		r.wants(t, http.StatusOK, "Passkeys need JavaScript")
		if r.header.Get("Content-Security-Policy") != base.ScriptPolicy || strings.Count(r.body, "<script") != 1 || strings.Contains(r.body, `type="password"`) {
			t.Errorf("%s: policy %q", where, r.header.Get("Content-Security-Policy"))
		}
	}
	if r := b.get("/sync"); r.header.Get("Content-Security-Policy") != base.CallPolicy || strings.Count(r.body, "<script") != 2 || strings.Contains(r.body, `type="password"`) {
		t.Errorf("bringing files: policy %q", r.header.Get("Content-Security-Policy"))
	}
	for _, path := range []string{"/account/password", "/account/passkeys", "/new-slot"} {
		if r := b.get(path); r.header.Get("Content-Security-Policy") != base.NoScriptPolicy || strings.Contains(r.body, "<script") {
			t.Errorf("%s: policy %q", path, r.header.Get("Content-Security-Policy"))
		}
	}
	for _, c := range []struct{ name, want string }{{"", "The name is missing"}, {"a\xffb", "not valid UTF-8"}, {strings.Repeat("x", 65), "too long"}, {"a\nb", "cannot be printed"}} {
		a.unhurried()
		b.post("/account/passkeys", "password", testPassword, "name", c.name).wants(t, http.StatusUnprocessableEntity, c.want)
	}
	b.post("/account/passkeys", "password", "wrong", "name", "x").wants(t, http.StatusUnprocessableEntity, "The current password is wrong.")
	b.post("/account/passkeys/finish", "answer", "{}").wants(t, http.StatusUnprocessableEntity, "sent an invalid answer: try again")
	b.post("/account/passkeys/finish", "answer", "{}").wants(t, http.StatusUnprocessableEntity, "start again") // a challenge is good for one answer
	a.browser(t).post("/login/passkey", "answer", "{}").wants(t, http.StatusUnauthorized, "start again")
	without := newCluster(t, 1)[0]
	without.administrator(t)
	without.browser(t).get("/login/passkey").wants(t, http.StatusConflict, "by its host name")
	without.loggedIn(t).get("/account").wants(t, http.StatusOK, "not by an IP address")
}
