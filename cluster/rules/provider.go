package rules

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Whoever sets the identity provider decides who can appear as the company accounts.
func providerRules() Rules {
	return personal(noScope, effects{Is: []string{model.ActAccountPut, model.ActAccountReset}, Renews: "provider"})
}

// The link has passed the policies, so binding needs no approval.
func bindAccountRules() Rules  { return personal(noScope, noEffects) }
func reportGroupsRules() Rules { return report(noScope) }

// CheckIssuer refuses an issuer that is not that of the cluster's provider.
func CheckIssuer(s *state.State, issuer string) error {
	if s.Provider.Issuer == "" {
		return model.Refuse("no-provider")
	}
	if s.Provider.Issuer != issuer {
		return model.Refuse("provider-changed", issuer)
	}
	return nil
}

func linkAllowed(link *commands.Link, s *state.State) error {
	if link == nil {
		return nil
	}
	return CheckIssuer(s, link.Issuer)
}

// putAccountAllowed refuses a group for a local account, which no login could meet.
func putAccountAllowed(c *commands.PutAccount, s *state.State, m model.Meta) error {
	if err := m.Actor.InPerson(); err != nil && c.Link != nil { // a token may ask for an account, but must not know a way into it
		return err
	}

	isCompany := c.Link != nil || s.Accounts[c.Name].IsCompany()
	if !isCompany && slices.ContainsFunc(c.Roles, func(r model.RoleGrant) bool { return r.Group != "" }) {
		return model.Refuse("group-local", c.Name)
	}
	return linkAllowed(c.Link, s)
}

func bindAccountAllowed(c *commands.BindAccount, s *state.State, m model.Meta) error {
	if !state.IsOwnAccount(m, c.Name) {
		return model.Refuse("not-own", c.Name)
	}

	b := s.Accounts[c.Name].Binding
	if !m.Time.Before(b.LinkUntil) {
		return model.Refuse("link-void", c.Name)
	}
	if err := model.Check(checkSignedBy(b.LinkKey, s, c, m), CheckIssuer(s, b.Issuer)); err != nil {
		return err
	}
	if other := BoundAccount(s, b.Issuer, c.Subject); other.Name != "" {
		return model.Refuse("subject-bound", other.Name)
	}
	return nil
}

// BoundAccount returns the account that is bound to a subject of an issuer, or the zero Account.
func BoundAccount(s *state.State, issuer, subject string) model.Account {
	return findAccount(s, func(b model.Binding) bool { return subject != "" && b.Issuer == issuer && b.Subject == subject })
}

// LinkedAccount returns the account whose unused link has a key, or the zero Account.
func LinkedAccount(s *state.State, key []byte) model.Account {
	return findAccount(s, func(b model.Binding) bool { return len(key) > 0 && bytes.Equal(b.LinkKey, key) })
}

func findAccount(s *state.State, matches func(model.Binding) bool) model.Account {
	for _, name := range cow.SortedKeys(s.Accounts) {
		if matches(s.Accounts[name].Binding) {
			return s.Accounts[name]
		}
	}
	return model.Account{}
}

// CompanyAccounts returns the names of the accounts that are bound to the cluster's provider, or have a link for it.
func CompanyAccounts(s *state.State) []string {
	return slices.DeleteFunc(cow.SortedKeys(s.Accounts), func(name string) bool {
		a := s.Accounts[name]
		return !a.IsCompany() || a.Binding.Issuer != s.Provider.Issuer
	})
}

// checkLocal refuses a company account.
func checkLocal(s *state.State, name string) error {
	if s.Accounts[name].IsCompany() {
		return model.Refuse("company-account", name)
	}
	return nil
}

// checkCompanySigned is CheckSigned for a company account, which signs only new passkeys: with one that it has, or with the key of the
// session that has bound it. Its approvals are signed by a passkey, and do not come here.
func checkCompanySigned(s *state.State, cmd commands.Signable, m model.Meta) error {
	a := s.Accounts[m.Actor.Name]
	if _, approves := cmd.(*commands.Approve); approves {
		return model.Refuse("approval-unsigned")
	}
	if _, adds := cmd.(*commands.AddPasskey); !adds {
		return model.Refuse("company-account", a.Name)
	}

	signature := cmd.Signed()
	if !signature.ByPasskey() {
		return checkSignedBy(a.SigningKey, s, cmd, m)
	}

	i := slices.IndexFunc(a.Passkeys, func(p model.Passkey) bool { return bytes.Equal(p.ID, signature.Passkey) })
	if i < 0 {
		return model.Refuse("signer-unknown", a.Name)
	}
	_, err := signature.Verify(a.Passkeys[i], Challenge(s, cmd, a.Name, m.Node))
	return err
}

// liftsGroup reports whether a role that has required a group would no longer require that one.
func liftsGroup(old model.Account, roles []model.RoleGrant, role string) bool {
	isRole := func(r model.RoleGrant) bool { return r.Role == role }
	was := slices.IndexFunc(old.Roles, isRole)
	is := slices.IndexFunc(roles, isRole)
	return was >= 0 && is >= 0 && old.Roles[was].Group != "" && old.Roles[was].Group != roles[is].Group
}

// gainsRole reports whether an account could use a role where or when it could not before.
func gainsRole(old model.Account, roles []model.RoleGrant, role string) bool {
	return WidensRole(old, roles, role) || liftsGroup(old, roles, role)
}
