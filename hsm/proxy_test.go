package hsm_test

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

var commonKinds = []hsm.KeySpec{{Type: "EC", Curve: "P-256"}, {Type: "RSA", Bits: 2048}, {Type: "AES", Bits: 256}}

// softToken returns a SoftHSM with one token, which no process has open.
func softToken(t *testing.T) hsm.Config {
	t.Helper()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	m := hsm.Start(cfg)
	defer m.Close()
	hsmtest.NewToken(t, m, "behind")
	return cfg
}

// openLabeled logs in to the token with a label.
func openLabeled(t *testing.T, m *hsm.Module, label string) *hsm.Token {
	t.Helper()
	info, err := m.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range info.Tokens {
		if token.Label != label {
			continue
		}
		tok := m.Token(token.Serial)
		if err := tok.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
			t.Fatal(err)
		}
		return tok
	}
	t.Fatalf("no token %q in %+v", label, info)
	return nil
}

// copyKeys sends keys to a receiver, and returns them as they are listed there.
func copyKeys(t *testing.T, from *hsm.Token, to receiver, keys []hsm.Key) (copies []hsm.Key) {
	t.Helper()
	envelope, incoming := send(t, from, to, keys...)
	for i, arrived := range receive(t, to, envelope, incoming) {
		if arrived.Err != nil {
			t.Fatalf("%s: %v", incoming[i].Kind(), arrived.Err)
		}
		checkArrived(t, modules[0], to.tok, incoming[i], arrived)
	}
	for _, k := range objects(t, to.tok).Keys {
		if k.Extractable {
			copies = append(copies, k)
		}
	}
	return copies
}

func TestP11KitProxyCopiesKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	proxied := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.P11KitProxy(t, dir, hsmtest.SoftHSM(t, dir))), "proxied")
	direct := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	source, target := hsmtest.NewToken(t, direct, "source"), hsmtest.NewToken(t, direct, "target")
	var keys []hsm.Key
	for i, spec := range commonKinds {
		keys = append(keys, generate(t, source, spec, byte(i+1)))
	}

	keys = copyKeys(t, source, newReceiver(t, proxied), keys)
	keys = append(keys, generate(t, proxied, commonKinds[0], 9))
	if copies := copyKeys(t, proxied, newReceiver(t, target), keys); len(copies) != len(commonKinds)+1 {
		t.Errorf("%d keys have arrived", len(copies))
	}
}

func TestP11KitClientSigns(t *testing.T) {
	t.Parallel()
	tok := openLabeled(t, hsmtest.Start(t, hsmtest.P11KitServer(t, softToken(t))), "behind")
	createAndSign(t, tok)
}

func createAndSign(t *testing.T, tok *hsm.Token) {
	t.Helper()
	for i, spec := range commonKinds[:2] {
		signer, err := tok.Signer(generate(t, tok, spec, byte(i+1)))
		if err != nil {
			t.Fatal(err)
		}
		checkSigner(t, signer)
	}
}
