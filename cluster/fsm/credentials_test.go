package fsm

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var update = flag.Bool("update", false, "write the table in the guide on credentials")

// withAllCredentials has three nodes, and one credential of each kind that carl has created on node3.
func withAllCredentials(t *testing.T) *state.State {
	carl := as("carl")
	totp := testTOTP()
	certified := testClient("certified")
	totp.Name = "carl"
	certified.Token = ""
	certified.Certificate = testInvite(71)
	certified.Issuer = []byte{0x30, 0}
	return playApproved(t, clientsBase(t), slices.Concat(admission("node2", 2), admission("node3", 3), []step{
		person("carl", everyRole...), {"node3", carl, totp}, {"node3", carl, testAPIToken("carl", "ci")},
		{"node3", carl, &commands.AddClient{Client: testClient("build")}}, {"node3", carl, &commands.AddClient{Client: certified}},
		{"node3", carl, &commands.AddClient{Client: pkcs11Client("app")}}, enrolls("app"),
		{"node3", carl, &commands.AddClient{Client: pkcs11Client("new")}},
		{"node3", carl, &commands.AddInvite{Hash: testInvite(4), Seconds: 3600}},
		{"node1", anna, testRecoveryCode("one", "")}, {"node1", anna, &commands.PutBackupCard{Point: testCard(1), Holder: "Carl"}},
		{"node1", anna, &commands.ProtectBackups{Need: 1, Cards: [][]byte{testCard(1)}, Lock: []byte("lock")}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{exportable("key-export")}}},
		{"node3", carl, testOpening("payments", "key-export")},
		{"node1", anna, &commands.SetPolicy{Act: "app.put", Needs: 1, Role: model.Auditor}},
		asks("request", "node3", carl, &commands.PutApp{App: model.App{Name: "shop", Restart: model.Restart{Kind: model.RestartNone}}}),
	})...)
}

// happen returns the states after an event, and after people have allowed again what they can.
func happen(t *testing.T, s *state.State, e model.Event) (after, allowed *state.State) {
	node := "node1"
	switch e {
	case model.NodeStolen, model.NodeRemoved:
		after = play(t, s, step{node, anna, &commands.RemoveNode{Node: "node3", Stolen: e == model.NodeStolen}})
	case model.ForcedRecovery:
		after = play(t, s, step{node, anna, &commands.ForceRule{Generation: "second"}})
	case model.ClusterRestored:
		node = "node9"
		after = restoreOn(t, s, "node9", "anna", "vera")
	case model.AccountDisabled:
		after = play(t, s, step{node, console, &commands.PutAccount{Name: "carl", Roles: everyRole, Disabled: true}})
	default:
		t.Fatalf("the test does not know the event %s", e)
	}

	allowed = play(t, after, step{node, anna, &commands.PutAccount{Name: "carl", Roles: everyRole}})
	for _, name := range allowed.ClientsClosedByEvents() {
		allowed, _ = try(t, allowed, step{node, anna, &commands.ReopenClient{Name: name, Slot: "payments"}})
	}

	if e == model.ForcedRecovery {
		allowed = play(t, allowed, drills(allowed, 1))
	}
	return after, allowed
}

// works reports whether the credential of withAllCredentials is accepted.
func works(t *testing.T, s *state.State, c model.Credential, e model.Event) bool {
	now := s.LastTime()
	carl := s.Accounts["carl"]
	client := func(name string) bool { p, there := s.Clients[name]; return there && !p.Closed }
	switch c {
	case model.Passwords:
		return !carl.Disabled && carl.Hash == testHash
	case model.Sessions:
		return !carl.Disabled && carl.SessionEpoch == 0
	case model.SecondFactors:
		return !carl.Disabled && len(carl.TOTP.Sealed) > 0
	case model.APITokens:
		return s.CheckAPIToken(viaToken("carl", "ci"), now) == nil
	case model.SigningTokens:
		return client("build")
	case model.SigningCerts:
		return client("certified")
	case model.Enrollments:
		return client("app") && s.Clients["app"].Enrolled()
	case model.EnrollmentCodes:
		return client("new") && s.Clients["new"].Code.Works(now)
	case model.Invitations:
		if e == model.NodeRemoved {
			return s.CheckInvite(testInvite(3), "node3", testNode("node3").Key, now) == nil
		}
		return s.CheckInvite(testInvite(4), "node4", "", now) == nil
	case model.RecoveryCodes:
		return s.Backup.Code.Digest() != "" && !s.Backup.Recheck.Asks(model.ItemCode)
	case model.CardsForBackups:
		return s.Backup.Cards.Need > 0 && !s.Backup.Recheck.Asks(model.ItemCards)
	case model.ExportsOfKeys:
		return len(state.OpenExports(s, now)) > 0
	case model.PendingRequests:
		return s.Approvals["request"].StateAt(now) == model.ApprovalWaiting
	}

	t.Fatalf("the test does not know the credential %s", c)
	return false
}

