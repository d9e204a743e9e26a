package peoplepages

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// NewTokenPath is the address of the form that creates an API token.
const NewTokenPath = "/account/tokens/new"

// A TokenRow is an API token with its roles in words.
type TokenRow struct {
	authn.Token
	RoleWords []string // that it has now
}

// NewTokenRow returns an API token as lists show it.
func NewTokenRow(t authn.Token) TokenRow {
	if t.Client != "" && len(t.Current) > 0 {
		return TokenRow{t, []string{"Only periods of the client " + t.Client}}
	}
	return TokenRow{t, words.RolesWords(t.Current)}
}

// tokensOf returns the API tokens of an account that the actor may see.
func tokensOf(c *base.Call, account string) (rows []TokenRow) {
	for _, t := range authn.ListTokens(c.Member.State(), c.Actor, c.Member.Name(), time.Now()) {
		if t.Account == account {
			rows = append(rows, NewTokenRow(t))
		}
	}
	return rows
}

// tokenFormView holds the roles and the maximum validity that a new token can have.
type tokenFormView struct {
	Roles   []roleBox
	Clients []base.Choice // those that the account can open, after the choice of none
	MaxDays int
}

// NewTokenFormView returns the data of the form that creates an API token.
func NewTokenFormView(s *state.State, account model.Account) tokenFormView {
	v := tokenFormView{MaxDays: authn.MaxTokenDays, Clients: []base.Choice{{Words: "None"}}}
	for _, r := range account.Roles {
		box := newRoleBox(r.Role, slices.Sorted(maps.Keys(s.Slots)))
		if len(r.Slots) > 0 {
			box.Slots = r.Slots
		}
		v.Roles = append(v.Roles, box)
	}

	for _, name := range slices.Sorted(maps.Keys(s.Clients)) {
		if s.AccountMay(account.Name, model.MayManageKeys, s.Clients[name].Slot) {
			v.Clients = append(v.Clients, base.Choice{Value: name, Words: name})
		}
	}
	return v
}

// newTokenPage shows the form for a token, filled in from the address if createToken has put it there.
func newTokenPage(c *base.Call) error {
	if !c.Session.Data.Fresh() {
		return toFreshLogin(c, c.Request().URL.RequestURI())
	}
	f := base.NewForm("token", map[string]string{"days": strconv.Itoa(authn.DefaultTokenDays)})
	maps.Copy(f.Values, c.QueryParams())
	return showTokenForm(c, f)
}

func showTokenForm(c *base.Call, f *base.Form) error {
	s := c.Member.State()
	return c.Show(base.Page{Name: "newtoken", Title: "Create API token", Nav: "/account",
		Form: f, Data: NewTokenFormView(s, s.Accounts[c.Actor.Name])})
}

// CreatedTokenPage returns the only page that shows the secret of a token. ownerCA is as in ownerIssuesURL.
func CreatedTokenPage(t TokenRow, secret, url string, ownerCA bool, err error) base.Page {
	v := base.SecretView{Text: "Save the API token as " + t.Name + ".token, readable only by you. It is not stored.",
		Links: []base.Crumb{{Text: "Back to your account", Path: "/account#tokens"}},
		Facts: []base.SecretFact{{Name: "API token", Value: secret, Class: "code"}, {Name: "ID in the audit log", Value: t.ID, Class: "copy"},
			{Name: "Roles", Value: words.And(t.RoleWords)}, {Name: "Valid until", Value: t.Expires.UTC().Format(time.DateOnly)}}}
	ca := ""

	cacert := ""
	try := "Try it. If the machine does not trust the CA of this page’s certificate, add --ca-file or --cacert:"
	if ownerCA {
		ca = " --ca-file owner.pem"
		cacert = " --cacert owner.pem"
		try = "Download owner.pem to the same folder, and try it:"
		v.Links = append([]base.Crumb{{Text: "Download owner.pem", Path: "/identity/owner.pem"}}, v.Links...)
	}

	command := "status"
	path := "status"
	if t.Client != "" {
		command = "clients show " + t.Client
		path = "signing-clients/" + t.Client
	}

	v.Commands = []base.Given{{Name: try, Value: fmt.Sprintf("keyferry --url %s --token-file %s.token%s %s", url, t.Name, ca, command)},
		{Name: "With curl:", Value: fmt.Sprintf("sed 's/^/Authorization: Bearer /' %s.token |\n  curl -H @-%s %s/api/v1/%s", t.Name, cacert, url, path)}}
	return v.Page("API token "+t.Name, "/account", err)
}

