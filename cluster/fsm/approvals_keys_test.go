package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// signedByActor returns a step as the owner of its account sends it, and s as it is after their login. The login takes no log entry here,
// so that histories need not have one.
func signedByActor(s *state.State, st step) (*state.State, step) {
	name := st.actor.Name
	if v, is := st.cmd.(*passkeyVote); is {
		st.cmd = v.WithSignature(v.device.signature(rules.Challenge(s, v.Approve, name, st.node)))
	}

	if add, is := st.cmd.(*commands.AddCertificate); is && add.Name != name {
		return s, st
	}

	cmd, signable := st.cmd.(commands.Signable)
	account, exists := s.Accounts[name]
	if !signable || cmd.Signed() != nil || !exists || st.actor.Kind != model.ByAccount || !rules.NeedsSignatures(s) {
		return s, st
	}

	loggedIn := *s
	if account.SigningKey == nil {
		account.SigningKey = samples.PublicKey(name)
		loggedIn.Accounts = cow.With(s.Accounts, name, account)
	}
	st.cmd = samples.Sign(&loggedIn, cmd, name, st.node)
	return &loggedIn, st
}

func logsIn(name string) step { return step{"node1", as(name), samples.FirstKey(name)} }

// byRoot returns a step with the signature of a key that root has made up.
func byRoot(s *state.State, st step) step {
	st.cmd = rules.Sign(s, st.cmd.(commands.Signable), st.actor.Name, st.node, samples.SigningKey("root"))
	return st
}

// wantForgery checks that a step is refused for a reason, with an alert.
func wantForgery(t *testing.T, s *state.State, what string, st step, reason string) {
	t.Helper()
	next, err := tryAsSent(t, s, st)
	if err == nil || model.AsError(err).Reason != reason {
		t.Errorf("%s: %v, want %s", what, err, reason)
	} else if alert := next.Audit[len(next.Audit)-1].Alert; alert != model.AlertMisuse {
		t.Errorf("%s has the alert %q", what, alert)
	}
}

func TestApprovalNeedsItsApproversSignature(t *testing.T) {
	s := asked(t) // vera has signed before, and heidi has not logged in yet
	_, good := signedByActor(s, vote("vera"))
	signature := good.cmd.(*commands.Approve).Signature

	theirKey := byRoot(s, vote("vera"))
	theirKey.cmd.(*commands.Approve).Signature.Key = signature.Key
	elsewhere := good
	elsewhere.node = "node1"
	forAnother := good
	forAnother.actor = as("heidi")

	wantForgery(t, s, "no signature", vote("vera"), "not-signed")
	wantForgery(t, s, "no signature, and the account has no key yet", vote("heidi"), "not-signed")
	wantForgery(t, s, "another key", byRoot(s, vote("vera")), "not-their-key")
	wantForgery(t, s, "a key for an account that has none", byRoot(s, vote("heidi")), "not-their-key")
	wantForgery(t, s, "another key that claims to be theirs", theirKey, "not-their-key")
	wantForgery(t, s, "from another node", elsewhere, "not-their-key")
	wantForgery(t, s, "in another name", forAnother, "not-their-key")

	// The cluster forgets old requests, and then takes their IDs again.
	again := *play(t, s, good)
	again.Approvals = cow.Without(again.Approvals, "a")
	wantForgery(t, play(t, &again, asks("a", "node1", anna, removal)), "for the same request, made anew", good, "not-their-key")

	if votes := play(t, s, good).Approvals["a"].Votes; len(votes) != 1 || !bytes.Equal(votes[0].Signature.Signature, signature.Signature) {
		t.Errorf("the request does not keep the signature: %+v", votes)
	}
}

// Root on a node can send these in anybody's name. None may give it a key that approves.
func TestKeysThatApproveNeedAProof(t *testing.T) {
	s := asked(t) // vera has signed before, and heidi has not logged in yet
	rootsKey := samples.PublicKey("root")
	for _, name := range []string{"vera", "heidi"} { // with and without a key
		password := step{"node3", as(name), &commands.SetPassword{Hash: testHash, Key: rootsKey}}
		passkey := step{"node3", as(name), &commands.AddPasskey{Name: name, Passkey: newDevice("root's").passkey()}}
		for _, st := range []step{password, passkey} {
			wantForgery(t, s, st.cmd.Kind()+" of "+name, st, "not-signed")
			wantForgery(t, s, st.cmd.Kind()+" of "+name, byRoot(s, st), "not-their-key")
		}
	}

	guessed := samples.FirstKey("heidi")
	guessed.Key = rootsKey
	guessed.Proof[0] = 1
	wantForgery(t, s, "a first key without the password", step{"node3", as("heidi"), guessed}, "password-unproved")

	seen := samples.FirstKey("vera")
	seen.Key = rootsKey
	if _, err := tryAsSent(t, s, step{"node3", as("vera"), seen}); reasonOf(err) != "signing-key-set vera" {
		t.Errorf("a first key with the proof from the log: %v", err)
	}

	_, change := signedByActor(s, step{"node3", as("vera"), &commands.SetPassword{Hash: testHash}})
	change.cmd.(*commands.SetPassword).Key = rootsKey
	wantForgery(t, s, "her new password with another key", change, "not-their-key")

	_, add := signedByActor(s, step{"node3", as("vera"), &commands.AddPasskey{Name: "vera", Passkey: newDevice("lost").passkey()}})
	removed := unruled(t, s, add, step{"node1", anna, &commands.RemoveFactor{Name: "vera", Factor: model.FactorPasskey, ID: fmt.Sprintf("%x", "lost")}})
	wantForgery(t, removed, "a removed passkey with its old signature", add, "not-their-key")
}

