package readiness

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestCompanyOfficers(t *testing.T) {
	v := hardened()
	officer := []model.RoleGrant{{Role: model.SecurityOfficer}}
	bound := model.Binding{Issuer: "issuer", Subject: "subject"}
	v.State.Policies = nil
	v.State.Accounts = map[string]model.Account{
		"admin": {Name: "admin", Roles: officer},
		"bob":   {Name: "bob", Roles: officer, Binding: bound},
		"carl":  {Name: "carl", Roles: officer, Binding: bound},
	}

	s := &survey{Situation: v}
	for want, f := range map[string]finding{
		"A password alone is enough for admin.":      s.secondFactor(),
		"two security officers with a local account": s.twoPersonRule(),
	} {
		if advice := f.explain(f.facts); !strings.Contains(advice.Detail, want) || advice.Posts {
			t.Errorf("%+v, want %q", advice, want)
		}
	}
}
