package fsm

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func testTOTP() *commands.SetTOTP {
	return &commands.SetTOTP{Name: "anna", Salt: bytes.Repeat([]byte{1}, model.MinSalt), Sealed: bytes.Repeat([]byte{2}, 48), Step: 100}
}

func testPasskey(id string) model.Passkey {
	return model.Passkey{ID: []byte(id), Key: []byte("a COSE key"), Count: 7, Synced: true, Name: "blue key"}
}

func testCertificate(n byte) model.ClientCertificate {
	return model.ClientCertificate{Fingerprint: strings.Repeat(string("0123456789abcdef"[n]), 64), Subject: "CN=Anna", Issuer: []byte("the issuer"),
		NotAfter: epoch.AddDate(1, 0, 0), Name: "smart card"}
}

// factorHistory gives anna one of each factor, and a lock.
func factorHistory() []step {
	return []step{
		{"node1", anna, testTOTP()},
		{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: testPasskey("one")}},
		{"node1", anna, &commands.AddCertificate{Name: "anna", Certificate: testCertificate(1)}},
		{"node1", daemon1, &commands.ReportLock{Name: "anna", Tries: 10, Until: epoch.Add(time.Hour)}},
		{"node1", anna, &commands.EndSessions{Name: "anna"}},
	}
}

// A factor is for its owner, and for whoever manages accounts as far as that person may.
func TestFactors(t *testing.T) {
	s := play(t, new(state.State), append(founding(), factorHistory()...)...)
	s = play(t, s, person("berta", model.RoleGrant{Role: model.SecurityOfficer}), person("carl", model.RoleGrant{Role: model.Auditor}))
	for name, c := range map[string]struct {
		step
		code model.Code
	}{
		"second generator":            {step{"node1", anna, testTOTP()}, model.Conflict},
		"generator of another":        {step{"node1", as("berta"), testTOTP()}, model.Denied},
		"generator by the console":    {step{"node1", console, testTOTP()}, model.Denied},
		"passkey twice":               {step{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: testPasskey("one")}}, model.Conflict},
		"passkey of two people":       {step{"node1", as("berta"), &commands.AddPasskey{Name: "berta", Passkey: testPasskey("one")}}, model.Conflict},
		"passkey for another":         {step{"node1", as("berta"), &commands.AddPasskey{Name: "anna", Passkey: testPasskey("two")}}, model.Denied},
		"certificate twice":           {step{"node1", anna, &commands.AddCertificate{Name: "anna", Certificate: testCertificate(1)}}, model.Conflict},
		"certificate of two people":   {step{"node1", as("berta"), &commands.AddCertificate{Name: "berta", Certificate: testCertificate(1)}}, model.Conflict},
		"certificate for another":     {step{"node1", as("carl"), &commands.AddCertificate{Name: "anna", Certificate: testCertificate(2)}}, model.Denied},
		"certificate for nobody":      {step{"node1", anna, &commands.AddCertificate{Name: "emil", Certificate: testCertificate(2)}}, model.NotFound},
		"certificate that ended":      {step{"node1", anna, &commands.AddCertificate{Name: "anna", Certificate: ended(testCertificate(2))}}, model.Expired},
		"factor of another":           {step{"node1", as("carl"), &commands.RemoveFactor{Name: "anna", Factor: model.FactorTOTP}}, model.Denied},
		"factor that is not there":    {step{"node1", as("carl"), &commands.RemoveFactor{Name: "carl", Factor: model.FactorTOTP}}, model.NotFound},
		"passkey that is not there":   {step{"node1", anna, &commands.RemoveFactor{Name: "anna", Factor: model.FactorPasskey, ID: "00"}}, model.NotFound},
		"one-time password again":     {step{"node1", daemon1, &commands.ReportFactor{Name: "anna", Factor: model.FactorTOTP, Counter: 100}}, model.Denied},
		"older one-time password":     {step{"node1", daemon1, &commands.ReportFactor{Name: "anna", Factor: model.FactorTOTP, Counter: 99}}, model.Denied},
		"one-time password of nobody": {step{"node1", daemon1, &commands.ReportFactor{Name: "carl", Factor: model.FactorTOTP, Counter: 99}}, model.NotFound},
		"counter again": {step{"node1", daemon1,
			&commands.ReportFactor{Name: "anna", Factor: model.FactorPasskey, ID: []byte("one"), Counter: 7}}, model.Denied},
		"counter to nothing":           {step{"node1", daemon1, &commands.ReportFactor{Name: "anna", Factor: model.FactorPasskey, ID: []byte("one")}}, model.Denied},
		"sessions of another":          {step{"node1", as("carl"), &commands.EndSessions{Name: "anna"}}, model.Denied},
		"own lock":                     {step{"node1", anna, &commands.UnlockAccount{Name: "anna"}}, model.Conflict},
		"lock lifted by a stranger":    {step{"node1", as("carl"), &commands.UnlockAccount{Name: "anna"}}, model.Denied},
		"no lock":                      {step{"node1", anna, &commands.UnlockAccount{Name: "carl"}}, model.NotFound},
		"lock for years":               {step{"node1", daemon1, &commands.ReportLock{Name: "anna", Tries: 10, Until: epoch.AddDate(3, 0, 0)}}, model.Invalid},
		"password without its secret":  {step{"node1", anna, &commands.SetPassword{Hash: testHash}}, model.Conflict},
		"password with an old secret":  {step{"node1", anna, &commands.SetPassword{Hash: testHash, TOTP: resealed(3)}}, model.Conflict},
		"password with another secret": {step{"node1", as("carl"), &commands.SetPassword{Hash: testHash, TOTP: resealed(1)}}, model.Conflict},
	} {
		t.Run(name, func(t *testing.T) {
			next, err := try(t, s, c.step)
			wantCode(t, err, c.code)
			undone := *next
			undone.Index, undone.Audit, undone.AuditBase = s.Index, s.Audit, s.AuditBase
			if undone.Hash() != s.Hash() {
				t.Error("a refused command changed the state")
			}
		})
	}
}

