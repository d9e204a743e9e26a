package webconf

import (
	"errors"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/peoplepages"
)

// tokenRows are a token that works, one that has expired and lost its roles, and one that waits for approval.
func tokenRows(now time.Time, text string) []peoplepages.TokenRow {
	return []peoplepages.TokenRow{
		peoplepages.NewTokenRow(authn.Token{ID: text + ".0123abcd", Name: text, Created: now, Expires: now.Add(time.Hour),
			Current: []model.RoleGrant{{Role: model.Auditor}, {Role: model.CryptoOfficer, Slots: []string{text, "b"}}}}),
		peoplepages.NewTokenRow(authn.Token{ID: "old.0123abcd", Name: "old", Created: now.Add(-48 * time.Hour), Expires: now.Add(-time.Hour), Expired: true}),
		peoplepages.NewTokenRow(authn.Token{ID: "new.0123abcd", Name: "new", Created: now, Expires: now.Add(time.Hour), Pending: true}),
	}
}

func tokenPages(v *situation.Situation, text string) []base.Page {
	account := model.Account{Roles: []model.RoleGrant{{Role: model.SecurityOfficer}, {Role: model.CryptoOfficer}, {Role: model.CryptoUser, Slots: []string{text}}}}
	wrong := failed("token", text)
	wrong.Fail("roles", "%s", text)
	row := tokenRows(v.Now, text)[0]
	return []base.Page{
		{Name: "newtoken", Title: "Create API token", Nav: "/account", Form: base.NewForm("token", nil),
			Data: peoplepages.NewTokenFormView(v.State, model.Account{})},
		{Name: "newtoken", Title: "Create API token", Nav: "/account", Form: base.NewForm("token", nil), Data: peoplepages.NewTokenFormView(v.State, account)},
		{Name: "newtoken", Title: "Create API token", Nav: "/account", Form: wrong, Data: peoplepages.NewTokenFormView(v.State, account)},
		peoplepages.CreatedTokenPage(row, "kfa_"+strings.Repeat("W", 26), text, true, nil), peoplepages.CreatedTokenPage(row, "kfa_x", text, false, waitsFor(text)),
	}
}

var tokenSecret = regexp.MustCompile(authn.TokenPrefix + `\w+`)

// age makes the login of a browser too old for creating a token.
func (a *appliance) age(t *testing.T, b *browser) {
	t.Helper()
	r := httptest.NewRequest(get, b.site, nil)
	for _, c := range b.client.Jar.Cookies(r.URL) {
		r.AddCookie(c)
	}
	session, err := a.web.console.Sessions.Open(r)
	if err != nil || session.ID() == "" {
		t.Fatalf("the browser has no session: %v", err)
	}
	session.Data.Time = time.Now().Add(-authn.FreshLogin - time.Second)
	if err := session.Save(httptest.NewRecorder(), r); err != nil {
		t.Fatal(err)
	}
}

// runExample runs the curl command of the page that shows the token "ci".
func runExample(t *testing.T, page reply, secret, ca string) string {
	t.Helper()
	hsmtest.Tool(t, "curl")
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "ci.token"), []byte(secret+"\r\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "owner.pem"), []byte(ca), 0o600)); err != nil {
		t.Fatal(err)
	}

	script := regexp.MustCompile(`(?s)With curl:</p><pre[^>]*><code>(.*?)</code>`).FindStringSubmatch(page.body)[1]
	cmd := exec.CommandContext(t.Context(), "sh", "-c", html.UnescapeString(script))

	// no proxy
	cmd.Dir = dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v", script, err)
	}
	return string(out)
}

