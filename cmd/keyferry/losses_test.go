package main

import (
	"regexp"
	"testing"
)

var lossFlag = regexp.MustCompile(`--accept-loss ([0-9a-f,-]+)`)

// acceptingLoss runs a command as a script does: if it is refused for a loss, again with the ID of that loss.
func acceptingLoss(t testing.TB, socket, in string, args ...string) string {
	t.Helper()
	out, err := commandLine(socket, in, args...)
	if err != nil && lossFlag.MatchString(err.Error()) {
		out, err = commandLine(socket, in, append(args, "--accept-loss", lossFlag.FindStringSubmatch(err.Error())[1])...)
	}
	if err != nil {
		t.Fatalf("keyferry %v: %v", args, err)
	}
	return out
}

// losing is must for a command that may lose keys.
func (n *loneNode) losing(in string, args ...string) string {
	n.t.Helper()
	return acceptingLoss(n.t, n.socket, in, args...)
}
