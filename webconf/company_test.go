package webconf

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/oidctest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// attribute returns the first group of a pattern in a page.
func attribute(t *testing.T, r reply, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(r.body)
	if found == nil {
		t.Fatalf("no %s in: %d %s", pattern, r.status, r.text())
	}
	return html.UnescapeString(found[1])
}

const onwardAddress = `http-equiv="refresh" content="0; url=([^"]+)"`

// A softPasskey answers the passkey pages as a browser with an authenticator does.
type softPasskey struct {
	name, origin string
	handle       string // of the person, from its creation
}

func (k *softPasskey) answer(t *testing.T, page reply) string {
	t.Helper()
	var options struct {
		Challenge string
		User      struct{ ID string }
	}
	if err := json.Unmarshal([]byte(attribute(t, page, `data-options="([^"]+)"`)), &options); err != nil {
		t.Fatal(err)
	}

	ceremony := attribute(t, page, `data-ceremony="(\w+)"`)
	client := fmt.Appendf(nil, `{"type":"webauthn.%s","challenge":%q,"origin":%q}`, ceremony, options.Challenge, k.origin)
	seed := sha256.Sum256([]byte(k.name))
	key := ed25519.NewKeyFromSeed(seed[:])
	domain := sha256.Sum256([]byte("localhost"))
	b64 := base64.RawURLEncoding.EncodeToString

	var response string
	if ceremony == "create" {
		k.handle = options.User.ID
		data := slices.Concat(domain[:], []byte{0x45, 0, 0, 0, 0}, make([]byte, 16), []byte{0, byte(len(k.name))}, []byte(k.name),
			model.CoseEd, []byte(key.Public().(ed25519.PublicKey)))
		// The keys are not in the canonical order, as with some real authenticators.
		object := slices.Concat([]byte("\xa3\x67attStmt\xa0\x63fmt\x64none\x68authData\x58"), []byte{byte(len(data))}, data)
		response = fmt.Sprintf(`"attestationObject":%q`, b64(object))
	} else {
		data := slices.Concat(domain[:], []byte{0x05, 0, 0, 0, 0})
		hash := sha256.Sum256(client)
		response = fmt.Sprintf(`"authenticatorData":%q,"signature":%q,"userHandle":%q`, b64(data), b64(ed25519.Sign(key, slices.Concat(data, hash[:]))), k.handle)
	}
	return fmt.Sprintf(`{"id":%[1]q,"rawId":%[1]q,"type":"public-key","response":{"clientDataJSON":%q,%s}}`, b64([]byte(k.name)), b64(client), response)
}

// companyWorld is two nodes with a provider, and the local officer alice.
type companyWorld struct {
	one, two *appliance
	provider *oidctest.Provider
	alice    *browser
	passkey  *softPasskey // of paula
}

// toFinish logs a person in at the provider, and returns the address at which the node completes that.
func (w *companyWorld) toFinish(t *testing.T, b *browser, person oidctest.Person, fields ...string) string {
	t.Helper()
	w.one.unhurried()
	leaving := b.post("/login/company", fields...)
	if policy := leaving.header.Get("Content-Security-Policy"); policy != base.NoScriptPolicy {
		t.Errorf("the way to the provider has the policy %q", policy)
	}
	if cookie := leaving.header.Get("Set-Cookie"); !strings.Contains(cookie, "SameSite=Strict") {
		t.Errorf("the cookie of the login: %q", cookie)
	}

	callback, err := w.provider.Authorize(attribute(t, leaving, onwardAddress), person)
	if err != nil {
		t.Fatal(err)
	}
	back, err := url.Parse(callback)
	if err != nil {
		t.Fatal(err)
	}

	withoutCookies := w.one.browser(t)
	return attribute(t, withoutCookies.get(back.RequestURI(), "Sec-Fetch-Site", "cross-site"), onwardAddress)
}

func (w *companyWorld) logIn(t *testing.T, person oidctest.Person, fields ...string) (*browser, reply) {
	t.Helper()
	b := w.one.browser(t)
	return b, b.get(w.toFinish(t, b, person, fields...))
}

func (w *companyWorld) confirm(t *testing.T, b *browser) {
	t.Helper()
	b.post(base.ConfirmPath, "answer", w.passkey.answer(t, b.get(base.ConfirmPath))).wants(t, http.StatusSeeOther)
}

