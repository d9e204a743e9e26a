package people

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// ChangedRoles returns the person's roles after a request. given is nil if it leaves them out. A role that names no group keeps the one that
// it has, unless withoutGroup lists it: a program that knows nothing of groups must not lift them.
func (p Person) ChangedRoles(given *[]model.RoleGrant, withoutGroup []string) ([]model.RoleGrant, error) {
	roles := slices.Clone(p.Roles)
	if given != nil {
		roles = slices.Clone(*given)
	}

	for i, r := range roles {
		if was := indexOfRole(p.Roles, r.Role); was >= 0 && r.Group == "" {
			roles[i].Group = p.Roles[was].Group
		}
	}

	for _, role := range withoutGroup {
		i := indexOfRole(roles, role)
		if i < 0 {
			return nil, acts.Refuse("the role %q is to require no group, but the account would not have that role", acts.Line(role))
		}
		if given != nil && (*given)[i].Group != "" {
			return nil, acts.Refuse("the role %q cannot both require a group and require none", acts.Line(role))
		}
		roles[i].Group = ""
	}
	return roles, nil
}

func indexOfRole(roles []model.RoleGrant, role string) int {
	return slices.IndexFunc(roles, func(r model.RoleGrant) bool { return r.Role == role })
}

// Withholds reports whether a role has no effect, because the person has logged in without its group.
func (p Person) Withholds(r model.RoleGrant) bool {
	return p.Company != nil && p.Company.Subject != "" && r.Group != "" && !slices.Contains(p.Company.Groups, r.Group)
}
