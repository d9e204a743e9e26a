package people

import (
	"bytes"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/pquerna/otp/totp"
)

// A testNode is the only one of its cluster.
type testNode struct {
	*acts.Host
	Accounts *Accounts
	Passkeys *Passkeys
}

func newNode(t testing.TB) *testNode {
	h := nodetest.Host(t)
	return &testNode{Host: h, Accounts: testAccounts(h)}
}

func testAccounts(h *acts.Host) *Accounts {
	return New(h, Deps{WeakHashes: true, CheckCode: func(string) error { return nil }, NewCode: func() (string, error) { return "code", nil }})
}

const (
	aliceName     = "alice"
	alicePassword = "a long way to Tipperary"
)

func withAlice(t *testing.T, m *testNode) {
	t.Helper()
	code, err := m.Accounts.NewFirstCode()
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Accounts.CreateFirst(t.Context(), code, aliceName, alicePassword); err != nil {
		t.Fatal(err)
	}
}

// TestWaits: the first tries are free, then each wrong one costs twice the time, then an hour.
func TestWaits(t *testing.T) {
	for i, want := range []time.Duration{0, 0, 0, 0, 30 * time.Second, time.Minute, 2 * time.Minute, 4 * time.Minute, 8 * time.Minute, time.Hour, time.Hour} {
		if got := lockout.Wait(i + 1); got != want {
			t.Errorf("the wait after %d wrong passwords is %v, want %v", i+1, got, want)
		}
	}
}

// failed sets the number of wrong passwords for a name, and the time of the last one.
func (a *Accounts) failed(name string, count int, last time.Time) guess.Record {
	key := a.passwordOf(name)
	a.resetFailures(name)
	for left := count - 1; left >= 0; left-- {
		at := last.Add(-time.Duration(left) * lockTime)
		a.visible.count(key, at)
		if key.hash != "" {
			a.guesses.Allow(key, at)
		}
	}
	return a.guesses.Record(key, last)
}

// TestManyNames: a flood of names lifts no lock, and does not show which names are accounts.
func TestManyNames(t *testing.T) {
	t.Parallel()
	m := newNode(t)
	withAlice(t, m)
	a := m.Accounts
	a.failed(aliceName, lockAfter, time.Now())
	a.failed("nobody", lockAfter, time.Now())
	if err := a.Guess(t.Context(), "nobody", func() (bool, error) { return false, nil }); err != nil {
		t.Errorf("logins have locked a passphrase of the same name: %v", err)
	}

	for i := range 2 * maxTrackedNames {
		a.recordFailure(fmt.Sprint("name", i), "192.0.2.1")
	}
	if n := len(a.visible.records); n != maxTrackedNames {
		t.Errorf("%d names are remembered", n)
	}

	for _, name := range []string{aliceName, "nobody"} {
		a.visible.reset(a.passwordOf(name)) // as the flood does sooner or later
		for try := range freeTries {
			if _, err := a.Login(t.Context(), name, alicePassword, "192.0.2.1"); !errors.Is(err, ErrLogin) {
				t.Errorf("%s, try %d: %v", name, try, err)
			}
		}

		wait, ok := errors.AsType[*WaitError](second(a.Login(t.Context(), name, alicePassword, "192.0.2.1")))
		if !ok || time.Until(wait.Until) > firstWait {
			t.Errorf("%s is told to wait until %v", name, wait)
		}
	}
}

