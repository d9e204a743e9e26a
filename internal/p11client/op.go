package p11client

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"time"
)

// An Op is an operation with its request and reply.
type Op[Request, Reply any] struct{ Name string }

// None is an empty request or reply.
type None struct{}

// A Conn is an agent's connection to a node. It is not safe for concurrent use.
type Conn struct {
	net.Conn
	buffer bytes.Buffer
}

// Call sends a request and waits for the reply, until the deadline of the connection. After an error that is not an *Error, the
// connection must be closed.
func (op Op[Request, Reply]) Call(c *Conn, proof Proof, request Request) (reply Reply, err error) {
	frame, err := op.Encode(proof, request)
	if err != nil {
		return reply, err
	}
	defer clear(frame)
	if _, err := c.Write(frame); err != nil {
		return reply, err
	}
	return op.Receive(c)
}

// Encode returns a request as it is written to a Conn.
func (op Op[Request, Reply]) Encode(proof Proof, request Request) ([]byte, error) {
	b := bytes.NewBuffer(make([]byte, 0, 256)) // enough for most signatures
	err := encode(b, head{Op: op.Name, Proof: proof}, &request, MaxRequest)
	return b.Bytes(), err
}

// Receive waits for a reply. If the read deadline passes, another call continues where this one has stopped.
func (op Op[Request, Reply]) Receive(c *Conn) (reply Reply, err error) {
	h, body, err := resume(c.Conn, &c.buffer, MaxReply)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return reply, err
	}
	defer wipe(&c.buffer)
	if err != nil {
		return reply, err
	}
	if h.Err != nil {
		return reply, h.Err
	}
	return reply, decoding.Unmarshal(body, &reply)
}

// A Caller identifies the sender of a request. The handler must check whether it is a client.
type Caller struct {
	Certificate []byte // in DER; the handshake has proved its key
	Proof       Proof
	Address     string // for the audit log
}

// A Mux dispatches requests to the handlers of a node. The zero value is ready to use.
type Mux struct {
	handlers map[string]handler
}

type handler func(ctx context.Context, c Caller, body []byte, out *bytes.Buffer) error

// Handle sets the handler of an operation. It must not be called after Serve.
func (op Op[Request, Reply]) Handle(m *Mux, f func(context.Context, Caller, Request) (Reply, error)) {
	if m.handlers == nil {
		m.handlers = map[string]handler{}
	}
	m.handlers[op.Name] = func(ctx context.Context, c Caller, body []byte, out *bytes.Buffer) error {
		var request Request
		if err := decoding.Unmarshal(body, &request); err != nil {
			return Errorf(Invalid, "the request cannot be read")
		}
		reply, err := f(ctx, c, request)
		if err != nil {
			return err
		}
		return encode(out, head{}, &reply, MaxReply)
	}
}

// Idle is the time after which a node closes a connection without requests.
const Idle = 2 * time.Minute

// Serve answers the requests on a connection until it ends. certificate is the peer's certificate from the handshake.
func (m *Mux) Serve(ctx context.Context, conn net.Conn, certificate []byte) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	caller := Caller{Certificate: certificate, Address: conn.RemoteAddr().String()}
	var in, out bytes.Buffer
	for {
		conn.SetReadDeadline(time.Now().Add(Idle))
		h, body, err := read(conn, &in, MaxRequest)
		if err != nil {
			return err
		}
		caller.Proof = h.Proof
		if handle, ok := m.handlers[h.Op]; ok {
			err = handle(ctx, caller, body, &out)
		} else {
			err = Errorf(Unsupported, "this node does not have the operation %.40q: upgrade it", h.Op)
		}
		if err != nil {
			if err := encode(&out, head{Err: asError(err)}, &None{}, MaxReply); err != nil {
				return err
			}
		}
		conn.SetWriteDeadline(time.Now().Add(Idle))
		_, err = conn.Write(out.Bytes())
		wipe(&in)
		wipe(&out)
		if err != nil {
			return err
		}
	}
}
