package approvals

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/coverage/explain"
)

// describeAccountChange says what a command would change about an account, or returns "" if it changes nothing. The command itself has only
// the new values.
func describeAccountChange(was model.Account, put *commands.PutAccount) string {
	var changes []string
	switch {
	case put.Disabled && !was.Disabled:
		changes = append(changes, "disable the account")
	case was.Disabled && !put.Disabled:
		changes = append(changes, "enable the account")
	}

	changes = append(changes, roleChanges(was.Roles, put.Roles)...)
	if put.FullName != was.FullName {
		changes = append(changes, fmt.Sprintf("change its full name from %q to %q", was.FullName, put.FullName))
	}
	return strings.Join(changes, ", and ")
}

// roleChanges leaves out the roles that stay as they are.
func roleChanges(before, after []model.RoleGrant) (changes []string) {
	for _, role := range after {
		i := indexOfRole(before, role.Role)
		switch {
		case i < 0:
			changes = append(changes, "add the role "+role.String())
		case before[i].String() != role.String():
			changes = append(changes, "change the role “"+before[i].String()+"” to “"+role.String()+"”")
		}
	}

	for _, role := range before {
		if indexOfRole(after, role.Role) < 0 {
			changes = append(changes, "remove the role "+role.String())
		}
	}
	return changes
}

func indexOfRole(roles []model.RoleGrant, name string) int {
	return slices.IndexFunc(roles, func(r model.RoleGrant) bool { return r.Role == name })
}

// liftedGroups returns a line for each role that a command frees from the group that it has required.
func liftedGroups(s *state.State, cmd commands.Command) (lines []explain.Line) {
	var was model.Account
	var roles []model.RoleGrant
	switch c := cmd.(type) {
	case *commands.PutAccount:
		was = s.Accounts[c.Name]
		roles = c.Roles
	case *commands.ResetPassword:
		if c.Link == nil {
			was = s.Accounts[c.Name]
			roles = was.WithoutBinding().Roles
		}
	}

	for _, sentence := range review.LiftedGroups(was, roles) {
		lines = append(lines, explain.Line{Who: "Account " + was.Name, How: sentence})
	}
	return lines
}
