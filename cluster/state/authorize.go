package state

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// Authorize tells whether actor a, working at node, has permission p in state s. A nil error means yes.
// slot is the label of the slot that the act is about, "" for an act that is not about one slot, or AnySlot.
// The decision that counts is made when a command is applied, on every replica alike; the web layer asks
// the same function first, to hide what would be refused.
//
// An actor with an API token needs the permission twice: for the account, and within the limits of the token. Authorize has no
// clock, so it compares the expiry with the last audit entry. Callers that know the time also call CheckAPIToken.
func Authorize(s *State, a model.Actor, node string, p model.Permission, slot string) error {
	if client := s.TokenClient(a); client != "" && !model.Permissions[p].Everyone {
		return model.Refuse("api-token-client", a.Token, client)
	}
	return AuthorizeRoles(s, a, node, p, slot)
}

// AuthorizeRoles is Authorize for the few things that an API token for one client may do. The caller must have checked the client.
func AuthorizeRoles(s *State, a model.Actor, node string, p model.Permission, slot string) error {
	g, known := model.Permissions[p]
	if !known {
		return model.Refuse("no-permission", model.Clip(string(p)))
	}
	if s.Cluster.ID == "" {
		if p == model.MayCreateCluster && (a.Kind == model.ByConsole || (a.Kind == model.ByNode && a.Name == node)) {
			return nil
		}
		return model.Refuse("no-cluster")
	}
	if _, ok := s.Nodes[node]; !ok {
		return model.Refuse("not-a-member", node)
	}
	if p == model.MayEndAct { // an act ends even if its token has ended first
		a = a.Owner()
	}
	if err := s.CheckAPIToken(a, s.LastTime()); err != nil {
		return err
	}
	switch a.Kind {
	case model.ByConsole:
		if g.Console {
			return nil
		}
	case model.ByNode:
		if a.Name != node {
			return model.Refuse("speaks-for-another", node, a.Name)
		}
		if g.Node {
			return nil
		}
	case model.ByClient:
		return s.authorizeClient(a, p, slot)
	case model.ByAccount:
		if a.ProviderOnly && !g.Provider {
			return model.Refuse("passkey-unconfirmed", a.Name)
		}
		if err := s.authorizeAccount(a.Name, p, g, slot); err != nil || a.Token == "" {
			return err
		}
		return s.authorizeAPIToken(a, p, g, slot)
	}
	return model.Refuse("not-permitted", a, p)
}

// authorizeAccount is Authorize for people.
func (s *State) authorizeAccount(name string, p model.Permission, g model.PermissionHolders, slot string) error {
	account, ok := s.Accounts[name]
	switch {
	case !ok:
		return model.Refuse("account-gone", name)
	case account.Disabled:
		return model.Refuse("account-disabled", name)
	case g.Everyone:
		return nil
	}
	if err := account.Settled(); err != nil {
		return err
	}
	elsewhere := false
	lacking := ""
	for _, has := range account.Roles {
		if !slices.Contains(g.Whose(), has.Role) {
			continue
		}
		switch {
		case !g.Some && !s.covers(has, g, slot):
			elsewhere = true
		case account.Withholds(has):
			lacking = has.Group
		default:
			return s.admits(name, p, slot)
		}
	}
	if lacking != "" {
		return model.Refuse("group-lacking", name, lacking)
	}
	if elsewhere && slot != "" && slot != model.AnySlot {
		return model.Refuse("other-slots", name, p, slot)
	}
	if elsewhere {
		return model.Refuse("some-slots", name, p)
	}
	if len(g.Roles) == 0 {
		return model.Refuse("no-person", name, p)
	}
	return model.Refuse("no-role", name, p, roleList(g.Roles))
}

func roleList(roles []string) string { return strings.Join(roles, ", ") }

// admits refuses an account that may not use the slot. Opening and closing it, and its codes, are for everybody with the role: programs use
// it.
func (s *State) admits(account string, p model.Permission, slot string) error {
	if p != model.MayManageSlots && p != model.MayManageKeys && p != model.MaySynchronize {
		return nil
	}
	return s.Slots[slot].Refuses(model.Actor{Kind: model.ByAccount, Name: account})
}

// covers tells whether a role that an account has reaches an act with the permission g about slot.
func (s *State) covers(r model.RoleGrant, g model.PermissionHolders, slot string) bool {
	if len(r.Slots) == 0 {
		return r.Reaches(s.Labeled(slot))
	}
	return g.Slots && (slot == model.AnySlot || slices.Contains(r.Slots, slot))
}
