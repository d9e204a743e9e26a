package plan

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/access/people"
)

var companyAccount = people.Person{Name: "anna", Company: &people.CompanyAccount{}, Roles: []model.RoleGrant{
	{Role: model.CryptoUser, Slots: []string{"a", "b"}, Group: "cn=web,ou=pki"},
	{Role: model.SecurityOfficer},
}}

func TestRolesKeepTheirGroups(t *testing.T) {
	_, d := describePerson(companyAccount)
	if got := grants(*d.Roles, *d.Groups); !reflect.DeepEqual(got, companyAccount.Roles) {
		t.Errorf("got %+v, want %+v", got, companyAccount.Roles)
	}
}

// A local account in its place would outlast the person's employment.
func TestCompanyAccountNeverBecomesALocalOne(t *testing.T) {
	exported, _ := Cluster{People: []people.Person{companyAccount}}.Export()
	want := description.Description{People: exported.People}
	if steps := New(Cluster{People: []people.Person{companyAccount}}, want, false).Steps; len(steps) > 0 {
		t.Errorf("its own cluster differs: %+v", steps)
	}

	for command, cluster := range map[string]Cluster{
		"keyferry people link anna": {People: []people.Person{{Name: "anna"}}},
		"keyferry people create anna --company-login --role 'crypto-user=a,b' --role security-officer " +
			"--group 'crypto-user=cn=web,ou=pki'": {},
	} {
		steps := New(cluster, want, false).Steps
		if len(steps) != 1 || steps[0].Call != nil || steps[0].Command != command {
			t.Errorf("got %+v, want only the command %s", steps, command)
		}
	}
}
