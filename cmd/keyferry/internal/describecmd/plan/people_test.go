package plan

import (
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestRolesKeepTheirGroups(t *testing.T) {
	old := []model.RoleGrant{
		{Role: model.SecurityOfficer, Group: "pki"},
		{Role: model.CryptoUser, Slots: []string{"a"}},
		{Role: model.CryptoUser, Slots: []string{"b"}, Group: "web"},
	}
	want := []model.RoleGrant{
		{Role: model.Auditor},
		{Role: model.CryptoUser, Slots: []string{"a"}},
		{Role: model.CryptoUser, Slots: []string{"b", "c"}, Group: "web"},
		{Role: model.SecurityOfficer, Group: "pki"},
	}

	got := grants([]string{"security-officer", "auditor", "crypto-user=a", "crypto-user=b", "crypto-user=c"}, old)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
