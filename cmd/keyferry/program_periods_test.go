package main

import (
	"bufio"
	"crypto"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ThalesGroup/crypto11"
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
)

// runOneSession logs in and finds its key once. It then signs for each line of its input, and prints the result.
func runOneSession(module string) error {
	token, err := crypto11.Configure(&crypto11.Config{Path: module, TokenLabel: demoCA, Pin: os.Getenv("PIN"), MaxSessions: 2}) // one is for the login
	if err != nil {
		return err
	}
	key, err := token.FindKeyPair(nil, []byte("release"))
	if err != nil || key == nil {
		return fmt.Errorf("the key is not found: %v", err)
	}

	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		_, err := key.Sign(rand.Reader, make([]byte, 32), crypto.SHA256)
		fmt.Println("result:", err)
	}
	return nil
}

// startOneSession returns a function that has the program of runOneSession sign, and returns what it prints.
func (m *machine) startOneSession(t *testing.T) func() string {
	cmd := m.command(noError(os.Executable()), "one-session", m.Module)
	in := noError(cmd.StdinPipe())
	out := bufio.NewReader(noError(cmd.StdoutPipe()))
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})

	return func() string {
		fmt.Fprintln(in)
		line, _ := out.ReadString('\n')
		return line
	}
}

// TestSigningInPeriods signs with osslsigncode as the guide says, and with a program that keeps running, only while their client is open.
func TestSigningInPeriods(t *testing.T) {
	t.Parallel()
	testenv.Large(t)
	hsmtest.SoftHSMLibrary(t)
	osslsigncode := hsmtest.Tool(t, "osslsigncode")
	module, program := buildClient(t)
	d := startDemo(t, t.TempDir(), hsmtest.Ports(t, demo.PortCount))
	d.must(t, 0, "", "keys", "create", demoCA, "release", "--purpose", "other")
	d.must(t, 0, "", "keys", "certify", demoCA, "release", "--purpose", "code-signing", "--name", "Example")
	for i := range d.Nodes {
		d.waitCoverage(t, i, "release", coverage.Present, "node1", "node2", "node3")
	}

	m := enrolledMachine(t, module, program, d.must(t, 0, "", "clients", "create", "ci", "--slot", demoCA, "--key", "release", "--pkcs11", "--closed"))
	m.write(t, "setup.ps1", "Write-Output 'a release'\n")
	running := m.startOneSession(t)
	want := func(when string, open bool) {
		t.Helper()
		expected := "CKR_FUNCTION_REJECTED"
		if open {
			expected = "result: <nil>"
		}
		if got := running(); !strings.Contains(got, expected) {
			t.Fatalf("%s, the running program prints %q", when, got)
		}

		os.Remove(m.file("signed.ps1"))
		out, err := m.command(osslsigncode, "sign", "-pkcs11module", module, "-key", "pkcs11:object=release;type=private",
			"-pkcs11cert", "pkcs11:object=release;type=cert", "-readpass", "pin", "-in", "setup.ps1", "-out", "signed.ps1").CombinedOutput()
		if (err == nil) != open {
			t.Fatalf("%s, osslsigncode says: %v\n%s", when, err, out)
		}
	}

	want("before the first period", false)
	if out := m.output(t, m.command(program, "status", "--dir", m.file("state"))); !strings.Contains(out, "the client ci is closed") {
		t.Errorf("the status of the closed client:\n%s", out)
	}
	d.must(t, 0, "", "clients", "open", "ci", "--for", "30m")
	want("in the first period", true)
	d.must(t, 1, "", "clients", "close", "ci", "--check")
	want("after it was closed", false)

	d.killNode(t, 2)
	d.settle(t, "two nodes close the client", func() bool { _, err := d.keyferry(0, "", "clients", "close", "ci", "--check=false"); return err == nil })
	closed := asJSON[api.CloseSigningClientResponse](t, d, 0, "clients", "close", "ci", "--check=false")
	if strings.Join(closed.Unconfirmed, ",") != "node3" {
		t.Errorf("closing it without node3 is not confirmed by %v", closed.Unconfirmed)
	}
	_, err := d.keyferry(0, "", "clients", "change", "ci", "--record", "--check")
	if err == nil || !strings.Contains(err.Error(), "the change is not confirmed by node3") {
		t.Errorf("switching its record on without node3: %v", err)
	}
	d.must(t, 0, "", "clients", "change", "ci", "--record=false", "--check")

	d.must(t, 0, "", "clients", "open", "ci", "--for", "30m")
	want("in the second period", true)
	d.must(t, 0, "", "clients", "open", "ci", "--for", "5s")
	d.killNode(t, 1)
	await.Until(t, time.Minute, "the node that is cut off ends the period", func() bool { return strings.Contains(running(), "CKR_FUNCTION_REJECTED") })
	want("after the period, without a majority", false)

	d.daemon(t, 1)
	d.settle(t, "the audit log has the end", func() bool {
		out, _ := d.keyferry(0, "", "audit", "list", "-o", "json")
		return strings.Contains(out, "its period ended at")
	})
	d.must(t, 0, "", "clients", "open", "ci", "--for", "30m")
	want("in the third period", true)
}

func (d *testDemo) killNode(t *testing.T, i int) {
	syscall.Kill(d.Nodes[i].PID, syscall.SIGKILL)
	waitGone(t, d.Nodes[i].PID)
}
