package outbound

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

const ecdsaHostKey = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBEmKSENjQEezOmxkZMy7opKgwFB9nkt5YRrYMjNuG5N87uRgg6CLrbo5wAdT/" +
	"y6v0mKV0U2w0WZ2YB/++Tpockg="

func TestHostKeyAsPasted(t *testing.T) {
	for _, want := range []string{testHostKey, ecdsaHostKey} {
		kind, digits, _ := strings.Cut(want, " ")
		wrapped := func(lineEnd string) string { return digits[:30] + lineEnd + digits[30:61] + lineEnd + digits[61:] }
		for name, text := range map[string]string{
			"a .pub file":      want + " root@nas\r\n",
			"ssh-keyscan":      "# nas:22 SSH-2.0\nnas " + ecdsaHostKey + "\nnas " + want + "\nnas " + ecdsaHostKey,
			"an old key":       want + "\n# nas " + testHostKey + "\n@revoked nas " + testHostKey,
			"RFC 4716":         "---- BEGIN SSH2 PUBLIC KEY ----\nComment: \"by root@nas\"\n" + wrapped("\n") + "\n---- END SSH2 PUBLIC KEY ----\n",
			"a mark":           "\ufeff" + want,
			"quotes":           `"` + want + `"`,
			"curly quotes":     "“" + want + "”",
			"a no-break space": kind + "\u00a0" + digits,
			"wrapped by mail":  "Anna wrote:\r\n> " + kind + "\r\n> " + wrapped("\r\n> ") + " root@nas",
			"source of a mail": kind + " " + wrapped("=\r\n"),
			"bare base64":      digits,
		} {
			if got, err := hostKey(text); got != want {
				t.Errorf("%s, %s: %q, %v", kind, name, got, err)
			}
		}
	}
}

func TestWrongHostKey(t *testing.T) {
	const fingerprint = "+DiY3wvvV6TuJJhbpZisF/zLDA0zPMSvHdkr4UvCOqU"
	for _, c := range []struct{ text, says string }{
		{" \n", "is missing"},
		{"256 SHA256:" + fingerprint + " root@nas (ED25519)", "only a fingerprint"},
		{fingerprint, "only a fingerprint"},
		{strings.Repeat("a1:", 15) + "a1", "only a fingerprint"},
		{"-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl", "a private key"},
		{"PuTTY-User-Key-File-3: " + testHostKey, "a private key"},
		{"-----BEGIN PUBLIC KEY-----\nMCow", "is PEM"},
		{"@revoked nas " + testHostKey, "revoked"},
		{testHostKey[:60], "cut off"},
		{"/etc/ssh/ssh_host_ed25519_key.pub", "name of a file"},
		{"nas.example", "no SSH key"},
		{strings.Repeat("AAAA ", maxHostKeyText), "too long"},
	} {
		if _, err := hostKey(c.text); model.FieldOf(err) != "host_key" || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%.40q: %v, want %q", c.text, err, c.says)
		}
	}
}
