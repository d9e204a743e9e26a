// Package glewlwyd runs Debian's Glewlwyd for tests, as an OpenID provider that was not written for Keyferry. It takes only the program,
// its modules and its pages from the machine. Its configuration, database and keys are in a temporary directory.
package glewlwyd

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// Host is where the provider listens. For a browser, it is another site than 127.0.0.1, so the rules for cookies apply as in a company.
const Host = "127.0.0.2"

const (
	schemaFile = "/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3"
	patience   = time.Minute
)

const configuration = `bind_address = %[1]q
port = %[2]d
external_url = "https://%[1]s:%[2]d"
api_prefix = "api"
login_url = "login.html"
log_mode = "console"
log_level = "WARNING"
cookie_secure = 1
session_key = "GLEWLWYD2_SESSION_ID"
session_expiration = 3600
admin_scope = "g_admin"
profile_scope = "g_profile"
hash_algorithm = "SHA512"
user_module_path = "/usr/lib/glewlwyd/user"
client_module_path = "/usr/lib/glewlwyd/client"
user_auth_scheme_module_path = "/usr/lib/glewlwyd/scheme"
plugin_module_path = "/usr/lib/glewlwyd/plugin"
use_secure_connection = true
secure_connection_key_file = "%[3]s/tls.key"
secure_connection_pem_file = "%[3]s/tls.pem"
database = { type = "sqlite3"; path = "%[3]s/glewlwyd.db"; }
static_files_path = "%[3]s/pages/"
static_files_mime_types = (
  { extension = ".html"; mime_type = "text/html"; },
  { extension = ".css"; mime_type = "text/css"; },
  { extension = ".js"; mime_type = "application/javascript"; },
  { extension = ".png"; mime_type = "image/png"; },
  { extension = ".woff2"; mime_type = "font/woff2"; },
  { extension = ".json"; mime_type = "application/json"; }
)
`

// A Provider is a running Glewlwyd. Its methods act as its administrator.
type Provider struct {
	URL         string // its origin
	Issuer      string
	Certificate string // of its TLS server, self-signed, in PEM

	t     testing.TB
	admin *http.Client
}

// Start runs a provider without people and clients until the test ends.
func Start(t testing.TB) *Provider {
	t.Helper()
	program := hsmtest.Tool(t, "glewlwyd")
	dir := t.TempDir()
	port := hsmtest.Ports(t, 1)
	p := &Provider{URL: fmt.Sprintf("https://%s:%d", Host, port), t: t}
	p.Issuer = p.URL + "/api/" + pluginName

	p.Certificate = writeTLSKey(t, dir)
	createDatabase(t, filepath.Join(dir, "glewlwyd.db"))
	copyLoginPage(t, filepath.Join(dir, "pages"))
	write(t, filepath.Join(dir, "glewlwyd.conf"), fmt.Appendf(nil, configuration, Host, port, dir))
	run(t, exec.Command(program, "--config-file", filepath.Join(dir, "glewlwyd.conf")), filepath.Join(dir, "log"))

	p.admin = p.NewClient()
	await.Until(t, patience, "Glewlwyd answers", p.answers)
	p.setUp()
	return p
}

// NewClient returns an HTTP client with cookies of its own that trusts the provider.
func (p *Provider) NewClient() *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(p.Certificate))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	p.t.Cleanup(transport.CloseIdleConnections)

	jar, _ := cookiejar.New(nil) // it never fails
	return &http.Client{Transport: transport, Jar: jar, Timeout: patience}
}

func (p *Provider) answers() bool {
	answer, err := p.admin.Get(p.URL + "/config")
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode == http.StatusOK
}

func createDatabase(t testing.TB, path string) {
	t.Helper()
	cmd := exec.Command(hsmtest.Tool(t, "sqlite3"), "-bail", path, "PRAGMA synchronous = OFF", ".read "+schemaFile)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("creating the database of Glewlwyd: %v: %s", err, out)
	}
}

// run starts the server, and shows its log if the test fails.
func run(t testing.TB, cmd *exec.Cmd, logPath string) {
	t.Helper()
	log, err := os.Create(logPath)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()

	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	ended := make(chan error, 1)
	go supervise(cmd, started, ended)
	if err := <-started; err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		cmd.Process.Kill()
		how := <-ended
		if t.Failed() {
			t.Logf("Glewlwyd has ended (%v), with this log:\n%s", how, read(t, logPath))
		}
	})
}

// supervise keeps the thread that starts a command, because Pdeathsig follows that thread, and nodes in this process end some threads.
func supervise(cmd *exec.Cmd, started, ended chan<- error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	err := cmd.Start()
	started <- err
	if err == nil {
		ended <- cmd.Wait()
	}
}

func read(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func write(t testing.TB, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}
