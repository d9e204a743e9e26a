package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// piped returns the name of a pipe with some content, as a shell's process substitution does.
func piped(t *testing.T, content string) string {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })

	go func() {
		io.WriteString(w, content) // the command reports what is missing
		w.Close()
	}()
	return fmt.Sprint("/dev/fd/", r.Fd())
}

// TestSecretsAndFilesOfShells gives a node its secrets as Windows writes them, and passes a file from one command to the next.
func TestSecretsAndFilesOfShells(t *testing.T) {
	dir := t.TempDir()
	n := configured(t, dir, "node1", hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm")), func(*config.File, int) {})
	n.start()
	n.must("", "init", "--name", "pki")

	n.must("\ufeff"+caCode+"\r\n", "slots", "create", "ca", "--mode", "manual")
	utf16 := "\xff\xfe" + strings.Join(strings.Split(caCode+"\r\n", ""), "\x00") + "\x00"
	for _, code := range []string{caCode, utf16} {
		n.must("", "slots", "deactivate", "ca")
		n.must(code, "slots", "activate", "ca")
	}

	n.must("", "slots", "deactivate", "ca")
	n.refuses("convert it to UTF-8", "gr\xfcne M\xf6we\n", "slots", "activate", "ca")

	export, err := commandLine(n.socket, "", "audit", "export", "--file", "-", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	n.refuses("the audit log is complete", "", "audit", "verify", piped(t, export))
}
