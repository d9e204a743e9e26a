package failover

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// An exchange is one request to one node.
type exchange struct {
	node     *node
	frame    []byte
	canceled <-chan struct{} // closed when the answer is no longer needed; may be nil

	conn        *conn // the connection on which the frame was sent
	err         error // the error of that connection so far
	sent        time.Time
	certificate *tls.Certificate
	lost        bool // a connection has failed after the frame was sent, so the node may have acted
}

var errNotNeeded = errors.New("the request is no longer needed")

// answered reports whether a result comes from a node, and not from the network.
func answered(err error) bool {
	_, ok := errors.AsType[*p11client.Error](err)
	return ok || err == nil
}

// refused reports whether a node has answered with a code that another node would also give.
func refused(err error) bool { return err != nil && !p11client.CodeOf(err).Local() }

func (x *exchange) send(c *conn, now time.Time) {
	x.conn, x.certificate, x.sent = c, c.certificate, now
	c.SetWriteDeadline(now.Add(sendTimeout))
	if _, err := c.Write(x.frame); err != nil {
		x.err = NetworkCause(err) // hides a timeout, because only reading can resume after one
	}
}

// connect sends the frame on a pooled connection, or else on a new one.
func (x *exchange) connect(ctx context.Context, pooled bool) (err error) {
	n, s := x.node, x.node.slot
	var c *conn
	s.mu.Lock()
	certificate := n.certificate()
	if pooled {
		c = n.take()
	}
	s.mu.Unlock()
	if c == nil {
		if c, err = n.dial(ctx, certificate); err != nil {
			return err
		}
	}
	select {
	case <-x.canceled:
		s.mu.Lock()
		defer s.mu.Unlock()
		n.put(c, time.Now())
		return errNotNeeded
	default:
		x.send(c, time.Now())
		return nil
	}
}

// complete runs an exchange from its current state to the node's answer. It replaces a pooled connection that the node has
// closed, and presents the previous certificate to a node that does not know the current one.
func complete[Q, R any](ctx context.Context, op p11client.Op[Q, R], x *exchange) (reply R, err error) {
	n, s := x.node, x.node.slot
	var unknown error // the answer to the current certificate
	for pooled := true; ; {
		if x.conn == nil {
			if err := x.connect(ctx, pooled); err != nil {
				if err != errNotNeeded && ctx.Err() != context.Canceled {
					n.recordReachability(err)
				}
				return reply, err
			}
		}
		c := x.conn
		if err = x.err; err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			reply, err = await(ctx, op, c)
		}
		x.conn, x.err = nil, nil
		if !answered(err) {
			go c.Close()
			x.lost = true
			if ctx.Err() == nil && !c.idleSince.IsZero() && pooled {
				n.prune(0) // the others are as old
				pooled = false
				continue
			}
			if err = NetworkCause(err); ctx.Err() != context.Canceled {
				n.recordReachability(err)
			}
			return reply, err
		}
		n.recordReachability(nil)
		client, code := s.client.Load(), p11client.CodeOf(err)
		s.mu.Lock()
		n.put(c, time.Now())
		switch {
		case code == p11client.UnknownClient && c.certificate == client.Certificate && client.Previous != nil && unknown == nil:
			n.unknown, unknown = c.certificate, err
			s.mu.Unlock()
			continue
		case (code == p11client.UnknownClient || code == p11client.Expired) && c.certificate != client.Certificate:
			if n.unknown = nil; unknown == nil {
				unknown = err
				s.mu.Unlock()
				continue
			}
			err = unknown
		}
		s.mu.Unlock()
		return reply, err
	}
}

// await waits for the reply until ctx ends.
func await[Q, R any](ctx context.Context, op p11client.Op[Q, R], c *conn) (R, error) {
	c.SetReadDeadline(time.Time{})
	stop := context.AfterFunc(ctx, func() { c.SetReadDeadline(time.Unix(1, 0)) })
	reply, err := op.Receive(c.Conn)
	if !stop() { // the deadline may still be set, so the connection is of no further use
		err = os.ErrDeadlineExceeded
	}
	return reply, err
}
