package main

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// upgradeClients are two machines with PKCS#11 clients: one of the older release, and one of this version.
type upgradeClients struct {
	older, newer *machine
	public       *ecdsa.PublicKey
	running      func(digest []byte) ([]byte, error) // signs in a session of the older module that stays open
}

const clientKeyID = "c1"

// enrollClients sets up both machines on the older nodes. The directory has the programs of the older release.
func (u *upgrade) enrollClients(dir string) {
	bin := u.t.TempDir()
	t := u.t
	for _, build := range [][]string{
		{"../../pkcs11/build", filepath.Join(bin, "keyferry-pkcs11.so")},
		{hsmtest.Tool(t, "go"), "build", "-buildvcs=false", "-o", bin, "../keyferry-client"},
	} {
		if out, err := exec.CommandContext(t.Context(), build[0], build[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", build, err, out)
		}
	}

	c := &upgradeClients{older: u.enrollClient("older", dir), newer: u.enrollClient("newer", bin)}
	u.createWith(c.older, "client-key", clientKeyID)
	c.newer.tool(t, "--read-object", "--type", "pubkey", "--id", clientKeyID, "--output-file", "public.der")
	c.public = noError(x509.ParsePKIXPublicKey(noError(os.ReadFile(c.newer.file("public.der"))))).(*ecdsa.PublicKey)
	c.running = u.openSession(c.older)
	u.clients = c
	u.works("with PKCS#11 clients on the older program")
}

func (u *upgrade) enrollClient(name, bin string) *machine {
	t := u.t
	m := newMachine(t, demo.ReadyClient{Module: filepath.Join(bin, "keyferry-pkcs11.so"), PIN: "the PIN of the test",
		Env: map[string]string{"KEYFERRY_CLIENT_SOCKET": filepath.Join(t.TempDir(), "agent.sock")}})
	m.program = filepath.Join(bin, "keyferry-client")
	args := []string{"clients", "add", name, "--slot", demoCA, "--pkcs11", "--rights", "sign,create"}
	if !u.released[u.Nodes[0]] {
		args = append(args, "--all-keys")
	}

	added := u.must(0, "", args...)
	enroll := m.command(m.program, "enroll", "--dir", m.file("state"), "--pin-file", m.file("pin"))
	enroll.Stdin = strings.NewReader(enrollmentCode.FindString(added))
	m.output(t, enroll)
	m.startAgent(t)
	return m
}

// createWith has a client create a key, which works then expects on all nodes.
func (u *upgrade) createWith(m *machine, label, id string) {
	u.t.Helper()
	m.tool(u.t, "--keypairgen", "--key-type", "EC:prime256v1", "--label", label, "--id", id)
	u.keys = append(u.keys, label)
}

// openSession loads the module of a machine into this process, logs in, and finds the key.
func (u *upgrade) openSession(m *machine) func([]byte) ([]byte, error) {
	u.done(os.Setenv("KEYFERRY_CLIENT_SOCKET", m.Env["KEYFERRY_CLIENT_SOCKET"])) // t.Setenv refuses parallel tests, but this one runs alone
	module := pkcs11.New(m.Module)
	u.done(module.Initialize())
	u.t.Cleanup(func() { module.Finalize() })
	session := noError(module.OpenSession(noError(module.GetSlotList(true))[0], pkcs11.CKF_SERIAL_SESSION))
	u.done(module.Login(session, pkcs11.CKU_USER, m.PIN))
	u.done(module.FindObjectsInit(session, []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), pkcs11.NewAttribute(pkcs11.CKA_LABEL, "client-key")}))
	keys, _, err := module.FindObjects(session, 2)
	if err != nil || len(keys) != 1 {
		u.t.Fatalf("the older module finds %d keys: %v", len(keys), err)
	}

	u.done(module.FindObjectsFinal(session))
	return func(digest []byte) ([]byte, error) {
		if err := module.SignInit(session, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDSA, nil)}, keys[0]); err != nil {
			return nil, err
		}
		return module.Sign(session, digest)
	}
}

// clientsSign requires a valid signature from the open session, and from a new program on each machine.
func (u *upgrade) clientsSign(when string) {
	u.t.Helper()
	c := u.clients
	if c == nil {
		return
	}

	digest := sha256.Sum256([]byte(when))
	verify := func(who string, signature []byte, err error) {
		u.t.Helper()
		if err != nil || len(signature) != 64 ||
			!ecdsa.Verify(c.public, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
			u.t.Fatalf("%s: %s gets no valid signature: %x, %v", when, who, signature, err)
		}
	}

	signature, err := c.running(digest[:])
	verify("the open session", signature, err)
	for who, m := range map[string]*machine{"the older module": c.older, "the newer module": c.newer} {
		m.write(u.t, "message", when)
		m.signWithTool(u.t, "ECDSA-SHA256", clientKeyID)
		signature, err := os.ReadFile(m.file("signature"))
		verify(who, signature, err)
	}
	u.t.Logf("%s: the PKCS#11 clients sign", when)
}

// upgradeAgent has the older agent create a key on the upgraded nodes, and another one enroll there. It then replaces the first,
// whose module and enrollment stay.
func (u *upgrade) upgradeAgent() {
	u.t.Helper()
	c := u.clients
	if c == nil {
		return
	}
	u.createWith(c.older, "by-older-agent", "c2")
	u.enrollClient("late", filepath.Dir(c.older.program)).signWithTool(u.t, "ECDSA-SHA256", clientKeyID)
	c.older.agent.stop()
	c.older.program = c.newer.program
	c.older.startAgent(u.t)
	u.createWith(c.older, "by-newer-agent", "c3")
	u.works("with the newer agent for the older module")
}
