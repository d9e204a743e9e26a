// Package unixsock listens on and connects to Unix sockets, also at paths that are too long for a socket address.
package unixsock

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// Dial connects to the socket at path. The connection is a *net.UnixConn.
func Dial(ctx context.Context, path string) (net.Conn, error) {
	short, done, err := shortPath(path)
	if err != nil {
		return nil, err
	}
	defer done()
	return new(net.Dialer).DialContext(ctx, "unix", short)
}

// Listen creates a socket at path that only its owner and group can use. It replaces the socket of a process that has ended, and
// fails if another process still listens there. Closing the listener leaves the file in place.
func Listen(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}

	short, done, err := shortPath(path)
	if err != nil {
		return nil, err
	}
	defer done()

	if c, err := net.Dial("unix", short); err == nil {
		c.Close()
		return nil, fmt.Errorf("another daemon is using the socket %s", path)
	}

	ln, err := createSocket(path)
	if err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	return ln, nil
}

// createSocket sets the socket's permissions in a private directory and then moves it to path. A umask would also apply to the
// files that other goroutines and child processes create meanwhile.
func createSocket(path string) (net.Listener, error) {
	private, err := os.MkdirTemp(filepath.Dir(path), ".socket-*")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(private)

	made := filepath.Join(private, "s")
	short, done, err := shortPath(made)
	if err != nil {
		return nil, err
	}
	defer done()

	ln, err := net.Listen("unix", short)
	if err != nil {
		return nil, err
	}

	ln.(*net.UnixListener).SetUnlinkOnClose(false) // it has another path by then
	if err = os.Chmod(made, 0o660); err == nil {
		err = os.Rename(made, path)
	}
	if err != nil {
		ln.Close()
		return nil, err
	}
	return ln, nil
}

// shortPath returns a name for path that fits into sockaddr_un (108 bytes). The name is valid until done is called.
func shortPath(path string) (short string, done func(), err error) {
	if len(path) < 100 {
		return path, func() {}, nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return "", nil, fmt.Errorf("socket: %w", err)
	}
	return fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(path)), func() { dir.Close() }, nil
}
