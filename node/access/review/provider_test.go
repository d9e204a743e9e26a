package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestLiftedGroupIsAccess(t *testing.T) {
	anna := model.Account{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Group: "pki"}}, Binding: model.Binding{Issuer: "issuer"}}
	s := changed(healthy(1), func(s *state.State) { s.Accounts = statetest.Set(s.Accounts, "anna", anna) })

	for group, want := range map[string]string{"": "no longer requires the group pki, so", "staff": "but the group staff", "pki": ""} {
		put := &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Group: group}}}
		checkSays(t, dryRun(t, s, put), Access, "Account anna", want)
	}
}
