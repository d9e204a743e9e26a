package hsm_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// searchLimit is the number of objects after which the stand-in ends a search, as wolfPKCS11 does after ten.
const searchLimit = 4

// A shortToken is a SoftHSM token behind a stand-in whose searches can leave out objects.
type shortToken struct {
	*hsm.Token
	faulty *hsmtest.Faulty
	other  *hsmtest.Foreign // a program that sees all objects
}

func newShortToken(t *testing.T) shortToken {
	t.Helper()
	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, dir)
	cfg, faulty := hsmtest.NewFaulty(t, dir, soft)
	token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "short")
	return shortToken{token, faulty, hsmtest.NewForeign(t, soft, "short", hsmtest.Code)}
}

func (s shortToken) searches(t *testing.T, do string, value uint) {
	t.Helper()
	s.faulty.Set(t, hsmtest.Fault{Call: "C_FindObjects", Do: do, Value: value})
}

// create creates key pairs whose IDs and labels are "key0", "key1" and so on.
func (s shortToken) create(t *testing.T, n int) (keys []hsm.Key, names hsm.Names) {
	t.Helper()
	for i := range n {
		name := fmt.Sprint("key", i)
		k, err := s.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte(name), Label: name, Usage: hsm.UseSign})
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, k)
		names.IDs = append(names.IDs, k.ID)
	}
	return keys, names
}

// expect lists the token, and fails unless it has a number of whole key pairs.
func (s shortToken) expect(t *testing.T, keys int, incomplete bool) {
	t.Helper()
	o, err := s.Objects(t.Context(), 0, false)
	if err != nil {
		t.Fatal(err)
	}
	if len(o.Keys) != keys || o.Incomplete != incomplete {
		t.Fatalf("%d keys, incomplete: %v; want %d, %v", len(o.Keys), o.Incomplete, keys, incomplete)
	}
	if slices.ContainsFunc(o.Keys, func(k hsm.Key) bool { return !k.PublicObject }) {
		t.Fatal("a key lacks its public key")
	}
}

func (s shortToken) restart(t *testing.T) {
	t.Helper()
	if err := s.Module().Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestSearchWithLimit(t *testing.T) {
	t.Parallel()
	for _, order := range []string{hsmtest.Newest, hsmtest.Oldest} {
		t.Run(order, func(t *testing.T) {
			t.Parallel()
			s := newShortToken(t)
			s.searches(t, order, searchLimit)
			s.expect(t, 0, false)
			const total = searchLimit + 2
			_, names := s.create(t, total)
			s.expect(t, total, true)

			s.restart(t) // the new worker knows no handles
			o, err := s.Objects(t.Context(), 0, false)
			if err != nil || !o.Incomplete || len(o.Keys) >= total {
				t.Fatalf("after a restart: %d keys, incomplete: %v (%v)", len(o.Keys), o.Incomplete, err)
			}
			if _, err := s.Seek(t.Context(), names); err != nil {
				t.Fatal(err)
			}
			s.expect(t, total, true)

			s.other.Delete([]byte("key0"))
			s.expect(t, total-1, true)

			// Now only the search for all objects is too short. Those by class are complete.
			s.other.Delete([]byte("key1"))
			s.other.Delete([]byte("key2"))
			s.expect(t, searchLimit-1, false)
			s.restart(t)
			s.expect(t, searchLimit-1, false)
			public, err := s.Public(t.Context())
			if err != nil || len(public.Keys) != searchLimit-1 {
				t.Errorf("%d public keys (%v)", len(public.Keys), err)
			}
		})
	}
}

func TestKeyThatNoSearchFinds(t *testing.T) {
	t.Parallel()
	s := newShortToken(t)
	keys, _ := s.create(t, 2)
	s.expect(t, 2, false)

	s.searches(t, hsmtest.Omit, keys[0].Ref.Handle)
	s.expect(t, 2, true)

	changed, err := s.DestroyKeys(t.Context(), keys[:1])
	if err != nil || changed[0].Err != nil || changed[0].Gone || changed[0].Removed != 2 {
		t.Fatalf("destroying it: %+v, %v", changed, err)
	}
	s.expect(t, 1, false)

	s.faulty.Set(t)
	s.restart(t)
	s.expect(t, 1, false)
}

// The stand-in still shows the attributes of a key that it neither finds nor uses, like a module with a cache.
func TestDeletedKeyInCache(t *testing.T) {
	t.Parallel()
	s := newShortToken(t)
	keys, _ := s.create(t, 2)
	s.expect(t, 2, false)

	s.faulty.Set(t,
		hsmtest.Fault{Call: "C_FindObjects", Do: hsmtest.Omit, Value: keys[0].Ref.Handle},
		hsmtest.Fault{Call: "C_SignInit", Do: hsmtest.Return, Value: pkcs11.CKR_KEY_HANDLE_INVALID})
	s.expect(t, 1, false)
}

// The stand-in gives a new object the handle of one that was just destroyed.
func TestReusedHandleIsNoMissingKey(t *testing.T) {
	t.Parallel()
	device := hsmtest.Device{Name: "reuses", Code: hsmtest.Code, Limits: "reused-handles\n"}
	cfg, info := device.Start(t, t.TempDir(), "reuses")
	s := shortToken{Token: hsmtest.Start(t, cfg).Token(info.Serial)}
	if err := s.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
		t.Fatal(err)
	}
	keys, _ := s.create(t, 2)
	s.expect(t, 2, false)

	if _, err := s.DestroyKeys(t.Context(), keys); err != nil {
		t.Fatal(err)
	}
	s.create(t, 1)
	s.expect(t, 1, false)
}

// expectDeletionNoticed has a second process destroy one of two keys. Real modules must not seem to leave out objects.
func expectDeletionNoticed(t *testing.T, token, elsewhere *hsm.Token) {
	t.Helper()
	s := shortToken{Token: token}
	s.create(t, 2)
	s.expect(t, 2, false)

	doomed := objects(t, elsewhere).Keys[:1]
	changed, err := elsewhere.DestroyKeys(t.Context(), doomed)
	if err != nil || changed[0].Err != nil {
		t.Fatalf("%+v, %v", changed, err)
	}
	s.expect(t, 1, false)
}

func TestDeletionElsewhereIsNoticed(t *testing.T) {
	t.Parallel()
	for _, module := range modules {
		t.Run(module.name, func(t *testing.T) {
			cfg := module.start(t, t.TempDir())
			token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "shared")
			cfg.Lock = filepath.Join(t.TempDir(), "lock")
			elsewhere := hsmtest.Start(t, cfg).Token(token.Serial)
			if err := elsewhere.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
				t.Fatal(err)
			}
			expectDeletionNoticed(t, token, elsewhere)
		})
	}
}

func TestDeletionElsewhereOnYubiHSM(t *testing.T) {
	t.Parallel()
	for _, old := range []bool{false, true} {
		y := hsmtest.NewYubiHSM(t, hsmtest.YubiHSMOptions{OldModule: old})
		token := y.Open(t, hsmtest.YubiHSMCode)
		y.Config.Lock = filepath.Join(t.TempDir(), "lock")
		expectDeletionNoticed(t, token, y.Open(t, hsmtest.YubiHSMCode))
	}
}

func TestDeletionElsewhereOnOpenCryptoki(t *testing.T) {
	cfg := hsmtest.OpenCryptoki(t, "shared")
	token := openCryptokiToken(t, cfg, "shared")
	cfg.Lock = filepath.Join(t.TempDir(), "lock")
	expectDeletionNoticed(t, token, openCryptokiToken(t, cfg, "shared"))
}
