// This file sends one request to one node, and reads its reply. It hides two failures that need no other node: a pooled connection
// that the node has closed, and a renewed client certificate that the node does not know yet.

package failover

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// An exchange is the state of one request to one node. One goroutine can begin it, and another can finish it with roundTrip.
type exchange struct {
	node     *node
	frame    []byte          // the encoded request
	canceled <-chan struct{} // closed when the answer is no longer needed; may be nil

	conn        *conn // the connection on which the frame was sent; nil if it still has to be sent
	err         error // the result of writing to that connection and reading from it so far
	sent        time.Time
	certificate *tls.Certificate // the client certificate with which the frame was last sent
	replyLost   bool             // a connection has failed after the frame was sent, so the node may have acted
}

var errNotNeeded = errors.New("the request is no longer needed")

// nodeAnswered reports whether a result is a node's reply, successful or not, as opposed to a failure of the network.
func nodeAnswered(err error) bool {
	_, ok := errors.AsType[*p11client.Error](err)
	return ok || err == nil
}

// isRefusal reports whether a node has answered with an error that another node would also give, such as a wrong PIN.
func isRefusal(err error) bool { return err != nil && !p11client.CodeOf(err).Local() }

// write sends the frame on c. A failure is stored in x.err.
func (x *exchange) write(c *conn, now time.Time) {
	x.conn = c
	x.certificate = c.certificate
	x.sent = now

	c.SetWriteDeadline(now.Add(sendTimeout + time.Duration(len(x.frame)/slowestLink)*time.Second))
	if _, err := c.Write(x.frame); err != nil {
		// NetworkCause replaces a timeout by another error. roundTrip resumes after a timeout, which works only for reading.
		x.err = NetworkCause(err)
	}
}

// connectAndWrite sends the frame on a pooled connection if usePool is set and there is one, or else on a new connection.
func (x *exchange) connectAndWrite(ctx context.Context, usePool bool) (err error) {
	n := x.node
	s := n.slot

	var c *conn
	s.mu.Lock()
	certificate := n.clientCertificate()
	if usePool {
		c = n.takeIdle()
	}
	s.mu.Unlock()

	if c == nil {
		c, err = n.dial(ctx, certificate)
		if err != nil {
			return err
		}
	}

	select {
	case <-x.canceled:
		s.mu.Lock()
		defer s.mu.Unlock()
		n.putIdle(c, time.Now())
		return errNotNeeded
	default:
		x.write(c, time.Now())
		return nil
	}
}

// roundTrip runs an exchange from its current state to the node's answer, and records whether the node is reachable. It sends the
// request again if a pooled connection has failed, and once more if the node may accept the client's other certificate.
func roundTrip[Q, R any](ctx context.Context, op p11client.Op[Q, R], x *exchange) (reply R, err error) {
	n := x.node
	s := n.slot
	usePool := true
	var firstRejection error // the node's answer to the first certificate, once the other one is being tried
	triedPrevious := false

	for {
		if x.conn == nil {
			if err := x.connectAndWrite(ctx, usePool); err != nil {
				if err != errNotNeeded && ctx.Err() != context.Canceled {
					n.recordReachability(err)
				}
				return reply, err
			}
		}

		// Read the reply, or the rest of it if an earlier read has timed out.
		c := x.conn
		err = x.err
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			reply, err = awaitReply(ctx, op, c)
		}
		x.conn = nil
		x.err = nil

		if !nodeAnswered(err) {
			go c.Close()
			x.replyLost = true
			wasPooled := !c.idleSince.IsZero()
			if ctx.Err() == nil && wasPooled && usePool {
				n.closeIdle(0) // the other pooled connections are as old
				usePool = false
				continue
			}
			err = NetworkCause(err)
			if ctx.Err() != context.Canceled {
				n.recordReachability(err)
			}
			return reply, err
		}

		n.recordReachability(nil)
		client := s.client.Load()
		code := p11client.CodeOf(err)
		usedCurrent := c.certificate == client.Certificate
		triedPrevious = triedPrevious || !usedCurrent // watch may have gone back to the current certificate before the second attempt
		tryPrevious := usedCurrent && code == p11client.UnknownClient && client.Previous != nil && !triedPrevious
		oldRejected := !usedCurrent && (code == p11client.UnknownClient || code == p11client.Expired)

		s.mu.Lock()
		n.putIdle(c, time.Now())
		switch {
		case tryPrevious:
			n.unknownCertificate = c.certificate
		case oldRejected:
			n.unknownCertificate = nil // go back to the current certificate
		}
		s.mu.Unlock()

		if !tryPrevious && !oldRejected {
			return reply, err
		}
		if firstRejection != nil && !tryPrevious { // the node has rejected both certificates
			return reply, firstRejection
		}
		firstRejection = err
	}
}

// awaitReply waits for the reply until ctx ends.
func awaitReply[Q, R any](ctx context.Context, op p11client.Op[Q, R], c *conn) (R, error) {
	c.SetReadDeadline(time.Time{})
	stop := context.AfterFunc(ctx, func() { c.SetReadDeadline(time.Unix(1, 0)) }) // a deadline in the past interrupts the read
	reply, err := op.Receive(c.Conn)
	if !stop() { // that deadline may be set at any moment, so the connection is of no further use
		err = os.ErrDeadlineExceeded
	}
	return reply, err
}