func ended(c model.ClientCertificate) model.ClientCertificate {
	c.NotAfter = epoch
	return c
}

func resealed(before byte) *model.ResealedTOTP {
	return &model.ResealedTOTP{Before: bytes.Repeat([]byte{before}, model.MinSalt), Salt: bytes.Repeat([]byte{5}, model.MinSalt),
		Sealed: bytes.Repeat([]byte{6}, 48)}
}

// What people may do with factors leaves the account as a decoded State would have it.
func TestFactorsComeAndGo(t *testing.T) {
	s := play(t, new(state.State), append(founding(), factorHistory()...)...)
	s = play(t, s, person("berta", model.RoleGrant{Role: model.SecurityOfficer}))
	s = play(t, s, step{"node1", daemon1, &commands.ReportFactor{Name: "anna", Factor: model.FactorTOTP, Counter: 101}},
		step{"node1", daemon1, &commands.ReportFactor{Name: "anna", Factor: model.FactorPasskey, ID: []byte("one"), Counter: 9}},
		step{"node1", anna, &commands.SetPassword{Hash: testHash, TOTP: resealed(1)}})
	a := s.Accounts["anna"]
	if a.TOTP.LastStep != 101 || a.Passkeys[0].Count != 9 || a.TOTP.Salt[0] != 5 || a.TOTP.Sealed[0] != 6 || a.TOTP.Created.IsZero() {
		t.Errorf("after use and a new password: %+v", a)
	}
	if s.PasskeyOwner([]byte("one")) != "anna" || s.PasskeyOwner(nil) != "" || s.CertificateOwner(testCertificate(1).Fingerprint) != "anna" ||
		s.CertificateOwner("") != "" {
		t.Error("the owners of factors are not found")
	}
	reset := playApproved(t, s, step{"node1", as("berta"), &commands.ResetPassword{Name: "anna", Hash: testHash}})
	if a := reset.Accounts["anna"]; len(a.TOTP.Sealed) > 0 || len(a.Passkeys) != 1 {
		t.Errorf("after a reset: %+v", a)
	}
	s = play(t, s, step{"node1", as("berta"), &commands.RemoveFactor{Name: "anna", Factor: model.FactorTOTP}},
		step{"node1", console, &commands.RemoveFactor{Name: "anna", Factor: model.FactorPasskey, ID: "6f6e65"}},
		step{"node1", anna, &commands.RemoveFactor{Name: "anna", Factor: model.FactorCertificate, ID: testCertificate(1).Fingerprint}},
		step{"node1", as("berta"), &commands.UnlockAccount{Name: "anna"}}, step{"node1", as("berta"), &commands.EndSessions{Name: "anna"}})
	a = s.Accounts["anna"]
	if a.Passkeys != nil || a.Certificates != nil || a.Locks != nil || a.SessionEpoch != 4 || len(a.TOTP.Sealed) > 0 {
		t.Errorf("after all: %+v", a)
	}
}

// A counter that stays at nothing is of an authenticator that has none; one that goes back is a copy.
func TestPasskeyCounter(t *testing.T) {
	for _, c := range []struct {
		before, after uint32
		ok            bool
	}{{0, 0, true}, {0, 1, true}, {1, 0, false}, {7, 7, false}, {7, 6, false}, {7, 8, true}, {1<<32 - 1, 0, false}} {
		if err := (&model.Passkey{Count: c.before, Name: "x"}).CheckCount(c.after); (err == nil) != c.ok {
			t.Errorf("%d after %d: %v", c.after, c.before, err)
		}
	}
}

