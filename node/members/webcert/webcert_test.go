package webcert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/text"
)

const (
	host = "console.example.test"
	day  = 24 * time.Hour
)

// TestFiles runs in a directory with the files that OpenSSL has written.
func TestFiles(t *testing.T) {
	hsmtest.Tool(t, "openssl")
	script, err := filepath.Abs("testdata/files.sh")
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	shell(t, "sh -f "+text.ShellWord(script))
	t.Run("accepted", accepted)
	t.Run("converted", converted)
	t.Run("refused", refused)
	t.Run("issuers", issuers)
	t.Run("changes", changes)
	t.Run("start", start)
	t.Run("names", names)
}

func shell(t *testing.T, command string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "sh", "-ec", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// verify connects as a client that knows only the root, and checks the order of the chain.
func verify(t *testing.T, f Files, leaf string) {
	t.Helper()
	p, refused := f.load(time.Now())
	if refused != nil {
		t.Errorf("%v: %v", f, refused)
		return
	}

	root, err := os.ReadFile("root.crt")
	if err != nil {
		t.Fatal(err)
	}

	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(root)
	near, far := net.Pipe()
	defer near.Close()
	defer far.Close()

	near.SetDeadline(time.Now().Add(time.Minute))
	go tls.Server(far, &tls.Config{Certificates: []tls.Certificate{p.tls}}).Handshake()
	client := tls.Client(near, &tls.Config{RootCAs: roots, ServerName: host})
	if err := client.Handshake(); err != nil {
		t.Errorf("%v: %v", f, err)
	}

	var sent []string
	for _, c := range client.ConnectionState().PeerCertificates {
		sent = append(sent, c.Subject.CommonName)
	}

	if want := []string{leaf, "issuing", "policy"}; !slices.Equal(sent, want) || p.NoIssuer {
		t.Errorf("%v: sent %v, want %v; %+v", f, sent, want, p.Certificate)
	}
}

func accepted(t *testing.T) {
	for _, name := range []string{
		"fullchain.pem", "reversed.pem", "shuffled.pem", "appended.pem", "joined.pem", "notepad-fullchain.pem",
		"powershell-fullchain.pem", "fullchain.der", "pem.p7b", "der.p7b",
	} {
		verify(t, Files{name, "leaf.key"}, "leaf")
	}

	for _, name := range []string{"sec1.key", "ecparam.key", "der.key", "notepad-leaf.key", "powershell-leaf.key", "combined.pem"} {
		verify(t, Files{"fullchain.pem", name}, "leaf")
	}

	verify(t, Files{"combined.pem", ""}, "leaf")
	verify(t, Files{"bags.pem", "bags.pem"}, "leaf")
	verify(t, Files{"rsa.pem", "rsa.key"}, "rsa")
	verify(t, Files{"rsa.pem", "pkcs1.key"}, "rsa")
	c, err := Files{"self.crt", "self.key"}.Check(time.Now())
	if want := []string{host, "*.nodes.example.test", "node1", "192.0.2.1"}; err != nil || !slices.Equal(c.Names, want) || c.NoIssuer {
		t.Errorf("self-signed: %+v, %v", c, err)
	}
}

// converted runs the commands that the messages name.
func converted(t *testing.T) {
	for _, c := range []struct {
		from, to Files
		cause    string
	}{
		{Files{"fullchain.pem", "it's locked.key"}, Files{"fullchain.pem", "it's locked.key.plain"}, "encrypted with a password"},
		{Files{"fullchain.pem", "pkcs8-locked.key"}, Files{"fullchain.pem", "pkcs8-locked.key.plain"}, "encrypted with a password"},
		{Files{"fullchain.pem", "der-locked.key"}, Files{"fullchain.pem", "der-locked.key.plain"}, "encrypted with a password"},
		{Files{"modern.p12", ""}, Files{"modern.p12.pem", ""}, "PKCS #12"},
		{Files{"fullchain.pem", "legacy.pfx"}, Files{"legacy.pfx.pem", ""}, "PKCS #12"},
	} {
		_, err := c.from.load(time.Now())
		if err == nil || !strings.Contains(err.Cause, c.cause) {
			t.Errorf("%v: %v, want %q", c.from, err, c.cause)
			continue
		}
		shell(t, regexp.MustCompile(`"(.*)"`).FindStringSubmatch(err.Remedy)[1]+" -passin pass:secret")
		verify(t, c.to, "leaf")
		if info, err := os.Stat(c.to.keyPath()); err != nil || info.Mode()&0o077 != 0 {
			t.Errorf("%v: others can read the result: %v", c.to, err)
		}
	}
}

func refused(t *testing.T) {
	shell(t, `: >empty; ln -s gone dangling; mkfifo pipe; truncate -s 2M large; printf '\376\355\376\355' >store.jks`)
	for _, c := range []struct {
		files Files
		after time.Duration
		want  string
	}{
		{Files{"fullchain.pem", "renewed.key"}, 0, "the key in renewed.key does not belong to any certificate in fullchain.pem"},
		{Files{"chain.pem", "leaf.key"}, 0, "does not belong"},
		{Files{"fullchain.pem", "leaf.key"}, 91 * day, "the certificate in fullchain.pem expired at"},
		{Files{"fullchain.pem", "leaf.key"}, -day, "is not valid before"},
		{Files{"outlives.pem", "outlives.key"}, 501 * day, `its issuer "CN=issuing" that expired`},
		{Files{"wrongchain.pem", "leaf.key"}, 0, `was not issued under the certificate of "CN=issuing"`},
		{Files{"client.crt", "client.key"}, 0, "lacks serverAuth"},
		{Files{"agreement.crt", "agreement.key"}, 0, "lacks digitalSignature"},
		{Files{"fullchain.pem", "issuing.key"}, 0, "is that of a CA"},
		{Files{"nameless.crt", "nameless.key"}, 0, "names no host"},
		{Files{"ed25519.crt", "ed25519.key"}, 0, "Ed25519"},
		{Files{"p521.crt", "p521.key"}, 0, "P-521"},
		{Files{"short.crt", "short.key"}, 0, "too short"},
		{Files{"brainpool.crt", "brainpool.key"}, 0, "unsupported type"},
		{Files{"leaf.csr", "leaf.key"}, 0, "no certificate in leaf.csr"},
		{Files{"fullchain.pem", ""}, 0, "no private key in fullchain.pem. Set webconf.key"},
		{Files{"cut.pem", "leaf.key"}, 0, "cut off"},
		{Files{"empty", "leaf.key"}, 0, "is empty"},
		{Files{"fullchain.pem", "gone"}, 0, "gone does not exist"},
		{Files{"dangling", "leaf.key"}, 0, "dangling is a link to gone"},
		{Files{".", ""}, 0, "is a directory"},
		{Files{"pipe", ""}, 0, "not a regular file"},
		{Files{"large", ""}, 0, "larger than 1 MiB"},
		{Files{"store.jks", ""}, 0, "keytool -importkeystore"},
	} {
		if _, err := c.files.Check(time.Now().Add(c.after)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v, want %q", c.files, err, c.want)
		}
	}

	// Root may read everything, so this error is made up.
	if err := unreadableError("/a/key", &fs.PathError{Err: syscall.EACCES}); !strings.Contains(err.Error(), "is not allowed to read /a/key") {
		t.Error(err)
	}
}

func issuers(t *testing.T) {
	if c, err := (Files{"leaf.crt", "leaf.key"}).Check(time.Now()); err != nil || !c.NoIssuer {
		t.Errorf("without a chain: %+v, %v", c, err)
	}
	if c, err := (Files{"outlives.pem", "outlives.key"}).Check(time.Now()); err != nil || time.Until(c.Expires).Round(day) != 500*day {
		t.Errorf("the issuer expires first: %+v, %v", c, err)
	}
}

func newStore(url string) *Store { return NewStore("node1", url, slog.New(slog.DiscardHandler)) }

// shows checks which certificate clients get ("" for the node's own), and what is said about the files.
func shows(t *testing.T, s *Store, want, cause string) {
	t.Helper()
	s.refresh()
	got := ""
	if c := s.For(host); c != nil {
		leaf, err := x509.ParseCertificate(c.Certificate[0])
		if err != nil {
			t.Fatal(err)
		}
		got = leaf.Subject.CommonName
	}

	e := s.Status().Refused
	if got != want || (e == nil) != (cause == "") || (e != nil && !strings.Contains(e.Cause, cause)) {
		t.Fatalf("shows %q with %v, want %q with %q", got, e, want, cause)
	}
}

// changes renews as certbot does: it replaces one link after the other.
func changes(t *testing.T) {
	shell(t, "mkdir live; ln -s ../fullchain.pem live/cert; ln -s ../leaf.key live/key")
	var log bytes.Buffer
	s := NewStore("node1", "https://"+host, slog.New(slog.NewTextHandler(&log, nil)))
	commit, err := s.Prepare(Files{"live/cert", "live/key"})
	if err != nil {
		t.Fatal(err)
	}

	shows(t, s, "", "")
	commit()
	shows(t, s, "leaf", "")
	shell(t, "ln -sf ../renewed.key live/key")
	shows(t, s, "leaf", "does not belong")
	shows(t, s, "leaf", "does not belong")
	shell(t, "rm live/cert")
	shows(t, s, "leaf", "does not exist")
	shell(t, "ln -s ../renewed.pem live/cert")
	shows(t, s, "renewed", "")
	shows(t, s, "renewed", "")
	if lines := strings.Count(log.String(), "\n"); lines != 4 {
		t.Errorf("4 changes are logged as:\n%s", &log)
	}

	s.now = func() time.Time { return time.Now().Add(100 * day) }
	shell(t, "ln -sf ../fullchain.pem live/cert; ln -sf ../leaf.key live/key")
	shows(t, s, "renewed", "expired")
	s.now = func() time.Time { return time.Now().Add(121 * day) }
	shows(t, s, "", "expired")

	if commit, err = s.Prepare(Files{}); err != nil {
		t.Fatal(err)
	}
	s.now = time.Now
	commit()
	shows(t, s, "", "")
	if s.Status() != (Status{}) {
		t.Errorf("without files: %+v", s.Status())
	}
}

// start has files that become valid without a change.
func start(t *testing.T) {
	s := newStore("https://" + host)
	s.now = func() time.Time { return time.Now().Add(-day) }
	commit, err := s.Prepare(Files{"fullchain.pem", "leaf.key"})
	if _, ok := errors.AsType[*Error](err); !ok {
		t.Fatal(err)
	}
	commit()
	shows(t, s, "", "not valid before")
	s.now = time.Now
	shows(t, s, "leaf", "")
}

func names(t *testing.T) {
	for _, c := range []struct {
		url, asked string
		want       bool
	}{
		{"https://" + host, host, true},
		{"https://" + host, "Console.Example.Test", true},
		{"https://" + host, "a.nodes.example.test", true},
		{"https://" + host, "a.b.nodes.example.test", false},
		{"https://" + host, "localhost", false},
		{"https://" + host, "", false},
		{"https://" + host, "node1", false},
		{"https://node1:8443", "node1", true},
		{"https://192.0.2.1", "", true},
		{"https://192.0.2.2", "", false},
	} {
		s := newStore(c.url)
		commit, err := s.Prepare(Files{"fullchain.pem", "leaf.key"})
		commit()
		if err != nil || (s.For(c.asked) != nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestDue(t *testing.T) {
	now := time.Now()
	for life, left := range map[time.Duration]time.Duration{day: 4 * time.Hour, 90 * day: 15 * day, 730 * day: 30 * day} {
		c := Certificate{NotBefore: now.Add(left - life), Expires: now.Add(left)}
		if c.Due(now.Add(-time.Minute)) || !c.Due(now.Add(time.Minute)) {
			t.Errorf("a certificate for %v is not due with %v left", life, left)
		}
	}
}
