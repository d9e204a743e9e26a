package send

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"maps"
	"net"
	"net/http/httptest"
	"net/netip"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/notify"
)

// A mailServer is aiosmtpd; see testdata/mailserver.py.
type mailServer struct {
	StartTLS, LoginOnly, Implicit, Plain, NoLogin string // addresses
	dir, ca                                       string
}

// A received mail, as Python has read it.
type received struct {
	To               []string
	Encrypted, ASCII bool
	Login, Body      string
	Headers          map[string]string
	Defects          []string
	LongestLine      int
}

func startMailServer(t *testing.T) *mailServer {
	testenv.Extended(t)
	const python = "/usr/bin/python3" // another one in PATH does not have Debian's modules
	if exec.Command(python, "-c", "import aiosmtpd").Run() != nil {
		hsmtest.Missing(t, "python3-aiosmtpd")
	}

	lender := httptest.NewTLSServer(nil) // of a certificate for 127.0.0.1
	lender.Close()
	key, err := x509.MarshalPKCS8PrivateKey(lender.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	s := &mailServer{dir: t.TempDir(), ca: write(t, certificateOf(lender))}
	pair := certificateOf(lender) + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	if err := os.WriteFile(filepath.Join(s.dir, "server.pem"), []byte(pair), 0o600); err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), python, "testdata/mailserver.py", s.dir)
	cmd.Stderr = t.Output()
	_, err = cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	if err := json.NewDecoder(out).Decode(s); err != nil {
		t.Fatal(err)
	}
	return s
}

func certificateOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// take returns the n mails that have arrived since the last call.
func (s *mailServer) take(t *testing.T, n int) (mails []received) {
	t.Helper()
	path := filepath.Join(s.dir, "mails.json")
	b, _ := os.ReadFile(path) // missing if there are none
	os.Remove(path)

	for d := json.NewDecoder(bytes.NewReader(b)); d.More(); {
		var m received
		if err := d.Decode(&m); err != nil {
			t.Fatal(err)
		}
		if len(m.Defects) > 0 || !m.ASCII || m.LongestLine > 998 {
			t.Errorf("the mail is malformed: %+v", m)
		}
		mails = append(mails, m)
	}

	if len(mails) != n {
		t.Fatalf("got %d mails, want %d: %+v", len(mails), n, mails)
	}
	return mails
}

func (s *mailServer) target(to ...string) Target {
	return Target{To: to, From: "Schlüssel <keyferry@example.com>", SMTP: s.StartTLS, CAFile: s.ca}
}

func TestMail(t *testing.T) {
	t.Parallel()
	s := startMailServer(t)
	t.Run("connections", s.testConnections)
	t.Run("threads", s.testThreads)
	t.Run("names", s.testNames)
	t.Run("refusals", s.testRefusals)
}

// A wrong tls setting never hangs (kopia/kopia#5028), and never sends with less protection than it says.
func (s *mailServer) testConnections(t *testing.T) {
	right := write(t, "pa55 wörd\r\n")
	wrong := write(t, secret)
	for _, c := range []struct{ what, server, tls, ca, password, login, says string }{
		{"STARTTLS", s.StartTLS, "", s.ca, right, "PLAIN", ""},
		{"only AUTH LOGIN, as Exchange", s.LoginOnly, "", s.ca, right, "LOGIN", ""},
		{"implicit TLS", s.Implicit, "implicit", s.ca, right, "PLAIN", ""},
		{"a local relay", s.NoLogin, "none", "", "", "", ""},
		{"a local relay with a password", s.Plain, "none", "", right, "PLAIN", ""},
		{"STARTTLS on an implicit port", s.Implicit, "", s.ca, "", "", `set the encryption (tls) to "implicit"`},
		{"no TLS on an implicit port", s.Implicit, "none", "", "", "", `set the encryption (tls) to "implicit"`},
		{"implicit TLS on a STARTTLS port", s.StartTLS, "implicit", s.ca, "", "", `set the encryption (tls) to "starttls"`},
		{"no STARTTLS", s.Plain, "", s.ca, right, "", "does not offer STARTTLS"},
		{"an unknown issuer", s.StartTLS, "", "", right, "", "set ca_file"},
		{"an unknown issuer, implicit", s.Implicit, "implicit", "", right, "", "set ca_file"},
		{"another name", strings.Replace(s.StartTLS, "127.0.0.1", "localhost", 1), "", s.ca, right, "", "not for this host name"},
		{"a wrong password", s.StartTLS, "", s.ca, wrong, "", "code 535 5.7.8: check the user and password"},
		{"no password", s.LoginOnly, "", s.ca, "", "", "Authentication required"},
		{"no login offered", s.NoLogin, "none", "", right, "", "offers neither"},
	} {
		t.Run(c.what, func(t *testing.T) {
			target := s.target("pki@example.com")
			target.SMTP = c.server
			target.TLS = c.tls
			target.CAFile = c.ca
			target.PasswordFile = c.password
			if c.password != "" {
				target.User = "keyferry"
			}

			expect(t, recipient(t, target).Send(t.Context(), []notify.Message{closedSlot}), c.says)
			if c.says != "" {
				s.take(t, 0)
			} else if m := s.take(t, 1)[0]; m.Encrypted == (c.tls == "none") || m.Login != c.login {
				t.Errorf("encrypted: %v, login: %q", m.Encrypted, m.Login)
			}
		})
	}
}

