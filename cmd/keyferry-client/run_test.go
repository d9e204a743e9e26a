package main

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// offlineCredential writes a credential whose node is switched off.
func offlineCredential(t *testing.T) string {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	certificate, failure := p11client.NewCertificate(time.Now())
	if err != nil || failure != nil {
		t.Fatal(err, failure)
	}

	node.Close()
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Leaf.Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	content, failure := json.Marshal(map[string]any{"replicas": true, "secret": []byte("secret"), "certificate": string(text),
		"nodes": []p11client.Node{{Name: "node1", Address: node.Addr().String()}}})
	path := filepath.Join(t.TempDir(), "credential.json")
	if err := errors.Join(err, failure, os.WriteFile(path, content, 0o400)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRun(t *testing.T) {
	config := agent.Config{Credential: offlineCredential(t), Log: slog.New(slog.DiscardHandler), Token: func(p11client.Slot) agent.Handler { return nil }}
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	for _, c := range []struct {
		args   []string
		status int
	}{
		{[]string{"sh", "-c", `test -S "$KEYFERRY_CLIENT_SOCKET" && test "$(stat -c %a "${KEYFERRY_CLIENT_SOCKET%/*}")" = 700`}, 0},
		{[]string{"sh", "-c", "exit 42"}, 42},
		{[]string{"sh", "-c", "kill -KILL $$"}, 137},
		{[]string{"sh", "-c", `trap 'test -S "$KEYFERRY_CLIENT_SOCKET" && exit 7' TERM; kill -TERM $PPID; for i in $(seq 300); do sleep 0.1; done`}, 7},
		{[]string{"no-such-command"}, 127},
		{[]string{config.Credential}, 126},
	} {
		status, err := runWithAgent(t.Context(), config, c.args)
		if left, _ := os.ReadDir(temporary); status != c.status || (err != nil) != (status == 126 || status == 127) || len(left) > 0 {
			t.Errorf("%q: status %d, want %d (%v); it leaves %v", c.args, status, c.status, err, left)
		}
	}
}

func TestRunWithPipedCredential(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	must(w.WriteString("\ufeff" + string(must(os.ReadFile(offlineCredential(t))))))
	w.Close()

	config := agent.Config{Credential: fmt.Sprint("/dev/fd/", r.Fd()), Log: slog.New(slog.DiscardHandler),
		Token: func(p11client.Slot) agent.Handler { return nil }}
	if status, err := runWithAgent(t.Context(), config, []string{"true"}); status != 0 || err != nil {
		t.Errorf("status %d, %v", status, err)
	}
}

func TestBadInputOfReplicas(t *testing.T) {
	credential := offlineCredential(t)
	dir := t.TempDir()
	code := p11client.EnrollmentCode{Address: "node1.invalid:443"}.Text()
	for args, says := range map[string]string{
		"run":                                    "name the command",
		"run --dir " + dir + " true":             "with --credential",
		"run --credential= true":                 "is empty",
		"run --credential " + dir + "/x -- true": "cannot be read",
		"credential create":                      "name one file",
		"credential create " + code:              "not an argument",
		"credential create " + credential:        "exists",
		"credential create " + dir + "/no/file":  "cannot be written",
		"credential replace " + dir + "/x":       "cannot be read",
		"credential replace " + credential:       "not an enrollment code",
		"credential renew":                       "unknown command",
	} {
		if _, err := run("", strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", args, err, says)
		}
	}
}
