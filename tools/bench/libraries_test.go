package bench

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/miekg/pkcs11"
)

type keyKind struct {
	name           string // also its label
	generate, sign uint
	size           *pkcs11.Attribute
}

var (
	kindP256 = keyKind{"P-256", pkcs11.CKM_EC_KEY_PAIR_GEN, pkcs11.CKM_ECDSA, attr(pkcs11.CKA_EC_PARAMS, p256)}
	kindRSA  = keyKind{"RSA-2048", pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, pkcs11.CKM_RSA_PKCS, attr(pkcs11.CKA_MODULUS_BITS, 2048)}
)

// A library is a PKCS#11 module in this process, logged in to its first token.
type library struct {
	*pkcs11.Ctx
	path    string
	slot    uint
	session pkcs11.SessionHandle
}

func check(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}

// copyOf returns a copy of a module, which has a state and connections of its own when it is loaded.
func copyOf(b *testing.B, path string) string {
	content, err := os.ReadFile(path)
	check(b, err)
	path = filepath.Join(b.TempDir(), filepath.Base(path))
	check(b, os.WriteFile(path, content, 0o700))
	return path
}

// loadLibrary loads a copy of a module.
func loadLibrary(b *testing.B, path string) *library {
	l := &library{path: copyOf(b, path)}
	if l.Ctx = pkcs11.New(l.path); l.Ctx == nil {
		b.Fatalf("%s cannot be loaded", path)
	}
	b.Cleanup(func() { l.Finalize() })
	l.login(b)
	return l
}

func (l *library) login(b *testing.B) {
	check(b, l.Initialize())
	slots, err := l.GetSlotList(true)
	check(b, err)
	l.slot = slots[0]
	l.session, err = l.OpenSession(l.slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
	check(b, err)
	check(b, l.Login(l.session, pkcs11.CKU_USER, code))
}

func mechanism(number uint) []*pkcs11.Mechanism {
	return []*pkcs11.Mechanism{pkcs11.NewMechanism(number, nil)}
}

func named(label string, more ...*pkcs11.Attribute) []*pkcs11.Attribute {
	return append(more, attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_LABEL, label), attr(pkcs11.CKA_ID, label))
}

func (l *library) generate(b *testing.B, kind keyKind, label string) {
	_, _, err := l.GenerateKeyPair(l.session, mechanism(kind.generate), named(label, kind.size),
		named(label, attr(pkcs11.CKA_SIGN, true), attr(pkcs11.CKA_PRIVATE, true), attr(pkcs11.CKA_SENSITIVE, true)))
	check(b, err)
}

// withKeys creates the keys that operations use.
func (l *library) withKeys(b *testing.B) *library {
	l.generate(b, kindP256, kindP256.name)
	l.generate(b, kindRSA, kindRSA.name)
	_, err := l.GenerateKey(l.session, mechanism(pkcs11.CKM_AES_KEY_GEN), named("AES", attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_ENCRYPT, true),
		attr(pkcs11.CKA_DECRYPT, true), attr(pkcs11.CKA_PRIVATE, true), attr(pkcs11.CKA_SENSITIVE, true)))
	check(b, err)
	return l
}

func (l *library) find(b *testing.B, class uint, label string) pkcs11.ObjectHandle {
	check(b, l.FindObjectsInit(l.session, []*pkcs11.Attribute{attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_ID, label)}))
	found, _, err := l.FindObjects(l.session, 2)
	check(b, errors.Join(err, l.FindObjectsFinal(l.session)))
	if len(found) != 1 {
		b.Fatalf("%s has %d keys %q", l.path, len(found), label)
	}
	return found[0]
}

// An operation prepares what one thread repeats in its session.
type operation func(*testing.B, *library, pkcs11.SessionHandle) func() error

// signs asks for the length of each signature first, as most libraries for PKCS#11 do, unless once is set.
func signs(kind keyKind, once bool) operation {
	return func(b *testing.B, l *library, s pkcs11.SessionHandle) func() error {
		key := l.find(b, pkcs11.CKO_PRIVATE_KEY, kind.name)
		digest := []byte("thirty-two bytes, like a digest.")
		return func() error {
			if err := l.SignInit(s, mechanism(kind.sign), key); err != nil {
				return err
			}
			if once {
				return SignOnce(l.Ctx, s, digest)
			}
			_, err := l.Sign(s, digest)
			return err
		}
	}
}

// encrypts uses AES-GCM for 1 KiB, with a new IV each time.
func encrypts(b *testing.B, l *library, s pkcs11.SessionHandle) func() error {
	key := l.find(b, pkcs11.CKO_SECRET_KEY, "AES")
	iv := make([]byte, 12)
	plain := make([]byte, 1<<10)
	return func() error {
		rand.Read(iv)
		params := pkcs11.NewGCMParams(iv, nil, 128)
		defer params.Free()
		if err := l.EncryptInit(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_GCM, params)}, key); err != nil {
			return err
		}
		_, err := l.Encrypt(s, plain)
		return err
	}
}

// rateOn returns the rate of one turn, with the threads spread over libraries.
func rateOn(b *testing.B, threads int, do operation, libraries ...*library) float64 {
	var closers []func()
	r := rate(b, clientTurn, threads, func() func() error {
		l := libraries[len(closers)%len(libraries)]
		s, err := l.OpenSession(l.slot, pkcs11.CKF_SERIAL_SESSION)
		check(b, err)
		closers = append(closers, func() { l.CloseSession(s) })
		return do(b, l, s)
	})
	for _, closeSession := range closers {
		closeSession()
	}
	return r
}

