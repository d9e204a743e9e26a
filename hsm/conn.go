// This file is the parent's end of the connection to a child: it opens links, lends them to calls, and ends them with the child.

package hsm

import (
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/internal/rawsock"
	"golang.org/x/sys/unix"
)

// maxIdleLinks is enough for all calls that usually run at once. Each link keeps a thread in the child.
const maxIdleLinks = networkSessions + networkLanes

// A conn is the connection to a child.
type conn struct {
	control *net.UnixConn // takes new links to the child, and brings its reports of progress; the child leaves when it is closed
	gone    chan struct{} // closed when control has ended

	mu       sync.Mutex
	ended    bool
	idle     []*link // the last one was used last
	busy     map[*link]bool
	progress time.Time // see Server.ReportProgress

	calls     atomic.Uint64 // the PKCS#11 calls of the child, as of its last answer
	uncounted atomic.Uint64 // those of them that Module.Calls lacks
}

func newConn(control *net.UnixConn) *conn {
	c := &conn{control: control, busy: map[*link]bool{}, gone: make(chan struct{})}
	go c.watch()
	return c
}

// socketPair returns the two ends of a new socket: one for this process, and one to pass to the child.
func socketPair() (*net.UnixConn, *os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("socket pair for the HSM worker: %w", err)
	}

	file := os.NewFile(uintptr(fds[0]), "hsm-worker")
	defer file.Close() // net.FileConn has its own copy
	theirs := os.NewFile(uintptr(fds[1]), "daemon")

	ours, err := net.FileConn(file)
	if err != nil {
		theirs.Close()
		return nil, nil, fmt.Errorf("socket pair for the HSM worker: %w", err)
	}
	return ours.(*net.UnixConn), theirs, nil
}

// close makes all calls fail. The child finishes them, and leaves.
func (c *conn) close() { c.control.Close() }

// watch notes the child's progress until the connection ends, and then ends all links.
func (c *conn) watch() {
	reports := make([]byte, 64)
	for {
		if _, err := c.control.Read(reports); err != nil {
			break
		}
		c.mu.Lock()
		c.progress = time.Now()
		c.mu.Unlock()
	}
	c.close()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	for _, l := range c.idle {
		l.socket.Close()
	}
	c.idle = nil
	for l := range c.busy { // an answer that came just before the end can still be read
		l.socket.CloseRead()
		l.socket.CloseWrite()
	}
	close(c.gone)
}

// take returns a link for one call, which must be given back.
func (c *conn) take(deadline time.Time) (*link, error) {
	c.mu.Lock()
	if last := len(c.idle) - 1; last >= 0 {
		defer c.mu.Unlock()
		l := c.idle[last]
		c.idle = c.idle[:last]
		c.busy[l] = true
		return l, nil
	}
	c.mu.Unlock()

	l, err := c.open(deadline)
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		l.socket.Close()
		return nil, net.ErrClosed
	}
	c.busy[l] = true
	return l, nil
}

// open creates a link, and passes its other end to the child.
func (c *conn) open(deadline time.Time) (*link, error) {
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, &Error{Code: Internal, Detail: err.Error()}
	}
	defer theirs.Close()

	c.control.SetWriteDeadline(deadline)
	if _, _, err := c.control.WriteMsgUnix([]byte{0}, unix.UnixRights(int(theirs.Fd())), nil); err != nil {
		ours.Close()
		return nil, err
	}
	return &link{conn: c, socket: ours, stream: rawsock.Wrap(ours)}, nil
}

// giveBack ends the use of a link. reusable says that no answer is outstanding on it.
func (c *conn) giveBack(l *link, reusable bool) {
	l.frame.wipe()

	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, l)
	if !reusable || c.ended || len(c.idle) >= maxIdleLinks {
		l.socket.Close()
		return
	}
	c.idle = append(c.idle, l)
}

// count notes the child's number of PKCS#11 calls. Answers overtake each other, so it may be an old one.
func (c *conn) count(calls uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.calls.Load(); calls > known {
		c.calls.Store(calls)
		c.uncounted.Add(calls - known)
	}
}
