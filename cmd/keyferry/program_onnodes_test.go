package main

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A programNode is a node on which programs use the client "ca" through Keyferry's module. Its daemon starts its agent.
type programNode struct {
	*deviceNode
	library string     // Keyferry's module
	keys    *[]toolKey // of the whole test
}

func startProgramNode(t *testing.T, name, library string, keys *[]toolKey) *programNode {
	codes, err := os.MkdirTemp("/dev/shm", "keyferry-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(codes) }) // which also ends the agent

	dir := t.TempDir()
	soft := hsmtest.SoftHSM(t, filepath.Join(dir, "softhsm"))
	n := &deviceNode{name: name, module: soft}
	n.loneNode = configured(t, dir, name, soft, func(c *config.File, _ int) { c.CodesDir = codes })
	n.start()
	return &programNode{deviceNode: n, library: library, keys: keys}
}

func buildNodeModule(t *testing.T) string {
	testenv.Large(t)
	library := filepath.Join(t.TempDir(), "keyferry-node-pkcs11.so")
	if out, err := exec.CommandContext(t.Context(), "../../pkcs11/build", library, "-DON_NODE").CombinedOutput(); err != nil {
		t.Fatalf("building the module: %v\n%s", err, out)
	}
	return library
}

func (n *programNode) joinVia(member *programNode) {
	var invite struct{ Code, Fingerprint string }
	member.decode(&invite, "nodes", "invite", n.name)
	n.must(invite.Code+"\n", "join", "--address", fmt.Sprint("127.0.0.1:", member.base), "--fingerprint", invite.Fingerprint)
}

func (n *programNode) client() (c api.GetSigningClientResponse) {
	n.t.Helper()
	n.decode(&c, "clients", "show", "ca")
	return c
}

// program returns what a program on this node has: the module, and the PIN from its file.
func (n *programNode) program() *machine {
	n.t.Helper()
	n.until("it has connected the client", func() bool { return slices.Contains(n.client().ReadyNodes(), n.name) })
	setup := n.client().Setup
	pin, err := os.ReadFile(setup.PINFile)
	if err != nil {
		n.t.Fatal(err)
	}
	return newMachine(n.t, demo.ReadyClient{Module: n.library, PIN: string(pin), Env: map[string]string{"KEYFERRY_CLIENT_SOCKET": setup.Socket}})
}

// through returns a node whose pkcs11-tool uses the module of a machine.
func (n *programNode) through(m *machine) *deviceNode {
	tool := *n.deviceNode
	tool.module.Path = m.Module
	tool.module.Env = m.Env
	tool.token = "ca"
	tool.code = m.PIN
	return &tool
}

// createWithTool creates an EC and an RSA key with pkcs11-tool. No option is about extraction.
func (n *programNode) createWithTool() {
	tool := n.through(n.program())
	for _, kind := range []string{toolEC, toolRSA} {
		id := fmt.Sprintf("%04x", 1+len(*n.keys))
		tool.tool("", "--keypairgen", "--key-type", kind, "--id", id, "--label", "key "+id)
		*n.keys = append(*n.keys, toolKey{id, tool.tool("", "--read-object", "--type", "pubkey", "--id", id)})
	}
}

// createWithJavaAndNSS creates an EC and an RSA key with keytool, and with certutil. It returns their labels.
func (n *programNode) createWithJavaAndNSS() (labels []string) {
	t := n.t
	m := n.program()
	m.run(t, "certutil", "-N", "-d", ".", "--empty-password")
	m.run(t, "modutil", "-dbdir", ".", "-force", "-add", "keyferry", "-libfile", m.Module)

	for _, kind := range []string{"EC", "RSA"} {
		label := "key of Java, " + kind
		m.run(t, "keytool", "-genkeypair", "-alias", label, "-keyalg", kind, "-dname", "CN=Java "+kind, "-providername", "SunPKCS11-Keyferry",
			"-keystore", "NONE", "-storetype", "PKCS11", "-storepass:env", "PIN", "-addprovider", "SunPKCS11", "-providerarg", "keyferry.cfg")
		labels = append(labels, label)
	}

	for kind, size := range map[string][]string{"ec": {"-q", "nistp256"}, "rsa": {"-g", "2048"}} {
		label := "key of NSS, " + kind
		m.run(t, "certutil", append([]string{"-S", "-d", ".", "-h", "ca", "-f", "pin", "-z", "message", "-k", kind,
			"-n", label, "-s", "CN=NSS " + kind, "-x", "-t", ",,"}, size...)...)
		labels = append(labels, label)
	}
	return labels
}

func (n *deviceNode) keyCoverage() (list []coverage.KeyCoverage) {
	n.t.Helper()
	n.decode(&list, "keys", "list", "--slot", "ca")
	return list
}

// hasKeysFor reports whether the user's node has a key that another one lacks.
func (u *formUser) hasKeysFor(to *formUser) bool {
	return slices.ContainsFunc(u.keyCoverage(), func(k coverage.KeyCoverage) bool {
		return k.Nodes[u.name] == coverage.Present && k.Nodes[to.name] != coverage.Present
	})
}

// hasAll waits until this node's own token has a number of keys.
func (n *programNode) hasAll(keys int) {
	n.t.Helper()
	n.until(fmt.Sprint("it has ", keys, " keys"), func() bool {
		list := n.keyCoverage()
		return len(list) == keys && !slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return k.Nodes[n.name] != coverage.Present })
	})
}

