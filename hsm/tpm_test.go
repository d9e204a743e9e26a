package hsm_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestTPM runs on a TPM what such a device can do: two tokens, which have the same serial number, open with their codes, and keys
// that another program has created are listed and sign. No key leaves the TPM or comes to it, and the reason is known.
func TestTPM(t *testing.T) {
	cfg := hsmtest.TPM(t, t.TempDir())
	m := hsm.Start(cfg)
	for _, label := range []string{"first", "second"} {
		hsmtest.NewToken(t, m, label)
	}
	m.Close() // a software TPM has one client at a time
	pkcs11Tool(t, cfg, "second", "--keypairgen", "--key-type", "EC:secp256r1", "--id", "01", "--label", "EC")
	pkcs11Tool(t, cfg, "second", "--keypairgen", "--key-type", "rsa:2048", "--id", "02", "--label", "RSA")

	m = hsmtest.Start(t, cfg)
	info, err := m.Info(t.Context())
	if err != nil || len(info.Tokens) < 2 || info.Tokens[0].Number != info.Tokens[1].Number || info.Tokens[0].Serial == info.Tokens[1].Serial {
		t.Fatalf("%+v, %v", info, err)
	}

	tok := m.Token(info.Tokens[1].Serial)
	if err := tok.Login(t.Context(), []byte("wrong horse"), false); !errors.Is(err, hsm.WrongCode) {
		t.Errorf("a wrong code: %v", err)
	}
	if err := tok.Login(t.Context(), []byte(hsmtest.Code), false); err != nil {
		t.Fatal(err)
	}

	keys := objects(t, tok).Keys
	if len(keys) != 2 {
		t.Fatalf("%+v", keys)
	}

	for _, k := range keys {
		if k.Type == "RSA" { // with which this module signs only what it has hashed itself
			continue
		}
		signer, err := tok.Signer(k)
		if err != nil {
			t.Fatal(err)
		}
		checkSigner(t, signer)
	}

	tested, err := tok.SelfTest(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	p, err := m.Probe(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, way := range []string{hsm.OnlySend, hsm.OnlyReceive} {
		if hsm.Travels(tested, way) == "" || len(hsm.SchemesOf(tested, way)) > 0 {
			t.Errorf("%s: %+v", way, tested)
		}
	}

	if p.Maker == nil || p.Maker.Name != "TPM 2.0" || !strings.Contains(strings.Join(p.Missing, " "), "C_WrapKey C_UnwrapKey") {
		t.Errorf("%+v", p)
	}
}
