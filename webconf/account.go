package webconf

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/people"
)

type accountView struct {
	Account cluster.Account
	Roles   []string
	Idle    string
	Life    string
	meansView
	custodianView
}

func accountPage(c *call) error {
	account := c.m.State().Accounts[c.actor.Name]
	if account.MustChange {
		return showAccount(c, newForm("password", nil))
	}
	v := accountView{account, words.RolesWords(account.Roles), words.Span(c.m.Settings.SessionIdle()), words.Span(authn.SessionLifetime), c.means(account, "/account"), newCustodianView(c.m.State(), c.actor.Name)}
	return c.show(page{Name: "account", Title: "Your account", Nav: "/account", Data: v})
}

// accountFormPage shows a form about one's own account.
func accountFormPage(name string) func(*call) error {
	return func(c *call) error {
		return showAccount(c, newForm(name, map[string]string{"what": c.QueryParam("what")}))
	}
}

// showAccount shows the page of a form about one's own account.
func showAccount(c *call, f *form) error {
	d := dialog{Nav: "/account", Action: "/account/" + f.Name}
	switch f.Name {
	case "password":
		d.Title, d.Button, d.Text = "Change your password", "Change password", []string{"Changing the password ends your other sessions on all nodes."}
		d.Fields = append([]input{{Name: "name", Label: "Account name", Value: c.actor.Name, Readonly: true, Autocomplete: "username"},
			{Name: "old", Label: "Current password", Type: "password", Autocomplete: "current-password"}}, newSecret("password", people.MinPassword)...)
		if c.m.State().Accounts[c.actor.Name].MustChange {
			d.Text, d.Warning = nil, "Your password is temporary. Somebody else knows it, so choose your own to continue."
		}
	case "totp":
		d.Title, d.Button, d.Fields = "Set up authenticator codes", "Show secret", []input{ownPassword}
		d.Text = []string{"You then log in with your password and six digits from your phone."}
	case "passkeys":
		d.Title, d.Button, d.Text = "Add a passkey", "Continue", []string{"A passkey in your phone, computer or security key cannot be guessed or entered on a fake page."}
		d.Fields = []input{{Name: "name", Label: "Name", Hint: "To recognize it later, for example: blue security key."}, ownPassword}
	case "certificates":
		d = certificateDialog("/account", "/account")
	case "custodian":
		d = passphraseDialog(c.actor.Name, c.m.State().Custodians[c.actor.Name].HasPassphrase(), f.text("what") == "replace")
	case "cards":
		d = ownCardDialog(c.m.State().Custodians[c.actor.Name])
	}
	return c.show(d.page(f))
}

// newSecret returns the two fields for a new password or passphrase.
func newSecret(what string, least int) []input {
	return []input{{Name: "new", Label: "New " + what, Hint: fmt.Sprintf("At least %d characters.", least), Type: "password", Autocomplete: "new-password", Min: least},
		{Name: "again", Label: "Repeat new " + what, Type: "password", Autocomplete: "new-password"}}
}

func certificateDialog(nav, base string) dialog {
	return dialog{Title: "Register a TLS client certificate", Nav: nav, Guide: "people-and-approvals#tls-client-certificates", Back: base, Action: base + "/certificates", Button: "Register certificate",
		Text: []string{"Exactly this certificate logs in, no matter who issued it. Its private key is not uploaded."},
		Fields: []input{{Name: "file", Label: "Certificate (.crt, .cer, .pem or .p7b)", Type: "file", Accept: ".crt,.cer,.pem,.der,.p7b,.p7c,.txt"},
			{Name: "name", Label: "Name", Hint: "If empty, the subject of the certificate is used.", Optional: true}, ownPassword}}
}

func passphraseDialog(account string, has, forgotten bool) dialog {
	d := dialog{Title: "Set a custodian passphrase", Nav: "/account", Guide: "m-of-n", Action: "/account/custodian", Button: "Set passphrase", Fields: newSecret("custodian passphrase", nodekey.MinPassphrase),
		Warning: "Do not reuse your password. Nobody can reset the passphrase, and without it your shares are lost."}
	switch {
	case has && forgotten:
		d.Title, d.Button, d.Danger, d.Hidden = "Replace a forgotten passphrase", "Give up shares and set passphrase", true, []given{{"what", "replace"}}
		d.Warning = "You get a new custodian key and give up all your shares. A security officer must make you a custodian again."
		d.Fields = append(d.Fields, confirmNameInput(account), ownPassword)
	case has:
		d.Title, d.Button = "Change your custodian passphrase", "Change passphrase"
		d.Fields = append([]input{{Name: "old", Label: "Current custodian passphrase", Type: "password"}}, d.Fields...)
	}
	return d
}

// changePassword ends all sessions of the account, on every node, and begins a new one here.
func changePassword(c *call) error {
	f := c.readForm("password", "old", "new", "again")
	if err := people.CheckPassword(f.secret("new")); err != nil {
		f.fail("new", "%s", words.Sentence(err.Error()))
	}
	if f.twice("new", "again", "new password"); !f.ok() {
		return showAccount(c, f)
	}
	if err := c.m.Accounts.ChangePassword(c.Request().Context(), c.actor, f.secret("old"), f.secret("new")); err != nil {
		return c.again(f, "old", err, showAccount)
	}
	if err := c.renewSession(); err != nil {
		return err
	}
	return c.done("/account", "Your password has been changed. All other sessions of your account have ended.")
}
