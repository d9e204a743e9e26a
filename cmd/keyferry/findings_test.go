package main

import (
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

// finds runs a command that must do its job and exit with status 3, for a finding with these words. It returns the output.
func (n *loneNode) finds(words, in string, args ...string) string {
	n.t.Helper()
	out, err := n.keyferry(in, args...)
	if err == nil || base.ExitStatus(err) != base.ExitNo || !strings.Contains(err.Error(), words) {
		n.t.Fatalf("keyferry %v has not found %q: %v\n%s", args, words, err, out)
	}
	return out
}
