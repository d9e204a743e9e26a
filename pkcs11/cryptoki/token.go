// This file serves a connection of the module: it reads each request, runs its function, and writes the reply.

package cryptoki

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/miekg/pkcs11"
	"golang.org/x/time/rate"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// The module waits a little longer than these limits: see pkcs11/socket.c.
const (
	callTimeout   = 25 * time.Second
	changeTimeout = 5 * time.Minute
)

// writeTimeout limits the time for a program to read a reply that does not fit the socket's buffer.
const writeTimeout = 10 * time.Second

// A Token answers the calls of all programs on a machine.
type Token struct {
	slot          p11client.Slot
	log           *slog.Logger
	largeRequests chan struct{} // a semaphore: see largeRequest
	largeByUser   sync.Map      // a semaphore with one place for each Unix user

	indexing sync.Mutex
	index    atomic.Pointer[index]
	listedAt atomic.Pointer[time.Time] // when the objects were last fetched: see refreshIfStale

	decryptable sync.Map // see checkDecryptable

	logging *rate.Limiter
	recent  recentFailures
}

// New returns the token of a slot. It logs why calls fail, because a return value of PKCS#11 says little.
func New(slot p11client.Slot, log *slog.Logger) *Token {
	return &Token{slot: slot, log: log, largeRequests: make(chan struct{}, 2), logging: rate.NewLimiter(1, 30)}
}

// Serve answers one connection of the module, and closes it. It returns nil when the program disconnects or ctx ends.
func (t *Token) Serve(ctx context.Context, conn net.Conn) error {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetReadDeadline(time.Now()) })() // a reply can still be written
	r := bufio.NewReader(conn)
	var in, out []byte
	exchange := func(size int) error {
		if size > largeRequest {
			leave, err := t.awaitLargePlace(ctx)
			if err != nil {
				return err
			}
			defer leave()
			defer time.AfterFunc(callTimeout, func() { conn.Close() }).Stop()
		}
		defer func() { in, out = wipe(in), wipe(out) }()

		in = slices.Grow(in, size)[:size]
		if _, err := io.ReadFull(r, in); err != nil {
			return err
		}

		answer := t.answer(ctx, in)
		if answer.rv != pkcs11.CKR_OK && ctx.Err() != nil {
			return ctx.Err() // the module asks the next agent
		}

		out = answer.appendTo(out)
		conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		_, err := conn.Write(out)
		return err
	}

	for {
		size, err := readSize(r)
		if err == nil {
			err = exchange(size)
		}
		if err != nil {
			return ignoreDisconnect(ctx, err)
		}
	}
}

// awaitLargePlace waits until there is room for a large request. A user gets one place at most, and so cannot block the others by sending slowly.
func (t *Token) awaitLargePlace(ctx context.Context) (leave func(), err error) {
	entry, _ := t.largeByUser.LoadOrStore(p11client.UserOf(ctx), make(chan struct{}, 1))
	own := entry.(chan struct{})
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	select {
	case t.largeRequests <- struct{}{}:
	case <-ctx.Done():
		<-own
		return nil, ctx.Err()
	}

	return func() {
		<-t.largeRequests
		<-own
	}, nil
}

// Refuse replies that the program has no token, and closes the connection. Without the reply, the module would wait for the
// agent to restart.
func Refuse(conn net.Conn) {
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	if size, err := readSize(conn); err == nil {
		io.CopyN(io.Discard, conn, int64(size))
		conn.Write((&reply{rv: pkcs11.CKR_TOKEN_NOT_PRESENT}).appendTo(nil))
	}
}

func ignoreDisconnect(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, io.EOF) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	return err
}

// wipe clears a buffer, which may hold a PIN or plain text. It returns the buffer for reuse, or nil if it is large.
func wipe(b []byte) []byte {
	clear(b)
	if cap(b) > 64<<10 {
		return nil
	}
	return b[:0]
}

// A call is one request of the module, and the reply to it. Its bytes are cleared when the reply is sent.
type call struct {
	*Token
	ctx       context.Context
	function  string
	program   string          // its name; empty from earlier modules
	isChange  bool            // the function creates, changes or destroys an object
	writable  bool            // the session is a read/write session
	proof     p11client.Proof // empty unless the program is logged in
	operation []byte          // the record of the session's active operation, if any
	objects   []field         // the session objects that the call concerns
	arguments fields
	reply
}

func (t *Token) answer(ctx context.Context, request []byte) *reply {
	c := &call{Token: t, ctx: ctx, arguments: fields{rest: request}}
	if err := c.run(ctx); err != nil {
		c.fail(err)
	}
	return &c.reply
}

func (c *call) run(ctx context.Context) error {
	head := c.arguments.next()
	c.function = nameIn(head)
	if head.number != protocol {
		return refusal(pkcs11.CKR_DEVICE_ERROR, "the module speaks version %d, and this agent %d: restart the agent, then the program", head.number, protocol)
	}

	f, ok := functions[c.function]
	if !ok {
		return refusal(pkcs11.CKR_FUNCTION_NOT_SUPPORTED, "Keyferry does not offer %q", c.function)
	}

	c.isChange = f.isChange
	session := c.arguments.next()
	c.program = nameIn(session)
	c.writable = session.number&pkcs11.CKF_RW_SESSION != 0
	for r := c.arguments.next(); r.number != 0; r = c.arguments.next() {
		switch r.number {
		case recordLogin:
			c.proof = bytes.Clone(r.data) // a request to a slow node can outlive the call
		case recordOperation:
			c.operation = r.data
		default:
			c.objects = append(c.objects, r)
		}
	}

	// The first release of the module sends this function without arguments.
	if c.function == "C_GenerateKey" && len(c.arguments.rest) == 0 {
		return errFirstModule
	}
	if err := c.arguments.check(f.arguments); err != nil {
		return err
	}

	limit := callTimeout
	if f.isChange {
		if len(c.arguments.rest) > maxTemplate {
			return refusal(pkcs11.CKR_DEVICE_MEMORY, "the attributes have more than %d bytes", maxTemplate)
		}
		limit = changeTimeout
	}

	limited := &timeLimit{Context: ctx, deadline: time.Now().Add(limit)}
	defer limited.end()
	c.ctx = limited
	return f.run(c)
}

// result appends a result to the reply.
func (c *call) result(data []byte) { c.results = append(c.results, field{uint64(len(data)), data}) }

// Labels need not be UTF-8. The options are constants, so there is no error.
var decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()

// storeRecord makes the module store a record.
func storeRecord[T operation | p11client.Object](c *call, number uint64, record *T) {
	data, _ := cbor.Marshal(record) // these types always encode
	c.records = append(c.records, field{number, data})
}

// removeRecord makes the module remove a record.
func (c *call) removeRecord(number uint64) { c.records = append(c.records, field{number: number}) }
