package crlwatch

import (
	"strings"
	"testing"
	"time"
)

func TestUnreadableCRL(t *testing.T) {
	for _, c := range []struct{ file, says string }{
		{"-----BEGIN X509 CRL-----\nMIIBkzB9AgEB\n", "cut off"},
		{"\x30\x82\x01\x93\x30\x7d\x02\x01\x01\x30\x0d\x06\x09", "cut off"},
		{"<html>hunter2</html>", "web page"},
		{"hunter2", "no CRL"},
	} {
		_, err := readOneCRL([]byte(c.file), time.Now())
		if err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %q", c.file, err, c.says)
		}
	}
}
