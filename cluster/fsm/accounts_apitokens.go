package fsm

import (
	"slices"
	"strings"
	"time"
)

// API tokens let programs act for an account without its password. This file creates, limits and revokes them.

// An APIToken lets a program act for an account, with at most the rights of that account.
type APIToken struct {
	// ID is the name, a dot, and random characters. The audit log has only the ID, which stays readable after the token is gone.
	ID      string      `json:"id"`
	Hash    string      `json:"hash"`            // SHA-256 of the secret
	Roles   []RoleGrant `json:"roles,omitempty"` // the roles that it is limited to; if empty, all roles of the account
	Created time.Time   `json:"created"`
	Expires time.Time   `json:"expires"`
}

// Name returns the name that the owner gave the token.
func (t APIToken) Name() string { return apiTokenName(t.ID) }

func apiTokenName(id string) string {
	name, _, _ := strings.Cut(id, ".")
	return name
}

// NewAPITokenID returns a new ID for a token with the given name.
func NewAPITokenID(name string) (string, error) {
	return name + "." + NewID()[:8], About("name", checkName("name of the API token", name))
}

func checkAPITokenID(id string) error {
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
			has.Slots, _ = dropped(has.Slots, func(label string) bool { return !slices.Contains(limit.Slots, label) })
			if len(has.Slots) > 0 { // a role without slots would be for all of them
				roles = append(roles, has)
			}
		}
	}

	return roles
}

// CheckAPIToken refuses an actor whose token was revoked, or has expired at the time now. An actor without a token passes.
func (s *State) CheckAPIToken(a Actor, now time.Time) error {
	if a.Token == "" {
		return nil
	}
	t, ok := s.Accounts[a.Name].APIToken(a.Token)
	switch {
	case !ok || a.Kind != ByAccount:
		return refuse("api-token-revoked", a.Token)
	case t.Expired(now):
		return refuse("api-token-expired", a.Token, t.Expires.UTC().Format(time.RFC3339))
	}
	return nil
}

// InPerson returns an error if the actor uses an API token. It guards actions that only people may take.
func (a Actor) InPerson() error {
	if a.Token != "" {
		return refuse("api-token-in-person", a.Token)
	}
	return nil
}

// authorizeAPIToken applies the limits of an actor's token to the permission p, which its account has. g says who has that permission.
func (s *State) authorizeAPIToken(a Actor, p Permission, g grant, slot string) error {
	if g.inPerson {
		return a.InPerson()
	}
	account := s.Accounts[a.Name]
	t, _ := account.APIToken(a.Token)
	if g.everyone || slices.ContainsFunc(account.RolesWith(t), func(r RoleGrant) bool {
		return slices.Contains(g.whose(), r.Role) && (g.some || s.covers(r, g, slot))
	}) {
		return nil
	}
	return refuse("api-token-limited", a.Token, p, clipTo(describeRoles(t.Roles), maxLabel*4))
}

const (
	apiTokenCreate = "api-token.create"
	apiTokenRevoke = "api-token.revoke"
)

// CreateAPIToken adds a token to the actor's own account. Tokens are immutable: other roles or another expiry need a new one.
type CreateAPIToken struct {
	Account string      `json:"account"`
	ID      string      `json:"id"` // NewAPITokenID
	Hash    string      `json:"hash"`
	Roles   []RoleGrant `json:"roles,omitempty"`
	Expires time.Time   `json:"expires"`
}

func (c *CreateAPIToken) Kind() string { return apiTokenCreate }

// A token is one more holder of the account's rights, who needs no password.
func (c *CreateAPIToken) rules() rules {
	return personal(ofRoles(c.Roles), effects{is: []string{accountPut, factorCertified}, renews: apiTokenName(c.ID)})
}

func (c *CreateAPIToken) describe() (string, string) {
	roles := "all roles of the account"
	if len(c.Roles) > 0 {
		roles = describeRoles(c.Roles)
	}
	return "account/" + c.Account, clipTo("API token "+c.ID+", until "+c.Expires.UTC().Format(time.RFC3339)+", with "+roles, maxText)
}