func (s *mailServer) testThreads(t *testing.T) {
	r := recipient(t, s.target("PKI <pki@example.com>", "ops@example.com", "pki@example.com"))
	backup := notify.Message{ID: "backup_fails-1", Severity: "warn", Cluster: "production", Text: "node3 has no good backup.", Began: closedSlot.Began}
	again := backup
	worse := backup
	test := backup
	again.Sender = "node3"
	worse.Severity = "bad"
	test.Test = true
	deliver(t, r, backup, closedSlot)
	for _, m := range []notify.Message{ended(closedSlot), backup, again, worse, test, test} {
		deliver(t, r, m)
	}

	mails := s.take(t, 7)
	batch := mails[0]
	end := mails[1]
	for name, want := range map[string]string{
		"Subject": "[Keyferry production] Urgent: Slot IssuingCA is closed on node2. (and 1 more)", "From": "Schlüssel <keyferry@example.com>",
		"To": "PKI <pki@example.com>, ops@example.com", "Auto-Submitted": "auto-generated", "Content-Type": `text/plain; charset="UTF-8"`,
	} {
		if batch.Headers[name] != want {
			t.Errorf("%s: %q, want %q", name, batch.Headers[name], want)
		}
	}

	for _, want := range []string{closedSlot.Text, closedSlot.Remedy, closedSlot.URL, closedSlot.ID, "2026-03-02 08:15:00 UTC", "Warning: " + backup.Text} {
		if !strings.Contains(batch.Body, want) {
			t.Errorf("%q is not in\n%s", want, batch.Body)
		}
	}

	if !strings.Contains(end.Headers["Subject"], "Ended: ") || strings.Contains(end.Body, closedSlot.Remedy) {
		t.Errorf("the end is %+v", end)
	}
	if thread := end.Headers["References"]; !slices.Contains(strings.Fields(batch.Headers["References"]), thread) || thread == mails[2].Headers["References"] {
		t.Errorf("the end is in the thread %s, the beginning in %s", thread, batch.Headers["References"])
	}

	ids := map[string]int{}
	for _, m := range mails {
		ids[m.Headers["Message-ID"]]++
	}

	if len(ids) != 6 || ids[mails[2].Headers["Message-ID"]] != 2 {
		t.Errorf("only the message that another node has repeated may have the same ID: %v", ids)
	}
}

func (s *mailServer) testNames(t *testing.T) {
	r := recipient(t, s.target("pki@example.com"))
	deliver(t, r, closedSlot)
	headers := slices.Sorted(maps.Keys(s.take(t, 1)[0].Headers))
	for _, c := range []struct{ name, subject, body string }{
		{"a\r\nBcc: b@example.com\r\n\r\n.\r\nQUIT", "a Bcc: b@example.com . QUIT", "Urgent: a Bcc: b@example.com . QUIT\n"},
		{"Schlüssel 鍵 🔑 <b>100%s</b>", "Schlüssel 鍵 🔑 <b>100%s</b>", "Schlüssel 鍵 🔑 <b>100%s</b>"},
		{"=?utf-8?q?=0Aother?=", "= ?utf-8?q?=0Aother?=", "=?utf-8?q?=0Aother?="},
		{"a\u202eb\x00c\u2028d\xff", "a b c d\ufffd", "a b c d\ufffd"},
		{strings.Repeat("x", 100_000), strings.Repeat("x", 100) + "...", strings.Repeat("x", 990) + "..."},
		{strings.Repeat("鍵", 100_000), strings.Repeat("鍵", 40) + "...", strings.Repeat("鍵", 330) + "..."},
	} {
		m := saying(c.name)
		m.Cluster = c.name
		m.Node = c.name
		m.Remedy = c.name
		deliver(t, r, m)
		got := s.take(t, 1)[0]
		if !strings.HasSuffix(got.Headers["Subject"], c.subject) || !strings.Contains(got.Body, c.body) ||
			len(got.To) != 1 || !slices.Equal(slices.Sorted(maps.Keys(got.Headers)), headers) {
			t.Errorf("%.40q: %+v", c.name, got)
		}
	}
}

