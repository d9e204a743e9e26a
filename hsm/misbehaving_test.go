package hsm_test

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/miekg/pkcs11"
)

// A bench is a module that misbehaves, with two open tokens and a key on each, and another module beside it.
type bench struct {
	module  *hsm.Module
	faulty  *hsmtest.Faulty
	one     *hsm.Token
	two     *hsm.Token
	beside  *hsm.Token
	slotOne uint
	slotTwo uint
	events  events
}

func newBench(t *testing.T) *bench {
	t.Helper()
	var b bench
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	cfg.Patience, cfg.Changed = 5*time.Second, b.events.add
	b.module, b.faulty = hsmtest.Start(t, cfg), faulty
	b.one, b.two = hsmtest.NewToken(t, b.module, "one"), hsmtest.NewToken(t, b.module, "two")
	b.beside = hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "beside")
	for _, tok := range []*hsm.Token{b.one, b.two, b.beside} {
		generate(t, tok, kinds[0], 1)
	}
	info, err := b.module.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	slot := func(tok *hsm.Token) uint {
		return info.Tokens[slices.IndexFunc(info.Tokens, func(i hsm.TokenInfo) bool { return i.Serial == tok.Serial })].SlotID
	}
	b.slotOne, b.slotTwo = slot(b.one), slot(b.two)
	return &b
}

// sign lists a token and signs with its only key.
func sign(t *testing.T, tok *hsm.Token) error {
	o, err := tok.Objects(t.Context(), 0, false)
	if err != nil {
		return err
	}
	if len(o.Keys) != 1 || o.Loose != 0 {
		return fmt.Errorf("%d keys and %d loose objects are listed", len(o.Keys), o.Loose)
	}
	signer, err := tok.Signer(o.Keys[0])
	if err != nil {
		return err
	}
	digest := sha256.Sum256(nil)
	_, err = signer.Sign(rand.Reader, digest[:], crypto.SHA256)
	return err
}

// works waits until a token can be used again, by nobody's doing.
func works(t *testing.T, what string, tok *hsm.Token) {
	t.Helper()
	var err error
	if !await.Within(30*time.Second, func() bool { err = sign(t, tok); return err == nil }) {
		t.Errorf("%s: %v", what, err)
	}
}

// TestMisbehavingModule has a module do what it should not. The call fails with its reason, or is made again; the module
// beside it works meanwhile, and everything works again as soon as the module does, without a person.
func TestMisbehavingModule(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct {
		name   string
		fault  hsmtest.Fault
		want   hsm.Code // 0: nobody notices
		logins int      // at most, of two tokens
	}{
		{"crashes while it signs", hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Crash, Once: true}, hsm.Down, 2},
		{"crashes while it lists", hsmtest.Fault{Call: "C_FindObjects", Do: hsmtest.Crash, Once: true}, 0, 2},
		{"hangs while it signs", hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Hang, Once: true}, hsm.Timeout, 2},
		{"is slow", hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Slow, Value: 200}, 0, 0},
		{"fails each time", hsmtest.Fault{Call: "C_SignInit", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR}, hsm.Device, 0},
		{"has no memory", hsmtest.Fault{Call: "C_OpenSession", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_MEMORY}, hsm.Device, 0},
		{"signs nothing", hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Garbage, Value: 0}, hsm.Device, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			before := b.faulty.Logins(t)
			b.faulty.Set(t, c.fault)
			if err := sign(t, b.one); hsm.CodeOf(err) != c.want {
				t.Errorf("the call: %v", err)
			}
			if err := sign(t, b.beside); err != nil {
				t.Errorf("the module beside it: %v", err)
			}
			if !c.fault.Once {
				b.faulty.Set(t)
			}
			works(t, "the token that was used", b.one)
			works(t, "the other token", b.two)
			if n := b.faulty.Logins(t) - before; n > c.logins {
				t.Errorf("codes were given %d times", n)
			}
		})
	}
}

// wrap wraps a token's only key, as an export does.
func wrap(t *testing.T, tok *hsm.Token) error {
	o, err := tok.Objects(t.Context(), 0, false)
	if err != nil {
		return err
	}
	e, err := tok.Export(t.Context())
	if err != nil {
		return err
	}
	defer e.Close()
	wrapped, err := e.Wrap(t.Context(), []hsm.Ref{o.Keys[0].Ref})
	if err == nil && wrapped[0].Err != nil {
		err = wrapped[0].Err
	}
	return err
}

