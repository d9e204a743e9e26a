package fsm

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

const testIssuer = "https://login.example.com"

func testProvider(issuer string) *commands.SetProvider {
	return &commands.SetProvider{Provider: model.Provider{Issuer: issuer, ClientID: "keyferry", GroupsClaim: "groups", Secret: testInvite(7)}}
}

func testLink(name string) *commands.Link {
	return &commands.Link{Issuer: testIssuer, Key: samples.PublicKey("link of " + name)}
}

// binding returns the step that binds an account to a subject, signed with the link of an account.
func binding(s *state.State, name, subject, link string) step {
	cmd := &commands.BindAccount{Name: name, Subject: subject, Key: samples.PublicKey(name)}
	return step{"node1", as(name), rules.Sign(s, cmd, name, "node1", samples.SigningKey("link of "+link))}
}

func loggingIn(name string, groups ...string) step {
	return step{"node1", daemon1, &commands.ReportGroups{Name: name, Issuer: testIssuer, Subject: "subject of " + name, Groups: groups}}
}

// withCompanyAccount adds an account that is bound, has the passkey of newDevice, and has logged in with the group pki.
func withCompanyAccount(t *testing.T, s *state.State, name string, roles ...model.RoleGrant) *state.State {
	t.Helper()
	s = play(t, s, step{"node1", console, &commands.PutAccount{Name: name, Roles: roles, New: true, Link: testLink(name)}})
	return play(t, s, binding(s, name, "subject of "+name, name), loggingIn(name, "pki"),
		step{"node1", as(name), &commands.AddPasskey{Name: name, Passkey: newDevice(name).passkey()}})
}

// company has the local officer anna, and paula, who is a crypto officer while she is in the group pki. She has the API token ci.
func company(t *testing.T) *state.State {
	t.Helper()
	s := play(t, new(state.State), founding()...)
	s = play(t, s, step{"node1", anna, testProvider(testIssuer)})
	s = withCompanyAccount(t, s, "paula", model.RoleGrant{Role: model.CryptoOfficer, Group: "pki"}, model.RoleGrant{Role: model.Auditor})
	return play(t, s, step{"node1", as("paula"), testAPIToken("paula", "ci")})
}

func companyAll(s *state.State) {
	s.Provider = model.Provider{Issuer: testIssuer, ClientID: "keyferry", Scopes: "groups", GroupsClaim: "groups", CA: "pem", Secret: testInvite(7),
		SecretAfter: "key", Saved: model.Saved{By: "account/anna", Node: "node1", Time: epoch, Version: 1}}
	s.Acts = cow.With(s.Acts, "company", model.Act{ID: "company", Actor: model.Actor{Kind: model.ByAccount, Name: "company", ProviderOnly: true}})
	grouped := []model.RoleGrant{{Role: model.Auditor, Group: "pki"}}
	s.Accounts["company"] = model.Account{Name: "company", Roles: grouped, APITokens: []model.APIToken{{ID: "ci.aaaaaaaa", Roles: grouped}},
		Binding: model.Binding{Issuer: testIssuer, LinkKey: []byte{1}, LinkUntil: epoch, Subject: "subject", Groups: []string{"pki"}, LastLogin: epoch}}
}

// bareReason returns the code of a refusal without its values, or "" for no error.
func bareReason(err error) string {
	if err == nil {
		return ""
	}
	return model.AsError(err).Reason
}

func wantOutcome(t *testing.T, s *state.State, st step, want string) {
	t.Helper()
	if _, err := tryAsSent(t, s, st); bareReason(err) != want {
		t.Errorf("%s by %s: %v, want %q", st.cmd.Kind(), st.actor, err, want)
	}
}

func changeAccount(s *state.State, name string, change func(*model.Account)) *state.State {
	a := s.Accounts[name]
	change(&a)
	changed := *s
	changed.Accounts = cow.With(s.Accounts, name, a)
	return &changed
}

func TestProviderAloneOpensLittle(t *testing.T) {
	s := withCompanyAccount(t, company(t), "peter", everyRole...)
	forged := model.Actor{Kind: model.ByAccount, Name: "peter", ProviderOnly: true}

	var open []model.Permission
	for p := range model.Permissions {
		if state.Authorize(s, forged, "node1", p, "") == nil {
			open = append(open, p)
		}
	}
	slices.Sort(open)
	if want := []model.Permission{model.MayEndAct, model.MayRestartApps, model.MayExportAudit, model.MayActivate, model.MayView}; !slices.Equal(open, want) {
		t.Errorf("the provider's login alone has %v", open)
	}

	for _, cmd := range []commands.Command{
		testAPIToken("peter", "ci"), &commands.AddInvite{Hash: testInvite(9), Seconds: 60}, testProvider("https://other.example.com"),
		&commands.ResetPassword{Name: "paula", Link: testLink("paula")}, &commands.AddPasskey{Name: "peter", Passkey: testPasskey("theirs")},
		asks("a", "node1", forged, &commands.RemoveAccount{Name: "paula"}).cmd,
	} {
		wantOutcome(t, s, step{"node1", forged, cmd}, "passkey-unconfirmed")
	}
}

