package pivcard

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestYubiKey has Yubico's module do to the card what it does to a real one.
func TestYubiKey(t *testing.T) {
	readers := Start(t)
	c := NewYubiKey(t, Firmware54)
	dir := t.TempDir()
	readers.Insert(t, 0, c)

	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), hsmtest.Tool(t, "pkcs11-tool"), append([]string{"--module", YKCS11(t)}, args...)...)
		cmd.Env = readers.Environ()
		cmd.Dir = dir
		return cmd
	}

	manager := func(key string, args ...string) *exec.Cmd {
		return command(append([]string{"--login", "--login-type", "so", "--so-pin", key}, args...)...)
	}

	read := func(name string) []byte {
		b, err := os.ReadFile(filepath.Join(dir, name))
		must(t, err)
		return b
	}

	if err := manager("ff"+ManagementKey[2:], "--keypairgen", "--key-type", "EC:prime256v1", "--id", "01").Run(); err == nil ||
		c.PublicKey(Authentication) != nil {
		t.Errorf("a wrong management key has created a key: %v", err)
	}

	message := []byte("to be signed")
	digest := sha256.Sum256(message)
	must(t, os.WriteFile(dir+"/message", message, 0o600))
	for _, k := range []struct {
		slot                Slot
		id, kind, mechanism string
	}{
		{Authentication, "01", "EC:prime256v1", "ECDSA-SHA256"},
		{Signature, "02", "EC:secp384r1", "ECDSA-SHA256"},
		{0x95, "18", "rsa:2048", "SHA256-RSA-PKCS"},
	} {
		run(t, manager(ManagementKey, "--keypairgen", "--key-type", k.kind, "--id", k.id))
		run(t, command("--pin", DefaultPIN, "--sign", "--id", k.id, "-m", k.mechanism, "--signature-format", "openssl", "-i", "message", "-o", "signature"))
		valid := false
		switch public := c.PublicKey(k.slot).(type) {
		case *ecdsa.PublicKey:
			valid = ecdsa.VerifyASN1(public, digest[:], read("signature"))
		case *rsa.PublicKey:
			valid = rsa.VerifyPKCS1v15(public, crypto.SHA256, digest[:], read("signature")) == nil
		}
		if !valid {
			t.Errorf("the signature is not that of the %s key in slot %x", k.kind, k.slot)
		}
	}

	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	der, err := x509.MarshalPKCS8PrivateKey(private)
	must(t, err)
	tool := exec.CommandContext(t.Context(), hsmtest.Tool(t, "yubico-piv-tool"), "-a", "import-key", "-s", "9d")
	tool.Env = readers.Environ()
	tool.Stdin = bytes.NewReader(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	run(t, tool)
	if !private.PublicKey.Equal(c.PublicKey(KeyManagement)) {
		t.Error("the card does not have the imported key")
	}

	der, err = c.certify(&x509.Certificate{}, "stored", private.Public())
	must(t, err)
	must(t, os.WriteFile(dir+"/certificate", der, 0o600))
	run(t, manager(ManagementKey, "--write-object", "certificate", "--type", "cert", "--id", "03"))
	readers.Remove(t, 0)
	readers.Insert(t, 1, c)
	run(t, command("--read-object", "--type", "cert", "--id", "03", "-o", "read"))
	if !bytes.Equal(read("read"), der) || !bytes.Equal(c.Certificate(KeyManagement), der) {
		t.Error("the card does not have the stored certificate")
	}

	run(t, manager(ManagementKey, "--delete-object", "--type", "cert", "--id", "03"))
	if c.Certificate(KeyManagement) != nil {
		t.Error("the card has the deleted certificate")
	}
}

// TestNewerYubiKey has Yubico's current library use what firmware 5.7 adds, and replace the codes.
func TestNewerYubiKey(t *testing.T) {
	hsmtest.NeedNewer(t, "a current yubico-piv-tool")
	readers := Start(t)
	c := NewYubiKey(t, Firmware57)
	readers.Insert(t, 0, c)

	tool := func(args ...string) {
		t.Helper()
		cmd := hsmtest.NewerCommand(t, "yubico-piv-tool", args...)
		cmd.Env = append(cmd.Env, environ(readers.Env)...)
		run(t, cmd)
	}

	public := t.TempDir() + "/public"
	certificate := t.TempDir() + "/certificate"
	for _, algorithm := range []string{"ED25519", "RSA3072"} {
		tool("-a", "generate", "-s", "9a", "-A", algorithm, "-o", public)
		tool("-a", "verify-pin", "-P", DefaultPIN, "-a", "selfsign-certificate", "-s", "9a", "-S", "/CN=test/", "-i", public, "-o", certificate)
		tool("-a", "import-certificate", "-s", "9a", "-i", certificate)
		parsed, err := x509.ParseCertificate(c.Certificate(Authentication))
		must(t, err)
		must(t, parsed.CheckSignature(parsed.SignatureAlgorithm, parsed.RawTBSCertificate, parsed.Signature))
	}

	next := "ff" + ManagementKey[2:]
	tool("-a", "set-mgm-key", "-n", next)
	tool("--key="+next, "-a", "delete-key", "-s", "9a")
	if c.PublicKey(Authentication) != nil {
		t.Error("the card has the deleted key")
	}

	c.SetTries(0)
	tool("-a", "unblock-pin", "-P", DefaultPUK, "-N", "246810")
	if c.PIN() != "246810" || c.Tries() != MaxTries {
		t.Errorf("after unblocking, the PIN is %s with %d tries", c.PIN(), c.Tries())
	}
}
