package certs

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
)

// A workshop is a directory in which OpenSSL creates keys and certificates.
type workshop struct {
	t   *testing.T
	dir string
}

func newWorkshop(t *testing.T) workshop {
	testenv.Extended(t)
	t.Parallel()
	return workshop{t, t.TempDir()}
}

func (w workshop) try(args string) ([]byte, error) {
	cmd := exec.Command("openssl", strings.Fields(args)...)
	cmd.Dir = w.dir
	return cmd.CombinedOutput()
}

func (w workshop) run(args string) {
	w.t.Helper()
	if out, err := w.try(args); err != nil {
		w.t.Fatalf("openssl %s: %v\n%s", args, err, out)
	}
}

func (w workshop) read(name string) []byte {
	w.t.Helper()
	b, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.t.Fatal(err)
	}
	return b
}

func (w workshop) parse(der []byte) *Certificate {
	w.t.Helper()
	c, err := Parse(der)
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

func TestSignaturesOfOpenSSL(t *testing.T) {
	w := newWorkshop(t)
	const (
		rsa = "-algorithm RSA -pkeyopt rsa_keygen_bits:"
		ec  = "-algorithm EC -pkeyopt ec_paramgen_curve:"
		pss = "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:"
	)
	w.run("genpkey -genparam -algorithm DSA -pkeyopt dsa_paramgen_bits:1024 -out dsa.parameters")
	keys := map[string]string{
		"rsa": rsa + "1536", "odd": rsa + "1025", "small": rsa + "512", "exponent": rsa + "1024 -pkeyopt rsa_keygen_pubexp:4294967311",
		"pss": "-algorithm RSA-PSS -pkeyopt rsa_keygen_bits:1024", "dsa": "-paramfile dsa.parameters", "ed25519": "-algorithm ED25519", "ed448": "-algorithm ED448",
		"explicit": ec + "P-384 -pkeyopt ec_param_enc:explicit",
	}
	for _, curve := range []string{"P-224", "P-256", "P-521", "secp256k1", "brainpoolP256r1", "brainpoolP512t1", "sect283k1"} {
		keys[curve] = ec + curve
	}

	for name, how := range keys {
		w.run("genpkey " + how + " -out " + name)
	}

	w.run("ec -in brainpoolP256r1 -conv_form compressed -out compressed")
	for _, c := range []struct{ key, how, name, problem string }{
		{"rsa", "-sha1", "RSA with SHA-1", ""},
		{"rsa", "-sha512", "RSA with SHA-512", ""},
		{"rsa", "-sha3-256", "RSA with SHA3-256", ""},
		{"rsa", pss + "max", "RSA-PSS with SHA-256", ""},
		{"rsa", pss + "0 -sha384", "RSA-PSS with SHA-384", ""},
		{"rsa", pss + "20 -sha1", "RSA-PSS with SHA-1", ""},
		{"rsa", pss + "32 -sigopt rsa_mgf1_md:sha1", "RSA-PSS with SHA-256", ""},
		{"odd", pss + "max", "RSA-PSS with SHA-256", ""},
		{"pss", "", "RSA-PSS with SHA-256", ""},
		{"exponent", "", "RSA with SHA-256", ""},
		{"dsa", "", "DSA with SHA-256", ""},
		{"ed25519", "", "Ed25519", ""},
		{"ed448", "", "Ed448", ""},
		{"P-224", "-sha512", "ECDSA with SHA-512", ""},
		{"P-256", "-sha3-384", "ECDSA with SHA3-384", ""},
		{"P-521", "-sha1", "ECDSA with SHA-1", ""},
		{"secp256k1", "", "ECDSA with SHA-256", ""},
		{"brainpoolP512t1", "-sha384", "ECDSA with SHA-384", ""},
		{"explicit", "", "ECDSA with SHA-256", ""},
		{"compressed", "", "ECDSA with SHA-256", ""},
		{"rsa", "-md5", "RSA with MD5", "RSA with MD5, which Keyferry refuses"},
		{"small", "", "RSA with SHA-256", "a key of 512 bits, which Keyferry refuses"},
		{"rsa", "-ripemd160", "RSA with RIPEMD-160", "RIPEMD-160, which Keyferry cannot check"},
		{"sect283k1", "", "ECDSA with SHA-256", "the curve sect283k1, which Keyferry cannot check"},
	} {
		w.run("req -x509 -subj /CN=Root -outform DER -out root -key " + c.key + " " + c.how)
		root := w.parse(w.read("root"))
		err := root.CheckSignature(root)
		e, named := errors.AsType[*AlgorithmError](err)
		if name := AlgorithmName(root.Algorithm); name != c.name || !root.SelfSigned() || (c.problem == "" && err != nil) ||
			(c.problem != "" && !(named && strings.Contains(e.Error(), c.problem))) {
			t.Errorf("%s %s: %q, self-signed: %t, %v", c.key, c.how, name, root.SelfSigned(), err)
		}
		if named && !e.Refused {
			continue
		}

		forged := w.parse(bytes.ReplaceAll(root.Raw, []byte("Root"), []byte("Boot")))
		if err := forged.CheckSignature(forged); err != ErrBadSignature || forged.SelfSigned() {
			t.Errorf("%s %s, changed: %v", c.key, c.how, err)
		}
	}
}