// Each node has a lock of its own; ended ones go with the next.
func TestLocks(t *testing.T) {
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	lock := func(node string, after time.Duration) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportLock{Name: "anna", Tries: 10, Until: epoch.Add(after)}}
	}
	s = play(t, s, lock("node2", time.Hour), lock("node1", time.Hour), lock("node1", 2*time.Hour))
	locks := s.Accounts["anna"].Locks
	if len(locks) != 2 || locks[0].Node != "node1" || !locks[0].Until.Equal(epoch.Add(2*time.Hour)) || locks[1].Node != "node2" {
		t.Errorf("locks are %+v", locks)
	}
	if e := s.Audit[len(s.Audit)-1]; e.Act != model.NoteLocked || e.Alert != model.AlertLockout || !strings.Contains(e.Detail, "10 wrong passwords") {
		t.Errorf("a lock is recorded as %+v", e)
	}
	s.Index += 4000
	s = play(t, s, lock("node1", 3*time.Hour))
	if locks := s.Accounts["anna"].Locks; len(locks) != 1 {
		t.Errorf("an ended lock is still there: %+v", locks)
	}
}

// The shape of factors is checked before they are proposed.
func TestFactorShapes(t *testing.T) {
	long := strings.Repeat("x", model.MaxFactorName+1)
	for i, cmd := range []commands.Command{
		&commands.SetTOTP{Name: "anna", Salt: make([]byte, model.MinSalt-1), Sealed: make([]byte, 48)},
		&commands.SetTOTP{Name: "anna", Salt: make([]byte, model.MinSalt), Sealed: make([]byte, model.MaxSealed+1)},
		&commands.SetTOTP{Name: "Anna!", Salt: make([]byte, model.MinSalt), Sealed: make([]byte, 48)},
		&commands.SetPassword{Hash: testHash, TOTP: &model.ResealedTOTP{}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{Key: []byte("k"), Name: "x"}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{ID: make([]byte, model.MaxCredential+1), Key: []byte("k"), Name: "x"}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{ID: []byte("i"), Key: make([]byte, model.MaxPublicKey+1), Name: "x"}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{ID: []byte("i"), Key: []byte("k"), Name: long}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{ID: []byte("i"), Key: []byte("k"), Name: "a\xffb"}},
		&commands.AddPasskey{Name: "anna", Passkey: model.Passkey{ID: []byte("i"), Key: []byte("k"), Name: ""}},
		&commands.AddCertificate{Name: "anna", Certificate: model.ClientCertificate{}},
		&commands.AddCertificate{Name: "anna", Certificate: certificateBut(func(c *model.ClientCertificate) { c.Fingerprint = "ABC" })},
		&commands.AddCertificate{Name: "anna", Certificate: certificateBut(func(c *model.ClientCertificate) { c.Issuer = nil })},
		&commands.AddCertificate{Name: "anna", Certificate: certificateBut(func(c *model.ClientCertificate) { c.Issuer = make([]byte, model.MaxIssuer+1) })},
		&commands.AddCertificate{Name: "anna", Certificate: certificateBut(func(c *model.ClientCertificate) { c.NotAfter = time.Time{} })},
		&commands.AddCertificate{Name: "anna", Certificate: certificateBut(func(c *model.ClientCertificate) { c.Subject = "a\x00b" })},
		&commands.RemoveFactor{Name: "anna", Factor: "password"}, &commands.RemoveFactor{Name: "anna", Factor: model.FactorPasskey, ID: "xyz"},
		&commands.RemoveFactor{Name: "anna", Factor: model.FactorPasskey, ID: strings.Repeat("00", model.MaxCredential+1)},
		&commands.ReportFactor{Name: "anna", Factor: model.FactorCertificate},
		&commands.ReportFactor{Name: "anna", Factor: model.FactorPasskey, ID: []byte("x"), Counter: 1 << 32},
		&commands.ReportFactor{Name: "", Factor: model.FactorTOTP},
		&commands.ReportLock{Name: "anna", Tries: 0, Until: epoch}, &commands.ReportLock{Name: "anna", Tries: 1}, &commands.UnlockAccount{Name: "../x"},
		&commands.EndSessions{Name: ""},
	} {
		if err := cmd.Validate(); !errors.Is(err, model.Invalid) {
			t.Errorf("%d: %s %+v is valid: %v", i, cmd.Kind(), cmd, err)
		}
	}
}

func certificateBut(f func(*model.ClientCertificate)) model.ClientCertificate {
	c := testCertificate(1)
	f(&c)
	return c
}

// There is a bound to how many factors a person has.
func TestManyFactors(t *testing.T) {
	s := play(t, new(state.State), founding()...)
	for i := range model.MaxFactors {
		s = play(t, s, step{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: testPasskey(string(rune('a' + i)))}},
			step{"node1", anna, &commands.AddCertificate{Name: "anna", Certificate: testCertificate(byte(i))}})
	}
	_, err := try(t, s, step{"node1", anna, &commands.AddPasskey{Name: "anna", Passkey: testPasskey("more")}})
	wantCode(t, err, model.Full)
	_, err = try(t, s, step{"node1", anna, &commands.AddCertificate{Name: "anna", Certificate: testCertificate(15)}})
	wantCode(t, err, model.Full)
}