// TestGarbageLengths has a module answer lengths that nothing has. None is believed, and nothing else comes to harm.
func TestGarbageLengths(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	for _, c := range []struct {
		call string
		do   func(*testing.T, *hsm.Token) error
	}{{"C_WrapKey", wrap}, {"C_Sign", sign}, {"C_FindObjects", sign}} {
		for _, length := range []uint{1 << 26, 1<<63 + 5} {
			b.faulty.Set(t, hsmtest.Fault{Call: c.call, Do: hsmtest.Garbage, Value: length})
			if err := c.do(t, b.one); err == nil {
				t.Errorf("%s: a length of %d was believed", c.call, length)
			}
		}
		b.faulty.Set(t)
		works(t, c.call, b.one)
	}
	if err := sign(t, b.beside); err != nil {
		t.Errorf("the module beside it: %v", err)
	}
}

// TestDevicePulledOut takes one of two devices away. Its keys do not count as deleted, the other device is not touched,
// and the first is opened again by itself once it is back.
func TestDevicePulledOut(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	before := b.faulty.Logins(t)
	b.faulty.Set(t, hsmtest.Fault{Call: "*", Slot: b.slotOne, Do: hsmtest.Lose, Value: pkcs11.CKR_DEVICE_REMOVED})
	if err := sign(t, b.one); !errors.Is(err, hsm.NoToken) {
		t.Errorf("without the device: %v", err)
	}
	if err := sign(t, b.two); err != nil {
		t.Errorf("the other device: %v", err)
	}
	b.faulty.Set(t)
	if o, err := b.one.Objects(t.Context(), 0, false); err == nil && len(o.Keys) == 0 {
		t.Error("the keys seem to be deleted")
	}
	works(t, "the device is back", b.one)
	if n := b.faulty.Logins(t) - before; n > 3 { // one to try it, and one for each in the new worker
		t.Errorf("codes were given %d times", n)
	}
}

// TestTokenDoesNotOpen restarts a module of which one token does not open again. The other one does, and the first as soon
// as it can. What it refuses is not tried again.
func TestTokenDoesNotOpen(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	for _, c := range []struct {
		name    string
		fault   hsmtest.Fault
		code    hsm.Code
		refused bool
	}{
		{"it is away", hsmtest.Fault{Call: "C_GetTokenInfo", Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT}, hsm.NoToken, false},
		{"it has an error", hsmtest.Fault{Call: "C_Login", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR}, hsm.Device, false},
		{"it crashes", hsmtest.Fault{Call: "C_Login", Do: hsmtest.Crash}, hsm.Down, false},
		{"it hangs", hsmtest.Fault{Call: "C_Login", Do: hsmtest.Hang}, hsm.Timeout, false},
		{"it is locked", hsmtest.Fault{Call: "C_Login", Do: hsmtest.Return, Value: pkcs11.CKR_PIN_LOCKED}, hsm.CodeLocked, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t)
			c.fault.Slot = b.slotOne
			b.faulty.Set(t, c.fault)
			if err := b.module.Restart(t.Context()); err != nil {
				t.Fatal(err)
			}
			works(t, "the other token", b.two)
			if !b.events.has(func(e hsm.Event) bool { return e.Serial == b.one.Serial && errors.Is(e.Err, c.code) }) {
				t.Error("nobody was told why the token is not open")
			}
			if _, err := b.one.Objects(t.Context(), 0, false); !errors.Is(err, hsm.NotLoggedIn) {
				t.Errorf("meanwhile: %v", err)
			}
			before := b.faulty.Logins(t, b.slotOne)
			b.faulty.Set(t)
			if !c.refused {
				works(t, "the token", b.one)
				if !b.events.has(func(e hsm.Event) bool { return e.Up && e.Serial == b.one.Serial }) {
					t.Error("nobody was told that it is open again")
				}
				return
			}
			// The other token is taken away and comes back. Once it is open, one that only waited would have been tried before it.
			b.faulty.Set(t, hsmtest.Fault{Call: "C_GetTokenInfo", Slot: b.slotTwo, Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT})
			if err := b.module.Restart(t.Context()); err != nil {
				t.Fatal(err)
			}
			if err := sign(t, b.two); err == nil {
				t.Fatal("the other token is not away")
			}
			b.faulty.Set(t)
			works(t, "the other token, which is back", b.two)
			if n := b.faulty.Logins(t, b.slotOne) - before; n != 0 {
				t.Errorf("a refused code was given again, %d times", n)
			}
			if err := b.one.LoginSince(t.Context(), []byte(hsmtest.Code), time.Now()); err != nil {
				t.Errorf("entered by a person: %v", err)
			}
		})
	}
}

