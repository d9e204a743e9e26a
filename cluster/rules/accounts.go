package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func putAccountRules(c *commands.PutAccount) Rules {
	if c.New {
		return requestable(ofRoles(c.Roles), effects{Account: c, Renews: c.Name}).aboutApprovers()
	}
	return scriptable(ofRoles(c.Roles), effects{Account: c}).aboutApprovers()
}

func setPasswordRules() Rules { return personal(noScope, noEffects) }

func resetPasswordRules(c *commands.ResetPassword) Rules {
	e := takeover(model.ActFactorCertified, func(model.Actor) string { return c.Name })
	e.Renews = c.Name
	e.collects = collectsPassword(c.Name)
	return personal(noScope, e).aboutApprovers()
}

// takeover returns the effects of giving somebody all rights of an account. other is the second act that does so.
func takeover(other string, account func(model.Actor) string) effects {
	return effects{opens: account, alsoNow: func(s *state.State, m model.Meta) []string {
		switch name := account(m.Actor); {
		case len(s.Accounts[name].Roles) > 0:
			return []string{model.ActAccountPut, other}
		case s.Replays(earlier.TakeoverNeedsRoles):
			return nil
		case name != "": // its roles can be taken before, and given back
			return []string{other}
		}
		return nil
	}}
}

func removeAccountRules(c *commands.RemoveAccount) Rules {
	closingActs := func(s *state.State, _ model.Meta) []string {
		if len(closesForGood(c, s)) > 0 { // disabling the account shuts the person out without these approvals
			return append([]string{model.ActCustodyRemove}, destroyActs...)
		}
		return nil
	}
	e := effects{removes: c.Name, also: []string{model.ActAccountPut}, alsoNow: closingActs, AlsoIn: forCommand(c, closesForGood)}
	return scriptable(noScope, e).aboutApprovers()
}

// closesForGood returns the slots with a shared code that nobody can rebuild without the account.
func closesForGood(c *commands.RemoveAccount, s *state.State) []string {
	after := *s
	after.Custodians = cow.Without(s.Custodians, c.Name)
	return slices.DeleteFunc(cow.SortedKeys(s.Slots), func(slot string) bool {
		if s.Replays(earlier.LossesUnchecked) {
			return true
		}
		return !slices.ContainsFunc(lostCodes(s, &after, slot), func(l model.LossOfKey) bool { return l.Left == model.Unreachable })
	})
}

func setTOTPRules() Rules { return personal(noScope, noEffects) }

func addPasskeyRules(c *commands.AddPasskey) Rules {
	return personal(noScope, effects{Passkey: c.Name, Renews: c.Name})
}

func addPasskeyAllowed(c *commands.AddPasskey, s *state.State, m model.Meta) error {
	if _, err := s.FindOwnAccount(c.Name, m); err != nil {
		return err
	}
	return CheckSigned(s, c, m)
}

func addCertificateRules(c *commands.AddCertificate) Rules {
	return personal(noScope, takeover(model.ActAccountReset, func(a model.Actor) string {
		if a == (model.Actor{Kind: model.ByAccount, Name: c.Name}) {
			return ""
		}
		return c.Name
	}))
}

func addCertificateAllowed(c *commands.AddCertificate, s *state.State, m model.Meta) error {
	if _, err := s.FindManagedAccount(c.Name, m); err != nil {
		return err
	}
	if err := checkLocal(s, c.Name); err != nil {
		return err
	}
	if !state.IsOwnAccount(m, c.Name) { // the policies on a reset apply instead
		return nil
	}
	return CheckSigned(s, c, m)
}

func removeFactorRules() Rules  { return personal(noScope, noEffects).aboutApprovers() }
func reportFactorRules() Rules  { return report(noScope) }
func reportLockRules() Rules    { return report(noScope) }
func unlockAccountRules() Rules { return scriptable(noScope, noEffects) }
func endSessionsRules() Rules   { return scriptable(noScope, noEffects) }