func (s *mailServer) testRefusals(t *testing.T) {
	r := recipient(t, s.target("left@example.com", "pki@example.com"))
	refuse := filepath.Join(s.dir, "left@example.com")
	first := []notify.Message{closedSlot}
	both := []notify.Message{closedSlot, saying("Another problem.")}
	both[1].ID = "another-1"

	partial := func(r notify.Recipient, reply string) bool {
		if err := os.WriteFile(refuse, []byte(reply), 0o600); err != nil {
			t.Fatal(err)
		}
		err := r.Send(t.Context(), first)
		expect(t, err, "refused left@example.com: "+reply)
		_, is := errors.AsType[notify.Partial](err)
		return is
	}
	if partial(recipient(t, s.target("left@example.com")), "550 5.1.1 User unknown") {
		t.Error("a mail that reached nobody counts as delivered")
	}

	if !partial(r, "550 5.1.1 User unknown") {
		t.Error("a permanent refusal of one address is tried again")
	}

	s.take(t, 1)
	const says = "452 4.2.2 Mailbox full"
	if partial(r, says) {
		t.Error("a temporary refusal is not tried again")
	}
	if m := s.take(t, 1)[0]; !slices.Equal(m.To, []string{"pki@example.com"}) {
		t.Errorf("the mail went to %v", m.To)
	}

	err := r.Send(t.Context(), []notify.Message{saying("The same problem, a minute later.")})
	expect(t, err, says)
	if stop, _ := errors.AsType[notify.Interrupted](err); !stop.Uneven {
		t.Error("another node would send the mail to all addresses")
	}
	s.take(t, 0)
	expect(t, r.Send(t.Context(), both), says)
	if m := s.take(t, 1)[0]; strings.Contains(m.Body, closedSlot.Text) || !strings.Contains(m.Body, "Another problem.") {
		t.Errorf("the next attempt should bring only what is new:\n%s", m.Body)
	}

	os.Remove(refuse)
	deliver(t, r, both...)
	if m := s.take(t, 1)[0]; !slices.Equal(m.To, []string{"left@example.com"}) || !strings.Contains(m.Body, closedSlot.Text) {
		t.Errorf("the address that works again got %+v", m)
	}

	for range 2 { // a mail that was refused counts for nobody
		expect(t, r.Send(t.Context(), []notify.Message{saying("spam")}), "refused the mail: 554")
	}
}

// The servers here are stand-ins for broken ones.
func TestBrokenMailServers(t *testing.T) {
	t.Parallel()
	for says, behave := range map[string]func(net.Conn){
		"did not answer in time": func(c net.Conn) { io.Copy(io.Discard, c) },
		"closed the connection":  func(net.Conn) {},
		"554 Go away":            func(c net.Conn) { io.WriteString(c, "554 Go away\r\n") },
		"cannot be understood":   func(c net.Conn) { io.WriteString(c, "* OK IMAP4rev1 ready\r\n") },
		"the server ": func(c net.Conn) { // never ends its greeting
			for err := error(nil); err == nil; {
				_, err = io.WriteString(c, "220-"+strings.Repeat("x", 900)+"\r\n")
			}
		},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()

		go func() {
			if c, err := l.Accept(); err == nil {
				behave(c)
				c.Close()
			}
		}()

		limit := time.Minute
		if says == "did not answer in time" {
			limit = 500 * time.Millisecond
		}

		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		err = recipient(t, Target{To: []string{"pki@example.com"}, From: "keyferry@example.com", SMTP: l.Addr().String()}).Send(ctx, []notify.Message{closedSlot})
		expect(t, err, says)
		if limit == time.Minute && err != nil && strings.Contains(err.Error(), "in time") {
			t.Errorf("%s: it ended only with the timeout", says)
		}
	}
}

func TestHelloName(t *testing.T) {
	for _, c := range [][3]string{
		{"node1.pki.example", "192.0.2.1", "node1.pki.example"},
		{"node1", "192.0.2.1", "[192.0.2.1]"},
		{"", "::ffff:192.0.2.1", "[192.0.2.1]"},
		{"hsm_01.example", "2001:db8::1", "[IPv6:2001:db8::1]"},
		{"localhost.localdomain", "fe80::1%eth0", "[IPv6:fe80::1]"},
		{"192.0.2.7", "192.0.2.1", "[192.0.2.1]"},
	} {
		if got := helloName(c[0], netip.MustParseAddr(c[1])); got != c[2] {
			t.Errorf("%q at %s greets with %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestRefusedLogins(t *testing.T) {
	for says, reply := range map[string]textproto.Error{
		"535 5.7.139: Microsoft 365":          {Code: 535, Msg: "5.7.139 Authentication unsuccessful"},
		"534 5.7.9: the account's own":        {Code: 534, Msg: "5.7.9 Application-specific password required.\n5.7.9 Learn more"},
		"454 4.7.0: it calls the cause tempo": {Code: 454, Msg: "4.7.0 Temporary authentication failure"},
		"535: check the user":                 {Code: 535, Msg: "wrong"},
	} {
		reply.Msg += " " + secret
		expect(t, loginRefused(&reply), says)
	}
}