func TestLinks(t *testing.T) {
	base := company(t)
	s := play(t, base, step{"node1", anna, &commands.PutAccount{Name: "peter", New: true, Link: testLink("peter")}})

	wantOutcome(t, s, binding(s, "peter", "new", "paula"), "not-their-key")
	wantOutcome(t, s, binding(s, "peter", "subject of paula", "peter"), "subject-bound")
	wantOutcome(t, s, binding(s, "anna", "new", "anna"), "link-void")
	wantOutcome(t, changeAccount(s, "peter", func(a *model.Account) { a.Binding.LinkUntil = epoch }), binding(s, "peter", "new", "peter"), "link-void")
	wantOutcome(t, s, step{"node1", as("peter"), samples.FirstKey("peter")}, "company-account")

	s = play(t, s, binding(s, "peter", "new", "peter"))
	wantOutcome(t, s, binding(s, "peter", "other", "peter"), "link-void")

	// The key of the session that has bound the account signs one passkey, and nothing else.
	signed := func(cmd commands.Signable) step {
		return step{"node1", as("peter"), samples.Sign(s, cmd, "peter", "node1")}
	}
	wantOutcome(t, s, signed(&commands.SetPassword{Hash: testHash}), "company-account")
	wantOutcome(t, s, signed(&commands.AddCertificate{Name: "peter", Certificate: testCertificate(9)}), "company-account")
	s = play(t, s, signed(&commands.AddPasskey{Name: "peter", Passkey: newDevice("first").passkey()}))

	second := &commands.AddPasskey{Name: "peter", Passkey: newDevice("second").passkey()}
	by := func(device string) step {
		return step{"node1", as("peter"), second.WithSignature(newDevice(device).signature(rules.Challenge(s, second, "peter", "node1")))}
	}
	wantOutcome(t, s, signed(second), "not-their-key")
	wantOutcome(t, s, by("second"), "signer-unknown")
	wantOutcome(t, s, by("paula"), "signer-unknown")
	s = play(t, s, by("first"), step{"node1", anna, &commands.ResetPassword{Name: "peter", Link: testLink("peter")}})
	if left := s.Accounts["peter"].Passkeys; len(left) > 0 {
		t.Errorf("%d passkeys outlive a new link", len(left))
	}

	s = play(t, base, step{"node1", anna, testAPIToken("anna", "ci")})
	byToken := asks("a", "node1", viaToken("anna", "ci"), &commands.PutAccount{Name: "peter", New: true, Link: testLink("peter")})
	wantOutcome(t, s, byToken, "api-token-in-person")
}

func TestGroupsOnlyTakeAway(t *testing.T) {
	s := company(t)
	may := func(actor model.Actor) string {
		return bareReason(state.Authorize(s, actor, "node1", model.MayManageApps, ""))
	}
	if may(as("paula")) != "" || may(viaToken("paula", "ci")) != "" {
		t.Fatal("the role has no effect with its group")
	}

	epoch := s.Accounts["paula"].SessionEpoch
	if s = play(t, s, loggingIn("paula", "pki", "security-officer")); s.Accounts["paula"].SessionEpoch != epoch {
		t.Error("a login with the same required groups ends the other sessions")
	}

	s = play(t, s, loggingIn("paula", "security-officer"))
	if may(as("paula")) != "group-lacking" || may(viaToken("paula", "ci")) != "group-lacking" || s.Accounts["paula"].SessionEpoch == epoch {
		t.Errorf("without the group: %q, and %q for the token", may(as("paula")), may(viaToken("paula", "ci")))
	}
	if !s.AccountMay("paula", model.MayExportAudit, "") || s.AccountMay("paula", model.MayManageAccounts, "") {
		t.Error("groups change a role that requires none")
	}

	wantOutcome(t, s, step{"node1", console, &commands.PutAccount{Name: "anna", Roles: []model.RoleGrant{{Role: model.SecurityOfficer, Group: "pki"}}}}, "group-local")
}

