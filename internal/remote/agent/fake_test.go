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

	"github.com/keyferry/keyferry/internal/remote"
	"github.com/keyferry/keyferry/internal/sys/unixsock"
)

// A fake stands in for a cluster, so that tests can choose its faults. All its nodes give the same answers, in memory.
type fake struct {
	mux remote.Mux

	mu           sync.Mutex
	welcome      remote.Welcome
	certificates [][]byte // the previous one and the current one
	proof        remote.Proof
	refusal      error
	down         bool
	loseReply    bool // of the next enrollment or renewal
	key          ed25519.PrivateKey
	objects      []remote.Object
	conns        []net.Conn
}

var errLost = remote.Errorf(remote.Incomplete, "stands in for a lost reply")

func newFake(t *testing.T) *fake {
	public, private, _ := ed25519.GenerateKey(nil)
	spki, err := x509.MarshalPKIXPublicKey(public)
	must(t, err)
	f := &fake{key: private, objects: []remote.Object{{Class: remote.PrivateKey, Ref: "f1", Label: "ca", Value: spki, Usage: remote.UseSign}},
		welcome: remote.Welcome{Client: "ejbca", Cluster: "pki", Slot: "issuing", Rights: []remote.Right{remote.RightSign}, Index: 100, Current: true, Node: "a",
			Nodes: []remote.Node{{Name: "a", Address: "a:443", HasSlot: true}, {Name: "b", Address: "b:443", HasSlot: true}}}}
	t.Cleanup(f.disconnect)
	registered := func() (remote.Welcome, error) {
		if f.loseReply {
			f.loseReply = false
			return remote.Welcome{}, errLost
		}
		return f.welcome, nil
	}
	remote.OpEnroll.Handle(&f.mux, func(_ context.Context, c remote.Caller, r remote.Enroll) (remote.Welcome, error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.proof != nil && (!bytes.Equal(f.proof, c.Proof) || !bytes.Equal(f.certificates[0], c.Certificate)) {
			return remote.Welcome{}, remote.Errorf(remote.Expired, "the code was used")
		}
		f.certificates, f.proof = [][]byte{c.Certificate}, c.Proof
		return registered()
	})
	handle(f, remote.OpRenew, func(c remote.Caller, r remote.Renew) (remote.Welcome, error) {
		f.certificates = [][]byte{c.Certificate, r.Certificate}
		return registered()
	})
	handle(f, remote.OpHello, func(remote.Caller, remote.None) (remote.Welcome, error) { return f.welcome, nil })
	handle(f, remote.OpLogin, func(c remote.Caller, _ remote.None) (none remote.None, err error) {
		if !bytes.Equal(c.Proof, f.proof) {
			err = remote.Errorf(remote.WrongPIN, "wrong PIN")
		}
		return none, err
	})
	handle(f, remote.OpList, func(remote.Caller, remote.List) (remote.Listing, error) {
		return remote.Listing{Objects: f.objects, Complete: true}, nil
	})
	handle(f, remote.OpSign, func(_ remote.Caller, r remote.Sign) (remote.Data, error) {
		return remote.Data{Bytes: ed25519.Sign(f.key, r.Data)}, nil
	})
	return f
}

func handle[Q, R any](f *fake, op remote.Op[Q, R], answer func(remote.Caller, Q) (R, error)) {
	op.Handle(&f.mux, func(_ context.Context, c remote.Caller, request Q) (none R, err error) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.refusal != nil {
			return none, f.refusal
		}
		if !slices.ContainsFunc(f.certificates, func(known []byte) bool { return bytes.Equal(known, c.Certificate) }) {
			return none, remote.Errorf(remote.UnknownClient, "no client has this certificate")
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

func (f *fake) dial(_ context.Context, _ remote.Node, c *tls.Certificate) (*remote.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.down {
		return nil, syscall.ECONNREFUSED
	}
	near, far := net.Pipe()
	f.conns = append(f.conns, far)
	go f.mux.Serve(context.Background(), far, c.Certificate[0])
	return &remote.Conn{Conn: near}, nil
}

var code = remote.EnrollmentCode{Secret: [16]byte{1}, Address: "a:443"}

func (f *fake) enroll(o Enrollment) (result Enrolled, err error) {
	o.dial = f.dial
	err = o.Run(context.Background(), code, func(e Enrolled) error { result = e; return nil })
	return result, err
}

// config returns that of an agent whose token sends its label, and then repeats what it gets after a moment.
func (f *fake) config(t *testing.T) Config {
	return Config{Dir: t.TempDir(), Socket: filepath.Join(t.TempDir(), "agent.sock"), Log: slog.New(slog.DiscardHandler), dial: f.dial,
		Refuse: func(net.Conn) {},
		Token: func(slot remote.Slot) Handler {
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
	for len(done) == 0 {
		if c, err := unixsock.Dial(ctx, statusSocket(config.Socket)); err == nil {
			c.Close()
			break
		}
		time.Sleep(time.Millisecond)
	}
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
