package commands

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	ActAPITokenCreate = "api-token.create"
	ActAPITokenRevoke = "api-token.revoke"
)

// CreateAPIToken adds a token to the actor's own account. Tokens are immutable: other roles or another expiry need a new one.
type CreateAPIToken struct {
	Account string            `json:"account"`
	ID      string            `json:"id"` // NewAPITokenID
	Hash    string            `json:"hash"`
	Roles   []model.RoleGrant `json:"roles,omitempty"`
	Expires time.Time         `json:"expires"`

	Client string `json:"client,omitempty" since:"8"` // see model.APIToken; Roles is then ClientRoles of its slot
}

// ClientRoles returns the roles of a token for one client of a slot.
func ClientRoles(slot string) []model.RoleGrant {
	return []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{slot}}}
}

func (c *CreateAPIToken) Kind() string { return ActAPITokenCreate }

func (c *CreateAPIToken) Describe() (string, string) {
	roles := "all roles of the account"
	if len(c.Roles) > 0 {
		roles = DescribeRoles(c.Roles)
	}
	if c.Client != "" {
		roles = "the rights to request a period for the client " + c.Client + ", and to close it"
	}
	return "account/" + c.Account, model.ClipTo("API token "+c.ID+", until "+c.Expires.UTC().Format(time.RFC3339)+", with "+roles, model.MaxText)
}

func (c *CreateAPIToken) Validate() error {
	if !model.HashPattern.MatchString(c.Hash) { // it may be the secret, so the message does not repeat it
		return model.Errorf(model.Invalid, "the hash of the API token is not SHA-256 in hexadecimal")
	}
	for _, r := range c.Roles {
		if len(r.Slots) > model.MaxAPITokenSlots {
			return model.About("roles", model.Errorf(model.Invalid, "the role %q names %d slots; a token can name at most %d",
				model.Clip(r.Role), len(r.Slots), model.MaxAPITokenSlots))
		}
	}
	return model.Check(
		model.CheckAccountName(c.Account),
		model.CheckAPITokenID(c.ID),
		model.About("roles", checkRoles(c.Roles)),
		model.About("client", model.Optional(c.Client, model.CheckName("name of the client", c.Client))),
		model.CheckTime("the expiry", c.Expires),
	)
}

// RevokeAPIToken revokes a token, even one that waits for approval. Its owner, the token itself and account managers may send it.
type RevokeAPIToken struct {
	Account string `json:"account"`
	ID      string `json:"id"`
}

func (c *RevokeAPIToken) Kind() string { return ActAPITokenRevoke }

func (c *RevokeAPIToken) Describe() (string, string) {
	return "account/" + c.Account, "API token " + c.ID
}

func (c *RevokeAPIToken) Validate() error {
	return model.Check(model.CheckAccountName(c.Account), model.CheckAPITokenID(c.ID))
}
