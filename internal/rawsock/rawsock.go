// Package rawsock reads and writes sockets without telling Go's scheduler of the system calls.
//
// An ordinary system call of an idle process wakes the runtime's monitor thread, which then polls every 20 µs. For a process that
// passes on small messages, that costs more than the messages. The sockets of package net never block, so they need no monitor.
//
// The monitor also preempts goroutines. So do not use this package for requests that compute for long, such as those for pages.
package rawsock

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// Wrap returns a connection that behaves like c. It returns c itself unless that is a TCP or Unix connection.
func Wrap(c net.Conn) net.Conn {
	var raw syscall.RawConn
	switch c := c.(type) {
	case *net.TCPConn:
		raw, _ = c.SyscallConn()
	case *net.UnixConn:
		raw, _ = c.SyscallConn()
	}

	if raw == nil {
		return c
	}

	w := &conn{Conn: c, in: direction{name: "read", call: read, poll: raw.Read}, out: direction{name: "write", call: write, poll: raw.Write}}
	w.in.try = w.in.attempt
	w.out.try = w.out.attempt
	return w
}

type conn struct {
	net.Conn
	in, out direction
}

// A direction holds the state of one Read or Write, which a closure would allocate each time.
type direction struct {
	name string
	call func(fd uintptr, p []byte) (int, error)
	poll func(try func(fd uintptr) bool) error // calls try whenever the socket is ready, until that returns true
	try  func(fd uintptr) bool

	mu  sync.Mutex
	p   []byte
	n   int
	err error
}

func (d *direction) attempt(fd uintptr) (done bool) {
	for {
		if d.n, d.err = d.call(fd, d.p); d.err != syscall.EINTR {
			return d.err != syscall.EAGAIN
		}
	}
}

// transfer moves some of p, and fails as package net does. The caller holds d.mu.
func (c *conn) transfer(d *direction, p []byte) (int, error) {
	d.p = p
	err := d.poll(d.try)
	d.p = nil
	if e, ok := err.(*net.OpError); ok {
		e.Op = d.name
	} else if err == nil && d.err != nil {
		err = &net.OpError{Op: d.name, Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(d.name, d.err)}
	}
	if err != nil {
		return 0, err
	}
	return d.n, nil
}

func (c *conn) Read(p []byte) (int, error) {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	if len(p) == 0 {
		return 0, nil
	}
	n, err := c.transfer(&c.in, p)
	if n == 0 && err == nil {
		err = io.EOF
	}
	return n, err
}

func (c *conn) Write(p []byte) (written int, err error) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	for n := 0; written < len(p) && err == nil; written += n {
		n, err = c.transfer(&c.out, p[written:])
	}
	return written, err
}
