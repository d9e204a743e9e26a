package backups

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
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
	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/crypto/ssh"
)

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// openSSH starts a real sshd for each connection to a port on loopback, and returns a destination in the home directory with its
// path. The server refuses the SFTP requests in denied. Its only account exists for this sshd alone, through nss_wrapper.
func openSSH(t *testing.T, denied string) (DestinationConfig, string) {
	t.Helper()
	testenv.Extended(t)
	sshd := hsmtest.Tool(t, "sshd")
	wrapper, _ := filepath.Glob("/usr/lib/*/libnss_wrapper.so")
	if len(wrapper) == 0 {
		hsmtest.Missing(t, "libnss-wrapper")
	}

	uid := os.Getuid()
	gid := os.Getgid()
	var as *syscall.Credential
	if uid == 0 { // as root, sshd would need a directory in /run, and no file permission would apply
		// Debian reserves this range, so no local account has it
		uid = 64123
		gid = 64123
		as = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}

	home, err := os.MkdirTemp("/tmp", "keyferry-sshd") // where another user can reach it
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(home) })
	host, hostFile := newKey(t)
	client, clientFile := newKey(t)
	if denied != "" {
		denied = " -P " + denied
	}

	// The subsystem is a program of its own: in internal-sftp, nss_wrapper would rewind a descriptor that has become a directory's.
	env := []string{"LD_PRELOAD=" + wrapper[0], "NSS_WRAPPER_PASSWD=" + home + "/passwd", "NSS_WRAPPER_GROUP=" + home + "/group"}
	dir := filepath.Join(home, "backups")
	check(t, os.Mkdir(dir, 0o700))
	for name, text := range map[string]string{
		"host": hostFile, "authorized": string(ssh.MarshalAuthorizedKey(client.PublicKey())),
		"config": fmt.Sprintf("HostKey %s/host\nAuthorizedKeysFile %[1]s/authorized\nStrictModes no\nUsePAM no\n"+
			"AuthenticationMethods publickey\nDisableForwarding yes\n"+
			"Subsystem sftp %s /usr/lib/openssh/sftp-server%s\n", home, strings.Join(env, " "), denied),
		"passwd": fmt.Sprintf("keeper:*:%d:%d::%s:/bin/sh\n", uid, gid, home), "group": fmt.Sprintf("keeper:x:%d:\n", gid),
	} {
		check(t, os.WriteFile(filepath.Join(home, name), []byte(text), 0o600))
	}

	for _, name := range append(names(t, home), ".") {
		check(t, os.Chown(filepath.Join(home, name), uid, gid))
	}

	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() { ln.Close(); running.Wait() })

	running.Go(func() {
		for {
			conn, err := ln.AcceptTCP()
			if err != nil {
				return
			}

			socket, err := conn.File()
			conn.Close()
			if err != nil {
				t.Error(err)
				return
			}

			var log bytes.Buffer
			cmd := exec.CommandContext(t.Context(), sshd, "-i", "-e", "-f", filepath.Join(home, "config"))
			cmd.Stdin = socket
			cmd.Stdout = socket
			cmd.Stderr = &log
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: as}
			cmd.WaitDelay = time.Second
			cmd.Env = env
			err = cmd.Start()
			socket.Close()
			if err != nil {
				t.Error(err)
				return
			}

			running.Go(func() {
				cmd.Wait()
				if t.Failed() {
					t.Logf("sshd: %s", &log)
				}
			})
		}
	})

	return DestinationConfig{
		SFTP:    "sftp://keeper@" + ln.Addr().String() + "/~/backups",
		KeyFile: secret(t, clientFile),
		HostKey: string(ssh.MarshalAuthorizedKey(host.PublicKey())),
	}, dir
}

// cutOff is a backup whose connection is lost in the middle of the upload.
type cutOff struct {
	*bytes.Reader
	lose func()
}

