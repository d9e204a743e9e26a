package peoplepages

import (
	"fmt"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An AccountView is the data of the page of one's own account.
type AccountView struct {
	Account      model.Account
	Roles        []string
	Idle         string
	Life         string
	Unconfirmed  bool // see model.Actor.ProviderOnly
	LacksPasskey bool // see base.Call.LacksPasskey
	MeansView
	CustodianView
}

func accountPage(c *base.Call) error {
	account := c.Member.State().Accounts[c.Actor.Name]
	if account.MustChange {
		return showAccount(c, base.NewForm("password", nil))
	}
	roles := words.AccountRoles(account.Roles, account.Withholds)
	v := AccountView{account, roles, words.Span(c.Member.Settings.SessionIdle()), words.Span(authn.SessionLifetime),
		c.Actor.ProviderOnly, c.LacksPasskey(), meansOf(c, account, "/account"), NewCustodianView(c.Member.State(), c.Actor.Name)}
	return c.Show(base.Page{Name: "account", Title: "Your account", Nav: "/account", Data: v})
}

// accountFormPage shows a form about one's own account.
func accountFormPage(name string) func(*base.Call) error {
	return func(c *base.Call) error {
		return showAccount(c, base.NewForm(name, map[string]string{"what": c.QueryParam("what")}))
	}
}

// showAccount shows the page of a form about one's own account.
func showAccount(c *base.Call, f *base.Form) error {
	d := base.Dialog{Nav: "/account", Action: "/account/" + f.Name}
	switch f.Name {
	case "password":
		d.Title, d.Button, d.Text = "Change your password", "Change password", []string{"Changing the password ends your other sessions on all nodes."}
		d.Fields = passwordChange()
		if c.Member.State().Accounts[c.Actor.Name].MustChange {
			d.Text, d.Warning = nil, "Your password is temporary. Somebody else knows it, so choose your own to continue."
		}
	case "totp":
		d.Title, d.Button, d.Fields = "Set up authenticator codes", "Show secret", []base.Input{ownPassword}
		d.Text = []string{"You then log in with your password and six digits from your phone."}
	case "passkeys":
		d.Title, d.Button, d.Text = "Add a passkey", "Continue", []string{"A passkey in your phone, computer or security key cannot be guessed or entered on a fake page."}
		d.Fields = []base.Input{{Name: "name", Label: "Name", Hint: "To recognize it later, for example: blue security key."}}
		if !c.IsCompany() { // otherwise the link or another passkey signs for it
			d.Fields = append(d.Fields, ownPassword)
		}
		if c.Binds() {
			d.Warning = "Add your passkey now. Without one you can only view, activate slots and restart applications. " +
				"After this session you would need a new link."
		}
	case "certificates":
		d = CertificateDialog("/account", "/account")
	case "custodian":
		d = PassphraseDialog(c.Actor.Name, c.Member.State().Custodians[c.Actor.Name].HasPassphrase(), f.Text("what") == "replace")
	case "cards":
		d = ownCardDialog(c.Member.State().Custodians[c.Actor.Name])
	}
	return showConfirming(c, d, f)
}

// passwordChange returns the fields in which people change their own password.
func passwordChange() []base.Input {
	fields := append([]base.Input{{Name: "old", Label: "Current password", Type: "password", Autocomplete: "current-password"}},
		newSecret("password", people.MinPassword)...)
	for i := range fields {
		fields[i].Own = true
	}
	return fields
}

// newSecret returns the two fields for a new password or passphrase.
func newSecret(what string, least int) []base.Input {
	return []base.Input{{Name: "new", Label: "New " + what, Hint: fmt.Sprintf("At least %d characters.", least), Type: "password",
		Autocomplete: "new-password", Min: least},
		{Name: "again", Label: "Repeat new " + what, Type: "password", Autocomplete: "new-password"}}
}

// CertificateDialog returns the form that registers a TLS client certificate, below the page at path.
func CertificateDialog(nav, path string) base.Dialog {
	return base.Dialog{Title: "Register a TLS client certificate", Nav: nav, Guide: "people-and-approvals#tls-client-certificates", Back: path,
		Action: path + "/certificates", Button: "Register certificate",
		Text: []string{"Exactly this certificate logs in, no matter who issued it. Its private key is not uploaded."},
		Fields: []base.Input{{Name: "file", Label: "Certificate (.crt, .cer, .pem or .p7b)", Type: "file", Accept: ".crt,.cer,.pem,.der,.p7b,.p7c,.txt"},
			{Name: "name", Label: "Name", Hint: "If empty, the subject of the certificate is used.", Optional: true}, ownPassword}}
}

// changePassword ends all sessions of the account, on every node, and begins a new one here.
func changePassword(c *base.Call) error {
	f := c.ReadForm("password", "old", "new", "again")
	if err := people.CheckPassword(f.Secret("new")); err != nil {
		f.Fail("new", "%s", words.Sentence(err.Error()))
	}
	if f.Twice("new", "again", "new password"); !f.OK() {
		return showAccount(c, f)
	}
	key, err := c.Member.Accounts.ChangePassword(c.Request().Context(), c.Caller(), f.Secret("old"), f.Secret("new"))
	if err != nil {
		return c.ShowAgain(f, "old", err, showAccount)
	}
	c.Session.Data.Key = key
	if err := renewSession(c); err != nil {
		return err
	}
	return c.Done("/account", "Your password has been changed. All other sessions of your account have ended.")
}
