package backups

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"net/http"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/text/encoding/unicode"
)

// TestFilesAsEditorsSaveThem: the files of a destination work however they were saved.
func TestFilesAsEditorsSaveThem(t *testing.T) {
	store := standIn(t, func(w http.ResponseWriter, r *http.Request) bool {
		return !strings.Contains(r.Header.Get("Authorization"), "=ID/") && refuse(w, r, 403, "InvalidAccessKeyId", "")
	})

	signer, key := newKey(t)
	for name, save := range map[string]func(string) string{
		"byte-order mark": func(s string) string { return "\ufeff" + s },
		"CR":              func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
		"indented":        func(s string) string { return "  " + strings.ReplaceAll(s, "\n", " \r\n\t") },
		"UTF-16": func(s string) string {
			wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(s)
			check(t, err)
			return wide
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := store
			for _, file := range []*string{&s.CAFile, &s.CredentialsFile} {
				text, err := os.ReadFile(*file)
				check(t, err)
				*file = secret(t, save(string(text)))
			}
			passes(t, newPlace(t, s))
			got, err := (&sftpServer{key: secret(t, save(key))}).signer()
			check(t, err)
			if ssh.FingerprintSHA256(got.PublicKey()) != ssh.FingerprintSHA256(signer.PublicKey()) {
				t.Error("it is another key")
			}
		})
	}
}

func TestFormsOfSSHKeys(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	der, err := x509.MarshalECPrivateKey(key)
	check(t, err)
	locked, err := ssh.MarshalPrivateKeyWithPassphrase(key, "", []byte("passphrase"))
	check(t, err)
	encode := func(label string, b []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: label, Bytes: b}))
	}

	_, openSSH := newKey(t)
	for _, c := range []struct{ content, says string }{
		{string(der), ""},
		{encode("EC PARAMETERS", []byte("\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07")) + encode("EC PRIVATE KEY", der), ""},
		{encode(locked.Type, locked.Bytes), "has a passphrase"},
		{encode("ENCRYPTED PRIVATE KEY", der), "has a passphrase"},
		{openSSH[:len(openSSH)/2], "cut off"},
		{"PuTTY-User-Key-File-3: ssh-ed25519\n", "puttygen"},
	} {
		_, err := (&sftpServer{key: secret(t, c.content)}).signer()
		if (err == nil) != (c.says == "") || (err != nil && !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%.40q: %v, want %q", c.content, err, c.says)
		}
	}
}
