package webconf

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/tools/glewlwyd"
)

const keyManagers = "/pki/key managers"

// A firm has three nodes, a real identity provider, and one browser that its people use in turn.
type firm struct {
	*chromium
	nodes    []*appliance
	provider *glewlwyd.Provider
	otto     glewlwyd.Person
}

// TestCompanyLoginWithGlewlwyd follows one person from the first login to the day of leaving. The provider is another site than the nodes,
// so the browser applies the content security policy and the rules for cookies to each way between them.
func TestCompanyLoginWithGlewlwyd(t *testing.T) {
	t.Parallel()
	f := newFirm(t)
	first := f.nodes[0]

	f.do(chromedp.Navigate(siteOf(first)+"/provider"), chromedp.SendKeys(chromedp.ID("login-name"), testAccount),
		chromedp.SendKeys(chromedp.ID("login-password"), testPassword), chromedp.Submit(chromedp.ID("login-name")))
	f.connectProvider()
	link := f.addOtto()
	f.logOut()

	f.bind(link)
	f.logOut()
	for _, a := range f.nodes {
		f.logIn(a)
		f.wantsPage(a, "/new-slot", "Create slot")
	}

	f.loseGroup()
	f.leave()
}

func newFirm(t *testing.T) *firm {
	t.Helper()
	f := &firm{chromium: newChromium(t), provider: glewlwyd.Start(t)}
	f.authenticator()
	f.otto = glewlwyd.Person{Name: "o.normal", Password: "only for the provider", Groups: []string{"staff", keyManagers}}
	f.provider.AddPerson(f.otto)

	f.nodes = newCluster(t, 3, func(cfg *node.Config) {
		cfg.WebURL = strings.Replace(cfg.WebURL, "127.0.0.1", "localhost", 1)
		cfg.PasskeyDomain = "localhost"
		cfg.Allowed = []string{glewlwyd.Host}
	})
	f.nodes[0].administrator(t)
	return f
}

// siteOf returns the address of a node by its host name, which passkeys need.
func siteOf(a *appliance) string { return strings.Replace(a.site.URL, "127.0.0.1", "localhost", 1) }

// connectProvider registers the redirect addresses that the form shows, and sends it with a wrong secret and with the right one.
func (f *firm) connectProvider() {
	f.t.Helper()
	f.do(chromedp.WaitVisible(chromedp.ID("provider-issuer")))
	redirects := evaluate[[]string](f.chromium, `[...document.querySelectorAll("main pre code")].map(e => e.innerText)`)
	client := glewlwyd.Client{ID: "keyferry", Secret: "kq7~Vx.93_orchard-Lm2", Redirects: redirects}
	f.provider.AddClient(client)

	f.do(chromedp.SetValue(chromedp.ID("provider-issuer"), f.provider.Issuer), chromedp.SetValue(chromedp.ID("provider-client_id"), client.ID),
		chromedp.SetValue(chromedp.ID("provider-ca_certificates"), f.provider.Certificate),
		chromedp.SetValue(chromedp.ID("provider-client_secret"), "not the secret"), chromedp.Submit(chromedp.ID("provider-issuer")),
		chromedp.WaitVisible(chromedp.CSS(".errors")))
	f.wantsText(".errors", "does not accept the client ID or the client secret")

	f.do(chromedp.SetValue(chromedp.ID("provider-client_secret"), client.Secret), chromedp.Submit(chromedp.ID("provider-issuer")),
		chromedp.WaitVisible(chromedp.CSS(".banner.ok")))
	f.quiet("setting the provider")
}

// addOtto creates an auditor who is also a crypto officer while in a group, and returns the one-time link.
func (f *firm) addOtto() string {
	f.t.Helper()
	f.do(chromedp.Navigate(siteOf(f.nodes[0])+"/new-person"), chromedp.SendKeys(chromedp.ID("person-name"), "otto"),
		chromedp.Click(chromedp.ID("person-company_login")), chromedp.Click(chromedp.CSS(`input[value="auditor"]`)),
		chromedp.Click(chromedp.CSS(`input[value="crypto-officer"]`)),
		chromedp.Click(chromedp.CSS("details:has(#person-group-crypto-officer) summary")),
		chromedp.SendKeys(chromedp.ID("person-group-crypto-officer"), keyManagers), chromedp.Submit(chromedp.ID("person-name")),
		chromedp.WaitVisible(chromedp.CSS("code.block")))
	f.quiet("adding a person")
	return f.textOf("code.block")
}

