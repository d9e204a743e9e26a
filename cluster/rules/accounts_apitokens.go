package rules

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A token is one more holder of the account's rights, who needs no password.
func createAPITokenRules(c *commands.CreateAPIToken) Rules {
	return personal(ofRoles(c.Roles), effects{Is: []string{model.ActAccountPut, model.ActFactorCertified}, Renews: model.APITokenName(c.ID)})
}

func createAPITokenAllowed(c *commands.CreateAPIToken, s *state.State, m model.Meta) error {
	a, err := s.FindOwnAccount(c.Account, m)
	if err != nil {
		return err
	}

	for _, r := range c.Roles {
		for _, label := range r.Slots {
			if _, err := s.FindLabeled(label); err != nil {
				return err
			}
		}
		// The account must have the role, and for each slot that the token names. A role without slots gets those of the account: see
		// RolesWith.
		if !a.Has(r.Role) || (len(r.Slots) > 0 && WidensRole(a, c.Roles, r.Role)) {
			return model.Refuse("api-token-role", a.Name, model.ClipTo(r.String(), model.MaxLabel*4))
		}
	}

	if c.Client != "" {
		client, there := s.Clients[c.Client]
		if !there || !slices.EqualFunc(c.Roles, commands.ClientRoles(client.Slot), state.SameGrant) {
			return model.Refuse("no-signing-client", c.Client)
		}
	}

	// Count the tokens that have not expired: those of this account, and those of all accounts.
	own := 0
	all := 0
	for _, name := range cow.SortedKeys(s.Accounts) {
		for _, t := range s.Accounts[name].APITokens {
			switch {
			case t.ID == c.ID || t.Hash == c.Hash:
				return model.Refuse("api-token-exists")
			case t.Expired(m.Time):
				continue
			case name == a.Name && t.Name() == model.APITokenName(c.ID):
				return model.Refuse("api-token-name", a.Name, t.Name())
			case name == a.Name:
				own++
			}
			all++
		}
	}

	switch {
	case !m.Time.Before(c.Expires):
		return model.Refuse("api-token-past", c.Expires.UTC().Format(time.RFC3339))
	case c.Expires.After(m.Time.Add(model.MaxAPITokenLife)):
		return model.Refuse("api-token-long")
	case own >= model.MaxOwnAPITokens:
		return model.Refuse("own-api-tokens-full", a.Name, own)
	case all >= model.MaxAPITokens:
		return model.Refuse("api-tokens-full", all)
	}

	return nil
}

func revokeAPITokenRules() Rules { return scriptable(noScope, noEffects) }
