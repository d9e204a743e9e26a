package apps

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"
)

// TestPrintedCodes: a restart command fails that has printed its code again and again. No part of it is told.
func TestPrintedCodes(t *testing.T) {
	t.Parallel()
	const code = "abcdefghijklmnopqrstuvwxyz0123"
	for pad := range 8 { // so that what is kept begins at different places
		cmd := exec.Command("sh", "-c", `read slot code; for i in $(seq 200); do printf %s "$code"; done; echo "$0 it failed"; exit 1`, strings.Repeat(".", 5*pad))
		lines := []byte("payments\t" + code + "\n")
		cmd.Stdin = bytes.NewReader(lines)
		err := runQuietly(cmd, lines)
		if err == nil || !strings.HasSuffix(err.Error(), "it failed") {
			t.Fatal(err)
		}
		for i := range len(code) - 4 {
			if strings.Contains(err.Error(), code[i:i+5]) {
				t.Fatalf("%q is in %q", code[i:i+5], err)
			}
		}
	}
}