func createToken(c *base.Call) error {
	f := c.ReadForm("token")
	if !c.Session.Data.Fresh() {
		c.DropForm()
		return toFreshLogin(c, NewTokenPath+"?"+tokenQuery(f).Encode())
	}

	req := authn.TokenRequest{Name: f.Text("name"), Roles: rolesOf(f), Client: f.Text("client")}
	if len(req.Roles) == 0 && req.Client == "" {
		f.Fail("roles", "Select at least one role, or one client.")
	} else {
		checkSlotsHaveRoles(f, nil)
	}

	var err error
	if req.Days, err = strconv.Atoi(f.Text("days")); err != nil || req.Days < 1 {
		f.Fail("days", "Enter a number from 1 to %d.", authn.MaxTokenDays)
	}
	if !f.OK() {
		return showTokenForm(c, f)
	}

	token, secret, err := authn.CreateToken(c.Request().Context(), c.Member.Cluster, c.Caller(), req, time.Now())
	if secret == "" {
		return c.ShowAgain(f, model.FieldOf(err), err, showTokenForm)
	}
	return c.Show(CreatedTokenPage(NewTokenRow(token), secret, c.Console.Node.WebURL(), ownerIssuesURL(c), err))
}

// tokenQuery returns the query that fills in the form again. It has only the form's own fields, and no pasted secret.
func tokenQuery(f *base.Form) url.Values {
	query := url.Values{"days": f.Values["days"], "role": f.Values["role"], "client": f.Values["client"]}
	if name := f.Text("name"); !strings.Contains(name, authn.TokenPrefix) {
		query.Set("name", name)
	}
	for _, role := range model.Roles() {
		query["slots-"+role] = f.Values["slots-"+role]
	}
	return query
}

// ownerIssuesURL reports whether the configured URL serves the node's own certificate, rather than one from files or a proxy's.
func ownerIssuesURL(c *base.Call) bool {
	u, err := url.Parse(c.Console.Node.WebURL())
	return err == nil && !c.BehindProxy() && c.Console.Certificate.For(u.Hostname()) == nil
}

func revokeOwnToken(c *base.Call) error { return revokeToken(c, c.Actor.Name, "/account") }

func revokeOtherToken(c *base.Call) error {
	return revokeToken(c, c.Param("name"), paths.Login(c.Param("name")))
}

func revokeToken(c *base.Call, account, back string) error {
	id := c.ReadForm("revoke").Text("id")
	if !slices.ContainsFunc(tokensOf(c, account), func(t TokenRow) bool { return t.ID == id }) {
		return httperr.NotFound("the account has no such API token: it may have been revoked already")
	}
	token, err := authn.RevokeToken(c.Request().Context(), c.Member.Cluster, c.Caller(), c.Member.Name(), id, time.Now())
	if err != nil {
		return err
	}

	if unconfirmed := c.Member.NodesBehind(c.Request().Context(), c.Member.State().Index); len(unconfirmed) > 0 {
		c.Warn("The API token " + token.Name + " has been revoked, but " + words.TokenUnconfirmed(unconfirmed) + ".")
		return c.SeeOther(back)
	}
	return c.Done(back, "The API token "+token.Name+" has been revoked.")
}
