package outbound

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/pki/pemtext"
	"golang.org/x/crypto/ssh"
)

const (
	maxHostKeyText  = 64 << 10
	maxHostKeyLines = 64     // over which one key may be wrapped
	hostKeyStart    = "AAAA" // in base64, the length of the key's type
)

var sshFingerprint = regexp.MustCompile(`SHA256:|MD5:|([[:xdigit:]]{2}:){15}|^[A-Za-z0-9+/]{43}=?$`)

// hostKey returns the best key in the output of ssh-keyscan, a known_hosts file, a .pub file or a file as in RFC 4716. The text may be
// quoted or wrapped. Only the base64 counts, because it includes the type of the key.
func hostKey(text string) (string, error) {
	switch {
	case len(text) > maxHostKeyText:
		return "", wrongHostKey("this text is too long")
	case strings.Contains(text, "PRIVATE KEY"), strings.Contains(text, "PuTTY-User-Key-File"):
		return "", wrongHostKey("this is a private key")
	}

	var best ssh.PublicKey
	words := hostKeyWords(text)
	for i := range words {
		if key := leadingKey(words[i:]); key != nil && (best == nil || key.Type() == ssh.KeyAlgoED25519) {
			best = key
		}
	}

	if best == nil {
		return "", wrongHostKey(whyNoHostKey(strings.TrimSpace(text)))
	}
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(best))), nil
}

// hostKeyWords splits text at spaces, quotes and marks. It leaves out comments, and lines with a marker such as @revoked.
func hostKeyWords(text string) (words []string) {
	separates := func(r rune) bool { return r <= ' ' || r > unicode.MaxASCII || strings.ContainsRune("\"'`>", r) }
	for line := range strings.Lines(text) {
		fields := strings.FieldsFunc(line, separates)
		if len(fields) > 0 && !strings.ContainsAny(fields[0][:1], "#@") {
			words = append(words, fields...)
		}
	}
	return words
}

// leadingKey returns the key whose base64 is in the first words, or nil.
func leadingKey(words []string) ssh.PublicKey {
	if !strings.HasPrefix(words[0], hostKeyStart) {
		return nil
	}

	joined := ""
	for _, word := range words[:min(len(words), maxHostKeyLines)] {
		digits, _, _ := strings.Cut(word, "=") // padding, or an escape in the source of a mail
		joined += digits
		data, ok := pemtext.Base64(joined)
		if key, err := ssh.ParsePublicKey(data); ok && err == nil {
			return key
		}
	}
	return nil
}

// whyNoHostKey says what a text without a key is. It never quotes the text.
func whyNoHostKey(text string) string {
	switch {
	case text == "":
		return "the host key is missing"
	case strings.Contains(text, "-----BEGIN"):
		return "this is PEM, not the format of SSH"
	case strings.Contains(text, "@revoked"), strings.Contains(text, "@cert-authority"):
		return "this key is marked as revoked, or as that of a CA"
	case strings.Contains(text, hostKeyStart):
		return "this key is damaged, cut off or commented out"
	case sshFingerprint.MatchString(text):
		return "this is only a fingerprint"
	case strings.HasSuffix(text, ".pub"):
		return "this is the name of a file"
	}
	return "this is no SSH key"
}

func wrongHostKey(cause string) error {
	return invalid("host_key", `%s: enter the public key of the server, such as "ssh-ed25519 AAAA…". `+
		`It is in /etc/ssh/ssh_host_ed25519_key.pub on the server`, cause)
}
