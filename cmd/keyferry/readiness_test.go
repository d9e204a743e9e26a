package main

import (
	"strings"
	"testing"
)

func TestReadiness(t *testing.T) {
	t.Parallel()
	b := newCRLBench(t)
	b.run("readiness", "stored-codes is open", "It is on node1.", "There are software tokens in slot CA")
	b.run("readiness", "keyferry protect passphrase", "--allow")
	b.refuses("protect tpm", "keyferry protect passphrase")
	b.run("status", "Not ready for production")
	b.n.finds("not ready for production", "", b.args("readiness --check")...)

	b.refuses("readiness --accept hardware", "--reason")
	b.refuses("readiness --accept hardwear --reason pilot", "there is no item")
	b.refuses("readiness --accept slot --reason pilot", "is not open")
	b.refuses("readiness --withdraw hardware", "is not accepted")

	b.run("readiness --accept hardware --reason pilot")
	b.run("readiness", "hardware is accepted", ": pilot")
	b.run("audit --action risk.accept", "pilot")

	b.run("slots create Web")
	b.run("readiness", "hardware is open", "There are software tokens in slot Web", "Accepted for slot CA")
	b.run("readiness --withdraw hardware")
	b.run("readiness", "There are software tokens in the slots CA and Web")

	// What was accepted and then closed is not accepted when it returns.
	b.run("readiness --accept stored-codes --reason pilot")
	b.n.must("a long enough passphrase\n", "protect", "passphrase")
	b.n.wait("the acceptance has lapsed", func() bool { return strings.Contains(b.run("audit --action risk.lapse"), "stored-codes") })
	b.run("protect file --yes")
	b.n.wait("the item is open again", func() bool { return strings.Contains(b.run("readiness"), "stored-codes is open") })
}
