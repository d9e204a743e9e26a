package hsmcard

import (
	"crypto/x509"
	"os"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/tools/pivcard"
)

// TestSmartCardHSMTools: OpenSC's tools set up two new cards, and copy keys between them.
func TestSmartCardHSMTools(t *testing.T) {
	hsmtest.NeedNewer(t, "half a minute for the password of a share")
	readers := pivcard.Start(t)
	t.Chdir(t.TempDir())
	a := plugged(t, readers, 0, NewCard())
	b := plugged(t, readers, 1, NewCard())
	a.Run(t, "sc-hsm-tool", "--create-dkek-share", "share", "--password", "secret")
	for _, d := range []*Device{a, b} {
		d.Run(t, "sc-hsm-tool", "--initialize", "--so-pin", "3537363231383830", "--dkek-shares", "1", "--label", "ca")
		d.Run(t, "sc-hsm-tool", "--import-dkek-share", "share", "--password", "secret")
	}

	read := func(name string) []byte { b, _ := os.ReadFile(name); return b }
	for _, k := range []struct {
		reference, kind, mechanism string
		algorithm                  x509.SignatureAlgorithm
	}{{"01", "EC:prime256v1", "ECDSA-SHA256", x509.ECDSAWithSHA256}, {"02", "rsa:2048", "SHA256-RSA-PKCS", x509.SHA256WithRSA}} {
		a.Generate(t, k.kind, k.kind, k.reference)
		a.Run(t, "sc-hsm-tool", "--wrap-key", "blob", "--key-reference", k.reference)
		b.Run(t, "sc-hsm-tool", "--unwrap-key", "blob", "--key-reference", "1"+k.reference)
		b.Run(t, "pkcs11-tool", "--sign", "--id", k.reference, "-m", k.mechanism, "--signature-format", "openssl", "-i", "share", "-o", "signature")
		a.Run(t, "pkcs11-tool", "--read-object", "--type", "pubkey", "--id", k.reference, "-o", "public")
		public, _ := x509.ParsePKIXPublicKey(read("public"))
		if err := (&x509.Certificate{PublicKey: public}).CheckSignature(k.algorithm, read("share"), read("signature")); err != nil {
			t.Errorf("%s: %v", k.kind, err)
		}
	}

	b.LeaveRoom(100)
	for want, d := range map[string]*Device{"Not enough memory": b, "Data object not found": New(t, "another")} {
		if out, err := d.Try(t, "sc-hsm-tool", "--unwrap-key", "blob", "--key-reference", "9"); err == nil || !strings.Contains(out, want) {
			t.Errorf("want %q: %v\n%s", want, err, out)
		}
	}
}
