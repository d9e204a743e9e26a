package p11client

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/fxamacker/cbor/v2"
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
	err := encodeFrame(b, head{Op: op.Name, Proof: proof}, &request, requestLimit(op.Name))
	return b.Bytes(), err
}

// Receive waits for a reply. If the read deadline passes, another call continues where this one has stopped.
func (op Op[Request, Reply]) Receive(c *Conn) (reply Reply, err error) {
	h, body, err := resumeFrame(c.Conn, &c.buffer, MaxReply)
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

	checkLarge func(Caller) error // see AdmitLarge
	large      chan struct{}      // a semaphore for large requests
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
		return encodeFrame(out, head{}, &reply, MaxReply)
	}
}

// IdleTimeout is the time after which a node closes a connection without requests.
const IdleTimeout = 2 * time.Minute

// Serve answers the requests on a connection until it ends. certificate is the peer's certificate from the handshake.
func (m *Mux) Serve(ctx context.Context, conn net.Conn, certificate []byte) error {
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	caller := Caller{Certificate: certificate, Address: conn.RemoteAddr().String()}
	var in, out bytes.Buffer
	for {
		conn.SetReadDeadline(time.Now().Add(IdleTimeout))
		size, err := readLength(conn, &in)
		if err != nil {
			return err
		}

		if size > MaxRequest {
			err = m.answerLarge(ctx, conn, caller, size, &in, &out)
		} else {
			err = m.answer(ctx, conn, caller, size, &in, &out)
		}
		if err != nil {
			return err
		}

		conn.SetWriteDeadline(time.Now().Add(IdleTimeout))
		_, err = conn.Write(out.Bytes())
		wipe(&in)
		wipe(&out)
		if err != nil {
			return err
		}
	}
}

// answer reads the rest of a request, and puts the reply into out. in has the frame's length, which is size. After an error, the
// connection must be closed.
func (m *Mux) answer(ctx context.Context, conn net.Conn, caller Caller, size int64, in, out *bytes.Buffer) error {
	h, body, err := resumeFrame(conn, in, maxSignRequest)
	if err != nil {
		return err
	}

	caller.Proof = h.Proof
	switch handle, known := m.handlers[h.Op]; {
	case !known:
		err = Errorf(Unsupported, "this node does not have the operation %.40q: upgrade it", h.Op)
	case size > int64(requestLimit(h.Op)):
		err = tooLargeError(int(size), requestLimit(h.Op))
	default:
		err = handle(ctx, caller, body, out)
	}

	if err != nil {
		return encodeFrame(out, head{Err: asError(err)}, &None{}, MaxReply)
	}
	return nil
}

// A frame is four bytes of length, then a head and a body in CBOR. A connection carries one request at a time.

// Limits of frames, in bytes.
const (
	MaxRequest = 128 << 10 // except for a signature: see large.go
	MaxReply   = 64 << 20  // the listing of a large slot
)

type head struct {
	Op    string `cbor:"1,keyasint,omitempty"`
	Proof Proof  `cbor:"2,keyasint,omitempty"`
	Err   *Error `cbor:"3,keyasint,omitempty"` // in a reply without a body
}

// Labels are bytes, which need not be UTF-8. The options are constants, so there is no error.
var (
	encoding, _ = cbor.EncOptions{Time: cbor.TimeRFC3339Nano}.UserBufferEncMode()
	decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid, DupMapKey: cbor.DupMapKeyEnforcedAPF, MaxArrayElements: 1 << 20}.DecMode()
)

// encodeFrame replaces the content of b with a frame.
func encodeFrame[T any](b *bytes.Buffer, h head, body *T, limit int) error {
	var length [lengthSize]byte
	b.Reset()
	b.Write(length[:])
	if err := encoding.MarshalToBuffer(&h, b); err != nil {
		return err
	}
	if err := encoding.MarshalToBuffer(body, b); err != nil {
		return err
	}

	size := b.Len() - len(length)
	if size > limit {
		return tooLargeError(size, limit)
	}
	binary.BigEndian.PutUint32(b.Bytes(), uint32(size))
	return nil
}

// lengthSize is the size of a frame's length.
const lengthSize = 4

// fill reads until b has size bytes. After an error, b has what has arrived. It grows with that, not with what was announced.
func fill(r io.Reader, b *bytes.Buffer, size int) error {
	for b.Len() < size {
		b.Grow(bytes.MinRead)
		room := b.AvailableBuffer()
		room = room[:min(cap(room), size-b.Len())]

		n, err := io.ReadFull(r, room)
		b.Write(room[:n])
		if err != nil {
			return err
		}
	}
	return nil
}

// readLength returns the length of the next frame. b may already hold the beginning of that frame.
func readLength(r io.Reader, b *bytes.Buffer) (int64, error) {
	if err := fill(r, b, lengthSize); err != nil {
		return 0, err
	}
	return int64(binary.BigEndian.Uint32(b.Bytes())), nil
}

// resumeFrame returns the head and the body of the frame whose beginning b may already hold. The body is valid until b changes.
func resumeFrame(r io.Reader, b *bytes.Buffer, limit int) (h head, body []byte, err error) {
	size, err := readLength(r, b)
	if err != nil {
		return h, nil, err
	}
	if size > int64(limit) {
		return h, nil, announcedError(size)
	}
	if err := fill(r, b, lengthSize+int(size)); err != nil {
		return h, nil, err
	}
	body, err = decoding.UnmarshalFirst(b.Bytes()[lengthSize:], &h)
	return h, body, err
}

func announcedError(size int64) error {
	return fmt.Errorf("the other side announced a message of %d bytes", size)
}

// wipe clears a buffer, which may hold a proof or decrypted data, and releases it if it is large.
func wipe(b *bytes.Buffer) {
	clear(b.Bytes())
	b.Reset()
	if b.Cap() > MaxRequest {
		*b = bytes.Buffer{}
	}
}

func tooLargeError(size, limit int) *Error {
	return Errorf(Invalid, "the message has %d bytes, and the limit is %d", size, limit)
}
