package rawsock

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/net/nettest"
)

func pair(network, address string) (a, b net.Conn, stop func(), err error) {
	ln, err := net.Listen(network, address)
	if err != nil {
		return nil, nil, nil, err
	}
	defer ln.Close()
	if a, err = net.Dial(network, ln.Addr().String()); err != nil {
		return nil, nil, nil, err
	}
	if b, err = ln.Accept(); err != nil {
		a.Close()
		return nil, nil, nil, err
	}
	return Wrap(a), Wrap(b), func() { a.Close(); b.Close() }, nil
}

func TestContractOfConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) { return pair("tcp", "127.0.0.1:0") })
}

func TestLargeWriteAndErrors(t *testing.T) {
	a, b, stop, err := pair("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()

	if _, wrapped := b.(*conn); !wrapped {
		t.Fatalf("%T", b)
	}

	b.SetReadDeadline(time.Now().Add(time.Millisecond))
	_, err = b.Read(make([]byte, 1))
	if e, ok := err.(*net.OpError); !ok || e.Op != "read" || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the deadline: %v", err)
	}
	b.SetReadDeadline(time.Time{})

	sent := make([]byte, 4<<20) // more than the socket holds
	rand.Read(sent)
	go func() {
		a.Write(sent)
		a.Close()
	}()
	if got, err := io.ReadAll(b); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d of %d bytes: %v", len(got), len(sent), err)
	}
	if n, err := b.Write(sent); n != 0 || !errors.Is(err, syscall.EPIPE) {
		t.Errorf("to a closed peer: %d, %v", n, err)
	}
}
