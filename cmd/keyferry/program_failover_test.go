package main

import (
	"crypto/ed25519"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestProgramsOutliveNodes has unchanged programs use a PKCS#11 client while nodes are killed, frozen and restarted. None of their
// calls may fail.
func TestProgramsOutliveNodes(t *testing.T) {
	t.Parallel()
	d, m := startWithClient(t)

	m.recipe(t, "--keypairgen")
	d.requireOnTwoNodes(t, 1)
	m.recipe(t, "-genkeypair")
	d.requireOnTwoNodes(t, 2)
	m.output(t, m.command(m.program, "status", "--dir", m.file("state"), "--pin-file", m.file("pin"), "--sign", "release"))
	m.tool(t, "--keypairgen", "--key-type", "rsa:2048", "--label", "mail", "--id", "12")

	if err := m.command("pkcs11-tool", "--module", m.Module, "--change-pin", "--pin", "env:PIN", "--new-pin", "env:PIN").Run(); err == nil {
		t.Error("the PIN was changed")
	} else if out := m.output(t, m.command(m.program, "status", "--dir", m.file("state"))); !strings.Contains(out, "the PIN is set when the client enrolls") {
		t.Errorf("the status lacks the agent's refusal:\n%s", out)
	}

	other := newMachine(t, *d.Client)
	if listed := other.tool(t, "--list-objects", "--type", "privkey"); strings.Count(listed, "Private Key Object") != 3 {
		t.Fatalf("the demo's own client does not see the three new keys at once:\n%s", listed)
	}

	d.addEdwardsKey(t)
	m.signWithTool(t, "EDDSA", "11")
	m.tool(t, "--delete-object", "--type", "privkey", "--id", "11") // libp11 0.4.12 would find no key beside it
	if listed := other.tool(t, "--list-objects", "--type", "privkey"); strings.Contains(listed, "edwards") {
		t.Fatalf("the other client still sees a destroyed key:\n%s", listed)
	}

	m.recipe(t, "NewKey.java")
	d.waitCoverage(t, 0, "data", coverage.Present, "node1", "node2", "node3")

	d.useSecondSlot(t, m)

	load := m.startCrypto11(t)
	web := m.startNginx(t)
	programs := []func(*testing.T){load.progress, web.check, m.startSSHAgent(t), m.signWithOpenSSL, m.startJavaServers(t)}
	d.harass(t, m, func(t *testing.T, fault string) {
		for _, use := range programs {
			use(t)
		}
		m.signWithTool(t, "ECDSA-SHA256", "10")
		if fault == killedNode {
			m.signJar(t)
		}
		web.reload(t)
		t.Logf("%s: the slowest call of crypto11 took %v", fault, load.slowest(t))
	})
}

// TestClientOutlivesNode creates a key through a PKCS#11 client, and signs with it while nodes are killed.
func TestClientOutlivesNode(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	d, m := startWithClient(t)
	m.recipe(t, "--keypairgen")
	d.requireOnTwoNodes(t, 1)
	for i := range d.Nodes {
		d.waitCoverage(t, i, "web", coverage.Present, "node1", "node2", "node3")
	}
	for _, n := range d.Nodes[:2] {
		syscall.Kill(n.PID, syscall.SIGKILL)
		waitGone(t, n.PID)
		m.signWithTool(t, "ECDSA-SHA256", "10")
	}
}

const killedNode = "a node is killed"

// harass causes one fault after the other, and calls use during each.
func (d *testDemo) harass(t *testing.T, m *machine, use func(t *testing.T, fault string)) {
	kill := func(i int) {
		syscall.Kill(d.Nodes[i].PID, syscall.SIGKILL)
		await.Until(t, 30*time.Second, "the node is gone", func() bool { _, err := d.keyferry(i, "", "status"); return err != nil })
	}
	use(t, "no fault")

	kill(0)
	use(t, killedNode)
	m.tool(t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", "meanwhile", "--id", "13")

	d.daemon(t, 0)
	await.Until(t, 30*time.Second, "the node is back", func() bool { _, err := d.keyferry(0, "", "status"); return err == nil })
	use(t, "it is back, with its slot closed")
	d.activate(t, 0)
	d.waitCoverage(t, 0, "meanwhile", coverage.Present, "node1", "node2", "node3")

	hsmtest.Freeze(t, d.Nodes[1].PID)
	use(t, "a node is frozen")
	kill(2)
	use(t, "only one node is left")
	syscall.Kill(d.Nodes[1].PID, syscall.SIGCONT)

	m.agent.kill()
	m.startAgent(t)
	use(t, "the agent was killed")
}

// requireOnTwoNodes counts the signing keys on the tokens themselves. It does not wait: the program has been told that they exist.
func (d *testDemo) requireOnTwoNodes(t *testing.T, keys int) {
	t.Helper()
	copies := 0
	for _, n := range d.Nodes {
		direct := newMachine(t, demo.ReadyClient{Module: n.Module, PIN: d.Slots[0].PIN, Env: n.Env})
		listed := direct.tool(t, "--token-label", demoCA, "--list-objects", "--type", "privkey")
		if strings.Count(listed, "Private Key Object")-strings.Count(listed, "label:      keyferry:") == keys {
			copies++
		}
	}
	if copies < 2 {
		t.Fatalf("%d nodes have the %d new keys", copies, keys)
	}
}

// addEdwardsKey puts one Ed25519 key on each token, since SoftHSM 2.6 cannot copy it.
func (d *testDemo) addEdwardsKey(t *testing.T) {
	_, key, err := ed25519.GenerateKey(nil)
	private, public := hsmtest.NewPair(t, key, err).Halves("\x11", "edwards")
	for _, n := range d.Nodes {
		token := hsmtest.NewForeign(t, hsm.Config{Path: n.Module, Env: n.Env}, demoCA, d.Slots[0].PIN)
		token.Create(public)
		token.Create(private)
	}
	d.waitCoverage(t, 0, "edwards", coverage.Present, "node1", "node2", "node3")
}

// startWithClient starts the demo, and sets up a second client as the guide says.
func startWithClient(t *testing.T) (*testDemo, *machine) {
	testenv.Large(t)
	hsmtest.SoftHSMLibrary(t)
	module, program := buildClient(t)
	d := startDemo(t, t.TempDir(), hsmtest.Ports(t, demo.PortCount), "--client-module", module)
	if d.Client == nil || d.Client.Module != module || d.Client.PIN == "" {
		t.Fatalf("the ready file has the client %+v", d.Client)
	}

	added := d.must(t, 0, "", "clients", "add", "server", "--slot", demoCA, "--all-keys",
		"--pkcs11", "--purpose", "ca,other", "--rights", "sign,decrypt,aes,create,certificates,rename,delete")
	return d, enrolledMachine(t, module, program, added)
}

// The files of the PKCS#11 client.
const (
	clientModuleFile  = "keyferry-pkcs11.so"
	clientProgramFile = "keyferry-client"
)

// buildClient returns the paths of the PKCS#11 client. All tests share these files, so none may change them.
func buildClient(t *testing.T) (module, program string) {
	t.Helper()
	hsmtest.Tool(t, "go")
	bin, err := buildClientOnce()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(bin, clientModuleFile), filepath.Join(bin, clientProgramFile)
}

// buildClientOnce builds the client in a directory that lasts until all tests have ended.
var buildClientOnce = sync.OnceValues(func() (bin string, err error) {
	bin = filepath.Join(os.Getenv(economyVariable), "client")
	for _, build := range []*exec.Cmd{
		exec.Command("../../pkcs11/build", filepath.Join(bin, clientModuleFile)),
		exec.Command("go", "build", "-buildvcs=false", "-o", filepath.Join(bin, clientProgramFile), "../keyferry-client"),
	} {
		if out, err := build.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w\n%s", build, err, out)
		}
	}
	return bin, nil
})

// enrolledMachine takes the output of the command that has added a client.
func enrolledMachine(t *testing.T, module, program, added string) *machine {
	const pin = "the PIN of the test"
	sockets, err := os.MkdirTemp("", "agent") // short, and open to the workers of nginx
	if err != nil || os.Chmod(sockets, 0o755) != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(sockets) })
	m := newMachine(t, demo.ReadyClient{Module: module, PIN: pin, Env: map[string]string{"KEYFERRY_CLIENT_SOCKET": filepath.Join(sockets, "agent.sock")}})
	m.program = program
	m.startAgent(t)
	enroll := m.command(program, "enroll", "--dir", m.file("state"), "--pin-file", m.file("pin"))
	enroll.Stdin = strings.NewReader(enrollmentCode.FindString(added))
	m.output(t, enroll)
	return m
}