func run(b *testing.B, input, name string, args ...string) {
	b.Helper()
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}

// listening starts a program, and waits for its socket. It runs until stop is called, or the benchmark ends.
func listening(b *testing.B, socket, name string, args ...string) (stop func()) {
	os.Remove(socket) // of an earlier start
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	check(b, cmd.Start())
	stop = sync.OnceFunc(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	b.Cleanup(stop)
	await.Until(b, time.Minute, name+" listens", func() bool { _, err := os.Stat(socket); return err == nil })
	return stop
}

// shortDir returns a temporary directory whose name leaves room for sockets.
func shortDir(b *testing.B) string {
	dir, err := os.MkdirTemp("", "bench")
	check(b, err)
	b.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// A clientBuild is the client's program and its module.
type clientBuild struct{ program, module string }

// buildClient builds them, or takes those beside the program that KEYFERRY_PROGRAM names.
func buildClient(b *testing.B) clientBuild {
	in := func(dir string) clientBuild {
		return clientBuild{filepath.Join(dir, "keyferry-client"), filepath.Join(dir, "keyferry-pkcs11.so")}
	}
	if program := os.Getenv("KEYFERRY_PROGRAM"); program != "" {
		return in(filepath.Dir(program))
	}
	c := in(b.TempDir())
	run(b, "", "go", "build", "-o", c.program, "../../cmd/keyferry-client")
	run(b, "", "../../pkcs11/build", c.module)
	return c
}

// A machine is an enrolled client. Modules connect to the agent of the one that has enrolled last.
type machine struct {
	clientBuild
	dir, socket string
}

func (c clientBuild) enroll(b *testing.B, enrollmentCode string) machine {
	dir := shortDir(b)
	m := machine{c, filepath.Join(dir, "agent"), filepath.Join(dir, "agent.sock")}
	pin := filepath.Join(dir, "pin")
	check(b, os.WriteFile(pin, []byte(code), 0o600))
	b.Setenv("KEYFERRY_CLIENT_SOCKET", m.socket)
	run(b, enrollmentCode, c.program, "enroll", "--dir", m.dir, "--pin-file", pin)
	return m
}

func (m machine) startAgent(b *testing.B) (stop func()) {
	return listening(b, m.socket, m.program, "agent", "--dir", m.dir)
}

// usable waits until the client can use all nodes.
func (m machine) usable(b *testing.B, f *fleet) {
	f.settled(b)
	var report agent.Report
	if !await.Within(time.Minute, func() bool {
		report = agent.Status(b.Context(), m.dir, m.socket, agent.Check{})
		return len(report.Nodes) == len(f.daemons) && !slices.ContainsFunc(report.Nodes, func(n agent.NodeReport) bool { return n.State != agent.NodeReady })
	}) {
		text, _ := json.Marshal(report)
		b.Fatalf("the client cannot use all nodes: %s", text)
	}
	time.Sleep(2 * time.Second) // for the agent to spread its requests again
}

// newPeers loads SoftHSM, and several of p11-kit's clients of another SoftHSM behind two ends of stunnel. Each of those has its own
// connection and its own process on the server.
func newPeers(b *testing.B, connections int) (direct *library, remoted []*library) {
	dir := shortDir(b)
	at := func(name string) string { return filepath.Join(dir, name) }
	newToken := func(name string) string {
		soft := hsmtest.SoftHSM(b, at(name))
		b.Setenv("SOFTHSM2_CONF", soft.Env["SOFTHSM2_CONF"])
		run(b, "", "softhsm2-util", "--init-token", "--free", "--label", name, "--pin", code, "--so-pin", code)
		return soft.Path
	}
	direct = loadLibrary(b, newToken("direct")).withKeys(b)
	provider := newToken("remoted")
	check(b, loadLibrary(b, provider).withKeys(b).Finalize())

	listening(b, at("server"), hsmtest.Tool(b, "p11-kit"), "server", "--foreground", "--name", at("server"), "--provider", provider, "pkcs11:token=remoted")
	run(b, "", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench",
		"-keyout", at("key"), "-out", at("cert"))
	address := net.JoinHostPort("127.0.0.1", fmt.Sprint(hsmtest.Ports(b, 1)))

	// stunnel sets TCP_NODELAY by default, at both ends.
	common := fmt.Sprintf("foreground = quiet\nsyslog = no\ncert = %[1]s\nkey = %[2]s\nCAfile = %[1]s\nverifyPeer = yes\n", at("cert"), at("key"))
	for _, end := range []struct{ name, service string }{
		{"far", fmt.Sprintf("accept = %s\nconnect = %s\n", address, at("server"))},
		{"near", fmt.Sprintf("client = yes\naccept = %s\nconnect = %s\n", at("client"), address)},
	} {
		conf := fmt.Sprintf("pid = %s\n%s[p11]\n%s", at(end.name+".pid"), common, end.service)
		if err := os.WriteFile(at(end.name), []byte(conf), 0o600); err != nil {
			b.Fatal(err)
		}
		listening(b, at(end.name+".pid"), hsmtest.Tool(b, "stunnel4"), at(end.name))
	}

	b.Setenv("P11_KIT_SERVER_ADDRESS", "unix:path="+at("client"))
	modules, _ := filepath.Glob("/usr/lib/*/pkcs11/p11-kit-client.so")
	if len(modules) == 0 {
		hsmtest.Missing(b, "p11-kit-client.so (Debian package p11-kit-modules)")
	}

	for range connections {
		remoted = append(remoted, loadLibrary(b, modules[0]))
	}
	return direct, remoted
}
