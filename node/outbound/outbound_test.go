package outbound

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

var root = callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"})

const testHostKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"

// newManager returns the Manager of a cluster of one node. It connects to no server.
func newManager(t *testing.T) *Manager {
	h := nodetest.Host(t)
	return NewManager(Open(h.Name(), t.TempDir(), Allowed{"a.example", "b.example", "/mnt/nas"}), h, Deps{
		Get:     func(context.Context, string, string, func(io.Reader) error) error { return errors.New("no other node") },
		Answers: func(string) bool { return false }, Changed: func() {},
		Fixed: func() ([]Fixed, []string) { return []Fixed{{"usb", "/mnt/usb"}}, []string{"pager"} }})
}

func TestWrongSettings(t *testing.T) {
	m := newManager(t)
	wantField := func(err error, field, text string) {
		t.Helper()
		if err == nil || model.FieldOf(err) != field || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("want %q about %s, got %v about %q", text, field, err, model.FieldOf(err))
		}
	}

	for _, c := range []struct {
		name        string
		q           DestinationSettings
		field, text string
	}{
		{"NAS", DestinationSettings{Address: "/mnt/nas"}, "name", "lowercase"},
		{"usb", DestinationSettings{Address: "/mnt/nas"}, "name", "configuration file"},
		{"local", DestinationSettings{Address: "/mnt/nas"}, "name", "built-in"},
		{"d", DestinationSettings{Address: `\\nas\share`}, "address", "absolute path"},
		{"d", DestinationSettings{Address: "/mnt/nas/../../etc"}, "address", `add "/etc" to allowed_addresses`},
		{"d", DestinationSettings{Address: "https://a.example/bucket"}, "access_key_id", "enter"},
		{"d", DestinationSettings{Address: "https://a.example/b?key=hunter2", AccessKeyID: "i", SecretAccessKey: "s"}, "address", "without a query"},
		{"d", DestinationSettings{Address: "https://u:hunter2@a.example/b", AccessKeyID: "i", SecretAccessKey: "s"}, "address", "without a password"},
		{"d", DestinationSettings{Address: "https://a.example/b", AccessKeyID: "i", SecretAccessKey: "hunter2\nrole_arn = x"}, "secret_access_key", "one line"},
		{"d", DestinationSettings{Address: "https://a.example/b", AccessKeyID: "i", SecretAccessKey: "s", Issuers: new("text")}, "issuers", "cannot be read"},
		{"d", DestinationSettings{Address: "sftp://u@a.example/d", HostKey: new("SHA256:abc")}, "host_key", "only a fingerprint"},
		{"d", DestinationSettings{Address: "sftp://u:hunter2@a.example/d", HostKey: new(testHostKey)}, "address", "without a password"},
	} {
		_, err := m.SetDestination(t.Context(), root, c.name, c.q)
		wantField(err, c.field, c.text)
	}

	to := []string{"a@example.com"}
	for _, c := range []struct {
		name        string
		q           RecipientSettings
		field, text string
	}{
		{"pager", RecipientSettings{Kind: "json", URL: "https://a.example"}, "name", "configuration file"},
		{"r", RecipientSettings{Kind: "sms"}, "kind", "mail, slack"},
		{"r", RecipientSettings{Kind: "slack"}, "url", "enter"},
		{"r", RecipientSettings{Kind: "slack", URL: "a.example/hunter2"}, "url", "https://"},
		{"r", RecipientSettings{Kind: "slack", URL: "https://c.example/hunter2"}, "url", `add "c.example:443"`},
		{"r", RecipientSettings{Kind: "json", URL: "http://a.example/hunter2"}, "url", "https://"},
		{"r", RecipientSettings{Kind: "json", URL: "https://a.example", Severity: "all"}, "severity", "warn"},
		{"r", RecipientSettings{Kind: "mail", To: []string{"nobody"}}, "to", "not a mail address"},
		{"r", RecipientSettings{Kind: "mail", To: to, From: new("k"), SMTP: new("a.example")}, "from", "sender"},
		{"r", RecipientSettings{Kind: "mail", To: to, From: new(to[0]), SMTP: new("smtp://a.example")}, "smtp", "host:port"},
		{"r", RecipientSettings{Kind: "mail", To: to, From: new(to[0]), SMTP: new("a.example"), User: new("u")}, "password", "enter"},
		{"r", RecipientSettings{Kind: "mail", To: to, From: new(to[0]), SMTP: new("a.example"),
			User: new("u"), Password: "hunter2", TLS: new("none")}, "tls", "without encryption"},
	} {
		_, err := m.SetRecipient(t.Context(), root, c.name, c.q)
		wantField(err, c.field, c.text)
	}

	if files, _ := os.ReadDir(string(m.vault)); len(files) > 0 {
		t.Errorf("refused settings have left %v", files)
	}
}

