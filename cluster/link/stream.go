package link

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// raftTimeout bounds one message of Raft; a snapshot gets as much per 256 KiB.
const raftTimeout = 10 * time.Second

// MaxPool is the number of connections that Raft keeps to each node.
const MaxPool = 3

// Transport is Raft's transport to the other nodes, which it addresses by name.
type Transport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// stream is the link as Raft's network: it dials nodes by name.
type stream struct {
	*queue
	link *Link
}

// Dial implements raft.StreamLayer. The address is the name of a node; this node reaches itself in memory.
func (s stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.link.ctx, timeout)
	defer cancel()
	if string(address) == string(s.addr) {
		here, there := net.Pipe()
		s.deliver(ctx, s.link.track(there, peer{}, nil))
		return here, nil
	}
	if compare := s.link.cfg.Compare; compare != nil {
		ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
		defer cancel()
		if err := compare(ctx, string(address)); err != nil {
			return nil, err
		}
	}
	return s.link.dial(ctx, string(address), protoRaft)
}

// queue is a net.Listener whose connections are delivered by accept.
type queue struct {
	addr   nodeAddr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newQueue(addr nodeAddr) *queue {
	return &queue{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// deliver passes c to Accept, or closes it if it is not accepted in time.
func (q *queue) deliver(ctx context.Context, c net.Conn) {
	select {
	case q.conns <- c:
	case <-q.closed:
		c.Close()
	case <-ctx.Done():
		c.Close()
	}
}

// Accept implements net.Listener.
func (q *queue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. Connections that were accepted stay.
func (q *queue) Close() error {
	q.once.Do(func() { close(q.closed) })
	return nil
}

// Addr implements net.Listener.
func (q *queue) Addr() net.Addr { return q.addr }

// nodeAddr is the name of a node as an address: the address of a node may change, its name does not.
type nodeAddr string

func (nodeAddr) Network() string  { return "keyferry" }
func (a nodeAddr) String() string { return string(a) }
