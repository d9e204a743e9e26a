package hsmtest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
)

// TPM runs a software TPM with its state in dir, and returns how to run tpm2-pkcs11 on it. TPM2_PKCS11_MODULE names a module
// that is not Debian's.
func TPM(t testing.TB, dir string) hsm.Config {
	t.Helper()
	testenv.Extended(t)
	path := library(t, "tpm2-pkcs11 (Debian package libtpm2-pkcs11-1)", os.Getenv("TPM2_PKCS11_MODULE"),
		"/usr/lib/x86_64-linux-gnu/pkcs11/libtpm2_pkcs11.so", "/usr/lib/aarch64-linux-gnu/pkcs11/libtpm2_pkcs11.so")
	port := Ports(t, 2)
	tpm := exec.Command(Tool(t, "swtpm"), "socket", "--tpm2", "--tpmstate", "dir="+dir, "--flags", "not-need-init,startup-clear",
		"--server", fmt.Sprintf("type=tcp,port=%d", port), "--ctrl", fmt.Sprintf("type=tcp,port=%d", port+1))
	if err := tpm.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tpm.Process.Kill(); tpm.Wait() })

	await.Until(t, 10*time.Second, "the TPM listens", func() bool {
		c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port+1))
		if err == nil {
			c.Close()
		}
		return err == nil
	})

	return hsm.Config{Name: "tpm", Path: path, Lock: filepath.Join(dir, "lock"), Env: map[string]string{
		"TPM2_PKCS11_STORE": dir, "TPM2_PKCS11_TCTI": fmt.Sprintf("swtpm:host=127.0.0.1,port=%d", port), "TPM2_PKCS11_LOG_LEVEL": "0"}}
}

// MadeBy wraps a module in a library that changes only the names of manufacturer and model.
func MadeBy(t testing.TB, manufacturer string, behind hsm.Config) hsm.Config {
	t.Helper()
	return Device{Name: behind.Name, Limits: "manufacturer " + manufacturer + "\nmodel HSM\n"}.wrap(t, t.TempDir(), behind)
}