// TestOverlooked makes a key with another program right before this one writes, which SoftHSM forgets to show then.
func TestOverlooked(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "shared")
	other := hsmtest.NewForeign(t, cfg, "shared", hsmtest.Code)
	objects(t, tok)
	other.Make([]byte("theirs"), "theirs", 1)
	generate(t, tok, kinds[0], 1)
	await.Until(t, 20*time.Second, "the other program's key is seen", func() bool { return len(objects(t, tok).Keys) == 2 })
}

// TestCrashIsQuiet: what a crash leaves in the log is that there was one. Registers may hold part of a key.
func TestCrashIsQuiet(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	m := hsm.Start(cfg)
	tok := hsmtest.NewToken(t, m, "crashes")
	faulty.Set(t, hsmtest.Fault{Call: "C_FindObjects", Do: hsmtest.Crash, Once: true})
	objects(t, tok)
	m.Close()
	if said := log.String(); !strings.Contains(said, "segmentation fault") || strings.Contains(said, "HSM module says") {
		t.Errorf("the log:\n%s", said)
	}
}

// TestSweepUnreadable sweeps a token whose objects cannot be read for a while. They are whole, and stay.
func TestSweepUnreadable(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.faulty.Set(t, hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	if n, err := b.one.Sweep(t.Context(), [][]byte{{1}}, 10*time.Millisecond); n != 0 {
		t.Errorf("%d objects were removed that could not be read (%v)", n, err)
	}
	b.faulty.Set(t)
	works(t, "the key", b.one)
}

// An object that the module fails to read may be a key without a backup, so it must be shown somewhere.
func TestUnreadIsCounted(t *testing.T) {
	t.Parallel()
	s := newStoring(t, "")
	generate(t, s.Token, kinds[0], 1)
	s.faulty.Set(t, hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	if err := s.module.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if o := objects(t, s.Token); s.Unsupported() != 2 {
		t.Errorf("%d are counted of %+v", s.Unsupported(), o)
	}
}

// TestForgetWhileRestarting closes a token for good while the module is started anew. Nothing that was forgotten is given
// to it: the token would count that as a wrong code.
func TestForgetWhileRestarting(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	var tok *hsm.Token
	var armed atomic.Bool
	var logins atomic.Int32
	cfg.Fault = func(op string, call func() error) error {
		switch {
		case armed.Load() && op == hsm.OpOpen:
			tok.Forget()
		case armed.Load() && op == hsm.OpLogin:
			logins.Add(1)
		}
		return call()
	}
	m := hsmtest.Start(t, cfg)
	tok = hsmtest.NewToken(t, m, "forgotten")
	armed.Store(true)
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := logins.Load(); n != 0 {
		info, err := m.Info(t.Context())
		t.Errorf("the token was given %d codes after it was forgotten: %+v, %v", n, info.Tokens, err)
	}
}

// TestModuleLeavesHelper runs a module that starts a program of its own, as those of some vendors do. It holds what the child
// had open, and does not keep the next child from being started.
func TestModuleLeavesHelper(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	// The helper runs until the test's directory is removed.
	cfg.Command = []string{"sh", "-c", `(exec 3>&- 4>&-; while [ -d "$1" ]; do sleep 1; done) & exec "$0" hsm-worker`, os.Args[0], t.TempDir()}
	m := hsmtest.Start(t, cfg)
	tok := hsmtest.NewToken(t, m, "helped")
	if err := m.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	objects(t, tok)
}

// TestListUnreadable looks at a token whose objects cannot be read for longer than it takes to write one. What was listed before
// is there still: a key that seems removed would be told to the whole cluster.
func TestListUnreadable(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	if err := sign(t, b.one); err != nil {
		t.Fatal(err)
	}
	b.faulty.Set(t, hsmtest.Fault{Call: "C_GetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	for until := time.Now().Add(2500 * time.Millisecond); time.Now().Before(until); time.Sleep(100 * time.Millisecond) {
		if o, err := b.one.Objects(t.Context(), 0, true); err == nil && len(o.Keys) != 1 {
			t.Fatalf("%d keys and %d loose objects are listed", len(o.Keys), o.Loose)
		}
	}
	b.faulty.Set(t)
	works(t, "the key", b.one)
}