// Each cell of the table has a fate and a reason, and the commands do what it says.
func TestCredentialsMeetEvents(t *testing.T) {
	for _, e := range model.Events() {
		before := withAllCredentials(t)
		after, allowed := happen(t, before, e)
		for _, c := range model.Credentials() {
			rule := RuleFor(c, e)
			got := model.Ends
			switch {
			case !works(t, before, c, e):
				t.Fatalf("%s do not work before %s", c, e)
			case works(t, after, c, e):
				got = model.Stays
			case works(t, allowed, c, e):
				got = model.Suspended
			}
			if got != rule.Fate || rule.Why == "" {
				t.Errorf("%s: %s %s, but the table says %q, because %q", e, c, got, rule.Fate, rule.Why)
			}
		}
	}
}

func TestEventsSpareOtherCredentials(t *testing.T) {
	s := withAllCredentials(t)
	code := newCode("new", "payments")
	code.Replaces = s.Clients["new"].Version
	s = play(t, s, step{"node1", anna, code}, step{"node1", anna, &commands.AddInvite{Hash: testInvite(5), Seconds: 3600}})
	disabled, _ := happen(t, s, model.AccountDisabled)
	if !works(t, disabled, model.EnrollmentCodes, model.AccountDisabled) || disabled.CheckInvite(testInvite(5), "node5", "", epoch) != nil {
		t.Error("disabling carl has ended the code or the invitation of anna")
	}
	if forced, _ := happen(t, withAllCredentials(t), model.ForcedRecovery); forced.Accounts["anna"].SessionEpoch != 0 {
		t.Error("forcing a recovery has logged out the person who did it")
	}
}

func TestExposedTokenStaysEnded(t *testing.T) {
	s := play(t, withAllCredentials(t), step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}},
		asks("token", "node1", anna, &commands.AddClient{Client: testClient("waits")}))
	s, _ = happen(t, s, model.NodeStolen)
	if state := s.Approvals["token"].State; state != model.ApprovalWithdrawn {
		t.Errorf("the request for a token is %s", state)
	}
	s = play(t, s, step{"node1", anna, &commands.ForceRule{Generation: "second"}})
	wantReason(t, "resuming after a later event", s, step{"node1", anna, &commands.ReopenClient{Name: "build", Slot: "payments"}}, "signing-exposed")
}

//make:docs
func TestGuideHasAllCredentials(t *testing.T) {
	const file, begin, end = "../../docs/reference/credentials.md", "\n## What each event does\n", "\n## What to do afterwards\n"
	titles := map[model.Event]string{model.NodeStolen: "a node is stolen", model.ForcedRecovery: "one node continues alone",
		model.ClusterRestored: "the cluster is restored",
		model.NodeRemoved:     "a node is removed", model.AccountDisabled: "an account is disabled or removed"}

	var table strings.Builder
	table.WriteString("| credentials |")
	for _, e := range model.Events() {
		fmt.Fprintf(&table, " %s |", titles[e])
	}
	fmt.Fprintf(&table, "\n|---|%s\n", strings.Repeat("---|", len(model.Events())))

	for _, c := range model.Credentials() {
		fmt.Fprintf(&table, "| %s |", c)
		for _, e := range model.Events() {
			fmt.Fprintf(&table, " %s |", RuleFor(c, e).Fate)
		}
		table.WriteString("\n")
	}

	guide, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	head, _, _ := strings.Cut(string(guide), begin)
	_, tail, _ := strings.Cut(string(guide), end)
	want := []byte(head + begin + table.String() + end + tail)
	if *update {
		if err := os.WriteFile(file, want, 0o644); err != nil {
			t.Fatal(err)
		}
	} else if !bytes.Equal(guide, want) {
		t.Errorf("%s does not show the current table: run make docs", file)
	}
}

func TestEndedFollowsTheTable(t *testing.T) {
	for _, event := range model.Events() {
		for _, c := range []model.Client{{Token: "hash"}, {Certificate: "hash"}, {PKCS11: true}} {
			c.Closed = true
			c.ClosedByEvent = event
			if fate := RuleFor(c.Credential(), event).Fate; c.Ended() != (fate == model.Ends) {
				t.Errorf("%s, %s: they %s, but Ended is %v", c.Credential(), event, fate, c.Ended())
			}
		}
	}
}
