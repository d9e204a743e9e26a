package glewlwyd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
)

const pluginName = "oidc"

// administrator is the account that the schema of the database creates.
const administrator = `{"username": "admin", "password": "password"}`

// peopleModule gives people the property "groups", and password hashes that cost no time.
const peopleModule = `{"display_name": "People", "order_rank": 0, "readonly": false, "parameters": {
	"use-glewlwyd-connection": true, "pbkdf2-iterations": 1000,
	"data-format": {"groups": {"multiple": true, "read": true, "write": true}}
}}`

// plugin allows only the authorization code flow, requires PKCE with S256, and puts the groups into each ID token.
const plugin = `{"module": "oidc", "name": %q, "display_name": "OpenID Connect", "parameters": {
	"iss": %q, "jwt-type": "rsa", "jwt-key-size": "256", "key": %q, "cert": %q, "jwks-show": true,
	"access-token-duration": 600, "refresh-token-duration": 600, "code-duration": 600, "refresh-token-rolling": false,
	"allow-non-oidc": false, "auth-type-code-enabled": true, "auth-type-token-enabled": false, "auth-type-id-token-enabled": false,
	"auth-type-none-enabled": false, "auth-type-password-enabled": false, "auth-type-client-enabled": false, "auth-type-refresh-enabled": false,
	"pkce-allowed": true, "pkce-mandatory": true, "pkce-method-plain-allowed": false,
	"subject-type": "public", "allowed-scope": ["openid"],
	"claims": [{"name": "groups", "user-property": "groups", "type": "string", "mandatory": true}]
}}`

// openIDScope makes the scope need a password, which it does not at first.
const openIDScope = `{"display_name": "OpenID", "description": "Log in", "password_required": true, "password_max_age": 0, "scheme": {}}`

func (p *Provider) setUp() {
	p.t.Helper()
	private, public := newSigningKey(p.t)
	p.send(http.MethodPost, "/auth/", []byte(administrator))
	p.send(http.MethodPut, "/mod/user/database", []byte(peopleModule))
	p.send(http.MethodPut, "/mod/user/database/reset", nil)
	p.send(http.MethodPut, "/scope/openid", []byte(openIDScope))
	p.send(http.MethodPost, "/mod/plugin/", fmt.Appendf(nil, plugin, pluginName, p.Issuer, private, public))
}

// A Client is an application that people log in to.
type Client struct {
	ID        string   `json:"client_id"`
	Secret    string   `json:"client_secret"`
	Redirects []string `json:"redirect_uri"`
}

// AddClient registers a confidential client.
func (p *Provider) AddClient(c Client) {
	p.t.Helper()
	body, err := json.Marshal(struct {
		Client
		Name         string   `json:"name"`
		Confidential bool     `json:"confidential"`
		Flows        []string `json:"authorization_type"`
		Methods      []string `json:"token_endpoint_auth_method"`
		Scopes       []string `json:"scope"`
	}{Client: c, Name: c.ID, Confidential: true, Flows: []string{"code"}, Methods: []string{"client_secret_basic"}, Scopes: []string{}})
	if err != nil {
		p.t.Fatal(err)
	}
	p.send(http.MethodPost, "/client/", body)
}

// A Person has an account at the provider.
type Person struct {
	Name     string   `json:"username"`
	Password string   `json:"password"`
	Groups   []string `json:"groups"`
	Disabled bool     `json:"-"`
}

// AddPerson creates an account.
func (p *Provider) AddPerson(person Person) {
	p.t.Helper()
	p.send(http.MethodPost, "/user/", p.account(person))
}

// ChangePerson replaces the account with that name. Its subject stays the same.
func (p *Provider) ChangePerson(person Person) {
	p.t.Helper()
	p.send(http.MethodPut, "/user/"+person.Name, p.account(person))
}

func (p *Provider) account(person Person) []byte {
	p.t.Helper()
	body, err := json.Marshal(struct {
		Person
		Enabled bool     `json:"enabled"`
		Scopes  []string `json:"scope"`
	}{Person: person, Enabled: !person.Disabled, Scopes: []string{"openid", "g_profile"}})
	if err != nil {
		p.t.Fatal(err)
	}
	return body
}

// send calls the API as the administrator.
func (p *Provider) send(method, path string, body []byte) {
	p.t.Helper()
	request, err := http.NewRequestWithContext(p.t.Context(), method, p.URL+"/api"+path, bytes.NewReader(body))
	if err != nil {
		p.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")

	answer, err := p.admin.Do(request)
	if err != nil {
		p.t.Fatal(err)
	}
	defer answer.Body.Close()

	if answer.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(answer.Body) // the status may be all that there is
		p.t.Fatalf("Glewlwyd answers %s %s with %s: %s", method, path, answer.Status, reason)
	}
}
