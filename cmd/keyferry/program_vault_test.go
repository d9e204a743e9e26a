package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// A transitShell runs commands with one node and a transit engine.
type transitShell struct {
	dir string
	env []string
}

// transitPrograms lets the guide's commands find both programs, and answers the reviews.
const transitPrograms = `
vault() { "$KEYFERRY_VAULT" "$@"; }
keyferry() {
	case $2 in import | open-export | export) set -- "$@" --yes ;; esac
	"$PROGRAM" "$@"
}
`

func (s transitShell) try(script string) ([]byte, error) {
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", transitPrograms+script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), s.env...)
	return cmd.CombinedOutput()
}

func (s transitShell) run(t *testing.T, script string) string {
	t.Helper()
	out, err := s.try(script)
	if err != nil {
		t.Fatalf("%s\n%v: %s", script, err, out)
	}
	return string(out)
}

// startTransit starts a development server with the transit engine.
func startTransit(t *testing.T, program, socket string) transitShell {
	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	s := transitShell{dir: t.TempDir()}
	s.env = []string{"VAULT_ADDR=http://" + address, "VAULT_TOKEN=test", "BAO_ADDR=http://" + address, "BAO_TOKEN=test",
		"HOME=" + s.dir, "PROGRAM=" + os.Args[0], "KEYFERRY_SOCKET=" + socket,
		"SNOWFLAKE_DISABLE_PLATFORM_DETECTION=true"} // a driver in Vault would ask for the metadata of cloud machines

	s.run(t, "echo 'disable_clustering = true' > server.hcl")
	server := []string{program, "server", "-dev", "-dev-listen-address=" + address, "-dev-root-token-id=test", "-dev-no-store-token",
		"-config=" + filepath.Join(s.dir, "server.hcl")}
	startCommand(t, "env", append(s.env, server...)...)
	await.Until(t, time.Minute, "the transit engine is enabled", func() bool {
		_, err := s.try("vault secrets enable transit")
		return err == nil
	})
	return s
}

// transitBlocks returns the blocks of commands in the guide's section on Vault.
func transitBlocks(t *testing.T) (blocks []string) {
	guide, err := os.ReadFile("../../docs/guides/move-to-another-hsm.md")
	if err != nil {
		t.Fatal(err)
	}

	_, section, _ := strings.Cut(string(guide), "## Exchange keys with Vault or OpenBao")
	for _, rest := range strings.Split(section, "```sh\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		blocks = append(blocks, strings.ReplaceAll(block, "Apps", "ca"))
	}
	if len(blocks) != 6 {
		t.Fatalf("the section has %d blocks, want 6", len(blocks))
	}
	return blocks
}

// TestVaultTransit takes keys from the transit engine with the guide's commands, and gives them back under another name. That key
// must decrypt or verify what the original has made.
func TestVaultTransit(t *testing.T) {
	program := os.Getenv("KEYFERRY_VAULT")
	if program == "" {
		t.Skip("Debian has neither Vault nor OpenBao: run make test-vault")
	}

	blocks := transitBlocks(t)
	prepare, wrap, importAES, importPair, export, giveBack := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4], blocks[5]
	s := startTransit(t, program, deviceCluster(t, nil)[0].socket)
	s.run(t, prepare)

	for _, kind := range []string{"aes256-gcm96", "aes128-gcm96", "ecdsa-p256", "ecdsa-p521", "rsa-2048"} {
		t.Run(kind, func(t *testing.T) {
			importKey := importPair
			compare := `made=$(vault write -field=signature transit/sign/orders input=dGVzdA==)
				test "$(vault write -field=valid transit/verify/back-orders input=dGVzdA== signature="$made")" = true`
			if strings.HasPrefix(kind, "aes") {
				importKey = importAES
				compare = `made=$(vault write -field=ciphertext transit/encrypt/orders plaintext=dGVzdA==)
					test "$(vault write -field=plaintext transit/decrypt/back-orders ciphertext="$made")" = dGVzdA==`
			}

			names := strings.NewReplacer("keys/invoices", "keys/back-"+kind, "invoices", kind, "orders", kind, "aes256-gcm96", kind)
			for _, script := range []string{"vault write transit/keys/orders type=" + kind, wrap, importKey, export, giveBack, compare} {
				s.run(t, names.Replace(script))
			}
		})
	}

	t.Run("versions", func(t *testing.T) {
		s.run(t, "vault write -f transit/keys/orders")
		s.run(t, wrap)
		s.run(t, "vault write -f transit/keys/orders/rotate")
		if out, err := s.try(importAES); err == nil || !strings.Contains(string(out), "has another check value") {
			t.Errorf("with the check value of a later version: %v: %s", err, out)
		}

		s.run(t, wrap)
		s.run(t, importAES)
	})
}
