package approvals

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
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

	if before, after := commands.DescribeRoles(was.Roles), commands.DescribeRoles(put.Roles); before != after {
		changes = append(changes, "change its roles from "+before+" to "+after)
	}
	if put.FullName != was.FullName {
		changes = append(changes, "change its full name")
	}
	return strings.Join(changes, ", and ")
}
