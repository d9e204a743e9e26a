package approvals

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestDescribeAccountChange(t *testing.T) {
	auditor := []model.RoleGrant{{Role: model.Auditor}}
	for _, c := range []struct {
		was  model.Account
		put  commands.PutAccount
		want string
	}{
		{model.Account{Roles: auditor}, commands.PutAccount{Roles: auditor, Disabled: true}, "disable the account"},
		{model.Account{Disabled: true}, commands.PutAccount{Roles: auditor}, "enable the account, and add the role auditor"},
		{model.Account{Roles: auditor}, commands.PutAccount{}, "remove the role auditor"},
		{model.Account{Roles: []model.RoleGrant{{Role: model.Auditor, Group: "pki"}}}, commands.PutAccount{Roles: auditor},
			"change the role “auditor while in group pki” to “auditor”"},
		{model.Account{}, commands.PutAccount{FullName: "Carl"}, `change its full name from "" to "Carl"`},
		{model.Account{}, commands.PutAccount{}, ""},
	} {
		if got := describeAccountChange(c.was, &c.put); got != c.want {
			t.Errorf("the change is %q, want %q", got, c.want)
		}
	}
}