func wantConfirmation(t *testing.T, r reply) {
	t.Helper()
	if !strings.HasPrefix(r.location(), base.ConfirmPath) {
		t.Errorf("no passkey is asked for: %d %s %.300s", r.status, r.location(), r.text())
	}
}

var paulaInGroup = oidctest.Person{Subject: "subject-1", Groups: []string{"staff", "pki"}}

func TestCompanyLogin(t *testing.T) {
	t.Parallel()
	provider := oidctest.Start()
	t.Cleanup(provider.Close)
	nodes := newCluster(t, 2, func(cfg *node.Config) {
		cfg.WebURL = strings.Replace(cfg.WebURL, "127.0.0.1", "localhost", 1)
		cfg.PasskeyDomain = "localhost"
		cfg.Allowed = outbound.Allowed{provider.Address}
	})
	nodes[0].administrator(t)

	w := &companyWorld{one: nodes[0], two: nodes[1], provider: provider, alice: nodes[0].loggedIn(t),
		passkey: &softPasskey{name: "first", origin: nodes[0].State().Nodes["node1"].WebURL}}
	for _, step := range []func(*testing.T){w.setProvider, w.bind, w.withoutPasskey, w.withPasskey, w.withoutGroup, w.refusals, w.lostPasskeys, w.outage, w.disabled} {
		step(t)
	}
}

func (w *companyWorld) setProvider(t *testing.T) {
	set := func(issuer, secret string) reply {
		return w.alice.post("/provider", "issuer", issuer, "client_id", oidctest.ClientID, "client_secret", secret, "ca_certificates", w.provider.CA,
			"version", base.VersionText(w.one.State().Provider.Saved.Version))
	}

	w.alice.get("/provider").wants(t, http.StatusOK, w.one.State().Nodes["node2"].WebURL+"/login/company/callback")
	set("https://localhost:1", oidctest.ClientSecret).wants(t, http.StatusUnprocessableEntity, "allowed_addresses")
	set(w.provider.Issuer, "wrong").wants(t, http.StatusUnprocessableEntity, "the client ID or the client secret, or does not know the redirect address")
	set(w.provider.Issuer, oidctest.ClientSecret).wants(t, http.StatusSeeOther)
	set(w.provider.Issuer, "").wants(t, http.StatusSeeOther)
	set(w.provider.Issuer+"/other", "").wants(t, http.StatusUnprocessableEntity, "Enter the client secret")

	eventually(t, "the other node has the secret", func() bool {
		client, err := w.two.Outbound.ProviderClient()
		return err == nil && client.ClientSecret == oidctest.ClientSecret
	})
}

func (w *companyWorld) bind(t *testing.T) {
	created := w.alice.post("/new-person", "name", "paula", "company_login", "yes", "role", model.Auditor, "role", model.CryptoOfficer, "group-crypto-officer", "pki")
	code := attribute(t, created, `/login/link\?code=(\w+)`)
	w.alice.post("/new-person", "name", "lena", "role", model.Auditor, "group-auditor", "pki").wants(t, http.StatusUnprocessableEntity, "or clear the group")
	w.one.browser(t).get("/login/link?code="+code).wants(t, http.StatusOK, "Bind the account paula")

	_, unbound := w.logIn(t, paulaInGroup)
	unbound.wants(t, http.StatusConflict, "not bound to an account")
	eventually(t, "the audit log has the refusal", func() bool {
		return slices.ContainsFunc(w.one.State().Audit, func(e model.Entry) bool { return strings.Contains(e.Detail, "subject-1, which is bound to no account") })
	})

	paula, r := w.logIn(t, paulaInGroup, "link", code)
	paula.follow(r).wants(t, http.StatusOK, "Add your passkey now")
	w.one.browser(t).get("/login/link?code="+code).wants(t, http.StatusConflict, "This link does not work")

	// Until she has added her passkey, the provider's administrator would like to.
	admin, _ := w.logIn(t, paulaInGroup)
	wantConfirmation(t, admin.post("/account/passkeys", "name", "theirs"))
	admin.follow(admin.get(base.ConfirmPath)).wants(t, http.StatusOK, "Ask a security officer for a new link")

	paula.post("/account/passkeys/finish", "answer", w.passkey.answer(t, paula.post("/account/passkeys", "name", "blue key"))).wants(t, http.StatusSeeOther)
	paula.get("/new-application").wants(t, http.StatusOK)

	var state strings.Builder
	if err := w.one.State().WriteBackup(&state); err != nil {
		t.Fatal(err)
	}
	if all := state.String() + w.one.log.String(); strings.Contains(all, code) || strings.Contains(all, oidctest.ClientSecret) {
		t.Error("the state or the log has the link or the client secret")
	}
}

