package peoplepages

import (
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const (
	providerPath  = "/provider"
	providerGuide = "company-login"
)

// A ProviderView is the data of the page that sets the identity provider.
type ProviderView struct {
	outbound.ProviderStatus
	Allowed []string // see outbound.Allowed

	NoPasskeys string // see words.LinkWarning
}

// ProviderForm fills the form with the settings of a provider.
func ProviderForm(p model.Provider) *base.Form {
	return base.NewForm("provider", map[string]string{"issuer": p.Issuer, "client_id": p.ClientID, "ca_certificates": p.CA, "scopes": p.Scopes,
		"groups_claim": p.GroupsClaim, "version": base.VersionText(p.Saved.Version)})
}

// ProviderPageOf returns the page that sets the identity provider.
func ProviderPageOf(v ProviderView, f *base.Form) base.Page {
	return base.Page{Name: "provider", Title: "Company login", Nav: "/people", Guide: providerGuide, Form: f, Data: v}
}

func providerPage(c *base.Call) error {
	return showProvider(c, ProviderForm(c.Member.State().Provider))
}

func showProvider(c *base.Call, f *base.Form) error {
	f.DropPrivateKey("ca_certificates")
	v := ProviderView{ProviderStatus: c.Member.Outbound.ProviderStatus(c.Request().Context()), Allowed: c.Member.Outbound.Allowed(),
		NoPasskeys: words.LinkWarning(c.Member.Passkeys.Offered())}
	return c.Show(ProviderPageOf(v, f))
}

func setProvider(c *base.Call) error {
	f := c.ReadForm("provider", "client_secret")
	version, err := f.Version("version")
	if err != nil {
		return err
	}

	err = c.Member.Outbound.SetProvider(c.Request().Context(), c.Caller(), outbound.ProviderSettings{
		Issuer: f.Text("issuer"), ClientID: f.Text("client_id"), ClientSecret: f.Secret("client_secret"), Version: version,
		CA: new(f.Text("ca_certificates")), Scopes: new(f.Text("scopes")), GroupsClaim: new(f.Text("groups_claim"))})
	if f.Outdated(err) {
		f.Values = ProviderForm(c.Member.State().Provider).Values
		return showProvider(c, f)
	}
	if err != nil {
		return c.ShowAgain(f, model.FieldOf(err), err, showProvider)
	}

	if len(c.Member.Outbound.ProviderStatus(c.Request().Context()).Warnings()) > 0 { // its page shows them
		return c.Done(providerPath, "The identity provider has passed the test on this node, and is saved.")
	}
	return c.Done("/people", "The identity provider has passed the test, and is saved. Add people for the company login, or give existing accounts a link.")
}

func removeProviderPage(c *base.Call) error {
	return showRemoveProvider(c, base.NewForm("remove", nil))
}

func showRemoveProvider(c *base.Call, f *base.Form) error {
	d := base.Dialog{Title: "Remove the identity provider", Nav: "/people", Guide: providerGuide, Back: providerPath, Action: providerPath + "/remove",
		Button: "Remove provider", Danger: true,
		Text: []string{"Company accounts stay, but cannot log in until you set the same issuer again. Their sessions and API tokens end now."}}
	return c.Show(d.Page(f))
}

func removeProvider(c *base.Call) error {
	f := c.ReadForm("remove")
	if err := c.Member.Outbound.RemoveProvider(c.Request().Context(), c.Caller()); err != nil {
		return c.ShowAgain(f, "", err, showRemoveProvider)
	}
	return c.Done("/people", "The identity provider has been removed.")
}

// LinkPage shows a one-time link, also one that waits for approval: it is kept nowhere.
func LinkPage(name, link, warning string, err error) base.Page {
	return base.SecretView{Text: strings.TrimSpace(words.LinkAdvice + " " + warning),
		Facts: []base.SecretFact{{Name: "Account", Value: name}, {Name: "Link", Value: link, Class: "block"}},
		Links: []base.Crumb{{Text: "Back to people", Path: "/people"}}}.Page("Link for "+name, "/people", err)
}

func newLinkedPerson(c *base.Call, f *base.Form, n people.NewPerson) error {
	link, err := c.Member.Accounts.AddLinked(c.Request().Context(), c.Caller(), n)
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, "name", err, showNewPerson)
	}
	return c.Show(LinkPage(n.Name, link, words.LinkWarning(c.Member.Passkeys.Offered()), err))
}

func linkPerson(c *base.Call, p people.Person) error {
	f := c.ReadForm("link")
	link, err := c.Member.Accounts.Link(c.Request().Context(), c.Caller(), p.Name)
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, "", err, func(c *base.Call, f *base.Form) error { return showPerson(c, p, f) })
	}
	return c.Show(LinkPage(p.Name, link, words.LinkWarning(c.Member.Passkeys.Offered()), err))
}
