// Package oidctest is a stand-in for an OpenID Connect provider. It checks what a real one checks: the client's secret, PKCE, the redirect
// address, and that a code is used once. Tests play its administrator, who can appear as anybody and forge any token.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// The only client that a Provider knows.
const (
	ClientID     = "keyferry"
	ClientSecret = "stand-in secret: 7+/="
)

// A Provider listens on loopback, with TLS.
type Provider struct {
	Issuer  string
	Address string // host:port
	CA      string // PEM

	server *httptest.Server
	closed chan struct{}

	mu      sync.Mutex
	key     jose.JSONWebKey
	person  Person
	hangs   bool
	keysURL string
	codes   map[string]grant
}

// A Person is who logs in.
type Person struct {
	Subject string
	Groups  []string
	Forge   func(*Token) // changes the ID token before it is signed; may be nil
}

// A Token is an ID token.
type Token struct {
	Issuer    string            `json:"iss"`
	Subject   string            `json:"sub"`
	Audience  []string          `json:"aud"`
	Party     string            `json:"azp,omitempty"`
	Nonce     string            `json:"nonce,omitempty"`
	IssuedAt  int64             `json:"iat"`
	Expires   int64             `json:"exp"`
	Groups    []string          `json:"groups,omitempty"`
	Elsewhere map[string]string `json:"_claim_names,omitempty"`
	Sources   map[string]Source `json:"_claim_sources,omitempty"`

	Unsigned bool             `json:"-"`
	Key      *jose.JSONWebKey `json:"-"` // signs in place of the provider's key
}

// A Source is where a claim can be fetched.
type Source struct {
	Endpoint string `json:"endpoint"`
}

// LeaveOutGroups does what Entra ID does for a person with more than 200 groups.
func LeaveOutGroups(t *Token) {
	t.Groups = nil
	t.Elsewhere = map[string]string{"groups": "src1"}
	t.Sources = map[string]Source{"src1": {Endpoint: t.Issuer + "/groups"}}
}

// SignWithUnknownKey signs a token with a key that the provider has not published.
func SignWithUnknownKey(t *Token) { t.Key = new(newKey()) }

type grant struct {
	person                     Person
	nonce, challenge, redirect string
}

// Start returns a running Provider, which the caller must close.
func Start() *Provider {
	p := &Provider{closed: make(chan struct{}), key: newKey(), codes: map[string]grant{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", p.discovery)
	mux.HandleFunc("GET /keys", p.keys)
	mux.HandleFunc("GET /authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)

	p.server = httptest.NewUnstartedServer(p.unlessHanging(mux))
	p.server.Config.ErrorLog = log.New(io.Discard, "", 0) // clients that distrust the certificate
	p.server.StartTLS()

	p.Issuer = p.server.URL
	p.Address = p.server.Listener.Addr().String()
	p.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: p.server.Certificate().Raw}))
	p.keysURL = p.Issuer + "/keys"
	return p
}

// Close stops the provider.
func (p *Provider) Close() {
	close(p.closed)
	p.server.Close()
}

func newKey() jose.JSONWebKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	return jose.JSONWebKey{Key: key, KeyID: rand.Text(), Algorithm: string(jose.ES256), Use: "sig"}
}

// LogIn sets who the browsers are that come to the authorization endpoint.
func (p *Provider) LogIn(person Person) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.person = person
}

// RotateKey replaces the signing key, and withdraws the old one.
func (p *Provider) RotateKey() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.key = newKey()
}

// Hang makes the provider accept requests and never answer them, or ends that for new requests.
func (p *Provider) Hang(hangs bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hangs = hangs
}

// MoveKeys makes discovery name another address for the public keys.
func (p *Provider) MoveKeys(address string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.keysURL = address
}

// Authorize logs a person in at the address to which a client has sent the browser, and returns the address to which it goes back.
func (p *Provider) Authorize(address string, person Person) (callback string, err error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}

	q := u.Query()
	if u.Path != "/authorize" || q.Get("client_id") != ClientID || q.Get("response_type") != "code" || q.Get("code_challenge_method") != "S256" {
		return "", errors.New("not a request for an authorization code with PKCE: " + address)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	code := rand.Text()
	p.codes[code] = grant{person, q.Get("nonce"), q.Get("code_challenge"), q.Get("redirect_uri")}
	return q.Get("redirect_uri") + "?" + url.Values{"code": {code}, "state": {q.Get("state")}, "iss": {p.Issuer}}.Encode(), nil
}

func (p *Provider) unlessHanging(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		hangs := p.hangs
		p.mu.Unlock()
		if !hangs {
			next.ServeHTTP(w, r)
			return
		}

		select {
		case <-r.Context().Done():
		case <-p.closed:
		}
		panic(http.ErrAbortHandler) // returning would send an empty answer, which a client that is giving up can still read
	})
}

func (p *Provider) discovery(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	respond(w, http.StatusOK, struct {
		Issuer        string   `json:"issuer"`
		Authorization string   `json:"authorization_endpoint"`
		Token         string   `json:"token_endpoint"`
		Keys          string   `json:"jwks_uri"`
		Algorithms    []string `json:"id_token_signing_alg_values_supported"`
	}{p.Issuer, p.Issuer + "/authorize", p.Issuer + "/token", p.keysURL, []string{"ES256", "none"}})
}

func (p *Provider) keys(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	respond(w, http.StatusOK, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{p.key.Public()}})
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	person := p.person
	p.mu.Unlock()

	callback, err := p.Authorize(r.URL.String(), person)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	http.Redirect(w, r, callback, http.StatusFound)
}

type refusal struct {
	Error string `json:"error"`
}

func (p *Provider) token(w http.ResponseWriter, r *http.Request) {
	if id, secret, _ := r.BasicAuth(); id != ClientID || secret != url.QueryEscape(ClientSecret) {
		respond(w, http.StatusUnauthorized, refusal{"invalid_client"})
		return
	}

	p.mu.Lock()
	g, known := p.codes[r.FormValue("code")]
	delete(p.codes, r.FormValue("code"))
	key := p.key
	p.mu.Unlock()

	challenge := sha256.Sum256([]byte(r.FormValue("code_verifier")))
	if !known || g.challenge != base64.RawURLEncoding.EncodeToString(challenge[:]) || g.redirect != r.FormValue("redirect_uri") {
		respond(w, http.StatusBadRequest, refusal{"invalid_grant"})
		return
	}

	now := time.Now()
	t := Token{Issuer: p.Issuer, Subject: g.person.Subject, Audience: []string{ClientID}, Nonce: g.nonce, IssuedAt: now.Unix(),
		Expires: now.Add(time.Minute).Unix(), Groups: g.person.Groups, Key: &key}
	if g.person.Forge != nil {
		g.person.Forge(&t)
	}

	signed, err := t.sign()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	respond(w, http.StatusOK, struct {
		Access string `json:"access_token"`
		Type   string `json:"token_type"`
		ID     string `json:"id_token"`
	}{rand.Text(), "Bearer", signed})
}

func (t Token) sign() (string, error) {
	claims, err := json.Marshal(t)
	if err != nil {
		return "", err
	}
	if t.Unsigned {
		encode := base64.RawURLEncoding.EncodeToString
		return encode([]byte(`{"alg":"none"}`)) + "." + encode(claims) + ".", nil
	}

	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: t.Key}, nil)
	if err != nil {
		return "", err
	}
	signed, err := signer.Sign(claims)
	if err != nil {
		return "", err
	}
	return signed.CompactSerialize()
}

func respond[T any](w http.ResponseWriter, status int, body T) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body) // a client that has gone needs no answer
}