func (c cutOff) ReadAt(b []byte, at int64) (int, error) {
	if at > c.Size()/2 {
		c.lose()
		return 0, io.ErrClosedPipe
	}
	return c.Reader.ReadAt(b, at)
}

// TestOpenSSH: with any rights besides creating, listing and reading, a cut-off upload is not listed and does not block the next.
func TestOpenSSH(t *testing.T) {
	_, m := fixture(t)
	b := bytes.Repeat([]byte("backup\n"), 100_000)
	const noRename = "rename,posix-rename,hardlink,symlink,fsync,setstat,fsetstat"
	for name, c := range map[string]struct {
		denied string
		tidy   bool
	}{"all rights": {"", true}, "no delete": {"remove", false}, "no rename": {noRename, true}, "neither": {noRename + ",remove", false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, dir := openSSH(t, c.denied)
			p := newPlace(t, s)
			for range 2 { // before and after the server is known not to rename
				ctx, lose := context.WithCancel(t.Context())
				if err := p.Put(ctx, cutOff{bytes.NewReader(b), lose}, int64(len(b)), m); err == nil {
					t.Error("half an upload succeeds")
				}
				lose()
				if files, err := newPlace(t, s).List(t.Context()); err != nil || len(files) > 0 {
					t.Errorf("half an upload is listed: %+v, %v", files, err)
				}
				if left := passes(t, p); (left == "") != c.tidy {
					t.Errorf("the test has left %q: %v", left, names(t, dir))
				}
			}

			stores(t, newPlace(t, s), b, m) // as after a restart
			if all := names(t, dir); c.tidy && !slices.Equal(all, []string{m.FileName()}) {
				t.Errorf("the directory has %v", all)
			}
			if got, err := os.ReadFile(filepath.Join(dir, m.FileName())); err != nil || !bytes.Equal(got, b) {
				t.Errorf("the server has %d bytes, %v", len(got), err)
			}
		})
	}
}

// TestOpenSSHRefuses: each mistake is named with its way out.
func TestOpenSSHRefuses(t *testing.T) {
	t.Parallel()
	s, dir := openSSH(t, "")
	with := func(change func(*DestinationConfig)) Destination {
		changed := s
		change(&changed)
		return newPlace(t, changed)
	}

	passes(t, with(func(s *DestinationConfig) { s.SFTP = strings.Replace(s.SFTP, "/~/backups", dir, 1) }))
	passes(t, with(func(s *DestinationConfig) { s.SFTP = strings.TrimSuffix(s.SFTP, "/backups") }))
	failsAt(t, with(func(s *DestinationConfig) { s.SFTP += "/absent" }), "write", "backups/absent does not exist")
	other, otherFile := newKey(t)
	failsAt(t, with(func(s *DestinationConfig) { s.KeyFile = secret(t, otherFile) }), "connect", "authorized_keys")
	failsAt(t, with(func(s *DestinationConfig) { s.KeyFile = secret(t, "ssh-ed25519 AAAA") }), "connect", "set key_file to a private key")
	failsAt(t, with(func(s *DestinationConfig) { s.KeyFile += ".absent" }), "connect", "check key_file")
	failsAt(t, with(func(s *DestinationConfig) { s.HostKey = string(ssh.MarshalAuthorizedKey(other.PublicKey())) }), "connect", "another host key")
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	public, err := ssh.NewPublicKey(ec.Public())
	check(t, err)
	failsAt(t, with(func(s *DestinationConfig) { s.HostKey = string(ssh.MarshalAuthorizedKey(public)) }), "connect", "no host key of the type ecdsa")
	check(t, os.Chmod(dir, 0o500))
	failsAt(t, newPlace(t, s), "write", "may not create files")

	s, _ = openSSH(t, "opendir")
	failsAt(t, newPlace(t, s), "list", "may not list files")
	s, _ = openSSH(t, "read")
	failsAt(t, newPlace(t, s), "read back", "may not read files")
}
