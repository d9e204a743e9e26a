package keysync

import (
	"errors"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/syncpkg"
)

// TestMistakenFiles: who brings the wrong file is told what it is, and nothing of what is in it.
func TestMistakenFiles(t *testing.T) {
	malformed := &syncpkg.Error{Kind: syncpkg.ErrMalformed, Err: errors.New("it is not a package")}
	broken := errors.New("connection reset")
	for _, c := range []struct {
		file string
		err  error
		want string
	}{
		{"keyferry-sync-package/1\r\n{", malformed, "line ends"},
		{"eyJhbGciOiJFUzUxMiJ9.SECRET", malformed, "a receipt"},
		{"-----BEGIN CERTIFICATE-----\nSECRET", malformed, "a certificate"},
		{"-----BEGIN CERTIFICATE REQUEST-----\nSECRET", malformed, "a request"},
		{"-----BEGIN EC PRIVATE KEY-----\nSECRET", malformed, "a private key"},
		{"0\x82\x02\x00SECRET", malformed, "in DER"},
		{"PK\x03\x04SECRET", malformed, "a ZIP archive"},
		{"\xef\xbb\xbf<!DOCTYPE HTML>SECRET", malformed, "a web page"},
		{"{\"a\":\"SECRET\"}", malformed, "JSON"},
		{"", malformed, "it is not a package"},
		{"Dear administrator, SECRET", malformed, "it is not a package"},
		{"PK\x03\x04SECRET", broken, "connection reset"},
	} {
		err := explainWrongFile([]byte(c.file), c.err)
		if !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "SECRET") || errors.Is(c.err, syncpkg.ErrMalformed) != errors.Is(err, syncpkg.ErrMalformed) {
			t.Errorf("%q: %v", c.file, err)
		}
	}
}