func (w *companyWorld) withoutPasskey(t *testing.T) {
	admin, r := w.logIn(t, paulaInGroup)
	wantConfirmation(t, r)
	admin.get("/people").wants(t, http.StatusOK, "company login, passkey")
	admin.get("/on/node2/hsm").wants(t, http.StatusOK)

	for _, path := range []string{"/new-application", "/account/tokens/new", "/account/custodian", "/account/cards", "/on/node2/new-slot"} {
		wantConfirmation(t, admin.get(path))
	}
	for _, path := range []string{"/account/tokens", "/account/passkeys", "/account/custodian", "/account/cards", "/on/node2/new-slot"} {
		wantConfirmation(t, admin.post(path, "name", "theirs"))
	}

	// The other node decides for itself.
	account := w.one.State().Accounts["paula"]
	login := forward.Login{Account: "paula", Epoch: account.SessionEpoch, ProviderOnly: true}
	answer, _, err := w.one.Forward.Send(t.Context(), "node2", forward.Request{Method: http.MethodGet, URI: "/new-slot", Login: login}, nil)
	if err != nil || answer.Status != http.StatusForbidden || !strings.Contains(answer.Error, "passkey") {
		t.Errorf("through another node: %+v, %v", answer, err)
	}

	theirs := &softPasskey{name: "theirs", origin: w.passkey.origin, handle: w.passkey.handle}
	admin.post(base.ConfirmPath, "answer", theirs.answer(t, admin.get(base.ConfirmPath))).wants(t, http.StatusUnprocessableEntity)
	wantConfirmation(t, admin.get("/new-application"))
}

func (w *companyWorld) withPasskey(t *testing.T) {
	paula, _ := w.logIn(t, paulaInGroup)
	paula.follow(paula.post("/account/tokens")).wants(t, http.StatusOK, "a company account can do little more than view")
	w.confirm(t, paula)
	paula.get("/account").wants(t, http.StatusOK, "you had to confirm the session with your passkey first")
	paula.get("/on/node2/new-slot").wants(t, http.StatusOK)
	paula.post("/account/tokens", "name", "ci", "days", "90", "role", model.CryptoOfficer).wants(t, http.StatusOK, "Shown only once")

	second := &softPasskey{name: "second", origin: w.passkey.origin}
	signing := paula.post("/account/passkeys/finish", "answer", second.answer(t, paula.post("/account/passkeys", "name", "spare")))
	paula.follow(paula.post("/account/passkeys/finish", "answer", w.passkey.answer(t, signing))).wants(t, http.StatusOK, "Passkey spare", "30 days")

	if !slices.ContainsFunc(w.one.State().Audit, func(e model.Entry) bool { return strings.HasPrefix(e.Detail, "by company login and passkey") }) {
		t.Error("the audit log does not name the way of the login")
	}
}

func (w *companyWorld) withoutGroup(t *testing.T) {
	earlier, _ := w.logIn(t, paulaInGroup)
	paula, r := w.logIn(t, oidctest.Person{Subject: paulaInGroup.Subject, Forge: oidctest.LeaveOutGroups})
	paula.follow(r).wants(t, http.StatusOK, "so many groups")
	w.confirm(t, paula)

	for _, path := range []string{"/people", "/people/paula", "/account"} {
		paula.get(path).wants(t, http.StatusOK, "Crypto Officer (withheld: the last login lacked the group pki)")
	}

	paula.get("/new-application").wants(t, http.StatusForbidden, "needs the group")
	paula.get("/on/node2/new-slot").wants(t, http.StatusForbidden, "needs the group")
	if r := earlier.get("/people"); !strings.HasPrefix(r.location(), "/login?") {
		t.Errorf("the session with the group goes on: %d", r.status)
	}
}

