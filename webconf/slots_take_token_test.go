package webconf

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/slots"
)

// legacy is a token with a key, which another program has made and uses with testCode.
func (a *appliance) legacy(t testing.TB, label string) *hsm.Token {
	t.Helper()
	cfg := a.soft
	cfg.Name = "application"
	cfg.Lock = filepath.Join(t.TempDir(), "lock")
	other := hsmtest.Start(t, cfg)
	made, err := other.InitToken(t.Context(), label, []byte("officer-0123"), []byte(testCode))
	if err != nil {
		t.Fatal(err)
	}

	token := other.Token(made.Serial)
	if err := token.Login(t.Context(), []byte(testCode), false); err != nil {
		t.Fatal(err)
	}
	generate(t, token, ecKey("root-of-"+label))
	return token
}

// takeLink is where the HSMs leads for a token that is in no slot.
func takeLink(t testing.TB, b *browser, serial string) string {
	t.Helper()
	page := b.follow(b.post("/hsm/reload", "module", "softhsm"))
	page.wants(t, http.StatusOK, "Module softhsm has been restarted.", "Can be taken over into a slot")
	return unescape(regexp.MustCompile(`/new-slot\?[^"]*serial=` + serial + `[^"]*`).FindString(page.body))
}

// checked reports whether a radio button or box is chosen in a page.
func checked(r reply, name, value string) bool {
	return strings.Contains(r.body, `name="`+name+`" value="`+value+`" checked`)
}

// TestTakeToken: a token that another program uses becomes a slot. Unless somebody says otherwise who has been told what that
// does, the program can still use it, and its keys stay on this node.
func TestTakeToken(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	token := a.legacy(t, "legacy")
	b := a.loggedIn(t)
	b.post("/hsm/reload", "module", "luna").wants(t, http.StatusNotFound)
	form := b.get(takeLink(t, b, token.Serial))
	form.wants(t, http.StatusOK, "Take over token", "Current authentication code of the token", "how many of the token’s keys can be copied")
	if !checked(form, "mode", model.Manual) || !checked(form, "sync", model.ByHand) {
		t.Errorf("the form does not propose to leave things as they are: %s", form.body)
	}

	fields := func(mode, code string) []string {
		return []string{"label", "legacy", "serial", token.Serial, "module", "softhsm", "sync", "manual", "mode", mode, "present", code}
	}

	b.post("/new-slot", fields("manual", "wrong code")...).wants(t, http.StatusUnprocessableEntity, "is wrong; it was tried once")
	b.send("/new-slot", fields("generated", testCode)...).wants(t, http.StatusConflict, "get CKR_PIN_INCORRECT", "Root on node1")

	b.follow(b.post("/new-slot", fields("manual", testCode)...)).wants(t, http.StatusOK,
		"Slot legacy is ready on node1.", "It holds 1 key. Other nodes get these keys only if somebody releases or copies them", token.Serial)
	if err := token.TryCode(t.Context(), []byte(testCode)); err != nil {
		t.Errorf("the program that uses the token is locked out: %v", err)
	}

	b.post("/slots/legacy/remove").wants(t, http.StatusConflict, "legacy/root-of-legacy")
	b.follow(b.postLosing("/slots/legacy/remove", "confirm", "yes")).wants(t, http.StatusOK, "Slot legacy was removed from node1.", token.Serial,
		"Anyone who knows its authentication code can use it in a slot again.", "No slots yet")
	b.get("/slots/legacy").wants(t, http.StatusNotFound)
	b.get("/audit?text=legacy").wants(t, http.StatusOK, "Slot removed from a node", "alice")
	b.follow(b.post("/new-slot", fields("generated", testCode)...)).wants(t, http.StatusOK, "Slot legacy is ready on node1.")
	if err := token.TryCode(t.Context(), []byte(testCode)); err == nil {
		t.Error("the code was to be replaced")
	}
	b.follow(b.postLosing("/slots/legacy/remove", "confirm", "yes")).wants(t, http.StatusOK, "node1 still stores its authentication code")
	again := b.get(takeLink(t, b, token.Serial))
	again.wants(t, http.StatusOK, "Create slot", "node1 still stores its authentication code")
	b.follow(b.post("/new-slot", "label", "legacy", "mode", "generated", "sync", "manual")).wants(t, http.StatusOK, token.Serial)
}