// TestLockout: it is the same for names that there are and for others, seen and lifted by the cluster, and
// survives a restart of the node.
func TestLockout(t *testing.T) {
	t.Parallel()
	m := newNode(t)
	withAlice(t, m)
	a := m.Accounts
	for _, name := range []string{aliceName, "nobody", "tYpEd=my=Password+here"} {
		a.failed(name, lockAfter-1, time.Now().Add(-lockTime))
		if _, err := a.Login(t.Context(), name, "wrong", "192.0.2.1"); !errors.Is(err, ErrLogin) {
			t.Errorf("%s: %v", name, err)
		}
		wait, ok := errors.AsType[*WaitError](second(a.Login(t.Context(), name, alicePassword, "192.0.2.1")))
		if !ok || time.Until(wait.Until) < lockTime-time.Minute {
			t.Errorf("%s is not locked: %v", name, wait)
		}
	}
	nodetest.Eventually(t, "the lock is in the state, and its node knows", func() bool {
		_, reported := a.reported.Load(aliceName)
		return len(m.State().Accounts[aliceName].Locks) == 1 && reported
	})
	audit := m.State().Audit
	locked := slices.IndexFunc(audit, func(e model.Entry) bool { return e.Act == model.NoteLocked })
	if locked < 0 || audit[locked].Alert != model.AlertLockout || audit[locked].Object != "account/"+aliceName {
		t.Error("the lock is not in the audit trail, as an alert")
	}
	for _, e := range audit {
		if strings.Contains(e.Object+e.Detail, "nobody") || strings.Contains(e.Object+e.Detail, "tYpEd") {
			t.Errorf("a name that is none is in the audit trail: %+v", e)
		}
	}
	a.resetFailures(aliceName) // as after a restart
	if _, err := a.Login(t.Context(), aliceName, alicePassword, "192.0.2.1"); err == nil {
		t.Error("a restart has lifted the lock")
	}
	a.reported.Store(aliceName, a.failed(aliceName, lockAfter, time.Now()))
	if err := a.Unlock(t.Context(), nodetest.Console, aliceName); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Login(t.Context(), aliceName, alicePassword, "192.0.2.1"); err != nil {
		t.Errorf("after the lock was lifted: %v", err)
	}
}

// TestNewPasswordIsNotLocked: wrong tries of the old password do not keep a person out who was given another,
// whether the cluster knows of the lock or only this node.
func TestNewPasswordIsNotLocked(t *testing.T) {
	t.Parallel()
	m := newNode(t)
	withAlice(t, m)
	a := m.Accounts
	for _, told := range []bool{true, false} {
		until := time.Now().Add(lockTime)
		if told {
			if _, err := m.Cluster.Apply(t.Context(), &commands.ReportLock{Name: aliceName, Tries: lockAfter, Until: until}, m.Self()); err != nil {
				t.Fatal(err)
			}
		}
		if record := a.failed(aliceName, lockAfter, time.Now()); told {
			a.reported.Store(aliceName, record)
		}
		if _, locked := errors.AsType[*WaitError](second(a.Login(t.Context(), aliceName, "wrong", "192.0.2.1"))); !locked {
			t.Fatal("the account is not locked")
		}
		password, err := a.ResetPassword(t.Context(), nodetest.Console, aliceName)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Login(t.Context(), aliceName, password, "192.0.2.1"); err != nil {
			t.Errorf("told %v: a fresh temporary password: %v", told, err)
		}
	}
}

func second[T any](_ T, err error) error { return err }

// TestFirstWrongPasswordIsRecorded, and the next is not; the login is.
func TestFirstWrongPasswordIsRecorded(t *testing.T) {
	t.Parallel()
	m := newNode(t)
	withAlice(t, m)
	for range 3 {
		m.Accounts.Login(t.Context(), aliceName, "wrong", "192.0.2.1, Firefox")
	}
	if _, err := m.Accounts.Login(t.Context(), aliceName, alicePassword, "192.0.2.1, Firefox"); err != nil {
		t.Fatal(err)
	}
	entries := func(act string) (n int) {
		for _, e := range m.State().Audit {
			if e.Act == act && e.Object == "account/"+aliceName && strings.Contains(e.Detail, "192.0.2.1, Firefox") {
				n++
			}
		}
		return n
	}
	nodetest.Eventually(t, "one refusal and one login are recorded", func() bool {
		return entries(model.NoteLoginRefused) == 1 && entries(model.NoteLogin) == 1
	})
}

