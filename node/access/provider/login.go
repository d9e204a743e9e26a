package provider

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/errs"
	"golang.org/x/oauth2"
)

// An Attempt is a login that has begun. The caller must keep it for one browser, and discard it after one answer.
type Attempt struct {
	URL string // where the browser goes

	client                 *Client
	endpoints              *endpoints
	state, nonce, verifier string
}

// An Identity is what the provider says about the person who has logged in.
type Identity struct {
	Issuer, Subject string
	Groups          []string
	TooManyGroups   bool // the provider has left the groups out because of their number
}

// Begin starts a login.
func (c *Client) Begin(ctx context.Context) (*Attempt, error) {
	ctx, cancel := c.bounded(ctx)
	defer cancel()

	e, err := c.discover(ctx)
	if err != nil {
		return nil, err
	}

	a := &Attempt{client: c, endpoints: e, state: rand.Text(), nonce: rand.Text(), verifier: oauth2.GenerateVerifier()}
	a.URL = e.oauth.AuthCodeURL(a.state, oidc.Nonce(a.nonce), oauth2.S256ChallengeOption(a.verifier))
	return a, nil
}

// Answers reports whether the query with which a browser has come back is the answer to this attempt.
func (a *Attempt) Answers(query url.Values) bool { return equal(query.Get("state"), a.state) }

func equal(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// Finish redeems the code with which the browser has come back, and verifies the ID token.
func (a *Attempt) Finish(ctx context.Context, query url.Values) (Identity, error) {
	switch {
	case !a.Answers(query):
		return Identity{}, errors.New("the answer belongs to another login")
	case query.Has("iss") && query.Get("iss") != a.client.Issuer: // RFC 9207
		return Identity{}, errors.New("the answer comes from another provider")
	case query.Has("error") || query.Get("code") == "":
		return Identity{}, fmt.Errorf("the provider has not logged you in (%s)", errorCode(query.Get("error")))
	}

	ctx, cancel := a.client.bounded(ctx)
	defer cancel()

	tokens, err := a.endpoints.oauth.Exchange(ctx, query.Get("code"), oauth2.VerifierOption(a.verifier))
	if err != nil {
		return Identity{}, a.client.exchangeFailure(err)
	}

	raw, _ := tokens.Extra("id_token").(string)
	if raw == "" {
		return Identity{}, errors.New("the provider has sent no ID token")
	}
	return a.verify(ctx, raw)
}

func (a *Attempt) verify(ctx context.Context, raw string) (Identity, error) {
	token, err := a.endpoints.provider.Verifier(&oidc.Config{ClientID: a.client.ClientID}).Verify(ctx, raw)
	if expired, is := errors.AsType[*oidc.TokenExpiredError](err); is {
		return Identity{}, fmt.Errorf("the ID token expired at %s: compare the clocks of the provider and this node", expired.Expiry.UTC().Format(time.RFC3339))
	}
	if err != nil {
		return Identity{}, errs.Explain(err, "the ID token is not for this client, or is not signed with a public key of this issuer")
	}

	var claims struct {
		Party     string            `json:"azp"`
		Elsewhere map[string]string `json:"_claim_names"` // OpenID Connect Core, section 5.6.2
		HasGroups json.RawMessage   `json:"hasgroups"`    // Entra ID's short form of that
	}
	var named map[string]json.RawMessage
	if token.Claims(&claims) != nil || token.Claims(&named) != nil {
		return Identity{}, errors.New("the claims of the ID token cannot be read")
	}

	switch {
	case !equal(token.Nonce, a.nonce):
		return Identity{}, errors.New("the ID token belongs to another login")
	case claims.Party != a.client.ClientID && (claims.Party != "" || len(token.Audience) > 1):
		return Identity{}, errors.New("the ID token was issued to another client")
	case model.CheckLine("the subject", token.Subject, model.MaxClaim) != nil:
		return Identity{}, errors.New("the ID token has no valid subject")
	}

	id := Identity{Issuer: a.client.Issuer, Subject: token.Subject}
	groups, sent := named[a.client.GroupsClaim]
	if !sent {
		id.TooManyGroups = claims.Elsewhere[a.client.GroupsClaim] != "" || claims.HasGroups != nil
		return id, nil
	}
	id.Groups, err = readGroups(groups)
	return id, err
}

// readGroups takes a list of names. Some providers send a single group without the list.
func readGroups(claim json.RawMessage) ([]string, error) {
	var list []string
	if json.Unmarshal(claim, &list) == nil {
		return list, nil
	}

	var one string
	if json.Unmarshal(claim, &one) == nil {
		return []string{one}, nil
	}
	return nil, errors.New("the groups in the ID token are not a list of names")
}
