package send

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/notify"
	"golang.org/x/text/encoding/unicode"
)

func TestMain(m *testing.M) {
	chatPause = 0
	greetingTimeout = 200 * time.Millisecond
	os.Exit(m.Run())
}

// secret is in every URL and token of these tests, and must be in no error.
const secret = "s3cret"

var closedSlot = notify.Message{
	ID:       "slot_closed-3f9a1c0b77de",
	Kind:     "slot_closed",
	Severity: "bad",
	Cluster:  "production",
	Node:     "node2",
	Subject:  "IssuingCA",
	Text:     "Slot IssuingCA is closed on node2.",
	Remedy:   "Activate it.",
	URL:      "https://node2.example.com/slots/IssuingCA",
	Began:    time.Date(2026, 3, 2, 8, 15, 0, 0, time.UTC),
	Sender:   "node1",
}

func ended(m notify.Message) notify.Message {
	m.Ended = m.Began.Add(time.Minute)
	return m
}

func saying(text string) notify.Message {
	m := closedSlot
	m.Text = text
	return m
}

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func recipient(t *testing.T, target Target) notify.Recipient {
	t.Helper()
	target.Name = "on-call"
	r, err := target.Recipient()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(r.Where, secret) || r.Where == "" {
		t.Errorf("pages would show %q", r.Where)
	}
	return r
}

func deliver(t *testing.T, r notify.Recipient, messages ...notify.Message) {
	t.Helper()
	if err := r.Send(t.Context(), messages); err != nil {
		t.Fatal(err)
	}
}

// expect checks that err says something and keeps the secret, or that there is none if says is empty.
func expect(t *testing.T, err error, says string) {
	t.Helper()
	if (err == nil) != (says == "") || (err != nil && (!strings.Contains(err.Error(), says) || strings.Contains(err.Error(), secret))) {
		t.Errorf("got the error %v, want %q and no secret", err, says)
	}
}

func TestSettings(t *testing.T) {
	const hook = "https://hooks.example.com/" + secret
	mail := func(change func(*Target)) Target {
		t := Target{To: []string{"PKI <pki@example.com>"}, From: "keyferry@example.com", SMTP: "mail.example.com:587"}
		change(&t)
		return t
	}

	for _, c := range []struct {
		target Target
		says   string
	}{
		{Target{}, "set to, from and smtp for mail"},
		{mail(func(t *Target) { t.URL = hook }), "one [[notify]] for each"},
		{mail(func(t *Target) { t.From = "" }), "mail needs to, from and smtp"},
		{mail(func(t *Target) { t.From = "a@example.com\r\nBcc: b@example.com" }), "from must be one mail address"},
		{mail(func(t *Target) { t.To = []string{"a@example.com, b@example.com"} }), "entry 1 of to must be one mail address"},
		{mail(func(t *Target) { t.To = []string{"a@bücher.example"} }), "xn--"},
		{mail(func(t *Target) { t.SMTP = "mail.example.com" }), "host:port"},
		{mail(func(t *Target) { t.SMTP = "smtps://me:" + secret + "@mail.example.com:465" }), "host:port"},
		{mail(func(t *Target) { t.TLS = "ssl" }), `"starttls", "implicit" or "none"`},
		{mail(func(t *Target) { t.TLS = "none" }), ""},
		{mail(func(t *Target) {
			t.TLS = "none"
			t.User = "me"
			t.PasswordFile = "/p"
		}), "never sent to another machine"},
		{mail(func(t *Target) { t.User = "me" }), "set together"},
		{mail(func(t *Target) {
			t.User = "me"
			t.PasswordFile = secret
		}), "password_file must be the absolute path"},
		{Target{URL: hook, Severity: "critical"}, `"bad", "warn" or "info"`},
		{Target{URL: hook, Format: "discord"}, "format must be"},
		{Target{URL: hook, URLFile: "/u"}, "either url or url_file"},
		{Target{URLFile: hook}, "url_file must be the absolute path"},
		{Target{URLFile: "/does/not/exist/yet"}, ""},
		{Target{URL: "hooks.example.com/" + secret}, "must have the form"},
		{Target{URL: hook + "%zz"}, "must have the form"},
		{Target{URL: "https://me:" + secret + "@hooks.example.com"}, "set user and password_file"},
		{Target{URL: "http://hooks.example.com/" + secret}, `set tls = "none"`},
		{Target{URL: "http://localhost.example.com/" + secret}, `set tls = "none"`},
		{Target{URL: "http://hooks.example.com/", TLS: "none"}, ""},
		{Target{URL: "http://hooks.example.com/", TLS: "none", TokenFile: "/t"}, "never sent to another machine"},
		{Target{URL: "http://[::1]:9093", TokenFile: "/t"}, ""},
		{Target{URL: hook, TLS: "starttls"}, `can only be "none"`},
		{Target{URL: hook, TokenFile: "/t", User: "me", PasswordFile: "/p"}, "either token_file"},
		{Target{URL: hook, Format: "slack", SigningFile: "/s"}, `"json" only`},
		{Target{URL: hook, RecipientLabel: "pager"}, `"alertmanager" only`},
		{Target{URL: hook, Format: "alertmanager", RecipientLabel: "pager"}, ""},
	} {
		_, err := c.target.Recipient()
		expect(t, err, c.says)
	}

	for server, want := range map[string]string{"mail.example.com:465": implicitTLS, "mail.example.com:25": startTLS} {
		if m, err := newMailer(mail(func(t *Target) { t.SMTP = server })); err != nil || m.TLS != want {
			t.Errorf("%s does not default to %s: %v", server, want, err)
		}
	}
}

func TestSecretFiles(t *testing.T) {
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(secret + "\r\n")
	if err != nil {
		t.Fatal(err)
	}

	withMode := func(mode os.FileMode) string {
		path := write(t, secret)
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
		return path
	}

	for _, path := range []string{write(t, secret+"\n"), write(t, "\ufeff"+secret+"\r\n\r\n"), write(t, wide), withMode(0o440), withMode(0o640)} {
		if got, err := files.ReadSecretLine(path, files.RefusePublic); got != secret {
			t.Errorf("%s: %q, %v", path, got, err)
		}
	}

	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}

	for path, says := range map[string]string{
		write(t, "https://hooks.example.com/"+secret):      "",
		write(t, "http://hooks.example.com/"+secret):       "must begin with https://",
		write(t, `"https://hooks.example.com/`+secret+`"`): "quotation marks",
		write(t, "# Slack\n"+secret):                       "one line",
		write(t, "\r\n"):                                   "is empty",
		write(t, strings.Repeat(secret, 20000)):            "too large",
		withMode(0o644):                                    "mode 0640",
		pipe:                                               "not a regular file",
		pipe + "-missing":                                  "url_file: open",
	} {
		expect(t, Target{URLFile: path}.CheckFiles(), says)
	}

	expect(t, Target{CAFile: write(t, "no certificate")}.CheckFiles(), "ca_file: ")
}
