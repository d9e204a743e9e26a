// Package provider talks to the company's identity provider: OpenID Connect's authorization code flow with PKCE. It finds out who has
// logged in, and decides nothing about accounts.
package provider

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"golang.org/x/oauth2"
)

// CallbackPath is the page of WebConf to which the provider sends the browser back.
const CallbackPath = "/login/company/callback"

// RedirectAddress returns the address that the provider must know for the console at a URL.
func RedirectAddress(webURL string) string { return strings.TrimSuffix(webURL, "/") + CallbackPath }

// Timeout bounds each step of a login, with all its requests.
const Timeout = 8 * time.Second

// A Client is one node's registration with a provider. It keeps nothing between logins, so new keys and endpoints count at once.
type Client struct {
	model.Provider
	ClientSecret string
	Redirect     string // see RedirectAddress

	Transport http.RoundTripper
	Allow     func(address string) error // refuses what root has not allowed
}

// endpoints is what discovery says about a provider.
type endpoints struct {
	provider *oidc.Provider
	oauth    oauth2.Config
	keys     string // the address of the public keys
}

// bounded returns the context for one step, in which the libraries reach only allowed servers.
func (c *Client) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(oidc.ClientContext(ctx, c.httpClient()), Timeout)
}

func (c *Client) discover(ctx context.Context) (*endpoints, error) {
	p, err := oidc.NewProvider(ctx, c.Issuer)
	if mismatch, is := errors.AsType[*oidc.IssuerMismatchError](err); is {
		return nil, fmt.Errorf("the provider calls itself %q: the issuer must be exactly that", acts.Clip(mismatch.Discovered, model.MaxAddress))
	}
	if err != nil {
		return nil, failure("reading the provider's configuration", err)
	}

	var more struct {
		Keys        string   `json:"jwks_uri"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err := p.Claims(&more); err != nil {
		return nil, failure("reading the provider's configuration", err)
	}

	endpoint := p.Endpoint()
	for _, address := range []string{endpoint.AuthURL, endpoint.TokenURL, more.Keys} {
		if err := c.checkAddress(address); err != nil {
			return nil, fmt.Errorf("the provider's configuration names %q: %w", acts.Clip(address, model.MaxAddress), err)
		}
	}

	// The library would otherwise find the method by sending the code twice.
	endpoint.AuthStyle = oauth2.AuthStyleInHeader
	if !slices.Contains(more.AuthMethods, "client_secret_basic") && slices.Contains(more.AuthMethods, "client_secret_post") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}

	scopes := append([]string{oidc.ScopeOpenID}, strings.Fields(c.Scopes)...)
	config := oauth2.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret, Endpoint: endpoint, RedirectURL: c.Redirect, Scopes: scopes}
	return &endpoints{provider: p, oauth: config, keys: more.Keys}, nil
}

// Test tries all that it can without a person: discovery, the public keys, and the client secret.
func (c *Client) Test(ctx context.Context) error {
	ctx, cancel := c.bounded(ctx)
	defer cancel()

	e, err := c.discover(ctx)
	if err != nil {
		return err
	}
	if err := c.testKeys(ctx, e.keys); err != nil {
		return failure("reading the provider's public keys", err)
	}

	// No such code exists. A provider that checks the client first says whether it knows the secret; others reveal that at the first login.
	_, err = e.oauth.Exchange(ctx, rand.Text(), oauth2.VerifierOption(oauth2.GenerateVerifier()))
	if refusal, is := errors.AsType[*oauth2.RetrieveError](err); is && !refusesClient(refusal) {
		return nil
	}
	return c.exchangeFailure(err)
}

func (c *Client) testKeys(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	response, err := c.httpClient().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	content, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}

	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(content, &set) != nil || len(set.Keys) == 0 {
		return plainError{errors.New("it has published none")}
	}
	return nil
}
