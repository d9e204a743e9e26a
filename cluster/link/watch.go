package link

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
)

const (
	// watchRetry is the pause between attempts to connect to an unreachable node.
	watchRetry = 250 * time.Millisecond

	// watchFirstRetry is the first pause after a connection broke, when a refusal shows that the process has ended. An exiting
	// process may close its listener a moment later, so the pause grows slowly.
	watchFirstRetry = time.Millisecond
)

// Gone returns once the process of node has ended. It keeps an idle connection to the node, and dials again when that breaks: a refused
// connection to a node that was reached before shows that nothing listens there any more. It fails only when ctx ends.
func (l *Link) Gone(ctx context.Context, node string) error {
	reached := false
	again := retry.Backoff{First: watchRetry, Most: watchRetry}
	for {
		began := time.Now()
		c, err := l.dial(ctx, node, protoWatch)
		if err == nil {
			reached = true
			hold(ctx, c)
			if time.Since(began) > watchRetry {
				again = retry.Backoff{First: watchFirstRetry, Most: watchRetry}
			}
		} else if reached && errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}

		if err := again.Wait(ctx); err != nil {
			return err
		}
	}
}

// Watchers counts the nodes that watch this one.
func (l *Link) Watchers() (n int) {
	for _, c := range l.openConns() {
		if tc, ok := c.Conn.(*tls.Conn); ok && strings.HasPrefix(tc.ConnectionState().NegotiatedProtocol, protoWatch) {
			n++
		}
	}
	return n
}

// serveWatch holds the connections of nodes that watch this one.
func (l *Link) serveWatch() {
	for {
		c, err := l.watch.Accept()
		if err != nil {
			return
		}
		l.tasks.Go(func() { hold(l.ctx, c) })
	}
}

// hold keeps an idle connection until it breaks or ctx ends.
func hold(ctx context.Context, c net.Conn) {
	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	c.Read(make([]byte, 1)) // the peer never sends anything
	c.Close()
}