func (c *CreateAPIToken) validate() error {
	if !hashPattern.MatchString(c.Hash) { // it may be the secret, so the message does not repeat it
		return Errorf(Invalid, "the hash of the API token is not SHA-256 in hexadecimal")
	}
	for _, r := range c.Roles {
		if len(r.Slots) > maxAPITokenSlots {
			return About("roles", Errorf(Invalid, "the role %q names %d slots; a token can name at most %d", clip(r.Role), len(r.Slots), maxAPITokenSlots))
		}
	}
	return check(checkAccountName(c.Account), checkAPITokenID(c.ID), About("roles", checkRoles(c.Roles)), checkTime("the expiry", c.Expires))
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *CreateAPIToken) allowed(s *State, m Meta) error {
	a, err := s.personal(c.Account, m)
	if err != nil {
		return err
	}

	for _, r := range c.Roles {
		for _, label := range r.Slots {
			if _, err := s.labeled(label); err != nil {
				return err
			}
		}
		// The account must have the role, and for each slot that the token names. A role without slots gets those of the account: see
		// RolesWith.
		if !a.Has(r.Role) || (len(r.Slots) > 0 && widens(a, c.Roles, r.Role)) {
			return refuse("api-token-role", a.Name, clipTo(r.String(), maxLabel*4))
		}
	}

	// Count the tokens that have not expired: those of this account, and those of all accounts.
	own := 0
	all := 0
	for _, name := range sorted(s.Accounts) {
		for _, t := range s.Accounts[name].APITokens {
			switch {
			case t.ID == c.ID || t.Hash == c.Hash:
				return refuse("api-token-exists")
			case t.Expired(m.Time):
				continue
			case name == a.Name && t.Name() == apiTokenName(c.ID):
				return refuse("api-token-name", a.Name, t.Name())
			case name == a.Name:
				own++
			}
			all++
		}
	}

	switch {
	case !m.Time.Before(c.Expires):
		return refuse("api-token-past", c.Expires.UTC().Format(time.RFC3339))
	case c.Expires.After(m.Time.Add(maxAPITokenLife)):
		return refuse("api-token-long")
	case own >= maxOwnAPITokens:
		return refuse("own-api-tokens-full", a.Name, own)
	case all >= maxAPITokens:
		return refuse("api-tokens-full", all)
	}

	return nil
}

// apply also removes expired tokens: those that are stale, and those that must give up their name or make room for the new one.
func (c *CreateAPIToken) apply(s *State, m Meta) error {
	all := 0
	for _, a := range s.Accounts {
		all += len(a.APITokens)
	}

	for _, name := range sorted(s.Accounts) {
		own := name == c.Account
		full := all >= maxAPITokens || (own && len(s.Accounts[name].APITokens) >= maxOwnAPITokens)
		s.removeAPITokens(name, m, func(t APIToken) bool {
			return t.Stale(m.Time) || (t.Expired(m.Time) && (full || (own && t.Name() == apiTokenName(c.ID))))
		})
	}

	a := s.Accounts[c.Account]
	a.APITokens = append(slices.Clip(a.APITokens), APIToken{ID: c.ID, Hash: c.Hash, Roles: c.Roles, Created: m.Time, Expires: c.Expires.UTC()})
	s.Accounts = with(s.Accounts, a.Name, a)
	return nil
}

// RevokeAPIToken revokes a token, even one that waits for approval. Its owner, the token itself and account managers may send it.
type RevokeAPIToken struct {
	Account string `json:"account"`
	ID      string `json:"id"`
}

func (c *RevokeAPIToken) Kind() string { return apiTokenRevoke }
func (c *RevokeAPIToken) rules() rules { return scriptable(noScope, noEffects) }
func (c *RevokeAPIToken) describe() (string, string) {
	return "account/" + c.Account, "API token " + c.ID
}
func (c *RevokeAPIToken) validate() error {
	return check(checkAccountName(c.Account), checkAPITokenID(c.ID))
}

