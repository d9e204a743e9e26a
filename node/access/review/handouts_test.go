package review

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestChangeOfRolesNamesWhatEnds(t *testing.T) {
	const by = "account/carl"
	later := time.Now().Add(time.Hour)
	hash := strings.Repeat("ab", 32)
	s := withAccount(withAccount(healthy(1), "anna", model.SecurityOfficer), "carl", model.SecurityOfficer)
	s = changed(s, func(s *state.State) {
		s.Invites = map[string]model.Invite{hash: {Hash: hash, Node: "node4", Expires: later, By: by}}
		s.Exports = map[string]model.Export{state.ExportName(slot, hash): {Slot: slot, Recipient: "kms", Fingerprint: hash, Until: later, By: by}}
		s.Approvals = map[string]model.Approval{"r1": {ID: "r1", Kind: "account.remove", Act: "account.remove", Data: []byte(`{"name":"anna"}`),
			Node: "node1", Asker: model.By(by), Expires: later, State: model.ApprovalWaiting}}
		s.Policies = map[string]model.Policy{"account.remove": {Act: "account.remove", Needs: 1, Role: model.Auditor}}
	})

	auditor := model.RoleGrant{Role: model.Auditor}
	loses := dryRun(t, s, &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{auditor}})
	keeps := dryRun(t, s, &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}, auditor}})
	for _, subject := range []string{"Invitation abababab for node4", "Export from slot Slot01 to kms", "Request r1 (" + model.PlainAct("account.remove") + ")"} {
		checkSays(t, loses, Final, subject, "carl loses the right to it")
		checkSays(t, keeps, Final, subject, "")
	}
}

func TestRequestNamesWhatEnds(t *testing.T) {
	later := time.Now().Add(time.Hour)
	hash := strings.Repeat("ab", 32)
	request := model.Approval{ID: "r1", Node: "node1", Asker: model.By("account/anna"), Expires: later, State: model.ApprovalWaiting}
	officers := withAccount(withAccount(withAccount(healthy(1), "anna", model.SecurityOfficer), "bert", model.SecurityOfficer), "carl", model.SecurityOfficer)

	for _, cmd := range []commands.Command{
		&commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.Auditor}}},
		&commands.ResetPassword{Name: "carl", Hash: "hash"},
		&commands.RemoveAccount{Name: "carl"},
	} {
		data, err := json.Marshal(cmd)
		if err != nil {
			t.Fatal(err)
		}

		request.Kind, request.Act, request.Data = cmd.Kind(), commands.ActName(cmd), data
		s := changed(officers, func(s *state.State) {
			s.Invites = map[string]model.Invite{hash: {Hash: hash, Node: "node4", Expires: later, By: "account/carl"}}
			s.Approvals = map[string]model.Approval{request.ID: request}
		})

		want := []Consequence{{Final, "Invitation abababab for node4", "It ends, because carl loses the right to it. Giving the right back does not renew it."}}
		if got := EndsWithRequest(s, request, time.Now()); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", cmd.Kind(), got, want)
		}
	}
}

func TestChangeOfRolesNamesEnrollmentCode(t *testing.T) {
	s := changed(withAccount(healthy(1), "carl", model.CryptoOfficer), func(s *state.State) {
		code := model.EnrollmentCode{Hash: "hash", Until: time.Now().Add(time.Hour)}
		s.Clients = map[string]model.Client{"ca": {Name: "ca", Slot: slot, PKCS11: true, Code: code, By: "account/carl"}}
	})

	checkSays(t, dryRun(t, s, &commands.PutAccount{Name: "carl"}), Final, "Enrollment code of client ca", "carl loses the right to it")
}