// TestMainJobOnNodes connects programs with one command, lets them create keys with their default settings, and then requires each key
// on each node, on a later one, and after a restore.
func TestMainJobOnNodes(t *testing.T) {
	t.Parallel()
	library := buildNodeModule(t)

	var keys []toolKey
	start := func(name string) *programNode { return startProgramNode(t, name, library, &keys) }
	first, second, third := start("node1"), start("node2"), start("node3")
	first.must("", "init", "--name", "pki")
	second.joinVia(first)
	third.joinVia(first)

	anna := demoPerson{"anna", first.answer("temporary_password", "people", "add", "anna", "--role", "security-officer", "--role", "crypto-officer")}
	first.logIn(anna.name, anna.password).post("/account/password", url.Values{"old": {anna.password}, "new": {anna.own()}, "again": {anna.own()}})
	code := first.recoveryCode()
	first.must("", "slots", "create", "ca", "--for", "online-ca", "--domain", "--node", "all")

	var added api.AddSigningClientResponse
	second.decode(&added, "clients", "create", "ca", "--slot", "ca", "--on-nodes")
	if ready := added.ReadyNodes(); len(ready) != 3 || len(added.Warnings) > 0 || third.program().PIN != added.PIN {
		t.Fatalf("the client is ready on %q, with the warnings %q", ready, added.Warnings)
	}

	// Automatically.
	first.createWithTool()
	others := len(third.createWithJavaAndNSS())
	for _, n := range []*programNode{first, second, third} {
		n.hasAll(len(keys) + others)
		n.through(n.program()).signs(keys...)
	}

	// A program keeps signing while its own node is down.
	onThird := third.through(third.program())
	third.daemon.kill()
	onThird.signs(keys...)
	third.start()
	onThird.signs(keys...)

	// By a package that is downloaded and uploaded in WebConf. The client is added again, for the rights that fit such a slot.
	first.must("", "slots", "sync", "ca", "--sync", "files")
	first.must("", "clients", "remove", "ca", "--yes")
	users := []*formUser{first.logIn(anna.name, anna.own()), second.logIn(anna.name, anna.own()), third.logIn(anna.name, anna.own())}
	page := users[0].post("/signing-clients", url.Values{"kind": {"nodes"}, "name": {"ca"}, "slot": {"ca"}, "which": {"all"}})
	if pin := second.program().PIN; pin == added.PIN || !strings.Contains(string(page), pin) {
		t.Fatalf("the page does not show a new PIN:\n%s", page)
	}

	second.createWithTool()
	for _, from := range users { // the agent has chosen the nodes that have created the keys
		for _, to := range users {
			if from.hasKeysFor(to) {
				from.carry(to)
				from.until("the keys have arrived", func() bool { return !from.hasKeysFor(to) })
			}
		}
	}
	for _, n := range []*programNode{first, second, third} {
		n.hasAll(len(keys) + others)
	}

	// A later node gets the keys and the PIN.
	first.must("", "slots", "sync", "ca", "--sync", "automatic")
	fourth := start("node4")
	fourth.joinVia(first)
	if _, err := os.Stat(fourth.client().Setup.PINFile); err == nil {
		t.Error("a node without the slot has the PIN")
	}

	fourth.must("", "slots", "create", "ca")
	fourth.must(code, "domains", "join", "ca")
	fourth.hasAll(len(keys) + others)
	onFourth := fourth.through(fourth.program())
	onFourth.signs(keys...)

	// From a backup that is downloaded in WebConf.
	file := filepath.Join(t.TempDir(), "backup.tar")
	if err := os.WriteFile(file, users[1].post("/backups/file", nil), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, n := range []*programNode{first, second, third} {
		n.daemon.kill()
	}
	onFourth.signs(keys...) // with its own token
	fourth.daemon.kill()

	fresh := start("node5")
	fresh.must(code+anna.own()+"\n", "cluster", "restore", file, "--as", anna.name, "--yes")
	fresh.hasAll(len(keys) + others)
	fresh.must("", "clients", "new-code", "ca", "--yes")
	fresh.through(fresh.program()).signs(keys...)
}

// TestClientOnOneNode covers what can go wrong: a missing user, a refused call, an old PIN, a closed and a revoked client.
func TestClientOnOneNode(t *testing.T) {
	t.Parallel()
	var keys []toolKey
	n := startProgramNode(t, "node1", buildNodeModule(t), &keys)
	n.must("", "init", "--name", "pki")
	n.must("", "slots", "create", "ca")

	n.refuses("cannot use it", "", "clients", "create", "ca", "--slot", "ca", "--on-nodes", "--owner", "no-such-user")
	alert := func(p situation.Problem) bool {
		return p.Kind == "client_not_served" && strings.Contains(p.Remedy, `no user "no-such-user"`)
	}
	if problems := n.problems(); !slices.ContainsFunc(problems, alert) {
		t.Errorf("no alert names the user: %+v", problems)
	}

	n.must("", "clients", "change", "ca", "--owner", "")
	n.createWithTool()
	n.must("", "clients", "create", "ca", "--slot", "ca", "--on-nodes", "--if-not-exists")

	// A second client of the slot has a token with another label.
	var second api.AddSigningClientResponse
	n.decode(&second, "clients", "create", "second", "--slot", "ca", "--on-nodes", "--all-keys")
	tool := n.through(n.program())
	tool.token = second.Setup.Token
	tool.code = second.PIN
	tool.signs(keys...)
	n.must("", "clients", "remove", "second", "--yes")

	fails := func(m *machine, with string, args ...string) {
		t.Helper()
		out, err := m.command("pkcs11-tool", append([]string{"--module", m.Module, "--login", "--pin", "env:PIN"}, args...)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), with) {
			t.Errorf("pkcs11-tool %v: %v, want %s in:\n%s", args, err, with, out)
		}
	}
	sign := []string{"--sign", "--id", keys[0].id, "-m", "ECDSA-SHA256", "--input-file", "message"}

	old := n.program()
	fails(old, "C_DestroyObject", "--delete-object", "--type", "privkey", "--id", keys[0].id)
	n.prints(`does not have the right "delete"`, "clients", "show", "ca")

	n.must("", "clients", "new-code", "ca", "--yes")
	current := n.program()
	fails(old, "CKR_PIN_INCORRECT", sign...)
	n.through(current).signs(keys...)

	n.must("", "clients", "close", "ca")
	fails(current, "C_Sign", sign...)
	n.prints("the client ca is closed", "clients", "show", "ca")

	setup := n.client().Setup
	n.must("", "clients", "remove", "ca", "--yes")
	n.until("the PIN file and the socket are gone", func() bool {
		left, err := os.ReadDir(filepath.Dir(setup.PINFile))
		return err == nil && len(left) == 0
	})
}
