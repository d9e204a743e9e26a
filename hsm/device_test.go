package hsm_test

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// What the self-test finds out about each device: wrapping, agreement, RSA-OAEP, where it is listed CKM_RSA_AES_KEY_WRAP,
// identity, EC P-256, P-384 and P-521, RSA, Ed25519, AES.
var abilities = map[string]string{
	"luna":                           "yes yes yes yes receive receive receive receive no yes",
	"luna, private keys may go":      "yes yes yes yes yes yes yes yes no yes",
	"nshield":                        "yes yes yes yes yes yes yes yes no yes",
	"securosys":                      "yes yes yes yes receive receive receive receive no yes",
	"securosys, private keys may go": "yes yes yes yes yes yes yes yes no yes",
	"cloudhsm":                       "yes no yes yes no yes yes yes yes no yes",
	"yubihsm2":                       "no no no yes no yes yes yes yes no no",
	"sc-hsm":                         "no no",
}

// allDevices are the stand-ins, once as they are delivered and once with what their administrators can switch on.
func allDevices() []hsmtest.Device {
	var all []hsmtest.Device
	for _, d := range hsmtest.Devices {
		all = append(all, d)
		if open := d.Without("keeps-private"); open.Limits != d.Limits {
			open.Name += ", private keys may go"
			all = append(all, open)
		}
	}
	return all
}

// openDevice starts a stand-in and opens its token.
func openDevice(t *testing.T, d hsmtest.Device) *hsm.Token {
	t.Helper()
	cfg, info := d.Start(t, t.TempDir(), "payroll")
	tok := hsmtest.Start(t, cfg).Token(info.Serial)
	if err := tok.Login(t.Context(), []byte(d.Code), false); err != nil {
		t.Fatal(err)
	}
	return tok
}

// TestFirstCode creates a token on an HSM where the code that an officer has set must be changed first.
func TestFirstCode(t *testing.T) {
	dir := t.TempDir()
	cfg, _ := hsmtest.Devices[0].Start(t, dir, "payroll")
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "new")
	generate(t, tok, kinds[0], 1)
	if err := tok.SetCode(t.Context(), []byte(hsmtest.Code), []byte("another code")); err != nil {
		t.Fatal(err)
	}
	works(t, "the new token", tok)
}
