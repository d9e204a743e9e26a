package pivcard

import (
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"golang.org/x/sys/unix"
)

const (
	model     = "Yubico YubiKey emulated" // ykcs11 2.2 ignores readers with other names
	pcscdDir  = "/run/pcscd"
	vpcd      = "/usr/lib/pcsc/drivers/serial/libifdvpcd.so"
	firstPort = 35963 // in the namespace; the second reader has the next
	timeout   = time.Minute
)

// ReaderName returns pcscd's name for reader 0 or 1.
func ReaderName(reader int) string { return fmt.Sprintf("%s 00 %02d", model, reader) }

// OpenSC finds OpenSC's PKCS#11 module.
func OpenSC(t testing.TB) string {
	return installed(t, "/usr/lib*/*/opensc-pkcs11.so", "OpenSC's module (Debian package opensc-pkcs11)")
}

// YKCS11 finds Yubico's PKCS#11 module.
func YKCS11(t testing.TB) string {
	return installed(t, "/usr/lib*/*/libykcs11.so*", "Yubico's module (Debian package ykcs11)")
}

func installed(t testing.TB, pattern, what string) string {
	t.Helper()
	testenv.Extended(t)
	paths, _ := filepath.Glob(pattern)
	if len(paths) == 0 {
		hsmtest.Missing(t, what)
	}
	return paths[len(paths)-1]
}

// Readers are a private pcscd with the readers 0 and 1. It has namespaces of its own, because vpcd listens on all addresses and
// pcscd has a fixed path. So it sees no real reader, and any number of them can run.
type Readers struct {
	// Env leads clients to this pcscd. A process reads it once, so give it to child processes.
	Env map[string]string

	host  *net.UnixConn
	ended chan struct{}
	log   output

	mu    sync.Mutex
	cards [2]*insertion
}

// Start starts a pcscd that ends with the test.
func Start(t testing.TB) *Readers {
	t.Helper()
	return start(t, false)
}

// StartWithPINPads is Start with a stand-in for a PIN pad on both readers. See Card.Type.
func StartWithPINPads(t testing.TB) *Readers {
	t.Helper()
	return start(t, true)
}

func start(t testing.TB, pads bool) *Readers {
	t.Helper()
	testenv.Extended(t)
	driver := installed(t, vpcd, "vpcd (Debian package vsmartcard-vpcd)")
	pcscd := []string{hsmtest.Tool(t, "pcscd"), "--foreground", "--info", "--config", pcscdDir + "/readers"}
	if help, _ := exec.Command(pcscd[0], "--help").Output(); bytes.Contains(help, []byte("--disable-polkit")) {
		pcscd = append(pcscd, "--disable-polkit")
	}

	dir, err := os.MkdirTemp("", "pcscd") // t.TempDir is too long for a socket
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	if pads {
		driver = buildPad(t, dir)
	}

	must(t, os.Mkdir(dir+"/readers", 0o700))
	config := fmt.Appendf([]byte(`FRIENDLYNAME "`+model+`"`), "\nDEVICENAME /dev/null:%#[1]x\nCHANNELID %#[1]x\nLIBPATH %s\n", firstPort, driver)
	must(t, os.WriteFile(dir+"/readers/vpcd", config, 0o600))
	socket := dir + "/pcscd.comm"
	r := &Readers{Env: map[string]string{"PCSCLITE_CSOCK_NAME": socket}, ended: make(chan struct{})}
	r.startHost(t, append([]string{hostCommand, dir}, pcscd...))
	r.await(t, "pcscd starts", func() bool { return serves(socket) })
	return r
}

func (r *Readers) startHost(t testing.TB, args []string) {
	t.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	ours := os.NewFile(uintptr(fds[0]), "host")
	theirs := os.NewFile(uintptr(fds[1]), "test")
	defer ours.Close()
	defer theirs.Close()

	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &r.log, &r.log, []*os.File{theirs}
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWNET | unix.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}}
	if err := cmd.Start(); err != nil {
		hsmtest.Missing(t, fmt.Sprintf("the right to create namespaces for pcscd (%v)", err))
	}

	go func() {
		cmd.Wait() // the log says why
		close(r.ended)
	}()

	conn, err := net.FileConn(ours)
	must(t, err)
	r.host = conn.(*net.UnixConn)
	t.Cleanup(r.Stop)
}

// serves reports whether pcscd accepts and then closes a connection, which it does only once its readers are ready.
func serves(socket string) bool {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(timeout))
	conn.CloseWrite()
	_, err = io.Copy(io.Discard, conn)
	return err == nil
}

