package main

import (
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// useSecondSlot enrolls the machine with a second client, which may only sign, as slot 5.
func (d *testDemo) useSecondSlot(t *testing.T, m *machine) {
	t.Helper()
	dir := m.file("second")
	socket := m.Env["KEYFERRY_CLIENT_SOCKET"]
	enroll := m.command(m.program, "enroll", "--slot-id", "5", "--dir", dir)
	added := d.must(t, 0, "", "clients", "add", "second", "--slot", demoCA, "--all-keys", "--pkcs11", "--purpose", "ca,other")
	enroll.Stdin = strings.NewReader(enrollmentCode.FindString(added))
	second := *m
	second.PIN = regexp.MustCompile(`PIN: +(\w+)`).FindStringSubmatch(m.output(t, enroll))[1]
	agent := startCommand(t, m.program, "agent", "--slot-id", "5", "--dir", dir, "--socket", socket)
	awaitListener(t, "unix", socket+".5")

	sign := []string{"--sign", "--mechanism", "ECDSA-SHA256", "--id", "10", "--input-file", "message", "--output-file", "signature"}
	refused := func(by *machine, with string, args ...string) {
		t.Helper()
		args = append([]string{"--module", m.Module, "--login", "--pin", "env:PIN"}, args...)
		if out, _ := by.command(hsmtest.Tool(t, "pkcs11-tool"), args...).CombinedOutput(); !strings.Contains(string(out), with) {
			t.Errorf("%v, want %s:\n%s", args, with, out)
		}
	}

	second.tool(t, append(sign, "--slot", "5")...)
	refused(m, "CKR_PIN_INCORRECT", append(sign, "--slot", "5")...)
	refused(&second, "C_DestroyObject", "--slot", "5", "--delete-object", "--type", "privkey", "--id", "10")
	status := m.output(t, m.command(m.program, "status", "--dir", m.file("state")))
	if !regexp.MustCompile(`(?s)Slot ID 0.*Client: +server.*Slot ID 5.*Client: +second.*not the PIN.*destroy`).MatchString(status) {
		t.Errorf("the status:\n%s", status)
	}
	agent.stop() // the first slot must work without it
}
