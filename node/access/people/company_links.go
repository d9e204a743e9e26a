package people

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/node/base/acts"
)

// LinkPath is the page of WebConf that a one-time link opens.
const LinkPath = "/login/link"

// A CompanyAccount says how an account is bound to the identity provider.
type CompanyAccount struct {
	Issuer    string    `json:"issuer"`
	Subject   string    `json:"subject,omitempty"`   // the provider's ID of the person; missing until they have used the link
	LinkUntil time.Time `json:"link_until,omitzero"` // when the unused link expires
	Orphaned  bool      `json:"orphaned,omitempty"`  // the issuer is not that of the cluster's provider, so the account cannot log in
	Groups    []string  `json:"groups,omitempty"`    // those that its roles require and its last login had
}

// Obstacle says in a few words why the person cannot log in, or returns "".
func (c *CompanyAccount) Obstacle() string {
	switch {
	case c == nil:
		return ""
	case c.Orphaned:
		return "bound to a former provider"
	case c.Subject != "":
		return ""
	case time.Now().Before(c.LinkUntil):
		return "link not used yet"
	}
	return "link expired"
}

func companyAccountOf(a model.Account, p model.Provider) *CompanyAccount {
	if !a.IsCompany() {
		return nil
	}
	b := a.Binding
	return &CompanyAccount{Issuer: b.Issuer, Subject: b.Subject, LinkUntil: b.LinkUntil, Orphaned: b.Issuer != p.Issuer, Groups: b.Groups}
}

// AddLinked is Add for a company account. It returns the one-time link with which the person binds it.
func (a *Accounts) AddLinked(ctx context.Context, caller callers.Caller, p NewPerson) (address string, err error) {
	if err := model.CheckAccountName(p.Name); err != nil {
		return "", acts.Refusing(err)
	}
	address, link, err := a.newLink()
	if err != nil {
		return "", err
	}

	cmd := &commands.PutAccount{Name: p.Name, FullName: strings.TrimSpace(p.FullName), Roles: p.Roles, New: true, Link: link}
	return address, unlessBehind(a.h.Apply(ctx, cmd, caller))
}

// Link is ResetPassword with a one-time link in place of the password. The account becomes a company account, or loses its binding.
func (a *Accounts) Link(ctx context.Context, caller callers.Caller, name string) (address string, err error) {
	if caller.Kind == model.ByAccount && caller.Name == name {
		return "", acts.Refuse("another security officer must create the link for your account")
	}
	address, link, err := a.newLink()
	if err != nil {
		return "", err
	}
	return address, unlessBehind(a.h.Apply(ctx, &commands.ResetPassword{Name: name, Link: link}, caller))
}

func (a *Accounts) newLink() (address string, link *commands.Link, err error) {
	s := a.h.State()
	if s.Provider.Issuer == "" {
		return "", nil, model.Refuse("no-provider")
	}

	code := rand.Text()
	address = strings.TrimSuffix(s.Nodes[a.h.Name()].WebURL, "/") + LinkPath + "?code=" + code
	return address, &commands.Link{Issuer: s.Provider.Issuer, Key: linkKey(code).Public().(ed25519.PublicKey)}, nil
}

// linkKey needs no slow function, because a code has 130 random bits.
func linkKey(code string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte("keyferry link\x00" + code))
	return ed25519.NewKeyFromSeed(seed[:])
}

var errLink = acts.Refuse("this link does not work: it is incomplete, was used or replaced, has expired, or still waits for approval. " +
	"If you have not used it yourself, tell a security officer")

// Linked returns the account that the code of a link can bind.
func (a *Accounts) Linked(code string) (model.Account, error) { return a.linked(linkKey(code)) }

func (a *Accounts) linked(key ed25519.PrivateKey) (model.Account, error) {
	s := a.h.State()
	account := rules.LinkedAccount(s, key.Public().(ed25519.PublicKey))
	if account.Disabled || !time.Now().Before(account.Binding.LinkUntil) || account.Binding.Issuer != s.Provider.Issuer {
		return model.Account{}, errLink
	}
	return account, nil
}