// Whoever chooses a password gets its key. So that needs the approvals which the account could give.
func TestNewPasswordsOfApproversNeedApproval(t *testing.T) {
	s := play(t, asked(t), logsIn("heidi"))
	reset := &commands.ResetPassword{Name: "vera", Hash: testHash}
	puppet := &commands.PutAccount{Name: "puppet", Hash: testHash, Roles: []model.RoleGrant{{Role: model.Auditor}}, New: true}
	for _, actor := range []model.Actor{console, anna} {
		for _, cmd := range []commands.Command{reset, puppet} {
			_, err := tryAsSent(t, s, step{"node3", actor, cmd})
			wantCode(t, err, model.NeedsApproval)
		}
	}

	s = unruled(t, s, step{"node1", console, reset})
	old := samples.Sign(s, &commands.SetPassword{Hash: testHash}, "vera", "node3")
	wantForgery(t, s, "the key from before a reset", step{"node3", as("vera"), old}, "not-their-key")
}

// A password is reset when somebody else may know it.
func TestResetEndsEarlierApprovals(t *testing.T) {
	s := play(t, asked(t), vote("vera"))
	if len(s.Approvals["a"].Votes) != 1 {
		t.Fatalf("before the reset: %+v", s.Approvals["a"])
	}

	s.Policies = nil // so that the reset needs no approval
	s = play(t, s, step{"node1", console, &commands.ResetPassword{Name: "vera", Hash: testHash}})
	if votes := s.Approvals["a"].Votes; len(votes) > 0 {
		t.Errorf("after the reset: %+v", votes)
	}
}

// While a member runs the last release, approvals need no signature. They still count afterwards.
func TestApprovalsDuringAnUpgrade(t *testing.T) {
	s := asked(t)
	older, err := tryAsSent(t, speaking(s, model.MinProtocol), vote("vera"))
	if err != nil {
		t.Fatal(err)
	}
	_, signed := signedByActor(s, vote("heidi"))
	for _, cmd := range []commands.Command{samples.FirstKey("vera"), signed.cmd} {
		wantCode(t, older.CheckSupported(cmd), model.Upgrade)
	}

	upgraded := *older
	upgraded.Nodes = s.Nodes
	wantForgery(t, &upgraded, "after the upgrade", vote("heidi"), "not-signed")
	if a := play(t, &upgraded, logsIn("heidi"), vote("heidi")).Approvals["a"]; a.State != model.ApprovalUsed {
		t.Errorf("with an approval from before and one from after, the request is %s", a.State)
	}
}

func TestSetThatRequiresPasskeys(t *testing.T) {
	signed := commands.AdoptSet(twoPerson, "")
	signed.Signed = true
	s := staffed(t, step{"node1", anna, commands.AdoptSet(twoPerson, "")})
	if _, err := try(t, s, step{"node1", anna, signed}); !strings.HasPrefix(reasonOf(err), "too-few-passkeys") {
		t.Errorf("without passkeys: %v", err)
	}

	sofies := newDevice("sofie's")
	s = play(t, s, step{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: newDevice("anna's").passkey()}},
		step{"node1", as("sofie"), &commands.AddPasskey{Name: "sofie", Passkey: sofies.passkey()}})
	s = play(t, s, withSofie("on", signed)...)
	if len(s.Policies) != len(signed.Acts) || slices.ContainsFunc(s.AllPolicies(), func(p model.Policy) bool { return !p.Signed }) {
		t.Fatalf("not all policies require passkeys: %s", s.Approvals["on"].Result)
	}

	off := withSofie("off", state.LeaveSet(twoPerson, s, ""))
	s = play(t, s, off[0])
	if _, err := try(t, s, off[1]); reasonOf(err) != "approval-unsigned" {
		t.Errorf("with the key of a password: %v", err)
	}

	off[1].cmd = &passkeyVote{off[1].cmd.(*commands.Approve), sofies}
	if s = play(t, s, off[1]); len(s.Policies) > 0 {
		t.Errorf("%d policies stay after the set: %s", len(s.Policies), s.Approvals["off"].Result)
	}
}
