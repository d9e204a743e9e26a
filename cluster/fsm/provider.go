package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// applySetProvider leaves the bindings as they are. Each names its issuer, so another provider gets no account.
func applySetProvider(c *commands.SetProvider, s *state.State, m model.Meta) error {
	if c.Provider.Issuer != s.Provider.Issuer {
		endCompanyLogins(s, m)
	}
	s.Provider = c.Provider
	s.Provider.Saved = s.SavedBy(m)
	return nil
}

func applyRemoveProvider(s *state.State, m model.Meta) error {
	if s.Provider.Issuer == "" {
		return model.Refuse("no-provider")
	}
	endCompanyLogins(s, m)
	s.Provider = model.Provider{}
	return nil
}

// endCompanyLogins ends the sessions and API tokens that rest on the word of the cluster's provider.
func endCompanyLogins(s *state.State, m model.Meta) {
	names := rules.CompanyAccounts(s)
	endSessions(s, state.Incident{Accounts: names})
	endAPITokens(s, m, "the identity provider was replaced or removed", names...)
}

// withLink returns the account as a company account that waits to be bound. Until then it counts as having a temporary password.
func withLink(a model.Account, link *commands.Link, m model.Meta) model.Account {
	a.Binding = model.Binding{Issuer: link.Issuer, LinkKey: link.Key, LinkUntil: m.Time.Add(model.LinkLife)}
	a.MustChange = true
	a.Certificates = nil
	a.Passkeys = nil // one may be lost or stolen, and the link adds a new one
	a.SessionEpoch++
	return a
}

// keepsRestorable tries a command on a copy of s, so that nobody is asked to approve what rules.KeepsLocalAccounts refuses.
func keepsRestorable(cmd commands.Command, s *state.State, m model.Meta) error {
	if !rules.MayNeedLocalAccounts(s, cmd) {
		return nil
	}

	after := s.ScratchCopy()
	if apply(cmd, after, m) != nil { // the command is refused for that reason when it is applied
		return nil
	}
	return rules.KeepsLocalAccounts(s, after, cmd, blockedForAll)
}

func applyBindAccount(c *commands.BindAccount, s *state.State, m model.Meta) error {
	a := s.Accounts[c.Name]
	a.Binding = model.Binding{Issuer: a.Binding.Issuer, Subject: c.Subject, LastLogin: m.Time}
	a.MustChange = false
	a.Given.Replaced = m.Time
	a.SigningKey = c.Key
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}

// applyReportGroups records a login. If its groups differ from those of the last one, the other sessions end. So all sessions of an account
// have the groups that the State has, and no command needs to carry them.
func applyReportGroups(c *commands.ReportGroups, s *state.State, m model.Meta) error {
	if err := rules.CheckIssuer(s, c.Issuer); err != nil {
		return err
	}
	if rules.BoundAccount(s, c.Issuer, c.Subject).Name != c.Name {
		return model.Refuse("not-bound", c.Name)
	}

	if !m.Time.Before(s.Accounts[c.Name].Binding.LastLogin.Add(model.MaxIdleLogin)) { // or this login would bring them back
		endAPITokens(s, m, "its owner had not logged in for 30 days", c.Name)
	}

	a := s.Accounts[c.Name]
	groups := a.RequiredGroups(c.Groups)
	if !slices.Equal(groups, a.Binding.Groups) {
		a.SessionEpoch++
		object, detail := c.Describe()
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Detail: detail})
	}

	a.Binding.Groups = groups
	a.Binding.LastLogin = m.Time
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}
