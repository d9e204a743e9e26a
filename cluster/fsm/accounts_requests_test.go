package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var (
	annasToken = viaToken("anna", "ci")
	jobToken   = viaToken("carl", "job")
)

// grantedBy lets one person approve the request of a token.
func grantedBy(t *testing.T, s *state.State, approver string, token model.Actor, cmd commands.Command) *state.State {
	t.Helper()
	wantRefusal(t, s, step{"node1", token, cmd}, "needs-approval")

	id := model.NewID()
	s = play(t, s, asks(id, "node1", token, cmd), approves(approver, id, "node1", token, cmd))
	if a := s.Approvals[id]; a.State != model.ApprovalUsed {
		t.Fatalf("the request is %s: %s", a.State, a.Result)
	}
	return s
}

func closedFor(name string) *commands.AddClient {
	return &commands.AddClient{Client: testClient(name), Closed: true}
}

func tokenForClient(client, slot string) *commands.CreateAPIToken {
	c := testAPIToken("carl", "job", commands.ClientRoles(slot)...)
	c.Client = client
	return c
}

// withJobToken has the closed clients ci and other, and a token for the first.
func withJobToken(t *testing.T) *state.State {
	return withAPIToken(t, step{"node1", anna, closedFor("ci")}, step{"node1", anna, closedFor("other")},
		step{"node1", carl, tokenForClient("ci", "payments")})
}

func TestWithoutAPolicyOnePersonDecidesForAToken(t *testing.T) {
	add := closedFor("ci")
	s := withAPIToken(t, person("dora", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"tls"}}))
	asked := play(t, s, asks("a", "node1", carlsToken, add))
	for _, name := range []string{"vera", "dora"} { // they could not add the client themselves
		wantRefusal(t, asked, approves(name, "a", "node1", carlsToken, add), "approver-role")
	}
	wantRefusal(t, asked, step{"node1", carlsToken, approves("carl", "a", "node1", carlsToken, add).cmd}, "api-token-in-person")

	for _, name := range []string{"carl", "anna"} {
		added := grantedBy(t, s, name, carlsToken, add)
		c := added.Clients["ci"]
		fewer := &commands.ChangeClient{Name: "ci", Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: 1, Replaces: c.Version}
		changed := grantedBy(t, added, name, carlsToken, fewer)
		if opened := grantedBy(t, changed, name, carlsToken, opening(changed, "ci", 60)); !opened.Clients["ci"].InPeriod() {
			t.Errorf("after the approval of %s: %+v", name, opened.Clients["ci"])
		}
	}
}

func TestUnderAPolicyTheOwnerOfATokenDoesNotDecide(t *testing.T) {
	add := closedFor("ci")
	s := withAPIToken(t, step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	wantRefusal(t, play(t, s, asks("a", "node1", carlsToken, add)), approves("carl", "a", "node1", carlsToken, add), "own-request")
	grantedBy(t, s, "vera", carlsToken, add)

	// An owner's vote from before the policy would not be a second person's either.
	if s.EligibleUnder(s.Accounts["carl"], model.Approval{Asker: carlsToken, Kind: add.Kind(), Slot: "payments"}, s.Policies[model.ActSigningAdd]) {
		t.Error("the vote of the owner counts")
	}
}

func TestOwnerCollectsTheSecretOfAClientOnce(t *testing.T) {
	guarded := withAPIToken(t, step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	for _, pkcs11 := range []bool{false, true} {
		add := closedFor("ci")
		if pkcs11 {
			add.Client.PKCS11 = true
			add.Client.Code.Hash = add.Client.Token
			add.Client.Token = ""
		}
		collect := func(s *state.State, secret string) *commands.IssueClientCode {
			return &commands.IssueClientCode{Name: "ci", Slot: "payments", Code: model.CertificateHash([]byte(secret)), Secret: !pkcs11,
				Replaces: s.Clients["ci"].Version}
		}

		s := grantedBy(t, guarded, "vera", carlsToken, add)
		if c := s.Clients["ci"]; !c.Unseen || c.Code.Works(s.LastTime()) {
			t.Errorf("before the secret is collected: %+v", c)
		}
		wantRefusal(t, s, step{"node1", carlsToken, collect(s, "first")}, "api-token-in-person")
		wantRefusal(t, s, step{"node1", anna, collect(s, "first")}, "needs-approval")

		successor := unruled(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "carl"}}, person("carl", paymentsOfficer))
		wantRefusal(t, successor, step{"node1", carl, collect(s, "first")}, "needs-approval")

		s = play(t, s, step{"node1", carl, collect(s, "first")})
		if c := s.Clients["ci"]; c.Unseen || c.Token+c.Code.Hash != collect(s, "first").Code || !c.Closed {
			t.Errorf("after the secret is collected: %+v", c)
		}
		if _, err := try(t, s, step{"node1", carl, collect(s, "second")}); err == nil {
			t.Errorf("the owner gets a second secret without approval (PKCS#11: %v)", pkcs11)
		}
	}
}

