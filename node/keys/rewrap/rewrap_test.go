package rewrap

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/syncpkg"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// TestJoin: under each scheme, the keys that are selected keep their package keys.
func TestJoin(t *testing.T) {
	keys := []syncpkg.Key{{Label: "a"}, {Label: "b"}, {Label: "c"}}
	bundles := func(ephemeral, packageKey, each int) (list []Bundle) {
		for some := range slices.Chunk(keys, each) {
			mark := []byte(some[0].Label)
			list = append(list, Bundle{Ephemeral: bytes.Repeat(mark, ephemeral), PackageKey: bytes.Repeat(mark, packageKey), Keys: some})
		}
		return list
	}

	for scheme, all := range map[string][]Bundle{
		syncpkg.SchemeECDHP521: bundles(pointSize, 40, 3), syncpkg.SchemeECDHPerKey: bundles(pointSize, 40, 1),
		syncpkg.SchemeRSA: bundles(0, 384, 3), syncpkg.SchemeWhole: bundles(0, 384, 1),
	} {
		c := Join("node1", Select(all, func(k syncpkg.Key) bool { return k.Label != "b" }))
		if c.Scheme != scheme || !reflect.DeepEqual(c.Keys, []syncpkg.Key{keys[0], keys[2]}) {
			t.Errorf("%s: %+v", scheme, c)
		}
		split := Split(c, "node1")
		got := split[len(split)-1]
		want := all[len(all)-1]
		if !bytes.Equal(got.Ephemeral, want.Ephemeral) || !bytes.Equal(got.PackageKey, want.PackageKey) || got.Keys[len(got.Keys)-1].Label != "c" {
			t.Errorf("%s: the last bundle is %+v", scheme, got)
		}
	}
}

func startToken(t *testing.T, limits string) *hsm.Token {
	t.Helper()
	cfg, info := hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel One\n" + limits}.Start(t, t.TempDir(), "pki")
	token := hsmtest.Start(t, cfg).Token(info.Serial)
	if err := token.Login(t.Context(), []byte(hsmtest.Code), true); err != nil {
		t.Fatal(err)
	}
	return token
}

// TestAdminWithoutOAEP: the worker does RSA-OAEP for no device, so such an admin token passes nothing on, and the error says that. The
// source is not tested yet, and has to find its scheme.
func TestAdminWithoutOAEP(t *testing.T) {
	t.Parallel()
	admin := startToken(t, "calls 210B 210A\n")
	source := Source{Token: startToken(t, "calls 210B 210A\nlacks 1105\noaep\n"), Admin: func() (*hsm.Token, error) { return admin, nil }}
	key, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	to := Address{Transport: key.PublicKey().Bytes()}
	exp, err := source.Export(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()

	if _, err := exp.Bundles(t.Context(), nil); !errors.Is(err, ErrNoRelay) {
		t.Errorf("passed on: %v", err)
	}

	transport := exp.relay.Public // any RSA key
	if err := CheckRelay(t.Context(), source.Admin, transport); !errors.Is(err, ErrNoRelay) {
		t.Errorf("before a restore: %v", err)
	}

	able := startToken(t, "calls 210B 210A\noaep\n")
	if err := tryRelay(t.Context(), func() (*hsm.Token, error) { return able, nil }, transport); err != nil {
		t.Errorf("an admin token with RSA-OAEP: %v", err)
	}

	source.Schemes = []string{}
	if _, err := source.Export(t.Context(), to); !errors.Is(err, ErrNoScheme) {
		t.Errorf("a token without a scheme: %v", err)
	}
}
