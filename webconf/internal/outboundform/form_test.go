package outboundform

import (
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

func TestMisplacedSecretsAreNotShownAgain(t *testing.T) {
	const key = "-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n-----END OPENSSH PRIVATE KEY-----\n"
	for _, c := range []struct {
		field, value string
		stays        bool
	}{
		{"issuers", key, false}, {"host_key", key, false}, {"host_key", "ssh-ed25519 AAAA", true},
		{"address", "sftp://u:secret@nas.example/d", false}, {"address", "https://id:se/cret@s3.example/b", false},
		{"address", "https://s3.example/b?key=secret", false}, {"smtp", "u:secret@mail.example:587", false},
		{"address", "sftp://u@nas.example:22/d", true}, {"address", "/mnt/a:b@c", true}, {"smtp", "mail.example:587", true},
	} {
		f := base.NewForm("destination", map[string]string{c.field: c.value})
		dropMisplacedSecrets(f)
		if (f.Value(c.field) == c.value) != c.stays {
			t.Errorf("%s %q is shown as %q", c.field, c.value, f.Value(c.field))
		}
	}
}
