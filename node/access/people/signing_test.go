package people

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

var asAlice = callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: aliceName})

const nextPassword = "the sweetest girl I know"

func alicesKey(t *testing.T, m *testNode) *SigningKey {
	t.Helper()
	key, err := m.Accounts.OpenKey(t.Context(), asAlice.Actor, alicePassword)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func logIn(t *testing.T, m *testNode, password string) *SigningKey {
	t.Helper()
	l, err := m.Accounts.Login(t.Context(), aliceName, password, "192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	return l.Key
}

// signsPasskey tries a key on a command that needs a signature.
func signsPasskey(t *testing.T, m *testNode, key *SigningKey, name string) error {
	cmd := &commands.AddPasskey{Name: aliceName, Passkey: model.Passkey{ID: []byte(name), Key: []byte("key"), Name: name}}
	return m.Accounts.ApplySigned(t.Context(), cmd, asAlice, key)
}

func TestSigningKeyFollowsThePassword(t *testing.T) {
	m := newNode(t)
	withAlice(t, m)
	registered := func() []byte { return m.State().Accounts[aliceName].SigningKey }

	first := logIn(t, m, alicePassword)
	if !bytes.Equal(registered(), first.public()) {
		t.Fatal("the first login does not register the key")
	}
	if err := signsPasskey(t, m, logIn(t, m, alicePassword), "one"); err != nil {
		t.Errorf("the key of a second login: %v", err)
	}

	next, err := m.Accounts.ChangePassword(t.Context(), asAlice, alicePassword, nextPassword)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Equal(registered(), first.public()) || !bytes.Equal(logIn(t, m, nextPassword).public(), registered()) {
		t.Error("a new password does not replace the key by its own")
	}
	if err := signsPasskey(t, m, next, "two"); err != nil {
		t.Errorf("the key of the new password: %v", err)
	}
	if err := signsPasskey(t, m, first, "three"); err == nil || !strings.Contains(err.Error(), "has changed") {
		t.Errorf("the key of the old password: %v", err)
	}

	temporary, err := m.Accounts.ResetPassword(t.Context(), nodetest.Console, aliceName)
	if err != nil || registered() != nil {
		t.Fatalf("after a reset, the key is %x: %v", registered(), err)
	}
	if next, err = m.Accounts.ChangePassword(t.Context(), asAlice, temporary, alicePassword); err != nil {
		t.Fatal(err)
	}
	if err := signsPasskey(t, m, next, "four"); err != nil {
		t.Errorf("after the temporary password: %v", err)
	}
}

// During a rolling upgrade nothing is signed. A session from that time signs afterwards, without a new login.
func TestSigningKeyDuringAnUpgrade(t *testing.T) {
	h := nodetest.HostAt(t, model.MinProtocol)
	m := &testNode{Host: h, Accounts: testAccounts(h)}
	withAlice(t, m)
	if err := signsPasskey(t, m, logIn(t, m, alicePassword), "before"); err != nil {
		t.Fatal(err)
	}
	key, err := m.Accounts.ChangePassword(t.Context(), asAlice, alicePassword, nextPassword)
	if err != nil || m.State().Accounts[aliceName].SigningKey != nil {
		t.Fatalf("a new password before the upgrade: %v", err)
	}

	upgraded := m.State().Nodes[h.Name()]
	upgraded.Protocol = model.Protocol
	if err := h.Apply(t.Context(), &commands.SetNode{Node: upgraded}, h.Self()); err != nil {
		t.Fatal(err)
	}

	if err := signsPasskey(t, m, nil, "unsigned"); model.AsError(err).Reason != "not-signed" {
		t.Errorf("without a key: %v", err)
	}
	if err := signsPasskey(t, m, key, "after"); err != nil {
		t.Errorf("with the key of the earlier session: %v", err)
	}
}
