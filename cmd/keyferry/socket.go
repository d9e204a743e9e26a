package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// listenUnix takes the socket over from a daemon that has ended; one that runs keeps it.
func listenUnix(path string) (net.Listener, error) {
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
	ln, err := makeSocket(path)
	if err != nil {
		return nil, fmt.Errorf("socket: %w", err)
	}
	return ln, nil
}

// makeSocket makes a socket for its owner and group. It gets its permissions where nobody else comes, and its place then: a umask
// would also be that of the node, which is at work already, and of the workers that it starts.
func makeSocket(path string) (net.Listener, error) {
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

// shortPath gives a socket a name that fits into sockaddr_un (108 bytes), however deep it lies.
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
