package outbound

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestChangeOfARecipientKeepsWhatItDoesNotName(t *testing.T) {
	m := newManager(t)
	want, err := m.SetRecipient(t.Context(), root, "pki", RecipientSettings{To: []string{"a@example.com"}, From: new("k@example.com"), SMTP: new("a.example"),
		User: new("u"), Password: "hunter2", TLS: new("implicit"), Severity: "info", Approvals: new(false), KeyLabels: new(true)})
	if err != nil {
		t.Fatal(err)
	}

	check := func(q RecipientSettings) {
		t.Helper()
		got, err := m.SetRecipient(t.Context(), root, "pki", q)
		want.Saved = got.Saved
		if err != nil || got != want {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}

	want.To = model.ListOf("b@example.com")
	check(RecipientSettings{To: []string{"b@example.com"}})

	want.User = ""
	want.Secret = ""
	check(RecipientSettings{User: new("")})

	hook, err := m.SetRecipient(t.Context(), root, "pki", RecipientSettings{Kind: "slack", URL: "https://a.example/1"})
	if err != nil || hook.From+hook.TLS != "" || hook.Severity != "info" || hook.Approvals {
		t.Errorf("as another kind: %+v, %v", hook, err)
	}
}

func TestStoredSecretsStayOnlyAtTheirAddress(t *testing.T) {
	m := newManager(t)
	const first = "https://a.example/1"
	const second = "https://a.example/2"
	for i, c := range []struct {
		q       RecipientSettings
		refused string // the field
		want    secrets
	}{
		{RecipientSettings{Kind: "json", URL: first, BearerSecret: new("b"), SigningSecret: new("s")}, "", secrets{URL: first, Bearer: "b", Signing: "s"}},
		{RecipientSettings{Severity: "bad"}, "", secrets{URL: first, Bearer: "b", Signing: "s"}},
		{RecipientSettings{URL: first, BearerSecret: new("c")}, "", secrets{URL: first, Bearer: "c", Signing: "s"}},
		{RecipientSettings{URL: "https://b.example/1"}, "bearer_secret", secrets{}},
		{RecipientSettings{URL: second}, "bearer_secret", secrets{}},
		{RecipientSettings{URL: second, BearerSecret: new("d")}, "signing_secret", secrets{}},
		{RecipientSettings{TLS: new("none"), BearerSecret: new(""), SigningSecret: new("")}, "url", secrets{}},
		{RecipientSettings{SigningSecret: new("")}, "", secrets{URL: first, Bearer: "c"}},
		{RecipientSettings{URL: second, KeepSecrets: new(false)}, "", secrets{URL: second}},
		{RecipientSettings{Kind: "slack"}, "url", secrets{}},
	} {
		r, err := m.SetRecipient(t.Context(), root, "hook", c.q)
		got, _ := m.vault.get(r.Secret)
		got.Salt = ""
		if model.FieldOf(err) != c.refused || (err == nil) != (c.refused == "") || got != c.want {
			t.Errorf("step %d: got %+v, %v", i, got, err)
		}
	}
}

func TestChangeOfADestinationKeepsWhatItDoesNotName(t *testing.T) {
	m := newManager(t)
	set := func(q DestinationSettings) (model.Destination, error) {
		return m.SetDestination(t.Context(), root, "d", q)
	}
	first, err := set(DestinationSettings{Address: "https://a.example/one", Region: new("north"), AccessKeyID: "i", SecretAccessKey: "s"})
	if err != nil {
		t.Fatal(err)
	}

	if d, err := set(DestinationSettings{Address: "https://a.example/two"}); err != nil || d.Region != "north" || d.Secret != first.Secret {
		t.Errorf("another bucket: %+v, %v", d, err)
	}
	if _, err := set(DestinationSettings{Address: "https://b.example/two"}); model.FieldOf(err) != "access_key_id" {
		t.Errorf("the access key may go to another server: %v", err)
	}

	sftp, err := set(DestinationSettings{Address: "sftp://u@a.example/one", HostKey: new(testHostKey)})
	if err != nil || sftp.Region != "" {
		t.Fatalf("as another kind: %+v, %v", sftp, err)
	}
	d, err := set(DestinationSettings{Address: "sftp://u@a.example/two"})
	if err != nil || !strings.HasSuffix(d.Address, "/two") || d.HostKey != testHostKey || d.PublicKey != sftp.PublicKey {
		t.Errorf("another directory: %+v, %v", d, err)
	}
	if d, err := set(DestinationSettings{Address: d.Address}); err != nil || d.PublicKey != sftp.PublicKey {
		t.Errorf("the same settings again: %+v, %v", d, err)
	}
}