// TestFindStep: the code of now, of one step before and one after, and of no other; as people type it.
func TestFindStep(t *testing.T) {
	secret := bytes.Repeat([]byte{7}, totpSecret)
	now := time.Unix(1_800_000_015, 0)
	code := func(at time.Time) string {
		c, err := totp.GenerateCode(base32.StdEncoding.EncodeToString(secret), at)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for offset, want := range map[int]bool{-2: false, -1: true, 0: true, 1: true, 2: false} {
		step, ok := findStep(secret, code(now.Add(time.Duration(offset)*totpPeriod*time.Second)), now)
		if ok != want || ok && step != uint64(1_800_000_015/totpPeriod+offset) {
			t.Errorf("%d steps off: %v, step %d", offset, ok, step)
		}
	}
	right := code(now)
	for typed, want := range map[string]bool{right[:3] + " " + right[3:]: true, " " + right + "\n": true, "": false, right[:5]: false,
		right + "0": false, "abcdef": false,
		"١٢٣٤٥٦": false, "\xff\xff\xff\xff\xff\xff": false, strings.Repeat(right, 1000): false, "-" + right[1:]: false} {
		if _, ok := findStep(secret, typed, now); ok != want {
			t.Errorf("%.20q: %v", typed, ok)
		}
	}
	// The example of RFC 6238, appendix B, cut to six digits.
	if _, ok := findStep([]byte("12345678901234567890"), "287082", time.Unix(59, 0)); !ok {
		t.Error("the example of the RFC is refused")
	}
}

// TestSealedSecrets open with the account's password and name, and with nothing else.
func TestSealedSecrets(t *testing.T) {
	a := New(nil, Deps{})
	salt, sealed, err := a.seal(t.Context(), aliceName, alicePassword, []byte("the secret of alice"))
	if err != nil {
		t.Fatal(err)
	}
	account := model.Account{Name: aliceName, Factors: model.Factors{TOTP: model.TOTP{Salt: salt, Sealed: sealed}}}
	if got, err := a.unseal(t.Context(), account, alicePassword); err != nil || string(got) != "the secret of alice" {
		t.Errorf("%q, %v", got, err)
	}
	if _, err := a.unseal(t.Context(), account, "another"); err == nil {
		t.Error("another password opens it")
	}
	account.Name = "bob"
	if _, err := a.unseal(t.Context(), account, alicePassword); err == nil {
		t.Error("it opens for another account")
	}
	if bytes.Contains(sealed, []byte("alice")) {
		t.Error("it is not sealed")
	}
}

// TestStepsAreUsedOnce, on one node also without the cluster, and on all with it.
func TestStepsAreUsedOnce(t *testing.T) {
	t.Parallel()
	one := newNode(t)
	members := []*testNode{one, {Host: one.Host, Accounts: testAccounts(one.Host)}}
	withAlice(t, members[0])
	e, err := members[0].Accounts.BeginTOTP(t.Context(), model.Actor{Kind: model.ByAccount, Name: aliceName}, alicePassword)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	text := base32.StdEncoding.EncodeToString(e.secret)
	first, _ := totp.GenerateCode(text, now)
	if err := members[0].Accounts.FinishTOTP(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: aliceName}), e, first); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 knows", func() bool { return len(members[1].State().Accounts[aliceName].TOTP.Sealed) > 0 })
	step := uint64(now.Unix()) / totpPeriod
	if err := members[1].Accounts.useStep(t.Context(), aliceName, step); !errors.Is(err, ErrCode) {
		t.Errorf("the code that set it up is taken: %v", err)
	}
	if err := members[1].Accounts.useStep(t.Context(), aliceName, step+1); err != nil {
		t.Errorf("the next code: %v", err)
	}
	for _, m := range members {
		if err := m.Accounts.useStep(t.Context(), aliceName, step+1); !errors.Is(err, ErrCode) {
			t.Errorf("%s takes a code twice: %v", m.Name(), err)
		}
	}
}

// TestPasskeyDomain: what browsers would refuse is refused in the configuration.
func TestPasskeyDomain(t *testing.T) {
	for _, c := range []struct {
		domain, url string
		ok          bool
	}{
		{"example.org", "https://node1.example.org:8444", true}, {"node1.example.org", "https://node1.example.org", true},
		{"localhost", "https://localhost:1234", true},
		{"example.org", "https://node1.badexample.org", false}, {"127.0.0.1", "https://127.0.0.1:1", false}, {"::1", "https://[::1]:1", false},
		{"other.org", "https://node1.example.org", false},
	} {
		if err := CheckPasskeyDomain(c.domain, c.url); (err == nil) != c.ok {
			t.Errorf("%s at %s: %v", c.domain, c.url, err)
		}
	}
}

// Unlock refuses an account that only waits, so the login must not call it locked.
func TestOnlyALockIsCalledOne(t *testing.T) {
	for count := freeTries; count <= lockAfter; count++ {
		message := (&WaitError{time.Now().Add(lockout.Wait(count))}).Error()
		if strings.Contains(message, "locked") != (count == lockAfter) {
			t.Errorf("after %d wrong passwords: %s", count, message)
		}
	}
}

func TestUnknownAccountIsNamed(t *testing.T) {
	t.Parallel()
	_, err := newNode(t).Accounts.Account("alic")
	if !errors.Is(err, model.NotFound) || !strings.Contains(err.Error(), `"alic"`) {
		t.Error(err)
	}
}
