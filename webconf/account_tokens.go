package webconf

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/webconf/paths"
)

const newTokenPath = "/account/tokens/new"

type tokenRow struct {
	authn.Token
	RoleWords []string // that it has now
}

func newTokenRow(t authn.Token) tokenRow { return tokenRow{t, words.RolesWords(t.Current)} }

// tokensOf returns the API tokens of an account that the actor may see.
func (c *call) tokensOf(account string) (rows []tokenRow) {
	for _, t := range authn.ListTokens(c.m.State(), c.actor, c.m.Name(), time.Now()) {
		if t.Account == account {
			rows = append(rows, newTokenRow(t))
		}
	}
	return rows
}

// tokenFormView holds the roles and the maximum validity that a new token can have.
type tokenFormView struct {
	Roles   []roleBox
	MaxDays int
}

func newTokenFormView(s *cluster.State, account cluster.Account) tokenFormView {
	v := tokenFormView{MaxDays: authn.MaxTokenDays}
	for _, r := range account.Roles {
		box := newRoleBox(r.Role, slices.Sorted(maps.Keys(s.Slots)))
		if len(r.Slots) > 0 {
			box.Slots = r.Slots
		}
		v.Roles = append(v.Roles, box)
	}
	return v
}

// newTokenPage shows the form for a token, filled in from the address if createToken has put it there.
func newTokenPage(c *call) error {
	if !c.session.Data.Fresh() {
		return c.toFreshLogin(c.Request().URL.RequestURI())
	}
	f := newForm("token", map[string]string{"days": strconv.Itoa(authn.DefaultTokenDays)})
	maps.Copy(f.Values, c.QueryParams())
	return showTokenForm(c, f)
}

func showTokenForm(c *call, f *form) error {
	s := c.m.State()
	return c.show(page{Name: "newtoken", Title: "Create API token", Nav: "/account",
		Form: f, Data: newTokenFormView(s, s.Accounts[c.actor.Name])})
}

// createdTokenPage returns the only page that shows the secret of a token. ownerCA is as in ownerIssuesURL.
func createdTokenPage(t tokenRow, secret, url string, ownerCA bool, err error) page {
	v := secretView{Text: "Save the API token as " + t.Name + ".token, readable only by you. It is not stored.",
		Links: []crumb{{"Back to your account", "/account#tokens"}},
		Facts: []secretFact{{"API token", secret, "code"}, {"ID in the audit log", t.ID, "copy"},
			{"Roles", words.And(t.RoleWords), ""}, {"Valid until", t.Expires.UTC().Format(time.DateOnly), ""}}}
	ca, cacert, try := "", "", "Try it. If the machine does not trust the CA of this page’s certificate, add --ca-file or --cacert:"
	if ownerCA {
		ca, cacert, try = " --ca-file owner.pem", " --cacert owner.pem", "Download owner.pem to the same folder, and try it:"
		v.Links = append([]crumb{{"Download owner.pem", "/identity/owner.pem"}}, v.Links...)
	}
	v.Commands = []given{{try, fmt.Sprintf("keyferry --url %s --token-file %s.token%s status", url, t.Name, ca)},
		{"With curl:", fmt.Sprintf("sed 's/^/Authorization: Bearer /' %s.token |\n  curl -H @-%s %s/api/v1/status", t.Name, cacert, url)}}
	return v.page("API token "+t.Name, "/account", err)
}

func createToken(c *call) error {
	f := c.readForm("token")
	if !c.session.Data.Fresh() {
		return c.toFreshLogin(newTokenPath + "?" + tokenQuery(f).Encode())
	}
	req := authn.TokenRequest{Name: f.text("name"), Roles: rolesOf(f)}
	if len(req.Roles) == 0 { // an empty list would mean all roles
		f.fail("roles", "Select at least one role.")
	}
	var err error
	if req.Days, err = strconv.Atoi(f.text("days")); err != nil || req.Days < 1 {
		f.fail("days", "Enter a number from 1 to %d.", authn.MaxTokenDays)
	}
	if !f.ok() {
		return showTokenForm(c, f)
	}
	token, secret, err := authn.CreateToken(c.Request().Context(), c.m.Cluster, c.actor, req, time.Now())
	if secret == "" {
		return c.again(f, cluster.FieldOf(err), err, showTokenForm)
	}
	return c.show(createdTokenPage(newTokenRow(token), secret, c.srv.node.WebURL(), c.ownerIssuesURL(), err))
}

// tokenQuery returns the query that fills in the form again. It has only the form's own fields, and no pasted secret.
func tokenQuery(f *form) url.Values {
	query := url.Values{"days": f.Values["days"], "role": f.Values["role"]}
	if name := f.text("name"); !strings.Contains(name, authn.TokenPrefix) {
		query.Set("name", name)
	}
	for _, role := range cluster.Roles() {
		query["slots-"+role] = f.Values["slots-"+role]
	}
	return query
}

// ownerIssuesURL reports whether the configured URL serves the node's own certificate, rather than one from files or a proxy's.
func (c *call) ownerIssuesURL() bool {
	u, err := url.Parse(c.srv.node.WebURL())
	return err == nil && !c.forwarded() && c.srv.certificate.For(u.Hostname()) == nil
}

func revokeOwnToken(c *call) error { return revokeToken(c, c.actor.Name, "/account") }

func revokeOtherToken(c *call) error {
	return revokeToken(c, c.Param("name"), paths.Login(c.Param("name")))
}

func revokeToken(c *call, account, back string) error {
	id := c.readForm("revoke").text("id")
	if !slices.ContainsFunc(c.tokensOf(account), func(t tokenRow) bool { return t.ID == id }) {
		return httperr.NotFound("the account has no such API token: it may have been revoked already")
	}
	token, err := authn.RevokeToken(c.Request().Context(), c.m.Cluster, c.actor, c.m.Name(), id, time.Now())
	if err != nil {
		return err
	}
	return c.done(back, "The API token "+token.Name+" has been revoked. An offline node learns of it when it is back.")
}