func (w *companyWorld) refusals(t *testing.T) {
	b := w.one.browser(t)
	b.post("/login", "name", "paula", "password", testPassword).wants(t, http.StatusUnauthorized)
	b.post("/login/passkey", "answer", w.passkey.answer(t, b.get("/login/passkey"))).wants(t, http.StatusUnprocessableEntity, "uses the company login")

	finish := w.toFinish(t, b, paulaInGroup)
	w.one.browser(t).get(finish).wants(t, http.StatusUnauthorized, "start again")
	b.get(strings.Replace(finish, "state=", "state=x", 1)).wants(t, http.StatusUnauthorized, "start again")
	b.get(finish).wants(t, http.StatusSeeOther)
	b.get(finish).wants(t, http.StatusUnauthorized, "start again")

	_, r := w.logIn(t, oidctest.Person{Subject: paulaInGroup.Subject, Forge: oidctest.SignWithUnknownKey})
	r.wants(t, http.StatusConflict, "not signed")
}

// lostPasskeys follows the links of the pages, which once led nowhere.
func (w *companyWorld) lostPasskeys(t *testing.T) {
	const removal = `href="([^"]*/remove/passkey/[^"]*)"`
	paula, _ := w.logIn(t, paulaInGroup)
	w.confirm(t, paula)
	paula.get(attribute(t, paula.get("/account"), removal)).wants(t, http.StatusOK, "Remove passkey blue key")

	dialog := w.alice.get(attribute(t, w.alice.get("/people/paula/login"), removal))
	action := attribute(t, dialog, `action="([^"]*/remove/passkey/[^"]*)"`)
	w.alice.follow(w.alice.post(action, "name", "paula")).wants(t, http.StatusOK, "Removed the passkey blue key")

	code := attribute(t, w.alice.post("/people/paula/link"), `/login/link\?code=(\w+)`)
	paula, r := w.logIn(t, paulaInGroup, "link", code)
	paula.follow(r).wants(t, http.StatusOK, "Add your passkey now")
}

// outage waits for the real timeout, and uses that time to see that nothing else does.
func (w *companyWorld) outage(t *testing.T) {
	w.one.unhurried()
	w.provider.Hang(true)
	defer w.provider.Hang(false)

	failed := make(chan error)
	go func() {
		_, err := w.one.Accounts.BeginCompanyLogin(t.Context(), "", "/")
		failed <- err
	}()

	w.one.loggedIn(t).get("/people").wants(t, http.StatusOK)
	if err := <-failed; err == nil {
		t.Error("a login begins while the provider hangs")
	}
	w.one.browser(t).get("/login").wants(t, http.StatusOK, "The company login is not available", "has not answered")
}

func (w *companyWorld) disabled(t *testing.T) {
	w.alice.post("/people/paula/disable").wants(t, http.StatusSeeOther)
	_, r := w.logIn(t, paulaInGroup)
	r.wants(t, http.StatusConflict, "is disabled")
}

// Only node1 may use the provider, and no node can have passkeys.
func TestCompanyLoginWarnings(t *testing.T) {
	t.Parallel()
	provider := oidctest.Start()
	stop := sync.OnceFunc(provider.Close)
	t.Cleanup(stop)
	nodes := newCluster(t, 2, func(cfg *node.Config) {
		if cfg.Name == "node1" {
			cfg.Allowed = outbound.Allowed{provider.Address}
		}
	})
	nodes[0].administrator(t)
	alice := nodes[0].loggedIn(t)

	const noPasskey = "A link that is used on this node adds no passkey"
	saved := alice.post("/provider", "issuer", provider.Issuer, "client_id", oidctest.ClientID, "client_secret", oidctest.ClientSecret,
		"ca_certificates", provider.CA)
	alice.follow(saved).wants(t, http.StatusOK, "Company logins fail on node2.", noPasskey)

	created := alice.post("/new-person", "name", "paula", "company_login", "yes", "role", model.Auditor)
	created.wants(t, http.StatusOK, noPasskey)
	visitor := nodes[0].browser(t)
	visitor.get(attribute(t, created, `(/login/link\?code=\w+)`)).wants(t, http.StatusOK, noPasskey)

	stop()
	down := visitor.post("/login/company")
	down.wants(t, http.StatusConflict, "cannot connect to the provider")
	if strings.Contains(down.text(), "dial tcp") {
		t.Errorf("a visitor sees the network error: %s", down.text())
	}
}
