package hsmtest

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func TestMain(m *testing.M) { Main(m) }

// The newer modules work in a worker and in another program, and have what they are there for.
func TestNewerModules(t *testing.T) {
	createMLDSA := func(t *testing.T, cfg hsm.Config, token, code string) {
		const generate, parameterSet, mlDSA65 = 0x1C, 0x61D, 2
		f := NewForeign(t, cfg, token, code)
		f.GeneratePair(generate, Template{pkcs11.CKA_TOKEN: true, parameterSet: mlDSA65}, Template{pkcs11.CKA_TOKEN: true})
	}

	t.Run("NSS", func(t *testing.T) {
		cfg := NewerNSS(t, t.TempDir())
		NewToken(t, Start(t, cfg), "payroll")
		createMLDSA(t, cfg, "NSS Certificate DB", Code)
	})

	t.Run("openCryptoki", func(t *testing.T) {
		cfg := OpenCryptoki(t, "payroll")
		other := OpenCryptoki(t, "invoices")
		for label, cfg := range map[string]hsm.Config{"payroll": cfg, "invoices": other} {
			info, err := Start(t, cfg).Info(t.Context())
			if err != nil || len(info.Tokens) != 1 || info.Tokens[0].Label != label {
				t.Fatalf("%s: %+v, %v", label, info, err)
			}
		}
		createMLDSA(t, cfg, "payroll", OpenCryptokiCode)
	})

	t.Run("OpenSSL", func(t *testing.T) {
		out, err := NewerCommand(t, "openssl", "genpkey", "-algorithm", "ML-DSA-65").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "PRIVATE KEY") {
			t.Fatalf("%v\n%s", err, out)
		}
	})
}
