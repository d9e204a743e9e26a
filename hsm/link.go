// This file runs one call to a child. It has a link to itself: a socket that the caller's goroutine writes and reads, and that one
// thread of the child serves. So no call is handed between goroutines.

package hsm

import (
	"context"
	"errors"
	"net"
	"os"
	"time"
)

// A link carries one call at a time.
type link struct {
	conn   *conn
	socket *net.UnixConn
	stream net.Conn // the socket, for reading and writing
	frame  frame

	patience time.Duration // how long the call may go on after the child's last progress; zero if progress does not count
}

var errDeadline = errors.New("deadline passed")

// roundTrip sends one call, and decodes its answer into reply. It returns errDeadline when the child took longer than limit; the caller
// then ends the child.
func (c *conn) roundTrip(ctx context.Context, op string, args, reply any, limit time.Duration) error {
	deadline := time.Now().Add(limit)
	l, err := c.take(deadline)
	if err != nil {
		return c.failure(err, &Error{Code: Down, Object: op})
	}
	reusable := false
	defer func() { c.giveBack(l, reusable) }()

	l.socket.SetDeadline(deadline)
	if err := l.frame.write(l.stream, head{Op: op}, args); err != nil {
		return c.failure(err, &Error{Code: Down, Object: op})
	}

	l.patience = limit
	if frequent[op] { // signatures wait for no listing
		l.patience = 0
	}
	interrupted, err := l.awaitAnswer(ctx)
	if err != nil && interrupted {
		return ctx.Err()
	}
	if err != nil {
		return c.failure(err, &Error{Code: Down, Object: op, Detail: "its process ended during the call; what was asked for may or may not have been done"})
	}

	reusable = !interrupted
	c.count(l.frame.Calls)
	if l.frame.Err != nil {
		return l.frame.Err
	}
	return l.frame.body(reply)
}

// awaitAnswer reads the answer, unless ctx ends first. That closes the link, and the child finishes the call unheard.
func (l *link) awaitAnswer(ctx context.Context) (interrupted bool, err error) {
	if ctx.Done() == nil {
		return false, l.frame.read(l)
	}

	stop := context.AfterFunc(ctx, func() { l.socket.Close() })
	err = l.frame.read(l)
	return !stop(), err
}

// failure returns the error of a call that got no answer. If its link is at fault, the connection ends, and the error is down or
// errDeadline.
func (c *conn) failure(err error, down *Error) error {
	if notSent, ok := errors.AsType[*Error](err); ok {
		return notSent
	}

	c.close()
	<-c.gone
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errDeadline
	}
	return down
}
