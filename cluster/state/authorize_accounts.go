package state

import "github.com/keyferry/keyferry/cluster/model"

// AccountMay reports whether an account has a permission, on whichever node its owner logs in. slot is as for Authorize.
func (s *State) AccountMay(name string, p model.Permission, slot string) bool {
	return s.authorizeAccount(name, p, model.Permissions[p], slot) == nil
}
