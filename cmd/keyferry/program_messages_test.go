package main

import (
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestClientSignsLargeMessage signs as much as a large CRL has, while a node is frozen. Ed25519 takes the whole message as ML-DSA does,
// which SoftHSM lacks.
func TestClientSignsLargeMessage(t *testing.T) {
	t.Parallel()
	d, m := startWithClient(t)
	d.addEdwardsKey(t)
	m.write(t, "message", strings.Repeat("an entry of a CRL", 500_000))
	m.signWithTool(t, "EDDSA", "11")

	hsmtest.Freeze(t, d.Nodes[0].PID)
	defer syscall.Kill(d.Nodes[0].PID, syscall.SIGCONT)
	m.signWithTool(t, "EDDSA", "11")
}
