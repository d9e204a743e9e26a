package provider

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/oidctest"
)

func newClient(t *testing.T) (*Client, *oidctest.Provider) {
	t.Helper()
	p := oidctest.Start()
	t.Cleanup(p.Close)

	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(p.CA))
	allow := func(address string) error {
		if !strings.HasPrefix(address, p.Issuer) {
			return errors.New("root has not allowed it")
		}
		return nil
	}
	return &Client{Provider: model.Provider{Issuer: p.Issuer, ClientID: oidctest.ClientID, GroupsClaim: "groups"},
		ClientSecret: oidctest.ClientSecret, Redirect: RedirectAddress("https://node1.example"), Allow: allow,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}, p
}

// begin returns a login, and the query with which the browser comes back.
func begin(t *testing.T, c *Client, p *oidctest.Provider, forge func(*oidctest.Token)) (*Attempt, url.Values) {
	t.Helper()
	a, err := c.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	callback, err := p.Authorize(a.URL, oidctest.Person{Subject: "s1", Groups: []string{"pki"}, Forge: forge})
	if err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(callback)
	if err != nil {
		t.Fatal(err)
	}
	return a, u.Query()
}

func wantError(t *testing.T, what string, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%s: %v, want %q", what, err, text)
	}
}

func TestLogin(t *testing.T) {
	c, p := newClient(t)
	a, query := begin(t, c, p, nil)
	p.RotateKey()
	id, err := a.Finish(t.Context(), query)
	if err != nil || id.Issuer != p.Issuer || id.Subject != "s1" || !slices.Equal(id.Groups, []string{"pki"}) || id.TooManyGroups {
		t.Fatalf("%+v, %v", id, err)
	}

	_, err = a.Finish(t.Context(), query)
	wantError(t, "a replayed code", err, "invalid_grant")

	a, query = begin(t, c, p, oidctest.LeaveOutGroups)
	if id, err := a.Finish(t.Context(), query); err != nil || !id.TooManyGroups || len(id.Groups) > 0 {
		t.Errorf("groups that are left out: %+v, %v", id, err)
	}
}

func TestWithdrawnKey(t *testing.T) {
	c, p := newClient(t)
	var first oidctest.Token
	a, query := begin(t, c, p, func(token *oidctest.Token) { first = *token })
	if _, err := a.Finish(t.Context(), query); err != nil {
		t.Fatal(err)
	}

	p.RotateKey()
	a, query = begin(t, c, p, func(token *oidctest.Token) { token.Key = first.Key })
	_, err := a.Finish(t.Context(), query)
	wantError(t, "the earlier key", err, "not signed with a public key of this issuer")
}

func TestForgedTokens(t *testing.T) {
	c, p := newClient(t)
	for name, f := range map[string]struct {
		forge func(*oidctest.Token)
		want  string
	}{
		"another issuer":   {func(t *oidctest.Token) { t.Issuer += "/other" }, "of this issuer"},
		"another audience": {func(t *oidctest.Token) { t.Audience = []string{"other"} }, "not for this client"},
		"two audiences":    {func(t *oidctest.Token) { t.Audience = append(t.Audience, "other") }, "issued to another client"},
		"another party":    {func(t *oidctest.Token) { t.Party = "other" }, "issued to another client"},
		"another nonce":    {func(t *oidctest.Token) { t.Nonce = "other" }, "another login"},
		"no nonce":         {func(t *oidctest.Token) { t.Nonce = "" }, "another login"},
		"no subject":       {func(t *oidctest.Token) { t.Subject = "" }, "no valid subject"},
		"unsigned":         {func(t *oidctest.Token) { t.Unsigned = true }, "not signed"},
		"an unknown key":   {oidctest.SignWithUnknownKey, "not signed"},
		"expired":          {func(t *oidctest.Token) { t.Expires = t.IssuedAt - 1 }, "expired"},
		"too large":        {func(t *oidctest.Token) { t.Groups = []string{strings.Repeat("g", maxAnswer)} }, "incomplete"},
	} {
		a, query := begin(t, c, p, f.forge)
		_, err := a.Finish(t.Context(), query)
		wantError(t, name, err, f.want)
	}
}

func TestForgedAnswers(t *testing.T) {
	c, p := newClient(t)
	_, stolen := begin(t, c, p, nil)
	for _, f := range []struct{ name, value, want string }{
		{"state", stolen.Get("state"), "another login"},
		{"state", "", "another login"},
		{"iss", "https://other.example", "another provider"},
		{"code", stolen.Get("code"), "invalid_grant"},
		{"error", "access_denied", "access_denied"},
		{"error", "Call this number", "no reason given"},
	} {
		a, query := begin(t, c, p, nil)
		query.Set(f.name, f.value)
		_, err := a.Finish(t.Context(), query)
		wantError(t, f.name, err, f.want)
	}
}

func TestSettingsAreTested(t *testing.T) {
	c, p := newClient(t)
	if err := c.Test(t.Context()); err != nil {
		t.Fatal(err)
	}

	for want, change := range map[string]func(*Client){
		"does not accept the client ID or the client secret": func(c *Client) { c.ClientSecret = "wrong" },
		"calls itself":                func(c *Client) { c.Issuer += "/" },
		"status 404":                  func(c *Client) { c.Issuer += "/realm" },
		"begins with https://":        func(c *Client) { c.Issuer = "http://" + p.Address },
		"signed by unknown authority": func(c *Client) { c.Transport = &http.Transport{} },
		"not allowed":                 func(c *Client) { c.Allow = func(string) error { return errors.New("not allowed") } },
	} {
		changed := *c
		change(&changed)
		wantError(t, "the test", changed.Test(t.Context()), want)
	}

	_, other := newClient(t)
	p.MoveKeys(other.Issuer + "/keys")
	_, err := c.Begin(t.Context())
	wantError(t, "keys on another server", err, "root has not allowed it")
}

func TestProviderHangs(t *testing.T) {
	c, p := newClient(t)
	a, query := begin(t, c, p, nil)
	p.Hang(true)

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err := a.Finish(ctx, query)
	wantError(t, "the exchange", err, "has not answered")
}
