package approvals

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestNotesOnCompanyAccounts(t *testing.T) {
	link := &commands.Link{Issuer: "https://login.example.com", Key: make([]byte, 32)}
	anna := model.Account{Name: "anna", Roles: []model.RoleGrant{{Role: model.Auditor, Group: "pki"}}, Binding: model.Binding{Issuer: link.Issuer},
		Given: model.Given{By: "account/bob"}}
	s := &state.State{Accounts: map[string]model.Account{"anna": anna}}

	for want, cmd := range map[string]commands.Command{
		"has the link for carl":      &commands.PutAccount{Name: "carl", New: true, Link: link},
		"The requester has the link": &commands.ResetPassword{Name: "anna", Link: link},
	} {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}

		a := model.Approval{Kind: cmd.Kind(), Act: cmd.Kind(), Data: data}
		notes := strings.Join(slices.Concat(approverNotes(s, a), privilegeNotes(a), consequences(s, a)), " ")
		if !strings.Contains(notes, want) || strings.Contains(notes, "password") {
			t.Errorf("%s: %s", cmd.Kind(), notes)
		}
	}
}

func TestLiftedGroupIsAGain(t *testing.T) {
	anna := model.Account{Name: "anna", Roles: []model.RoleGrant{{Role: model.Auditor, Group: "pki"}},
		Binding: model.Binding{Issuer: "https://login.example.com"}}
	s := &state.State{Accounts: map[string]model.Account{"anna": anna}}

	for _, cmd := range []commands.Command{
		&commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.Auditor}}},
		&commands.ResetPassword{Name: "anna"},
	} {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}

		got := accessPreview(s, model.Approval{Kind: cmd.Kind(), Act: cmd.Kind(), Data: data})
		if got.Summary != "Account anna" || !strings.Contains(got.Sections[0].Lines[0].How, "no longer requires the group pki") {
			t.Errorf("%s: %+v", cmd.Kind(), got)
		}
	}
}