func TestTokenPages(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "payments", model.Generated)
	alice := a.loggedIn(t)
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	create := func(b *browser, name string, more ...string) reply {
		return b.post("/account/tokens", append([]string{"name", name, "days", "30", "role", model.CryptoOfficer}, more...)...)
	}
	authenticate := func(secret string) (model.Actor, error) { return authn.Authenticate(a.State(), secret, time.Now()) }

	t.Run("for one client", func(t *testing.T) {
		lacks(t, carl.get(peoplepages.NewTokenPath), "only for one client")
		if _, err := a.Signing.Add(t.Context(), root, signing.NewClient{Name: "build", Slot: "payments", AllKeys: true}); err != nil {
			t.Fatal(err)
		}

		carl.get(peoplepages.NewTokenPath).wants(t, http.StatusOK, "only for one client", "build")
		create(carl, "ci", "client", "build").wants(t, http.StatusUnprocessableEntity, "either roles or one client")
		made := carl.post("/account/tokens", "name", "ci", "days", "30", "client", "build")
		made.wants(t, http.StatusOK, "Only periods of the client build")
		if out := runExample(t, made, tokenSecret.FindString(made.body), carl.get("/identity/owner.pem").body); !strings.Contains(out, `"payments"`) {
			t.Errorf("the example with curl prints %s", out)
		}

		if err := a.Signing.Revoke(t.Context(), root, "build"); err != nil {
			t.Fatal(err)
		}
		carl.get("/account").wants(t, http.StatusOK, "No API tokens")
	})

	t.Run("create and revoke", func(t *testing.T) {
		carl.get(peoplepages.NewTokenPath).wants(t, http.StatusOK, "Crypto Officer", "payments")
		carl.post("/account/tokens", "name", "ci", "days", "0").wants(t, http.StatusUnprocessableEntity, "Select at least one role, or one client.", "from 1 to 365")
		create(carl, "ci", "role", model.SecurityOfficer).wants(t, http.StatusForbidden, "security-officer")
		create(carl, "ci", "slots-"+model.CryptoUser, "payments").wants(t, http.StatusUnprocessableEntity, "Select the role too")
		made := create(carl, "ci", "slots-"+model.CryptoOfficer, "payments")
		made.wants(t, http.StatusOK, "Crypto Officer for payments", "keyferry --url "+a.site.URL+" --token-file ci.token --ca-file owner.pem status")
		secret := tokenSecret.FindString(made.body)
		actor, err := authenticate(secret)
		if err != nil || actor.Name != "carl" || made.header.Get("Cache-Control") != "no-store" {
			t.Fatalf("the token is of %+v (%v), on a page with %v", actor, err, made.header)
		}
		if out := runExample(t, made, secret, carl.get("/identity/owner.pem").body); !strings.Contains(out, `"node1"`) {
			t.Errorf("the example with curl prints %s", out)
		}

		create(carl, "ci").wants(t, http.StatusUnprocessableEntity, "already")
		if _, err := a.Cluster.Apply(t.Context(), &commands.PutAccount{Name: "x", Hash: weakHash(), New: true},
			callers.Unreviewed(actor)); !errors.Is(err, model.Denied) {
			t.Fatalf("a token adds an account: %v", err)
		}

		for page, b := range map[string]*browser{"/account": carl, paths.Login("carl"): alice, "/audit?text=" + actor.Token + "&result=refused": alice} {
			r := b.get(page)
			r.wants(t, http.StatusOK, actor.Token)
			lacks(t, r, secret)
		}

		alice.get("/audit").wants(t, http.StatusOK, "carl with API token "+actor.Token)
		lacks(t, alice.get("/account"), actor.Token)
		if strings.Contains(a.log.String(), secret) {
			t.Error("the secret is in the log")
		}

		alice.post("/account/tokens/revoke", "id", actor.Token).wants(t, http.StatusNotFound)
		alice.follow(alice.post(paths.Login("carl")+"/tokens/revoke", "id", actor.Token)).wants(t, http.StatusOK, "The API token ci has been revoked.")
		if _, err := authenticate(secret); err == nil {
			t.Error("a revoked token works")
		}
		actor, _ = authenticate(tokenSecret.FindString(create(carl, "ci").body))
		carl.follow(carl.post("/account/tokens/revoke", "id", actor.Token)).wants(t, http.StatusOK, "has been revoked", "No API tokens")
	})

	// again asks for a token with an old login, lets logIn log in, and expects the form back as it was.
	again := func(t *testing.T, b *browser, name string, logIn func(next string) reply) {
		t.Helper()
		a.unhurried()
		a.age(t, b)
		b.follow(b.get(peoplepages.NewTokenPath)).wants(t, http.StatusOK, "Log in again")
		asked := create(b, name)
		page := b.follow(asked)
		page.wants(t, http.StatusOK, "Log in again", "needs a recent login")
		u, err := url.Parse(asked.location())
		if err != nil || !strings.Contains(html.UnescapeString(page.body), `value="`+u.Query().Get("next")+`"`) {
			t.Fatalf("the login page does not lead on as %s says: %v", asked.location(), err)
		}
		if back := b.follow(logIn(u.Query().Get("next"))); !strings.Contains(back.body, `value="`+name+`"`) ||
			!strings.Contains(back.body, `value="crypto-officer" checked`) {
			t.Errorf("the form has not come back: %s", back.text())
		}
		create(b, name).wants(t, http.StatusOK, "Shown only once")
	}

	t.Run("fresh login", func(t *testing.T) {
		a.age(t, alice)
		alice.post("/account/sessions/end-all").wants(t, http.StatusSeeOther) // renews the session
		alice.follow(create(alice, "renewed")).wants(t, http.StatusOK, "Log in again")
		if to := create(alice, "kfa_PASTED", "slots-crypto-officer", "payments").location(); strings.Contains(to, "PASTED") || !strings.Contains(to, "payments") {
			t.Errorf("the way back to the form is %s", to)
		}
		again(t, alice, "password", func(next string) reply {
			alice.post("/login", "name", testAccount, "password", "wrong", "next", next).wants(t, http.StatusUnauthorized, "Log in again")
			return alice.post("/login", "name", testAccount, "password", testPassword, "next", next)
		})

		cert := clientCertificate(t, "Alice", nil)
		alice.uploadCertificate("/account/certificates", cert.Certificate[0], "password", testPassword).wants(t, http.StatusSeeOther)
		card := a.showing(t, cert, new(int))
		card.post("/login/certificate").wants(t, http.StatusSeeOther)
		again(t, card, "certificate", func(next string) reply { return card.post("/login/certificate", "next", next) })

		totp := secretOf(t, alice.post("/account/totp", "password", testPassword))
		alice.post("/account/totp/finish", "code", codeAt(t, totp, time.Now())).wants(t, http.StatusSeeOther)
		again(t, alice, "totp", func(next string) reply {
			alice.follow(alice.post("/login", "name", testAccount, "password", testPassword, "next", next)).wants(t, http.StatusOK, "six digits")
			alice.follow(create(alice, "half")).wants(t, http.StatusOK, "Log in again")
			return alice.post("/login/code", "code", codeAt(t, totp, time.Now().Add(30*time.Second)), "next", next)
		})
	})

	t.Run("policy", func(t *testing.T) {
		a.unhurried()
		a.colleague(t, "sam", model.RoleGrant{Role: model.SecurityOfficer})
		a.colleague(t, "sue", model.RoleGrant{Role: model.SecurityOfficer})
		if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "account.put", Needs: 1, Role: model.SecurityOfficer}, root); err != nil {
			t.Fatal(err)
		}

		made := create(carl, "waits")
		made.wants(t, http.StatusOK, "Until then, it cannot be used.")
		secret := tokenSecret.FindString(made.body)
		if _, err := authenticate(secret); !errors.Is(err, authn.ErrTokenUnknown) {
			t.Fatalf("before approval: %v", err)
		}

		request := regexp.MustCompile(`/approvals/\w+`).FindString(made.body)
		shown := alice.get(request)
		shown.wants(t, http.StatusOK, "API token waits.")
		lacks(t, shown, secret)
		alice.approves(request).wants(t, http.StatusSeeOther)
		if _, err := authenticate(secret); err != nil {
			t.Errorf("after approval: %v", err)
		}
	})

	t.Run("socket", func(t *testing.T) {
		s := newSocket(t, a.web)
		q := api.CreateTokenRequest{Credentials: api.Credentials{Account: "carl", Password: testPassword},
			TokenRequest: authn.TokenRequest{Name: "socket", Roles: a.State().Accounts["carl"].Roles}}
		var made api.CreateTokenResponse
		s.ask(post, "/tokens", q, http.StatusAccepted, &made)
		if made.Secret == "" || made.Approval == "" {
			t.Errorf("under a policy: %+v", made.Pending)
		}

		// guess returns the first refusal that is not about the password.
		guess := func(account func(try int) string) string {
			for try := range 10 * authn.TryBurst {
				body := fmt.Sprintf(`{"account": %q, "password": "wrong", "name": "x"}`, account(try))
				if r := s.send(post, "/tokens", api.JSON, strings.NewReader(body)); r.status != http.StatusUnauthorized {
					return s.refused(r, http.StatusTooManyRequests, string(api.Throttled))
				}
			}
			return "none"
		}

		if refusal := guess(func(int) string { return "carl" }); !strings.Contains(refusal, "too many wrong passwords") {
			t.Errorf("guesses at one account: %s", refusal)
		}
		if refusal := guess(func(try int) string { return fmt.Sprint("nobody", try) }); !strings.Contains(refusal, "too many attempts") {
			t.Errorf("guesses at many accounts: %s", refusal)
		}
	})
}
