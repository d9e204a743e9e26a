package cryptoki

import (
	"bytes"
	"context"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
)

// A testAgent serves a memorySlot on a socket.
type testAgent struct {
	t      *testing.T
	slot   *memorySlot
	socket string
	log    lockedBuffer
	calls  atomic.Int64
	refuse atomic.Bool
	stop   func()
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

type countedConn struct {
	net.Conn
	replies *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.replies.Add(1)
	return c.Conn.Write(p)
}

func newAgent(t *testing.T) *testAgent {
	dir, err := os.MkdirTemp("", "agent") // the path of t.TempDir can be too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	a := &testAgent{t: t, slot: newMemorySlot(), socket: filepath.Join(dir, "socket"), stop: func() {}}
	t.Cleanup(func() {
		a.stop()
		os.RemoveAll(dir)
	})
	return a
}

// start starts with a new Token, as a new process would.
func (a *testAgent) start() {
	l, err := net.Listen("unix", a.socket)
	if err != nil {
		a.t.Fatal(err)
	}

	token := New(a.slot, slog.New(slog.NewTextHandler(&a.log, nil)))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				if a.refuse.Load() {
					Refuse(conn)
				} else if err := token.Serve(ctx, countedConn{conn, &a.calls}); err != nil {
					a.t.Errorf("Serve: %v", err)
				}
			})
		}
	})

	a.stop = func() {
		l.Close()
		cancel()
		running.Wait()
	}
}

const sources = ".."

// compile runs a compiler on files of pkcs11/.
func compile(t *testing.T, command ...string) {
	t.Helper()
	testenv.Extended(t)
	// go test reuses a result unless a file changes that the test itself has read.
	for _, pattern := range []string{"/*", "/test/*"} {
		files, _ := filepath.Glob(sources + pattern)
		for _, f := range files {
			os.Stat(f)
		}
	}
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("%v: %v\n%s", command, err, out)
	}
}
