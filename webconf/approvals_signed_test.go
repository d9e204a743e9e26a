package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
)

// TestSignedApprovalInABrowser: under a policy that asks for it, a person approves with a passkey, and not without.
func TestSignedApprovalInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 1, func(cfg *node.Config) {
		cfg.WebURL = strings.Replace(cfg.WebURL, "127.0.0.1", "localhost", 1)
		cfg.PasskeyDomain = "localhost"
	})[0]

	a.administrator(t)
	officer := model.RoleGrant{Role: model.SecurityOfficer}
	bob := a.colleague(t, "bob", officer, model.RoleGrant{Role: model.CryptoOfficer})
	emil := a.colleague(t, "emil", officer)
	if err := a.Apps.Put(t.Context(), root, model.App{
		Name:    "ejbca",
		Slots:   []string{},
		Nodes:   []string{},
		Restart: model.Restart{Kind: model.RestartNone},
	}, nil); err != nil {
		t.Fatal(err)
	}
	bob.post("/policies", "act", "app.remove", "needs", "1", "role", model.SecurityOfficer, "signed", "yes").
		wants(t, http.StatusUnprocessableEntity, "0 other accounts with the role security-officer and a passkey could approve")

	c.authenticator()
	site := strings.Replace(a.site.URL, "127.0.0.1", "localhost", 1)
	c.do(chromedp.EmulateViewport(1280, 1000), chromedp.Navigate(site+"/account"), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.ID("factors")))
	c.do(chromedp.Click(chromedp.CSS(`a[href="/account/passkeys"]`)), chromedp.WaitVisible(chromedp.ID("passkeys-name")),
		chromedp.SendKeys(chromedp.ID("passkeys-name"), "blue key"), chromedp.SendKeys(chromedp.ID("passkeys-password"), testPassword),
		chromedp.Submit(chromedp.ID("passkeys-name")), chromedp.WaitVisible(chromedp.CSS("form[data-ceremony] button:enabled")),
		chromedp.Click(chromedp.CSS("form[data-ceremony] button")), chromedp.WaitVisible(chromedp.CSS(".banner.ok")))

	// A policy needs somebody to spare, so another officer has a passkey, too.
	dora := a.colleague(t, "dora", officer)
	device := model.Passkey{ID: []byte("dora's"), Key: a.State().Accounts[testAccount].Passkeys[0].Key, Name: "red key"}
	if err := a.addPasskey(t, "dora", device); err != nil {
		t.Fatal(err)
	}
	bob.follow(bob.post("/policies", "act", "app.remove", "needs", "1", "role", model.SecurityOfficer, "signed", "yes")).
		wants(t, http.StatusOK, "signed with passkeys")

	request := bob.post("/applications/ejbca/remove", "name", "ejbca").location()
	hash := a.State().Approvals[strings.TrimPrefix(request, "/approvals/")].Hash
	dora.post(request+"/approve", "hash", hash).wants(t, http.StatusForbidden, "signed with a passkey")
	dora.post(request+"/approve", "hash", hash, "answer", "{}").wants(t, http.StatusUnprocessableEntity, "sent an invalid answer")
	emil.get(request).wants(t, http.StatusOK, "You cannot approve this request here.", "add one under")

	c.do(chromedp.Navigate(site+request), chromedp.WaitVisible(chromedp.CSS("form[data-ceremony] button:enabled")))
	c.accessible("a request that has to be signed")
	c.screenshot("approval-sign")
	c.do(chromedp.Click(chromedp.CSS("form[data-ceremony] button")), chromedp.WaitVisible(chromedp.CSS(".banner.ok")))
	c.quiet("signing an approval")
	c.screenshot("approval-signed")
	if _, ok := a.State().Apps["ejbca"]; ok {
		t.Errorf("the application is there after the approval: %+v", a.State().Approvals)
	}
	bob.get(request).wants(t, http.StatusOK, "signed with a passkey at https://localhost")

	// A passkey for somebody who approves takes approvals as well.
	bob.get("/policies").wants(t, http.StatusOK, "signed with passkeys")
	err := a.addPasskey(t, "emil", model.Passkey{ID: []byte("emil's"), Key: device.Key, Name: "x"})
	if err == nil || !strings.Contains(err.Error(), "needs the approval") {
		t.Errorf("a passkey for an approver: %v", err)
	}
}
