package backups

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"
)

// Faults of a place, which its test server shows from then on.
const (
	changes = "changes what it stores"
	fills   = "is full"
	hangs   = "hangs"
)

type fault struct{ atomic.Value }

func (f *fault) is(what string) bool { return f.Load() == what }

func secret(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func newPlace(t *testing.T, s DestinationConfig) Destination {
	t.Helper()
	p, err := s.destination(nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// s3Settings are those of a store in memory.
func s3Settings(t *testing.T, f *fault, ended <-chan struct{}) DestinationConfig {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}

	s3 := gofakes3.New(backend).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodPut && f.is(fills):
			io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusInsufficientStorage)
			io.WriteString(w, `<Error><Code>XMinioStorageFull</Code><Message>no space left</Message></Error>`)
			return
		case r.Method == http.MethodPut && f.is(hangs):
			<-ended
			return
		case r.Method == http.MethodGet && f.is(changes):
			old := httptest.NewRecorder()
			s3.ServeHTTP(old, r)
			body := old.Body.Bytes()
			body[len(body)/2] ^= 1
			for name, values := range old.Header() {
				w.Header()[name] = values
			}
			w.WriteHeader(old.Code)
			w.Write(body)
			return
		}

		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return DestinationConfig{S3: server.URL + "/backups/pki", CredentialsFile: secret(t, "[default]\naws_access_key_id = ID\naws_secret_access_key = SECRET\n")}
}

// faultyWriter stores a file with a fault.
type faultyWriter struct {
	io.WriterAt
	f     *fault
	ended <-chan struct{}
}

func (w faultyWriter) WriteAt(b []byte, at int64) (int, error) {
	switch {
	case w.f.is(fills):
		return 0, errors.New("no space left on device")
	case w.f.is(hangs):
		<-w.ended
	case w.f.is(changes):
		b = bytes.Clone(b)
		b[0] ^= 1
	}
	return w.WriterAt.WriteAt(b, at)
}

type faultyFiles struct {
	sftp.FileWriter
	f     *fault
	ended <-chan struct{}
}

func (h faultyFiles) Filewrite(r *sftp.Request) (io.WriterAt, error) {
	w, err := h.FileWriter.Filewrite(r)
	return faultyWriter{w, h.f, h.ended}, err
}

func newKey(t *testing.T) (ssh.Signer, string) {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		t.Fatal(err)
	}

	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		t.Fatal(err)
	}
	return signer, string(pem.EncodeToMemory(block))
}

// sftpSettings are those of an SFTP server with files in memory.
func sftpSettings(t *testing.T, f *fault, ended <-chan struct{}) DestinationConfig {
	host, _ := newKey(t)
	client, file := newKey(t)
	config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
		if !bytes.Equal(key.Marshal(), client.PublicKey().Marshal()) {
			return nil, errors.New("unknown key")
		}
		return nil, nil
	}}

	config.AddHostKey(host)
	files := sftp.InMemHandler()
	files.FilePut = faultyFiles{files.FilePut, f, ended}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })

	go func() {
		for {
			raw, err := ln.Accept()
			if err != nil {
				return
			}
			go serveSFTP(raw, config, files)
		}
	}()

	return DestinationConfig{SFTP: "sftp://backup@" + ln.Addr().String() + "/", KeyFile: secret(t, file),
		HostKey: string(ssh.MarshalAuthorizedKey(host.PublicKey()))}
}

func serveSFTP(raw net.Conn, config *ssh.ServerConfig, files sftp.Handlers) {
	defer raw.Close()
	_, channels, requests, err := ssh.NewServerConn(raw, config)
	if err != nil {
		return
	}

	go ssh.DiscardRequests(requests)
	for c := range channels {
		channel, asked, err := c.Accept()
		if err != nil {
			return
		}
		go func() {
			for r := range asked {
				r.Reply(r.Type == "subsystem", nil)
			}
		}()
		go sftp.NewRequestServer(channel, files).Serve()
	}
}