// TestRemovedSlotPages follows a removed slot: what is remembered, how its token comes back, and who can have that forgotten.
func TestRemovedSlotPages(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	alice := a.loggedIn(t)
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	a.slot(t, "ca", model.Generated)
	if _, err := a.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: "root"}); err != nil {
		t.Fatal(err)
	}

	a.sees(t, 1)
	if err := a.Sync.SetPolicy(t.Context(), root, "ca", model.SyncPolicy{Mode: model.OnApproval}, nil); err != nil {
		t.Fatal(err)
	}

	alice.follow(alice.post("/slots/ca/uses", "version", "0", "use", "new-ca", "accounts", "selected", "account", "carl")).
		wants(t, http.StatusOK, "has been saved")
	const guards = "generated mode, purposes (new-ca), accounts (carl) and synchronization (approval)"
	remove := func() {
		t.Helper()
		carl.follow(carl.postLosing("/slots/ca/remove", "confirm", "yes")).wants(t, http.StatusOK, "Removed slots and tokens", "Purposes: new CA keys",
			"Accounts: carl", "1 key", "Take back")
	}

	carl.get("/slots/ca/remove").wants(t, http.StatusOK, "The cluster remembers these protections", guards)
	remove()
	form := carl.get("/new-slot?label=ca")
	form.wants(t, http.StatusOK, "gets its earlier token", guards, "is as it was before the slot was removed")
	if !checked(form, "mode", model.Generated) {
		t.Error("the form proposes another mode than the token had")
	}

	// A form that was opened without a label proposes automatic synchronization.
	carl.follow(carl.post("/new-slot", "label", "ca", "mode", "generated", "sync", "automatic")).wants(t, http.StatusOK, "Its protections are now "+guards)

	remove()
	own := []string{"label", "ca", "mode", "manual", "code", testCode, "again", testCode}
	carl.follow(carl.post("/new-slot", own...)).wants(t, http.StatusOK, "needs the approval of 1 person with the role security-officer",
		"whose authentication code only the node has stored")
	carl.post("/slots/ca/forget", "name", "ca").wants(t, http.StatusForbidden)
	alice.get("/slots/ca/forget").wants(t, http.StatusOK, "Accounts: carl")
	alice.post("/slots/ca/forget", "name", "other").wants(t, http.StatusUnprocessableEntity, "the label of the slot: ca")
	if page := alice.follow(alice.post("/slots/ca/forget", "name", "ca")); !strings.Contains(page.body, "are forgotten") ||
		strings.Contains(page.body, "Removed slots and tokens") {
		t.Errorf("after it was forgotten: %s", page.body)
	}
	alice.get("/slots/ca/forget").wants(t, http.StatusNotFound)
}

// TestSlotsOfPeopleInABrowser looks at the forms that create and remove slots, where nodes differ in who guards a slot.
func TestSlotsOfPeopleInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.administrator(t)
	token := one.legacy(t, "LegacyCA")
	two.slot(t, "LegacyCA", model.Manual)
	if err := two.Sync.SetPolicy(t.Context(), root, "LegacyCA", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}

	one.slot(t, "Signing", model.Manual)
	eventually(t, "both nodes know the slots", func() bool {
		return len(two.State().Slots) == 2 && len(one.State().Slots) == 2 && one.State().Slots["LegacyCA"].Sync.ByItself()
	})

	if err := two.Slots.Create(t.Context(), root, slots.NewSlot{Label: "Signing", Mode: model.Generated, OpenAlone: true}); err != nil {
		t.Fatal(err)
	}

	generate(t, one.application(t, "Signing"), ecKey("signer"))
	one.sees(t, 1)
	archive := one.legacy(t, "Archive") // in no slot of any node
	b := one.loggedIn(t)
	link := takeLink(t, b, token.Serial)
	alone := takeLink(t, b, archive.Serial)

	c.do(chromedp.EmulateViewport(1440, 900), chromedp.Navigate(one.site.URL+link), chromedp.WaitVisible(chromedp.ID("login-name")),
		chromedp.SendKeys(chromedp.ID("login-name"), testAccount), chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitVisible(chromedp.ID("slot-present")))

	c.tour([]seen{
		at(one, "take", link),
		at(one, "take-new", alone), at(one, "slots-differ", "/slots"),
		at(one, "slot-differs", "/slots/Signing"), at(one, "slot-mode", "/slots/Signing/mode"), at(one, "slot-remove", "/slots/Signing/remove?on=node1&on=node2"),
	}, []look{{"light", 1440, allRules}, {"dark", 1440, colorRules}, {"light", 390, allRules}})

	c.do(chromedp.Navigate(one.site.URL+"/slots/Signing"), chromedp.Click(chromedp.ID("remove")),
		chromedp.Click(chromedp.CSS("main .form .btn.primary")), chromedp.WaitVisible(chromedp.ID("remove-on-error"))) // no node is selected
	c.do(chromedp.Click(chromedp.CSS(`[name="on"][value="node1"]`)),
		chromedp.Click(chromedp.CSS("main .form .btn.primary")), chromedp.Click(chromedp.CSS(`main button[name="confirm"]`)),
		chromedp.Click(chromedp.CSS(`#review [name="accept_loss"]`)), chromedp.Click(chromedp.CSS("#review .btn.danger")),
		chromedp.WaitVisible(chromedp.CSS(".banner.ok")))
	if text := evaluate[string](c, `document.querySelector("main").innerText`); !strings.Contains(text, "Signing was removed from node1") {
		t.Errorf("after the removal: %s", text)
	}
}
