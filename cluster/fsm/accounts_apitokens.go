package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// API tokens let programs act for an account without its password. This file creates, limits and revokes them.

// applyCreateAPIToken also removes expired tokens: those that are stale, and those that must give up their name or make room for the new one.
func applyCreateAPIToken(c *commands.CreateAPIToken, s *state.State, m model.Meta) error {
	all := 0
	for _, a := range s.Accounts {
		all += len(a.APITokens)
	}

	for _, name := range cow.SortedKeys(s.Accounts) {
		own := name == c.Account
		full := all >= model.MaxAPITokens || (own && len(s.Accounts[name].APITokens) >= model.MaxOwnAPITokens)
		removeAPITokens(s, name, m, func(t model.APIToken) bool {
			return t.Stale(m.Time) || (t.Expired(m.Time) && (full || (own && t.Name() == model.APITokenName(c.ID))))
		})
	}

	a := s.Accounts[c.Account]
	token := model.APIToken{ID: c.ID, Hash: c.Hash, Roles: c.Roles, Created: m.Time, Expires: c.Expires.UTC(), Client: c.Client}
	a.APITokens = append(slices.Clip(a.APITokens), token)
	s.Accounts = cow.With(s.Accounts, a.Name, a)
	return nil
}

func applyRevokeAPIToken(c *commands.RevokeAPIToken, s *state.State, m model.Meta) error {
	if !m.Actor.SpeaksFor(model.Actor{Kind: model.ByAccount, Name: c.Account, Token: c.ID}) {
		if err := state.Authorize(s, m.Actor, m.Node, model.MayManageAccounts, ""); err != nil {
			return err
		}
	}

	for _, p := range s.PendingAPITokens(c.Account, m.Time) {
		if p.ID == c.ID {
			endApproval(s, s.Approvals[p.Approval], m, model.ApprovalWithdrawn, "the API token was revoked")
			return nil
		}
	}

	if len(removeAPITokens(s, c.Account, m, func(t model.APIToken) bool { return t.ID == c.ID })) == 0 {
		return model.Refuse("no-api-token", c.Account, c.ID)
	}
	return nil
}

// removeAPITokens removes and returns the matching tokens of an account, and withdraws their requests for approval.
func removeAPITokens(s *state.State, account string, m model.Meta, which func(model.APIToken) bool) []model.APIToken {
	a := s.Accounts[account]
	removed, _ := model.DeleteFrom(a.APITokens, func(t model.APIToken) bool { return !which(t) })
	if len(removed) == 0 {
		return nil
	}
	a.APITokens, _ = model.DeleteFrom(a.APITokens, which)
	s.Accounts = cow.With(s.Accounts, account, a)
	for _, t := range removed {
		withdrawRequests(s, m, "the API token "+t.ID+" has ended", func(r model.Approval) bool {
			return r.Asker == model.Actor{Kind: model.ByAccount, Name: account, Token: t.ID}
		})
	}
	return removed
}

// revokeAPITokens removes the matching tokens of an account as a side effect of another command, and records why.
func revokeAPITokens(s *state.State, account string, m model.Meta, why string, which func(model.APIToken) bool) {
	for _, t := range removeAPITokens(s, account, m, which) {
		trail.Record(s, m, model.Entry{Act: commands.ActAPITokenRevoke, Object: "account/" + account, Result: model.Done, Detail: "API token " + t.ID + ", because " + why})
	}
}

// endAPITokens revokes all tokens of the accounts, including those that wait for approval.
func endAPITokens(s *state.State, m model.Meta, why string, accounts ...string) {
	for _, name := range accounts {
		revokeAPITokens(s, name, m, why, func(model.APIToken) bool { return true })
	}
	withdrawRequests(s, m, why, func(a model.Approval) bool {
		return a.Kind == commands.ActAPITokenCreate && slices.Contains(accounts, a.Asker.Name)
	})
}

// endClientAPITokens revokes the tokens for a client that is gone, including those that wait for approval. Another client may get its name.
func endClientAPITokens(s *state.State, client string, m model.Meta) {
	const why = "its client was removed"
	for _, name := range cow.SortedKeys(s.Accounts) {
		revokeAPITokens(s, name, m, why, func(t model.APIToken) bool { return t.Client == client })
	}

	withdrawRequests(s, m, why, func(a model.Approval) bool {
		create, is := commands.Requested(a).(*commands.CreateAPIToken)
		return is && create.Client == client
	})
}

// ungrantAPITokens removes a slot from the roles of all API tokens, as ungrant does for accounts. It revokes a token that would have no
// role left, because a token without roles has all roles of its account.
func ungrantAPITokens(s *state.State, label string, m model.Meta) {
	for _, name := range cow.SortedKeys(s.Accounts) {
		revokeAPITokens(s, name, m, "its only slot "+label+" was removed", func(t model.APIToken) bool {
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
		s.Accounts = cow.With(s.Accounts, name, a)
	}
}