// The provider must not be able to leave one officer alone with the cluster.
func TestWithheldOfficerStillCounts(t *testing.T) {
	s := withCompanyAccount(t, company(t), "peter", model.RoleGrant{Role: model.SecurityOfficer, Group: "pki"})
	appoint := &commands.PutAccount{Name: "puppet", Hash: testHash, New: true, Roles: everyRole}
	s = play(t, s, asks("a", "node1", anna, appoint))

	vote := &commands.Approve{ID: "a", Hash: s.Approvals["a"].Hash}
	withPasskey := step{"node1", as("peter"), vote.WithSignature(newDevice("peter").signature(rules.Challenge(s, vote, "peter", "node1")))}
	wantOutcome(t, s, withPasskey, "")
	wantOutcome(t, s, step{"node1", as("peter"), samples.Sign(s, vote, "peter", "node1")}, "approval-unsigned")

	s = play(t, s, loggingIn("peter"))
	wantOutcome(t, s, withPasskey, "group-lacking")
	wantOutcome(t, s, step{"node1", anna, appoint}, "needs-approval")
	wantOutcome(t, s, step{"node1", anna, &commands.PutAccount{Name: "peter", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}}, "needs-approval")
	wantOutcome(t, s, step{"node1", anna, &commands.ResetPassword{Name: "peter", Link: testLink("peter")}}, "needs-approval")
}

func TestIdleCompanyTokensEnd(t *testing.T) {
	s := company(t)
	idleFor := func(d time.Duration) *state.State {
		return changeAccount(s, "paula", func(a *model.Account) { a.Binding.LastLogin = epoch.Add(-d) })
	}

	use := step{"node1", viaToken("paula", "ci"), &commands.RemoveApp{Name: "none"}}
	wantOutcome(t, idleFor(model.MaxIdleLogin-time.Hour), use, "no-app")
	wantOutcome(t, idleFor(model.MaxIdleLogin), use, "api-token-expired")
	wantOutcome(t, play(t, idleFor(model.MaxIdleLogin), loggingIn("paula", "pki")), use, "api-token-revoked")
}

func TestAnotherIssuerGetsNoAccount(t *testing.T) {
	const other = "https://other.example.com"
	before := play(t, company(t), step{"node1", anna, &commands.PutAccount{Name: "peter", New: true, Link: testLink("peter")}})
	s := play(t, before, step{"node1", anna, testProvider(other)})

	if paula := s.Accounts["paula"]; paula.SessionEpoch == before.Accounts["paula"].SessionEpoch || len(paula.APITokens) > 0 {
		t.Errorf("sessions or tokens outlive the provider: %+v", paula)
	}
	wantOutcome(t, s, step{"node1", daemon1, &commands.ReportGroups{Name: "paula", Issuer: other, Subject: "subject of paula"}}, "not-bound")
	wantOutcome(t, s, loggingIn("paula"), "provider-changed")
	wantOutcome(t, s, binding(s, "peter", "new", "peter"), "provider-changed")
	wantOutcome(t, s, step{"node1", anna, &commands.ResetPassword{Name: "paula", Link: testLink("paula")}}, "provider-changed")

	s = play(t, s, step{"node1", anna, &commands.ResetPassword{Name: "paula", Hash: testHash}})
	if paula := s.Accounts["paula"]; paula.IsCompany() || paula.Roles[0].Group != "" {
		t.Errorf("a reset does not make the account local: %+v", paula)
	}
}

func TestRestoreNeedsNoProvider(t *testing.T) {
	s := withCompanyAccount(t, company(t), "peter", everyRole...)
	for _, cmd := range []commands.Command{
		&commands.ResetPassword{Name: "anna", Link: testLink("anna")}, &commands.RemoveAccount{Name: "anna"},
		&commands.PutAccount{Name: "anna", Roles: everyRole, Disabled: true}, &commands.PutAccount{Name: "anna"},
	} {
		wantOutcome(t, s, step{"node1", console, cmd}, "last-local-officer")
	}

	s = play(t, s, localOfficer("bob", console), step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	var backup bytes.Buffer
	if err := s.WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	s, err := state.ReadBackup(&backup)
	if err != nil {
		t.Fatal(err)
	}

	if err := CheckRestorers(s, []string{"anna", "bob"}); err != nil || len(RestoreObstacles(s)) > 0 {
		t.Errorf("the local officers cannot restore: %v, %v", err, RestoreObstacles(s))
	}
	if err := CheckRestorers(s, []string{"peter"}); err == nil || !strings.Contains(err.Error(), "company login") {
		t.Errorf("a company account restores: %v", err)
	}
}
