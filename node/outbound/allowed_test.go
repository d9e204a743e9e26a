package outbound

import (
	"strings"
	"testing"
)

func TestAllowed(t *testing.T) {
	allowed := Allowed{"Mail.example.com:587", "kms.example.com", "s3.example.com:443", "vault.example.com:22", "192.0.2.0/24", "[2001:db8::1]:25",
		"2001:db8::2", "/mnt/nas/"}
	if err := allowed.Check(); err != nil {
		t.Fatal(err)
	}

	for address, want := range map[string]bool{
		"mail.EXAMPLE.com:587":               true,
		"mail.example.com:25":                false,
		"mail.example.com.other.example:587": false,
		"https://kms.example.com:8443":       true,
		"https://\u212ams.example.com":       false, // the Kelvin sign folds to k
		"https://kms.example.com@other.test": false,
		"https://s3.example.com/bucket":      true,
		"https://s3.example.com:0443/bucket": true,
		"http://s3.example.com/bucket":       false,
		"https://other.s3.example.com/b":     false,
		"sftp://u@vault.example.com/dir":     true,
		"sftp://u@vault.example.com:2222/d":  false,
		"192.0.2.7:25":                       true,
		"192.0.3.7:25":                       false,
		"https://192.0.2.7.example.com":      false,
		"[2001:DB8:0::1]:25":                 true,
		"[2001:db8::1]:26":                   false,
		"https://[2001:db8::2]:1":            true,
		"/mnt/nas":                           true,
		"/mnt/nas/below":                     false,
		"/mnt/nas/../../etc":                 false,
		"":                                   false,
	} {
		if err := allowed.refusal("node1", address); (err == nil) != want {
			t.Errorf("%s: got %v, want allowed: %t", address, err, want)
		}
		if Allowed(nil).refusal("node1", address) == nil {
			t.Errorf("%s is allowed by default", address)
		}
	}

	if err := allowed.refusal("node1", "sftp://u@nas.example.com/d"); !strings.Contains(err.Error(), `add "nas.example.com:22" to allowed_addresses`) {
		t.Errorf("the refusal does not name the entry: %v", err)
	}

	for _, entry := range []string{"", "*.example.com", "https://hooks.example.com/secret", "mail.example.com:smtp", "host:70000", "mnt/nas", "192.0.2.0/33"} {
		if err := (Allowed{entry}).Check(); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("entry %q: %v", entry, err)
		}
	}
}