// A backup on another machine counts only after it has been read back, and no file is replaced.
func TestDestinations(t *testing.T) {
	defer func(most time.Duration) { stallTimeout = most }(stallTimeout)
	b, m := fixture(t)
	for kind, settings := range map[string]func(*testing.T, *fault, <-chan struct{}) DestinationConfig{"s3": s3Settings, "sftp": sftpSettings} {
		t.Run(kind, func(t *testing.T) {
			var f fault
			ended := make(chan struct{})
			s := settings(t, &f, ended)
			t.Cleanup(func() { close(ended) })

			p := newPlace(t, s)
			put := func(name string) error {
				one := m
				one.Node = name
				return p.Put(t.Context(), bytes.NewReader(b), int64(len(b)), one)
			}

			if err := put("node1"); err != nil {
				t.Fatal(err)
			}
			if err := put("node1"); err == nil || !strings.Contains(err.Error(), "exists already") {
				t.Errorf("a second one of that name: %v", err)
			}

			one := m
			one.Node = "node1"
			files, err := p.List(t.Context())
			if err != nil || len(files) != 1 || files[0].Name != one.FileName() || files[0].Size != int64(len(b)) || !files[0].Manifest.Created.Equal(m.Created) {
				t.Errorf("listed are %+v, %v", files, err)
			}

			in, err := p.Open(t.Context(), one.FileName())
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()

			if got, err := io.ReadAll(in); err != nil || !bytes.Equal(got, b) {
				t.Errorf("%d bytes come back, %v", len(got), err)
			}

			for _, name := range []string{"keyferry-absent.tar", "../keyferry-x.tar", "passwd"} {
				if _, err := p.Open(t.Context(), name); err == nil {
					t.Errorf("there is %s", name)
				}
			}

			for i, c := range [][2]string{{changes, "not good there"}, {fills, "space|full"}, {hangs, "nothing has moved"}} {
				f.Store(c[0])
				if c[0] == hangs { // only here, so that a busy machine does not count as hanging
					stallTimeout = 300 * time.Millisecond
				}
				err := put("node" + string(rune('2'+i)))
				if err == nil || !slices.ContainsFunc(strings.Split(c[1], "|"), func(s string) bool { return strings.Contains(err.Error(), s) }) {
					t.Errorf("the place %s: %v", c[0], err)
				}
			}

			f.Store("")
			stallTimeout = time.Minute
			if err := put("node9"); err != nil {
				t.Errorf("after all that: %v", err)
			}

			for _, file := range []string{s.CredentialsFile, s.KeyFile} {
				if file != "" && os.Chmod(file, 0o644) == nil {
					if err := put("node8"); err == nil || !strings.Contains(err.Error(), "all users have access") {
						t.Errorf("with a secret that others can read: %v", err)
					}
				}
			}
		})
	}

	t.Run("key with a byte-order mark and mode 0640", func(t *testing.T) {
		s := sftpSettings(t, new(fault), nil)
		key, err := os.ReadFile(s.KeyFile)
		if err := errors.Join(err, os.WriteFile(s.KeyFile, append([]byte("\ufeff"), key...), 0), os.Chmod(s.KeyFile, 0o640)); err != nil {
			t.Fatal(err)
		}
		if _, err := newPlace(t, s).List(t.Context()); err != nil {
			t.Error(err)
		}
	})

	t.Run("another host key", func(t *testing.T) {
		s := sftpSettings(t, new(fault), nil)
		other, _ := newKey(t)
		s.HostKey = "nas.example " + string(ssh.MarshalAuthorizedKey(other.PublicKey()))
		if _, err := newPlace(t, s).List(t.Context()); err == nil || !strings.Contains(err.Error(), "another host key") {
			t.Errorf("connected: %v", err)
		}
	})
}

// Invalid settings are refused when the daemon starts, without connecting to a server.
func TestSettings(t *testing.T) {
	s3 := DestinationConfig{S3: "https://s3.example/bucket/keyferry", CredentialsFile: "/etc/keyferry/s3"}
	host, _ := newKey(t)
	server := DestinationConfig{SFTP: "sftp://backup@nas.example/keyferry", KeyFile: "/etc/keyferry/nas",
		HostKey: string(ssh.MarshalAuthorizedKey(host.PublicKey()))}
	for _, good := range []DestinationConfig{s3, server, {Directory: "/mnt/nas"}} {
		if _, err := good.destination(nil); err != nil {
			t.Errorf("%+v: %v", good, err)
		}
	}

	change := func(s DestinationConfig, f func(*DestinationConfig)) DestinationConfig { f(&s); return s }
	for name, bad := range map[string]DestinationConfig{
		"nothing": {}, "relative": {Directory: "nas"},
		"two places":      change(s3, func(s *DestinationConfig) { s.Directory = "/mnt/nas" }),
		"no bucket":       change(s3, func(s *DestinationConfig) { s.S3 = "https://s3.example/" }),
		"no TLS":          change(s3, func(s *DestinationConfig) { s.S3 = "http://s3.example/bucket" }),
		"a secret in it":  change(s3, func(s *DestinationConfig) { s.S3 = "https://id:secret@s3.example/bucket" }),
		"no credentials":  change(s3, func(s *DestinationConfig) { s.CredentialsFile = "" }),
		"no host key":     change(server, func(s *DestinationConfig) { s.HostKey = "" }),
		"a password":      change(server, func(s *DestinationConfig) { s.SFTP = "sftp://backup:secret@nas.example/keyferry" }),
		"nobody":          change(server, func(s *DestinationConfig) { s.SFTP = "sftp://nas.example/keyferry" }),
		"key of no place": {Directory: "/mnt/nas", KeyFile: "/etc/key"},
	} {
		if _, err := bad.destination(nil); err == nil || strings.Contains(err.Error(), "secret@") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestS3WithoutTLS: only a loopback address needs no TLS, and the refusal of other hosts says so.
func TestS3WithoutTLS(t *testing.T) {
	for host, allowed := range map[string]bool{"127.0.0.1:9000": true, "[::1]:9000": true, "localhost:9000": false, "192.0.2.1": false} {
		_, err := newStore(DestinationConfig{S3: "http://" + host + "/bucket", CredentialsFile: "/etc/keyferry/s3"})
		if (err == nil) != allowed || (err != nil && !strings.Contains(err.Error(), "loopback address such as 127.0.0.1")) {
			t.Errorf("%s: %v", host, err)
		}
	}
}
