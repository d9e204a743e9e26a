package agent

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A fake stands in for a cluster, so that tests can choose its faults. All its nodes give the same answers, in memory.
type fake struct {
	mux p11client.Mux

	mu           sync.Mutex
	welcome      p11client.Welcome
	certificates [][]byte // the previous one and the current one
	proof        p11client.Proof
	refusal      error
	down         bool
	loseReply    bool // of the next enrollment or renewal
	key          ed25519.PrivateKey
	objects      []p11client.Object
	conns        []net.Conn
}

var errLost = p11client.Errorf(p11client.Incomplete, "stands in for a lost reply")

func newFake(t *testing.T) *fake {
	public, private, _ := ed25519.GenerateKey(nil)
	spki, err := x509.MarshalPKIXPublicKey(public)
	must(t, err)
	f := &fake{key: private, objects: []p11client.Object{{Class: p11client.PrivateKey, Ref: "f1", Label: "ca", Value: spki, Usage: p11client.UseSign}},
		welcome: p11client.Welcome{
			Client:  "ejbca",
			Cluster: "pki",
			Slot:    "issuing",
			Rights:  []p11client.Right{p11client.RightSign},
			Index:   100,
			Current: true,
			Node:    "a",
			Nodes:   []p11client.Node{{Name: "a", Address: "a:443", HasSlot: true}, {Name: "b", Address: "b:443", HasSlot: true}},
		}}
	t.Cleanup(f.disconnect)

	registered := func() (p11client.Welcome, error) {
		if f.loseReply {
			f.loseReply = false
			return p11client.Welcome{}, errLost
		}
		return f.welcome, nil
	}

	p11client.OpEnroll.Handle(&f.mux, func(_ context.Context, c p11client.Caller, r p11client.Enroll) (p11client.Welcome, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.proof != nil && (!bytes.Equal(f.proof, c.Proof) || !bytes.Equal(f.certificates[0], c.Certificate)) {
			return p11client.Welcome{}, p11client.Errorf(p11client.Expired, "the code was used")
		}
		f.certificates = [][]byte{c.Certificate}
		f.proof = c.Proof
		return registered()
	})

	handle(f, p11client.OpRenew, func(c p11client.Caller, r p11client.Renew) (p11client.Welcome, error) {
		f.certificates = [][]byte{c.Certificate, r.Certificate}
		return registered()
	})

	handle(f, p11client.OpHello, func(p11client.Caller, p11client.None) (p11client.Welcome, error) { return f.welcome, nil })
	handle(f, p11client.OpLogin, func(c p11client.Caller, _ p11client.None) (none p11client.None, err error) {
		if !bytes.Equal(c.Proof, f.proof) {
			err = p11client.Errorf(p11client.WrongPIN, "wrong PIN")
		}
		return none, err
	})

	handle(f, p11client.OpList, func(p11client.Caller, p11client.List) (p11client.Listing, error) {
		return p11client.Listing{Objects: f.objects, Complete: true}, nil
	})

	handle(f, p11client.OpSign, func(_ p11client.Caller, r p11client.Sign) (p11client.Data, error) {
		return p11client.Data{Bytes: ed25519.Sign(f.key, r.Data)}, nil
	})
	return f
}

func handle[Q, R any](f *fake, op p11client.Op[Q, R], answer func(p11client.Caller, Q) (R, error)) {
	op.Handle(&f.mux, func(_ context.Context, c p11client.Caller, request Q) (none R, err error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.refusal != nil {
			return none, f.refusal
		}
		if !slices.ContainsFunc(f.certificates, func(known []byte) bool { return bytes.Equal(known, c.Certificate) }) {
			return none, p11client.Errorf(p11client.UnknownClient, "no client has this certificate")
		}
		return answer(c, request)
	})
}

func (f *fake) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fake) disconnect() {
	f.set(func() {
		for _, c := range f.conns {
			c.Close()
		}
	})
}

func (f *fake) dial(_ context.Context, _ p11client.Node, c *tls.Certificate) (*p11client.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.down {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	f.conns = append(f.conns, far)
	go f.mux.Serve(context.Background(), far, c.Certificate[0])
	return &p11client.Conn{Conn: near}, nil
}

var code = p11client.EnrollmentCode{Secret: [16]byte{1}, Address: "a:443"}

func (f *fake) enroll(o Enrollment) (result Enrolled, err error) {
	o.dial = f.dial
	err = o.Run(context.Background(), code, func(e Enrolled) error { result = e; return nil })
	return result, err
}

// config returns that of an agent whose token sends its label, and then repeats what it gets after a moment.
func (f *fake) config(t *testing.T) Config {
	return Config{Dir: t.TempDir(), Socket: filepath.Join(t.TempDir(), "agent.sock"), Log: slog.New(slog.DiscardHandler), dial: f.dial,
		Refuse: func(net.Conn) {},
		Token: func(slot p11client.Slot) Handler {
			return func(ctx context.Context, conn net.Conn) error {
				io.WriteString(conn, slot.Welcome().Slot+"\n")
				request, err := io.ReadAll(conn)
				time.Sleep(20 * time.Millisecond)
				if ctx.Err() == nil {
					conn.Write(request)
				}
				return err
			}
		}}
}

// run starts an agent. stop waits for its end.
func run(t *testing.T, config Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, config) }()
	stop = sync.OnceFunc(func() { cancel(); must(t, <-done) })
	t.Cleanup(stop)

	await.Until(t, time.Minute, "the agent listens or ends", func() bool {
		c, err := unixsock.Dial(ctx, statusSocket(config.Socket))
		if err != nil {
			return len(done) > 0
		}
		c.Close()
		return true
	})
	return stop
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want an error with %q", err, text)
	}
}
