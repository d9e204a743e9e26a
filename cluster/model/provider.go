package model

import (
	"slices"
	"time"
)

// Limits of the company login.
const (
	LinkLife     = 7 * 24 * time.Hour  // of the one-time link that binds an account
	MaxIdleLogin = 30 * 24 * time.Hour // without a login for so long, the API tokens of a company account end
	MaxClaim     = 255                 // bytes of a subject (OpenID Connect Core, section 2), and of a group
)

// A Provider is the company's identity provider, through which people log in with OpenID Connect.
type Provider struct {
	Issuer      string `json:"issuer"` // its URL, exactly as its ID tokens have it
	ClientID    string `json:"client_id"`
	Scopes      string `json:"scopes,omitempty"`          // those to request besides openid, separated by spaces
	GroupsClaim string `json:"groups_claim"`              // the claim of the ID token that has the groups
	CA          string `json:"ca_certificates,omitempty"` // in PEM format; empty: those that the machine trusts
	Secret      string `json:"secret_id"`                 // identifies the client secret, which only the nodes have
	SecretAfter string `json:"secret_after,omitempty"`    // the last retired identity key of the cluster when the secret was entered
	Saved       Saved  `json:"saved,omitzero"`
}

// A Binding ties a company account to one person of one provider. It has either a link or a subject.
type Binding struct {
	Issuer    string    `json:"issuer"`
	LinkKey   []byte    `json:"link_key,omitempty"` // Ed25519, derived from the code in the one-time link
	LinkUntil time.Time `json:"link_until,omitzero"`
	Subject   string    `json:"subject,omitempty"`
	Groups    []string  `json:"groups,omitempty"` // of those that the account's roles require, the ones that its last login had; sorted
	LastLogin time.Time `json:"last_login,omitzero"`
}

// IsCompany reports whether the account logs in through the provider. It then has no password.
func (a Account) IsCompany() bool { return a.Binding.Issuer != "" }

// WithoutBinding returns a company account as a local one, whose roles cannot require groups.
func (a Account) WithoutBinding() Account {
	a.Binding = Binding{}
	a.Roles = slices.Clone(a.Roles)
	for i := range a.Roles {
		a.Roles[i].Group = ""
	}
	return a
}

// Withholds reports whether a role has no effect, because the account's last login lacked its group.
func (a Account) Withholds(r RoleGrant) bool {
	return r.Group != "" && !slices.Contains(a.Binding.Groups, r.Group)
}

// InEffect returns the account without the roles that it withholds. It says what the account may do now. Whoever asks what the account
// could do uses all its roles, because the provider can give a group back at any time.
func (a Account) InEffect() Account {
	if a.IsCompany() {
		a.Roles, _ = DeleteFrom(a.Roles, a.Withholds)
	}
	return a
}

// RequiredGroups returns those of some groups that the account's roles require, sorted.
func (a Account) RequiredGroups(groups []string) (required []string) {
	for _, r := range a.Roles {
		if r.Group != "" && slices.Contains(groups, r.Group) {
			required = append(required, r.Group)
		}
	}
	slices.Sort(required)
	return slices.Compact(required)
}

// Bounded returns a token of the account with the time at which it ends unless its owner logs in again.
func (a Account) Bounded(t APIToken) APIToken {
	if idle := a.Binding.LastLogin.Add(MaxIdleLogin); a.IsCompany() && idle.Before(t.Expires) {
		t.Expires = idle
	}
	return t
}