// bind uses the link, adds a passkey, and then finds the link used up.
func (f *firm) bind(link string) {
	f.t.Helper()
	f.do(chromedp.Navigate(link), chromedp.Click(companyButton))
	f.do(glewlwyd.EnterPassword(f.otto)...)
	f.do(glewlwyd.Continue(), chromedp.SendKeys(chromedp.ID("passkeys-name"), "blue key"), chromedp.Submit(chromedp.ID("passkeys-name")),
		chromedp.Click(passkeyButton), chromedp.WaitVisible(chromedp.CSS(".banner.ok")))
	f.quiet("binding the account")

	f.do(chromedp.Navigate(link))
	f.wantsText("main", "link does not work")
	f.do(chromedp.Navigate(siteOf(f.nodes[0]) + "/account"))
}

const (
	companyButton = chromedp.CSS(`form[action="/login/company"] button`)
	passkeyButton = chromedp.CSS("form[data-ceremony] button:enabled")
)

// logIn goes through the provider, where the browser has a session, and confirms with the passkey. It returns the warning that it has seen.
func (f *firm) logIn(a *appliance) (warning string) {
	f.t.Helper()
	f.catchUp()
	f.do(chromedp.Navigate(siteOf(a)+"/account"), chromedp.Click(companyButton), glewlwyd.Continue(), chromedp.WaitVisible(passkeyButton))
	warning = f.textOf(`.banner.warn[role="alert"]`)

	f.do(chromedp.Click(passkeyButton), chromedp.WaitVisible(chromedp.ID("factors")))
	f.wantsText(".personal", "otto")
	f.quiet("logging in on " + a.Name())
	return warning
}

func (f *firm) logOut() {
	f.t.Helper()
	f.do(chromedp.Submit(chromedp.CSS(`form[action="/logout"]`)), chromedp.WaitVisible(chromedp.ID("login-name")))
}

// loseGroup: the next login lacks one role and keeps the other. The sessions on other nodes, which had that role, end.
func (f *firm) loseGroup() {
	f.t.Helper()
	f.otto.Groups = []string{"staff"}
	f.provider.ChangePerson(f.otto)

	last := f.nodes[2]
	f.logOut()
	if warning := f.logIn(last); !strings.Contains(warning, keyManagers) {
		f.t.Errorf("the login does not name the missing group: %q", warning)
	}
	f.wantsPage(last, "/new-slot", "Not allowed")
	f.wantsPage(last, "/audit/export", "From (UTC)")

	f.catchUp()
	f.wantsPage(f.nodes[0], "/new-slot", "Log in with your company account")
}

// leave: neither the provider's session, its password nor the passkey lets a person in whom the provider has disabled.
func (f *firm) leave() {
	f.t.Helper()
	f.otto.Disabled = true
	f.provider.ChangePerson(f.otto)

	a := f.nodes[1]
	f.do(chromedp.Navigate(siteOf(a)+"/account"), chromedp.Click(companyButton))
	f.do(glewlwyd.EnterPassword(f.otto)...)
	f.do(glewlwyd.AwaitRefusal())

	f.do(chromedp.Navigate(siteOf(a)+"/login/passkey"), chromedp.Click(passkeyButton), chromedp.WaitVisible(chromedp.CSS(".errors")))
	f.wantsText(".errors", "company login")
	f.wantsPage(a, "/account", "Log in with your company account")
	f.quiet("being locked out")
}

func (f *firm) catchUp() {
	f.t.Helper()
	for _, a := range f.nodes {
		nodetest.CatchUp(f.t, a.Member, f.nodes[0].Member, f.nodes[1].Member, f.nodes[2].Member)
	}
}

// textOf returns the text of an element, or "" if the page has none.
func (f *firm) textOf(selector string) string {
	f.t.Helper()
	return evaluate[string](f.chromium, "document.querySelector(`"+selector+"`)?.innerText ?? ''")
}

func (f *firm) wantsText(selector, want string) {
	f.t.Helper()
	if text := f.textOf(selector); !strings.Contains(text, want) {
		f.t.Errorf("%s lacks %q: %s", evaluate[string](f.chromium, "location.href"), want, text)
	}
}

func (f *firm) wantsPage(a *appliance, path, want string) {
	f.t.Helper()
	f.do(chromedp.Navigate(siteOf(a) + path))
	f.wantsText("main", want)
}