func (c *RevokeAPIToken) apply(s *State, m Meta) error {
	if !m.Actor.speaksFor(Actor{Kind: ByAccount, Name: c.Account, Token: c.ID}) {
		if err := Authorize(s, m.Actor, m.Node, MayManageAccounts, ""); err != nil {
			return err
		}
	}

	for _, p := range s.PendingAPITokens(c.Account, m.Time) {
		if p.ID == c.ID {
			s.endApproval(s.Approvals[p.Approval], m, ApprovalWithdrawn, "the API token was revoked")
			return nil
		}
	}

	if len(s.removeAPITokens(c.Account, m, func(t APIToken) bool { return t.ID == c.ID })) == 0 {
		return refuse("no-api-token", c.Account, c.ID)
	}
	return nil
}

// A PendingAPIToken already has a secret, which works once its request is approved.
type PendingAPIToken struct {
	APIToken
	Approval string
}

// PendingAPITokens returns the tokens of an account that wait for approval.
func (s *State) PendingAPITokens(account string, now time.Time) (list []PendingAPIToken) {
	for _, id := range sorted(s.Approvals) {
		a := s.Approvals[id]
		if a.Kind != apiTokenCreate || a.StateAt(now) != ApprovalWaiting {
			continue
		}
		if c, ok := a.Asks().(*CreateAPIToken); ok && c.Account == account {
			list = append(list, PendingAPIToken{APIToken{ID: c.ID, Roles: c.Roles, Created: a.Created, Expires: c.Expires}, id})
		}
	}
	return list
}

// removeAPITokens removes and returns the matching tokens of an account, and withdraws their requests for approval.
func (s *State) removeAPITokens(account string, m Meta, which func(APIToken) bool) []APIToken {
	a := s.Accounts[account]
	removed, _ := dropped(a.APITokens, func(t APIToken) bool { return !which(t) })
	if len(removed) == 0 {
		return nil
	}
	a.APITokens, _ = dropped(a.APITokens, which)
	s.Accounts = with(s.Accounts, account, a)
	for _, t := range removed {
		s.withdrawRequests(m, "the API token "+t.ID+" has ended", func(r Approval) bool { return r.Asker == Actor{Kind: ByAccount, Name: account, Token: t.ID} })
	}
	return removed
}

// withdrawRequests withdraws the waiting requests for approval for which the function which is true.
func (s *State) withdrawRequests(m Meta, why string, which func(Approval) bool) {
	for _, id := range sorted(s.Approvals) {
		switch a := s.Approvals[id]; {
		case a.StateAt(m.Time) == ApprovalWaiting && which(a):
			s.endApproval(a, m, ApprovalWithdrawn, why)
		case a.Running != "" && which(a):
			s.spendApproval(a)
		}
	}
}

// revokeAPITokens removes the matching tokens of an account as a side effect of another command, and records why.
func (s *State) revokeAPITokens(account string, m Meta, why string, which func(APIToken) bool) {
	for _, t := range s.removeAPITokens(account, m, which) {
		s.record(m, Entry{Act: apiTokenRevoke, Object: "account/" + account, Result: Done, Detail: "API token " + t.ID + ", because " + why})
	}
}

// endAPITokens revokes all tokens of the accounts, including those that wait for approval.
func (s *State) endAPITokens(m Meta, why string, accounts ...string) {
	for _, name := range accounts {
		s.revokeAPITokens(name, m, why, func(APIToken) bool { return true })
	}
	s.withdrawRequests(m, why, func(a Approval) bool { return a.Kind == apiTokenCreate && slices.Contains(accounts, a.Asker.Name) })
}

// ungrantAPITokens removes a slot from the roles of all API tokens, as ungrant does for accounts. It revokes a token that would have no
// role left, because a token without roles has all roles of its account.
func (s *State) ungrantAPITokens(label string, m Meta) {
	for _, name := range sorted(s.Accounts) {
		s.revokeAPITokens(name, m, "its only slot "+label+" was removed", func(t APIToken) bool {
			return len(t.Roles) > 0 && len(withoutSlot(t.Roles, label)) == 0
		})
		a := s.Accounts[name]
		if len(a.APITokens) == 0 {
			continue
		}
		a.APITokens = slices.Clone(a.APITokens)
		for i, t := range a.APITokens {
			a.APITokens[i].Roles = withoutSlot(t.Roles, label)
		}
		s.Accounts = with(s.Accounts, name, a)
	}
}
