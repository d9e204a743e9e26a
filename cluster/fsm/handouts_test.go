package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var handedKinds = []model.Credential{model.Invitations, model.EnrollmentCodes, model.ExportsOfKeys, model.PendingRequests}

// endedKinds returns the kinds of which the credential of withAllCredentials no longer works.
func endedKinds(t *testing.T, s *state.State) []model.Credential {
	return slices.DeleteFunc(slices.Clone(handedKinds), func(c model.Credential) bool { return works(t, s, c, model.AccountDisabled) })
}

func rolesOfCarl(roles ...model.RoleGrant) step {
	return step{"node1", anna, &commands.PutAccount{Name: "carl", Roles: roles}}
}

func TestHandoutsEndWithTheirRight(t *testing.T) {
	security := model.RoleGrant{Role: model.SecurityOfficer}
	crypto := model.RoleGrant{Role: model.CryptoOfficer}
	payments := model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"payments"}}
	onlyAnna := &commands.SetSlotSettings{Slot: "payments", Uses: []string{model.UseCA, model.UseOther}, Accounts: model.SelectedAccounts,
		Selected: []string{"anna"}}

	for name, c := range map[string]struct {
		change step
		ends   []model.Credential
	}{
		"a further role":      {rolesOfCarl(security, crypto, model.RoleGrant{Role: model.CryptoUser}), nil},
		"no security officer": {rolesOfCarl(crypto), []model.Credential{model.Invitations, model.ExportsOfKeys}},
		"no crypto officer":   {rolesOfCarl(security), []model.Credential{model.EnrollmentCodes, model.PendingRequests}},
		"only this slot":      {rolesOfCarl(security, payments), []model.Credential{model.PendingRequests}},
		"not selected":        {step{"node1", anna, onlyAnna}, []model.Credential{model.EnrollmentCodes}},
		"isolated":            {step{"node1", anna, &commands.SetIsolation{Slot: "payments", Isolated: true}}, []model.Credential{model.EnrollmentCodes}},
		"password reset":      {step{"node1", anna, &commands.ResetPassword{Name: "carl", Hash: testHash}}, handedKinds},
		"disabled":            {step{"node1", anna, &commands.PutAccount{Name: "carl", Roles: everyRole, Disabled: true}}, handedKinds},
		"removed":             {step{"node1", anna, &commands.RemoveAccount{Name: "carl"}}, handedKinds},
	} {
		t.Run(name, func(t *testing.T) {
			s := playApproved(t, withAllCredentials(t), c.change)
			if got := endedKinds(t, s); !slices.Equal(got, c.ends) {
				t.Errorf("these have ended: %v, want %v", got, c.ends)
			}
		})
	}
}

func TestEndedHandoutsAreRecordedAndStayEnded(t *testing.T) {
	before := withAllCredentials(t)
	s := playApproved(t, before, rolesOfCarl())

	var acts []string
	for _, e := range s.Audit[len(before.Audit):] {
		if strings.HasSuffix(e.Detail, "because account/carl no longer has the right to it") {
			acts = append(acts, e.Act)
		}
	}
	if want := []string{"invite.remove", commands.ActCodeEnded, model.ActExportClose, "approval.withdraw"}; !slices.Equal(acts, want) {
		t.Errorf("the audit log has %v, want %v", acts, want)
	}

	s = playApproved(t, s, rolesOfCarl(everyRole...))
	if got := endedKinds(t, s); !slices.Equal(got, handedKinds) {
		t.Errorf("with the roles back, only these have ended: %v", got)
	}
	wantReason(t, "joining", s, step{"node1", daemon1, &commands.AdmitNode{Invite: testInvite(4), Node: testNode("node4")}}, "code-unknown")
	wantReason(t, "enrolling", s, enrolls("new"), "client-code")
	if !s.Clients["app"].Enrolled() {
		t.Error("a client that had enrolled has lost its machine")
	}
}

// A node of the release applies the same entries until all are upgraded.
func TestHandoutsOutliveRolesUntilTheUpgrade(t *testing.T) {
	s := *withAllCredentials(t)
	upgraded := s.Nodes["node2"]
	old := upgraded
	old.Protocol = 7
	s.Nodes = map[string]model.Node{"node1": s.Nodes["node1"], "node2": old, "node3": s.Nodes["node3"]}

	mixed := playApproved(t, &s, rolesOfCarl())
	if got := endedKinds(t, mixed); len(got) > 0 {
		t.Errorf("with an older node, these have ended: %v", got)
	}
	if got := endedKinds(t, play(t, mixed, step{"node2", daemon2, &commands.SetNode{Node: upgraded}})); !slices.Equal(got, handedKinds) {
		t.Errorf("after the upgrade, only these have ended: %v", got)
	}
}

func TestRequestEndsWithItsObjectOrPolicy(t *testing.T) {
	destroy := &commands.DestroyKey{Slot: "payments", Key: "key-export", Label: "key-export"}
	purpose := &commands.SetPurpose{Slot: "payments", Key: "key-export", Label: "key-export", Use: model.UseCA}
	removal := &commands.RemoveAccount{Name: "gerd"}
	code := newCode("new", "payments")

	for name, c := range map[string]struct {
		policy      string
		asked, then commands.Command
		result      string // empty if it goes on waiting
	}{
		"key destroyed":   {model.ActKeyDestroy, destroy, destroy, "its key is gone"},
		"key changed":     {model.ActKeyDestroy, destroy, purpose, ""},
		"account removed": {"account.remove", removal, removal, "its account is gone"},
		"client revoked":  {model.ActSigningAdd, code, &commands.RevokeClient{Name: "new", Slot: "payments"}, "its client is gone"},
		"policy removed":  {"account.remove", removal, &commands.RemovePolicy{Act: "account.remove"}, "no policy asks for its approval any more"},
		"another policy":  {"account.remove", removal, &commands.SetPolicy{Act: model.ActTrustSet, Needs: 1, Role: model.Auditor}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, withAllCredentials(t), person("gerd"))
			s = play(t, s, step{"node1", anna, &commands.SetPolicy{Act: c.policy, Needs: 1, Role: model.SecurityOfficer}})
			code.Replaces = s.Clients["new"].Version
			s = play(t, s, asks("waits", "node1", as("carl"), c.asked))
			s = playApproved(t, s, step{"node1", anna, c.then})

			a := s.Approvals["waits"]
			if waits := a.State == model.ApprovalWaiting; waits != (c.result == "") || a.Result != c.result {
				t.Errorf("the request is %s with the result %q, want %q", a.State, a.Result, c.result)
			}
		})
	}
}

func TestRequestExpiresWithItsAPIToken(t *testing.T) {
	app := &commands.PutApp{App: model.App{Name: "other", Restart: model.Restart{Kind: model.RestartNone}}}
	s := play(t, withAllCredentials(t), asks("script", "node1", viaToken("carl", "ci"), app))

	end := s.Accounts["carl"].APITokens[0].Expires
	a := s.Approvals["script"]
	if a.StateAt(end.Add(-time.Second)) != model.ApprovalWaiting || a.StateAt(end) != model.ApprovalExpired {
		t.Errorf("the request expires at %v, and its token at %v", a.Expires, end)
	}
}
