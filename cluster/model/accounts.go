package model

import (
	"slices"
	"strings"
	"time"
)

// Account is a person who may log in, on any node.
type Account struct {
	Name       string      `json:"name"`
	FullName   string      `json:"full_name,omitempty"`
	Hash       string      `json:"hash"`                  // of the password: argon2id in its usual encoding
	MustChange bool        `json:"must_change,omitempty"` // the password is temporary: it opens nothing but the page to change it
	Roles      []RoleGrant `json:"roles"`
	Disabled   bool        `json:"disabled,omitempty"` // may not log in, and may do nothing
	Created    time.Time   `json:"created"`
	By         string      `json:"by"`
	Version    uint64      `json:"version"` // of who it is and what it may do: see cluster/rules/replaces.go

	Given Given `json:"given,omitzero"` // the last password that somebody else has chosen

	SigningKey []byte `json:"signing_key,omitempty" since:"8"` // Ed25519, derived from the password; none until somebody logs in with that

	Binding Binding `json:"binding,omitzero" since:"8"` // of a company account

	Factors
	SessionEpoch uint64 `json:"session_epoch,omitempty"` // how often all sessions were ended: one from before is over
	Locks        []Lock `json:"locks,omitempty"`         // by node

	APITokens []APIToken `json:"api_tokens,omitempty"` // oldest first

	Needed bool `json:"needed,omitempty"` // it was disabled although the policy of a slot needs it, so that policy still guards itself
}

// RoleGrant is a role that an account has, for every slot or for some.
type RoleGrant struct {
	Role  string   `json:"role"`            // SecurityOfficer, CryptoOfficer, CryptoUser, Auditor or BackupOperator
	Slots []string `json:"slots,omitempty"` // labels of the slots that it is limited to, or empty for all; only for CryptoOfficer and CryptoUser

	Group string `json:"group,omitempty" since:"8"` // for a company account: the provider's group without which the role has no effect
}

func (r RoleGrant) String() string {
	text := r.Role
	if len(r.Slots) > 0 {
		text += " of " + strings.Join(r.Slots, ", ")
	}
	if r.Group != "" {
		text += " while in group " + r.Group
	}
	return text
}

// Reaches reports whether the role applies to a slot.
func (r RoleGrant) Reaches(slot Slot) bool {
	if len(r.Slots) == 0 {
		return !slot.Isolated || !IsSlotRole(r.Role)
	}
	return slices.Contains(r.Slots, slot.Label)
}

// IsSlotRole tells whether a role can be for some slots only.
func IsSlotRole(role string) bool { return role == CryptoOfficer || role == CryptoUser }

// Has tells whether the account has a role, for at least one slot.
func (a Account) Has(role string) bool {
	return slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return r.Role == role })
}

func (a Account) IsOfficer() bool { return !a.Disabled && a.Has(SecurityOfficer) }

// Given records the last password of an account that another person has chosen, and therefore knows.
type Given struct {
	By       string    `json:"by"`
	Time     time.Time `json:"time"`
	Replaced time.Time `json:"replaced,omitzero"`          // when a user who logged in with it chose another; zero: not yet
	Unseen   bool      `json:"unseen,omitempty" since:"8"` // an API token of By has created the account, so nobody knows the password
}

// InUse reports whether the account still has the password that another person has chosen.
func (g Given) InUse() bool { return g.By != "" && g.Replaced.IsZero() }

// KnownTo reports whether a person knows the password of the account, because they have chosen it.
func (a Account) KnownTo(who Actor) bool {
	return who.Kind == ByAccount && a.Given.InUse() && a.Given.By == who.String()
}

// Foreign returns the certificates that other users have added to the account.
func (a Account) Foreign() []ClientCertificate {
	return slices.DeleteFunc(slices.Clone(a.Certificates), func(c ClientCertificate) bool {
		return c.By == "" || c.By == Actor{Kind: ByAccount, Name: a.Name}.String()
	})
}

// Lock says that a node takes no password for an account before Until, because of so many wrong ones.
// It is replicated so that it is seen, and can be lifted, on any node, also while that node is away.
type Lock struct {
	Node  string    `json:"node"`
	Tries int       `json:"tries"` // wrong passwords in a row
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
}
