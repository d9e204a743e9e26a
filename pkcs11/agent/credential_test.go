package agent

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// An announcement is what a fake has heard from a copy.
type announcement struct {
	p11client.Announce
	certificate []byte
}

// forReplicas adds the operations of replicas to a fake.
func (f *fake) forReplicas() <-chan announcement {
	heard := make(chan announcement, 100)
	registered := func() (w p11client.Welcome, err error) {
		if f.loseReply {
			f.loseReply = false
			return w, errLost
		}
		return f.welcome, nil
	}

	p11client.OpCreateCredential.Handle(&f.mux, func(_ context.Context, c p11client.Caller, _ p11client.CreateCredential) (p11client.Welcome, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.proof != nil && !bytes.Equal(f.proof, c.Proof) {
			return p11client.Welcome{}, p11client.Errorf(p11client.Expired, "the code was used")
		}
		f.certificates = [][]byte{c.Certificate}
		f.proof = c.Proof
		return registered()
	})

	handle(f, p11client.OpReplaceCredential, func(c p11client.Caller, r p11client.ReplaceCredential) (p11client.Welcome, error) {
		f.certificates = [][]byte{c.Certificate, r.Certificate}
		return registered()
	})

	handle(f, p11client.OpAnnounce, func(c p11client.Caller, a p11client.Announce) (p11client.Welcome, error) {
		heard <- announcement{a, c.Certificate}
		return f.welcome, nil
	})
	return heard
}

func TestCredentialFile(t *testing.T) {
	f := newFake(t)
	heard := f.forReplicas()
	dir := t.TempDir()
	file := CredentialFile{Path: filepath.Join(dir, "credential.json"), dial: f.dial}
	var pin string
	show := func(e Enrolled) error { pin += e.PIN; return nil }

	read := func() enrollment {
		t.Helper()
		e, err := readCredential(file.Path)
		must(t, err)
		return e
	}

	await := func(what string, want func(announcement) bool) {
		t.Helper()
		for limit := time.After(30 * time.Second); ; {
			select {
			case a := <-heard:
				if want(a) {
					return
				}
			case <-limit:
				t.Fatalf("the cluster has not heard %s", what)
			}
		}
	}

	f.set(func() { f.loseReply = true })
	wantError(t, file.Create(t.Context(), code, show), "same code")
	must(t, file.Create(t.Context(), code, show))
	wantError(t, file.Create(t.Context(), code, show), "credential replace")
	second := CredentialFile{Path: filepath.Join(dir, "second.json"), dial: f.dial}
	wantError(t, second.Create(t.Context(), code, show), "was used")
	content, err := os.ReadFile(file.Path)
	if left, _ := os.ReadDir(dir); err != nil || len(left) != 1 || bytes.Contains(content, []byte(pin)) {
		t.Fatalf("the directory has %v, or the credential has the PIN (%v)", left, err)
	}

	config := f.config(t)
	config.Credential = file.Path
	f.set(func() {
		f.welcome.Slot = "moved"
		f.welcome.Index = 101
	})
	stop := run(t, config)
	conn := connect(t, config, "moved")
	if after, _ := os.ReadFile(file.Path); !bytes.Equal(after, content) {
		t.Error("the agent has changed the credential")
	}

	first := read()
	f.set(func() { f.loseReply = true })
	wantError(t, file.Replace(t.Context(), code, show), "same code")
	must(t, file.Replace(t.Context(), code, show))
	next := read()
	if !next.Previous.Leaf.Equal(first.Certificate.Leaf) || next.Certificate.Leaf.Equal(first.Certificate.Leaf) {
		t.Fatal("the file does not have the old and a new certificate")
	}
	await("of the new credential", func(a announcement) bool { return bytes.Equal(a.certificate, next.Certificate.Leaf.Raw) })
	conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if _, err := conn.Read(make([]byte, 1)); !os.IsTimeout(err) {
		t.Errorf("the connection of a program has ended: %v", err)
	}

	must(t, os.Remove(file.Path))
	check := Check{PIN: []byte(pin), Sign: "ca"}
	if r := Status(t.Context(), config.Dir, config.Socket, check); !r.Works || !r.Replicas || codes(r.Warnings) != "damaged" {
		t.Errorf("without the file: %+v", r)
	}

	f.set(func() { f.refusal = p11client.Errorf(p11client.UnknownClient, "revoked") })
	if r := Status(t.Context(), config.Dir, config.Socket, check); codes(r.Problems) != "revoked" || !strings.Contains(r.Problems[0].Message, "secret") {
		t.Errorf("revoked: %+v", r)
	}

	f.set(func() { f.refusal = nil })
	stop()
	await("that the copy has stopped", func(a announcement) bool { return a.Stopped })
	if left, _ := os.ReadDir(config.Dir); len(left) > 0 {
		t.Errorf("the agent has written %v", left)
	}
}

func TestWrongCredentials(t *testing.T) {
	_, config := enrolled(t)
	encoded := filepath.Join(config.Dir, "encoded")
	must(t, os.WriteFile(encoded, []byte("ewogICJjbGllbnQiOg=="), 0o600))
	for path, says := range map[string]string{
		store(config.Dir).path(enrollmentFile): "enrollment of one machine",
		encoded:                                "Base64",
		encoded + "-missing":                   "cannot be read",
		config.Dir:                             "cannot be read",
	} {
		config.Credential = path
		wantError(t, Run(t.Context(), config), says)
	}
}
