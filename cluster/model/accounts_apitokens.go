package model

import (
	"slices"
	"strings"
	"time"
)

// An APIToken lets a program act for an account, with at most the rights of that account.
type APIToken struct {
	// ID is the name, a dot, and random characters. The audit log has only the ID, which stays readable after the token is gone.
	ID      string      `json:"id"`
	Hash    string      `json:"hash"`            // SHA-256 of the secret
	Roles   []RoleGrant `json:"roles,omitempty"` // the roles that it is limited to; if empty, all roles of the account
	Created time.Time   `json:"created"`
	Expires time.Time   `json:"expires"`

	Client string `json:"client,omitempty" since:"8"` // if set, it can only request periods for this client, and close it
}

// Name returns the name that the owner gave the token.
func (t APIToken) Name() string { return APITokenName(t.ID) }

func APITokenName(id string) string {
	name, _, _ := strings.Cut(id, ".")
	return name
}

// NewAPITokenID returns a new ID for a token with the given name.
func NewAPITokenID(name string) (string, error) {
	return name + "." + NewID()[:8], About("name", CheckName("name of the API token", name))
}

func CheckAPITokenID(id string) error {
	if !apiTokenPattern.MatchString(id) { // it may be the secret, so the message does not repeat it
		return Errorf(Invalid, "this is not the ID of an API token: an ID is the name of the token, a dot, and 8 characters")
	}
	return nil
}

// Expired reports whether the token has expired at the time now.
func (t APIToken) Expired(now time.Time) bool { return !now.Before(t.Expires) }

// Stale reports whether the token expired so long ago that it is no longer listed. The next new token removes it.
func (t APIToken) Stale(now time.Time) bool { return t.Expired(now.Add(-keepExpiredAPITokens)) }

// APIToken returns the account's token with the given ID.
func (a Account) APIToken(id string) (APIToken, bool) {
	for _, t := range a.APITokens {
		if t.ID == id {
			return t, true
		}
	}
	return APIToken{}, false
}

// RolesWith returns the roles that both the account and its token have, each for the slots that both allow.
func (a Account) RolesWith(t APIToken) []RoleGrant {
	if len(t.Roles) == 0 {
		return a.Roles
	}

	var roles []RoleGrant
	for _, has := range a.Roles {
		i := slices.IndexFunc(t.Roles, func(r RoleGrant) bool { return r.Role == has.Role })
		if i < 0 {
			continue
		}

		switch limit := t.Roles[i]; {
		case len(limit.Slots) == 0:
			roles = append(roles, has)
		case len(has.Slots) == 0:
			roles = append(roles, limit)
		default:
			has.Slots, _ = DeleteFrom(has.Slots, func(label string) bool { return !slices.Contains(limit.Slots, label) })
			if len(has.Slots) > 0 { // a role without slots would be for all of them
				roles = append(roles, has)
			}
		}
	}

	return roles
}

// A PendingAPIToken already has a secret, which works once its request is approved.
type PendingAPIToken struct {
	APIToken
	Approval string
}