func TestOwnerCollectsThePasswordOfAnAccountOnce(t *testing.T) {
	reset := &commands.ResetPassword{Name: "nina", Hash: testHash}
	s := withAPIToken(t, step{"node1", anna, testAPIToken("anna", "ci")},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActAccountPut, Needs: 1, Role: model.Auditor}})
	s = grantedBy(t, s, "vera", annasToken, &commands.PutAccount{Name: "nina", Hash: testHash, Roles: []model.RoleGrant{paymentsOfficer}, New: true, Temporary: true})

	wantRefusal(t, s, step{"node1", annasToken, reset}, "api-token-in-person")
	wantRefusal(t, s, step{"node1", console, reset}, "needs-approval")

	s = play(t, s, step{"node1", anna, reset})
	wantRefusal(t, s, step{"node1", anna, reset}, "needs-approval")
	if !s.Accounts["nina"].KnownTo(anna) {
		t.Error("the password does not count as known to the owner")
	}
}

func TestTokenForOneClientHasNoPermission(t *testing.T) {
	s := withJobToken(t)
	for p, holders := range model.Permissions {
		for _, slot := range []string{"", model.AnySlot, "payments"} {
			if state.Authorize(s, jobToken, "node1", p, slot) == nil && (!holders.Everyone || holders.InPerson) {
				t.Errorf("it has the permission %s for slot %q", p, slot)
			}
		}
	}

	for _, cmd := range []commands.Command{
		opening(s, "other", 60), opening(s, "ci", 0), closes("other").cmd, closedFor("third"), destroyKey("destroy", "k"),
		&commands.RevokeClient{Name: "ci", Slot: "payments"},
	} {
		wantRefusal(t, s, step{"node1", jobToken, cmd}, "api-token-client")
		wantRefusal(t, s, asks("a", "node1", jobToken, cmd), "api-token-client")
	}

	ofOwner := play(t, s, asks("a", "node1", carlsToken, opening(s, "ci", 60)))
	wantRefusal(t, ofOwner, step{"node1", jobToken, &commands.Withdraw{ID: "a"}}, "withdraw-others")
}

func TestTokenForOneClientEndsWithIt(t *testing.T) {
	s := withJobToken(t)
	wantRefusal(t, withAPIToken(t), step{"node1", carl, tokenForClient("ci", "payments")}, "no-signing-client")
	wantRefusal(t, withAPIToken(t, step{"node1", anna, closedFor("ci")}), step{"node1", carl, tokenForClient("ci", "tls")}, "no-signing-client")

	again := play(t, s, step{"node1", anna, &commands.RevokeClient{Name: "ci", Slot: "payments"}}, step{"node1", anna, closedFor("ci")})
	wantRefusal(t, again, step{"node1", jobToken, opening(again, "ci", 60)}, "api-token-revoked")

	demoted := play(t, s, step{"node1", anna, &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.Auditor}}}})
	wantRefusal(t, demoted, step{"node1", jobToken, opening(s, "ci", 60)}, "no-role")
}

func TestJobsTakeTurns(t *testing.T) {
	s := withJobToken(t)
	second := opening(s, "ci", 600)
	second.Reason = "release 2.5"
	s = play(t, s, asks("second", "node1", jobToken, second))
	s = grantedBy(t, s, "anna", jobToken, opening(s, "ci", 60))
	wantRefusal(t, s, step{"node1", jobToken, second}, "api-token-open")

	ends := step{"node1", jobToken, &commands.CloseClient{Name: "ci", Slot: "payments", Period: s.Clients["ci"].Switched.Index}}
	s = play(t, s, ends, approves("anna", "second", "node1", jobToken, second))
	if c := s.Clients["ci"]; !c.InPeriod() || c.Switched.Reason != second.Reason {
		t.Fatalf("the second job has no period: %+v", s.Approvals["second"])
	}

	wantRefusal(t, s, ends, "period-over")
	if closed := play(t, s, step{"node1", jobToken, closes("ci").cmd}); !closed.Clients["ci"].Closed {
		t.Error("the token does not close its client")
	}
	if !slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return e.Actor == jobToken && strings.Contains(e.Detail, second.Reason) }) {
		t.Error("the audit log lacks the token or the reason")
	}
}

// requestsAll sets the fields of this file's topic, for TestStateRoundTrip.
func requestsAll(s *state.State) {
	s.Accounts["requested"] = model.Account{Name: "requested", Given: model.Given{Unseen: true}, APITokens: []model.APIToken{{Client: "requested"}}}
	s.Clients["requested"] = model.Client{Name: "requested", Unseen: true}
}
