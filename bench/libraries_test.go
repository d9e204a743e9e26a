package bench

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/daemon/demo"
	"github.com/keyferry/keyferry/internal/p11client/agent"
	requests "github.com/keyferry/keyferry/node/signing"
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

// A library is a PKCS#11 module in this process, logged in to its first token, which has a key of each kind.
type library struct {
	*pkcs11.Ctx
	slot     uint
	keys     map[string]pkcs11.ObjectHandle
	sessions []pkcs11.SessionHandle
}

func loadLibrary(b *testing.B, path string) *library {
	l := &library{Ctx: pkcs11.New(path), keys: map[string]pkcs11.ObjectHandle{}}
	if l.Ctx == nil {
		b.Fatalf("%s cannot be loaded", path)
	}
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatalf("%s: %v", path, err)
		}
	}
	must(l.Initialize())
	b.Cleanup(func() { l.Finalize() })
	slots, err := l.GetSlotList(true)
	must(err)
	l.slot = slots[0]
	s, err := l.OpenSession(l.slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION)
	must(err)
	must(l.Login(s, pkcs11.CKU_USER, code))
	for _, kind := range []keyKind{kindP256, kindRSA} {
		both := []*pkcs11.Attribute{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_LABEL, kind.name), attr(pkcs11.CKA_ID, kind.name)}
		_, l.keys[kind.name], err = l.GenerateKeyPair(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(kind.generate, nil)},
			append(slices.Clone(both), kind.size), append(both, attr(pkcs11.CKA_SIGN, true), attr(pkcs11.CKA_PRIVATE, true), attr(pkcs11.CKA_SENSITIVE, true)))
		must(err)
	}
	return l
}

// signer signs in a session of its own.
func (l *library) signer(b *testing.B, kind keyKind) func() error {
	s, err := l.OpenSession(l.slot, pkcs11.CKF_SERIAL_SESSION)
	if err != nil {
		b.Fatal(err)
	}
	l.sessions = append(l.sessions, s)
	digest := []byte("thirty-two bytes, like a digest.")
	return func() error {
		if err := l.SignInit(s, []*pkcs11.Mechanism{pkcs11.NewMechanism(kind.sign, nil)}, l.keys[kind.name]); err != nil {
			return err
		}
		_, err := l.Sign(s, digest)
		return err
	}
}

func (l *library) closeSessions() {
	for _, s := range l.sessions {
		l.CloseSession(s)
	}
	l.sessions = nil
}

func (l *library) rate(b *testing.B, kind keyKind, threads int) float64 {
	defer l.closeSessions()
	return rate(b, threads, func() func() error { return l.signer(b, kind) })
}

func run(b *testing.B, input, name string, args ...string) {
	b.Helper()
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(input)
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}

// listening starts a program, and waits for its socket.
func listening(b *testing.B, socket, name string, args ...string) {
	cmd := exec.Command(name, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	await.Until(b, time.Minute, name+" listens", func() bool { _, err := os.Stat(socket); return err == nil })
}

func (f *fleet) file(name string) string { return filepath.Join(filepath.Dir(f.program), name) }

// enroll sets up a client of the slot that opens automatically, and loads its module.
func (f *fleet) enroll(b *testing.B) *library {
	run(b, "", "go", "build", "-o", f.file("keyferry-client"), "../cmd/keyferry-client")
	run(b, "", "../pkcs11/build", f.file("module.so"))
	var added requests.Added
	client := requests.NewClient{Name: "bench", Slot: demo.GeneratedSlot, PKCS11: true, Rights: []string{"sign", "create"}, PerMinute: 1_000_000}
	if err := f.daemons[0].ask(b.Context(), http.MethodPost, "/signing-clients", client, &added); err != nil {
		b.Fatal(err)
	}
	if err := os.WriteFile(f.file("pin"), []byte(code), 0o600); err != nil {
		b.Fatal(err)
	}
	run(b, added.EnrollmentCode, f.file("keyferry-client"), "enroll", "--dir", f.file("agent"), "--pin-file", f.file("pin"))
	b.Setenv("KEYFERRY_CLIENT_SOCKET", f.file("agent.sock"))
	listening(b, f.file("agent.sock"), f.file("keyferry-client"), "agent", "--dir", f.file("agent"))
	f.usable(b)
	return loadLibrary(b, f.file("module.so"))
}

// usable waits until the client can use all nodes.
func (f *fleet) usable(b *testing.B) {
	f.settled(b)
	var report agent.Report
	if !await.Within(time.Minute, func() bool {
		report = agent.Status(b.Context(), f.file("agent"), f.file("agent.sock"), agent.Check{})
		return len(report.Nodes) == len(f.daemons) && !slices.ContainsFunc(report.Nodes, func(n agent.NodeReport) bool { return n.State != agent.NodeReady })
	}) {
		text, _ := json.Marshal(report)
		b.Fatalf("the client cannot use all nodes: %s", text)
	}
	time.Sleep(2 * time.Second) // for the agent to spread its requests again
}

// newPeers loads SoftHSM, and p11-kit's client of another SoftHSM behind two ends of stunnel.
func newPeers(b *testing.B) (direct, remoted *library) {
	dir, err := os.MkdirTemp("", "peers") // short: sockets are in it
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { os.RemoveAll(dir) })
	at := func(name string) string { return filepath.Join(dir, name) }
	newToken := func(name string) string {
		soft := hsmtest.SoftHSM(b, at(name))
		b.Setenv("SOFTHSM2_CONF", soft.Env["SOFTHSM2_CONF"])
		run(b, "", "softhsm2-util", "--init-token", "--free", "--label", name, "--pin", code, "--so-pin", code)
		return soft.Path
	}
	direct = loadLibrary(b, newToken("direct"))

	listening(b, at("server"), hsmtest.Tool(b, "p11-kit"), "server", "--foreground", "--name", at("server"), "--provider", newToken("remoted"), "pkcs11:token=remoted")
	run(b, "", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=bench", "-keyout", at("key"), "-out", at("cert"))
	address := net.JoinHostPort("127.0.0.1", fmt.Sprint(hsmtest.Ports(b, 1)))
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
	return direct, loadLibrary(b, modules[0])
}
