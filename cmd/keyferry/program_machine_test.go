package main

import (
	"archive/zip"
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

var enrollmentCode = regexp.MustCompile(`kfc_\w+`)

// A machine runs programs with a PKCS#11 module, by the recipes of the guide.
type machine struct {
	demo.ReadyClient
	dir     string
	program string // keyferry-client
	agent   *daemonProcess
}

func newMachine(t *testing.T, c demo.ReadyClient) *machine {
	m := &machine{ReadyClient: c, dir: t.TempDir()}
	m.write(t, "pin", c.PIN)
	m.write(t, "openssl.cnf", m.block(t, "MODULE_PATH"))
	m.write(t, "keyferry.cfg", m.block(t, "library ="))
	m.write(t, "message", "a release")
	return m
}

func (m *machine) file(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(m.file(name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// block returns the first code block of the guide or the reference with some text, for the paths of this machine.
func (m *machine) block(t *testing.T, with string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guides/pkcs11-clients.md")
	settings, other := os.ReadFile("../../docs/reference/program-settings.md")
	if err := errors.Join(err, other); err != nil {
		t.Fatal(err)
	}
	for i, block := range strings.Split(string(guide)+string(settings), "```") {
		if i%2 == 1 && strings.Contains(block, with) {
			_, block, _ = strings.Cut(block, "\n") // the first line names the language
			return strings.NewReplacer("/usr/lib/keyferry/keyferry-pkcs11.so", m.Module, "/etc/keyferry-pin", m.file("pin")).Replace(block)
		}
	}
	t.Fatalf("the guide has no block with %q", with)
	return ""
}

func (m *machine) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), "PIN="+m.PIN, "OPENSSL_CONF="+m.file("openssl.cnf"), "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	cmd.Dir = m.dir
	for name, value := range m.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}

func (m *machine) output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return string(out)
}

func (m *machine) run(t *testing.T, name string, args ...string) string {
	t.Helper()
	return m.output(t, m.command(hsmtest.Tool(t, name), args...))
}

func (m *machine) recipe(t *testing.T, with string) string {
	t.Helper()
	return m.run(t, "sh", "-ec", m.block(t, with))
}

func (m *machine) tool(t *testing.T, args ...string) string {
	t.Helper()
	return m.run(t, "pkcs11-tool", append([]string{"--module", m.Module, "--login", "--pin", "env:PIN"}, args...)...)
}

func (m *machine) startAgent(t *testing.T) {
	socket := m.Env["KEYFERRY_CLIENT_SOCKET"]
	m.agent = startCommand(t, m.program, "agent", "--dir", m.file("state"), "--socket", socket)
	awaitListener(t, "unix", socket)
}

func awaitListener(t *testing.T, network, address string) {
	t.Helper()
	await.Until(t, 30*time.Second, "a program listens on "+address, func() bool {
		c, err := net.Dial(network, address)
		return err == nil && c.Close() == nil
	})
}

// signWithTool signs with a key of 256 bits. Nodes verify each signature, and crypto11 and nginx show that they arrive unchanged.
func (m *machine) signWithTool(t *testing.T, mechanism, id string) {
	t.Helper()
	m.tool(t, "--sign", "--mechanism", mechanism, "--id", id, "--input-file", "message", "--output-file", "signature")
	if signature, err := os.ReadFile(m.file("signature")); len(signature) != 64 {
		t.Errorf("the signature has %d bytes (%v)", len(signature), err)
	}
}

// signWithOpenSSL signs with RSA-PSS, and verifies without the module.
func (m *machine) signWithOpenSSL(t *testing.T) {
	t.Helper()
	engine := func(class string) string {
		return "pkcs11:object=mail;type=" + class + "?pin-source=file:" + m.file("pin")
	}
	m.run(t, "openssl", "pkey", "-engine", "pkcs11", "-inform", "engine", "-pubin", "-in", engine("public"), "-pubout", "-out", "mail.pem")
	m.run(t, "openssl", "dgst", "-engine", "pkcs11", "-keyform", "engine", "-sign", engine("private"),
		"-sigopt", "rsa_padding_mode:pss", "-out", "signature", "message")
	m.run(t, "env", "-u", "OPENSSL_CONF", "openssl", "dgst", "-verify", "mail.pem", "-sigopt", "rsa_padding_mode:pss", "-signature", "signature", "message")
}

func (m *machine) signJar(t *testing.T) {
	t.Helper()
	var jar bytes.Buffer
	archive := zip.NewWriter(&jar)
	if _, err := archive.Create("Main.class"); err != nil || archive.Close() != nil {
		t.Fatal(err)
	}
	m.write(t, "app.jar", jar.String())
	m.recipe(t, "jarsigner")
	if out := m.run(t, "jarsigner", "-verify", "app.jar"); !strings.Contains(out, "jar verified") {
		t.Error(out)
	}
}

// startSSHAgent loads the module into ssh-agent, and returns a function that has it sign with each key.
func (m *machine) startSSHAgent(t *testing.T) func(*testing.T) {
	socket := filepath.Join(filepath.Dir(m.Env["KEYFERRY_CLIENT_SOCKET"]), "ssh.sock")
	startCommand(t, "env", "KEYFERRY_CLIENT_SOCKET="+m.Env["KEYFERRY_CLIENT_SOCKET"], hsmtest.Tool(t, "ssh-agent"), "-D", "-a", socket, "-P", m.Module)
	awaitListener(t, "unix", socket)
	m.Env["SSH_ASKPASS"] = m.file("askpass")
	m.Env["SSH_AUTH_SOCK"] = socket
	m.Env["SSH_ASKPASS_REQUIRE"] = "force"
	if err := os.WriteFile(m.file("askpass"), []byte("#!/bin/sh\necho \"$PIN\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}

	m.recipe(t, "ssh-add")
	var keys []string
	for line := range strings.Lines(m.run(t, "ssh-add", "-L")) {
		keys = append(keys, fmt.Sprintf("ssh%d.pub", len(keys)))
		m.write(t, keys[len(keys)-1], line)
	}

	if len(keys) < 3 {
		t.Fatalf("ssh-agent has %d keys", len(keys))
	}
	return func(t *testing.T) { m.run(t, "ssh-add", append([]string{"-T"}, keys...)...) }
}

// A busyServer is an nginx that gets one handshake after the other.
type busyServer struct {
	master     *daemonProcess
	handshakes atomic.Int64
	failure    atomic.Pointer[error]
}

func (m *machine) startNginx(t *testing.T) *busyServer {
	m.recipe(t, "-keyform engine")
	roots := x509.NewCertPool()
	if pem, err := os.ReadFile(m.file("web.pem")); !roots.AppendCertsFromPEM(pem) {
		t.Fatalf("the certificate: %v", err)
	}

	address := fmt.Sprint("127.0.0.1:", hsmtest.Ports(t, 1))
	m.write(t, "nginx.conf", fmt.Sprintf(`ssl_engine pkcs11; daemon off; worker_processes 2; pid nginx.pid; events {}
http { access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
server { listen %s ssl; %s } }`, address, m.block(t, "ssl_certificate_key")))
	s := &busyServer{master: startCommand(t, "env", "KEYFERRY_CLIENT_SOCKET="+m.Env["KEYFERRY_CLIENT_SOCKET"], "OPENSSL_CONF="+m.file("openssl.cnf"),
		nginxProgram(t), "-p", m.dir, "-e", "stderr", "-c", m.file("nginx.conf"))}
	awaitListener(t, "tcp", address)

	go func() {
		dialer := tls.Dialer{Config: &tls.Config{RootCAs: roots, ServerName: "localhost"}}
		for ; t.Context().Err() == nil; time.Sleep(20 * time.Millisecond) {
			c, err := dialer.DialContext(t.Context(), "tcp", address)
			if err != nil {
				s.failure.Store(&err)
				return
			}
			c.Close()
			s.handshakes.Add(1)
		}
	}()

	return s
}

// check waits for further handshakes, and requires that none has failed.
func (s *busyServer) check(t *testing.T) {
	t.Helper()
	before := s.handshakes.Load()
	await.Until(t, time.Minute, "nginx completes handshakes", func() bool { return s.handshakes.Load() >= before+5 || s.failure.Load() != nil })
	if err := s.failure.Load(); err != nil {
		t.Fatalf("a handshake with nginx: %v", *err)
	}
}

func (s *busyServer) reload(t *testing.T) {
	t.Helper()
	pid := s.master.cmd.Process.Pid
	old := children(pid)
	syscall.Kill(pid, syscall.SIGHUP)
	await.Until(t, time.Minute, "nginx replaces its workers", func() bool {
		return !slices.ContainsFunc(children(pid), func(worker int) bool { return slices.Contains(old, worker) })
	})
	s.check(t)
}