// Stop ends pcscd.
func (r *Readers) Stop() {
	r.host.Close()
	<-r.ended
	r.pull(0)
	r.pull(1)
}

// Config returns the card worker's configuration for these readers, through OpenSC.
func (r *Readers) Config(t testing.TB) cardworker.Config {
	return cardworker.Config{Module: OpenSC(t), Env: r.Env}
}

// Environ returns the environment for a program that uses these readers.
func (r *Readers) Environ() []string { return environ(r.Env) }

func environ(env map[string]string) []string {
	list := os.Environ()
	for name, value := range env {
		list = append(list, name+"="+value)
	}
	return list
}

// Insert puts a card into a reader, in place of the one that is there, and returns when pcscd has noticed. That takes up to 0.4 s.
func (r *Readers) Insert(t testing.TB, reader int, c Chip) {
	t.Helper()
	r.Remove(t, reader)
	before := r.log.count(inserted + ReaderName(reader))
	conn, err := r.dial(firstPort + reader)
	if err != nil {
		t.Fatalf("connecting to vpcd: %v\n%s", err, &r.log)
	}
	r.mu.Lock()
	r.cards[reader] = insert(c, conn)
	r.mu.Unlock()
	r.await(t, "pcscd notices the card", func() bool { return r.log.count(inserted+ReaderName(reader)) > before })
}

// Remove empties a reader, and returns when pcscd has noticed.
func (r *Readers) Remove(t testing.TB, reader int) {
	t.Helper()
	r.pull(reader)
	r.await(t, "pcscd notices that the card is gone", func() bool {
		return r.log.count(removed+ReaderName(reader)) >= r.log.count(inserted+ReaderName(reader))
	})
}

func (r *Readers) pull(reader int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if in := r.cards[reader]; in != nil {
		in.pull()
		r.cards[reader] = nil
	}
}

// dial connects to a port in the network namespace of pcscd.
func (r *Readers) dial(port int) (*net.TCPConn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	b := []byte{0}
	control := make([]byte, unix.CmsgSpace(4))
	if _, err := r.host.Write(b); err != nil {
		return nil, err
	}
	if _, _, _, _, err := r.host.ReadMsgUnix(b, control); err != nil {
		return nil, err
	}

	header, data, _, err := unix.ParseOneSocketControlMessage(control)
	if err != nil {
		return nil, err
	}

	fds, err := unix.ParseUnixRights(&unix.SocketControlMessage{Header: header, Data: data})
	if err != nil {
		return nil, err
	}

	f := os.NewFile(uintptr(fds[0]), "vpcd")
	defer f.Close()
	if err := unix.Connect(fds[0], &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}); err != nil {
		return nil, err
	}

	conn, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	return conn.(*net.TCPConn), nil
}

func (r *Readers) await(t testing.TB, what string, done func() bool) {
	t.Helper()
	ended := func() bool {
		select {
		case <-r.ended:
			return true
		default:
			return false
		}
	}
	if await.Within(timeout, func() bool { return ended() || done() }) && !ended() {
		return
	}

	if r.log.count(notIsolated) > 0 {
		hsmtest.Missing(t, fmt.Sprintf("the right to mount in a namespace (%s)", strings.TrimSpace(r.log.String())))
	}
	t.Fatalf("waiting in vain until %s:\n%s", what, &r.log)
}

// Texts that pcscd logs before the name of a reader.
const (
	inserted = "Card inserted into "
	removed  = "Card Removed From "
)

// output is the log of pcscd.
type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (o *output) count(text string) int { return strings.Count(o.String(), text) }

//go:embed testdata/pad.c
var padSource string

// buildPad builds a driver that is vpcd with a PIN pad.
func buildPad(t testing.TB, dir string) string {
	t.Helper()
	must(t, os.Symlink(vpcd, dir+"/libifdvpcd.so.0")) // its soname, which Debian does not install
	cmd := exec.Command(hsmtest.Tool(t, "gcc"), "-shared", "-fPIC", "-Wall", "-Wextra", "-Werror", "-o", dir+"/pad.so",
		"-x", "c", "-", "-x", "none", vpcd, "-Wl,-rpath,$ORIGIN")
	cmd.Stdin = strings.NewReader(padSource)
	run(t, cmd)
	return pcscdDir + "/pad.so"
}

func run(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd.Path, err, out)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