func TestSecrets(t *testing.T) {
	m := newManager(t)
	q := RecipientSettings{Kind: "mail", To: []string{`"Doe, Jo" <jo@example.com>; b@example.com,`}, From: new("k@example.com"), SMTP: new("a.example"),
		User: new("u"), Password: "hunter2"}
	first, err := m.SetRecipient(t.Context(), root, "pki", q)
	if err != nil || first.Address != "a.example:587" || first.To != model.ListOf("jo@example.com", "b@example.com") {
		t.Fatalf("got %+v, %v", first, err)
	}

	var state bytes.Buffer
	if err := m.h.State().WriteBackup(&state); err != nil || strings.Contains(state.String(), "hunter2") {
		t.Errorf("the state has the password, or cannot be written: %v", err)
	}

	q.Password = ""
	q.Severity = "bad"
	if r, err := m.SetRecipient(t.Context(), root, "pki", q); err != nil || r.Secret != first.Secret {
		t.Errorf("the password did not stay: %+v, %v", r, err)
	}

	q.SMTP = new("b.example")
	if _, err := m.SetRecipient(t.Context(), root, "pki", q); model.FieldOf(err) != "password" {
		t.Errorf("the password may go to another server: %v", err)
	}

	sealed := Open("node1", strings.TrimSuffix(string(m.vault), "outbound"), m.Allowed())
	if list := sealed.Recipients(); len(list) != 1 || list[0].Unusable != nil {
		t.Errorf("without the replicated state, the node has %+v", list)
	}
	sealed.Allow(nil)
	if r := sealed.Recipients()[0]; r.Unusable == nil || r.Send != nil {
		t.Errorf("an address that is no longer allowed gives %+v", r)
	}

	// An earlier state lacks the recipient. That is not its removal.
	files := func() int {
		entries, _ := os.ReadDir(string(m.vault))
		for _, e := range entries {
			os.Chtimes(m.vault.path(e.Name()), time.Time{}, time.Now().Add(-time.Hour))
		}
		m.sweep()
		entries, _ = os.ReadDir(string(m.vault))
		return len(entries)
	}

	before := files()
	ahead := m.get()
	ahead.Index += 1000
	m.set(ahead)
	if err := m.RemoveRecipient(t.Context(), root, "pki"); err != nil || files() != before || before != 3 {
		t.Errorf("%d of %d files are left at an earlier state: %v", files(), before, err)
	}

	ahead.Index = 0
	m.set(ahead)
	m.update(t.Context(), false)
	if files() != 1 {
		t.Errorf("%d files are left after the removal, want only the settings", files())
	}
}

func TestSFTPKeyStays(t *testing.T) {
	m := newManager(t)
	scanned := "# a.example:22 SSH-2.0-OpenSSH_9.2\r\na.example " + testHostKey + "\r\n"
	first, err := m.SetDestination(t.Context(), root, "vault", DestinationSettings{Address: "sftp://u@a.example/d", HostKey: new(scanned)})
	if err != nil || first.HostKey != testHostKey || !strings.HasPrefix(first.PublicKey, "ssh-ed25519 ") {
		t.Fatalf("got %+v, %v", first, err)
	}
	if d := m.Destinations()[0]; d.Unusable != nil || d.CheckFiles() != nil {
		t.Errorf("it cannot be used: %v, %v", d.Unusable, d.CheckFiles())
	}

	moved := DestinationSettings{Address: "sftp://u@a.example/other", HostKey: new(testHostKey)}
	if d, err := m.SetDestination(t.Context(), root, "vault", moved); err != nil || d.PublicKey != first.PublicKey {
		t.Errorf("another directory gives %+v, %v", d, err)
	}
	if err := os.WriteFile(m.vault.path(first.Secret+".json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if d := m.Destinations()[0]; !errors.Is(d.Unusable, errSecretsMissing) {
		t.Errorf("a damaged secret gives %v", d.Unusable)
	}
	if d, err := m.SetDestination(t.Context(), root, "vault", moved); err != nil || d.PublicKey == first.PublicKey || m.Destinations()[0].Unusable != nil {
		t.Errorf("saving it again does not replace a lost key: %+v, %v", d, err)
	}

	moved.KeepSecrets = new(false)
	first = m.h.State().Destinations["vault"]
	if d, err := m.SetDestination(t.Context(), root, "vault", moved); err != nil || d.PublicKey == first.PublicKey {
		t.Errorf("replacing it keeps the key: %+v, %v", d, err)
	}
}
