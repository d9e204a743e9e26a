// A request for a signature can have a whole message, and so be larger than MaxRequest. This file keeps such requests from filling the
// memory of a node.

package p11client

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"
)

const (
	maxSignRequest = MaxMessage + MaxRequest

	maxHead      = 1 << 10          // of a large request; it has only the operation and the proof
	largeAtOnce  = 4                // large requests in the memory of one node
	largeTimeout = 30 * time.Second // for the rest of such a request, once the node has room for it
)

// requestLimit returns the size up to which the frame of an operation is accepted.
func requestLimit(op string) int {
	if op == OpSign.Name {
		return maxSignRequest
	}
	return MaxRequest
}

// AdmitLarge lets the callers that pass a check send large requests. The check gets the proof. It must not be called after Serve.
func (m *Mux) AdmitLarge(check func(Caller) error) {
	m.checkLarge = check
	m.large = make(chan struct{}, largeAtOnce)
}

// answerLarge reads the rest of a large request, and answers it. in has the frame's length, which is size.
func (m *Mux) answerLarge(ctx context.Context, conn net.Conn, caller Caller, size int64, in, out *bytes.Buffer) error {
	if m.checkLarge == nil || size > maxSignRequest {
		return announcedError(size)
	}

	if _, err := io.CopyN(in, conn, maxHead); err != nil {
		return err
	}

	if refusal := m.checkHead(caller, in.Bytes()[lengthSize:], size); refusal != nil {
		if _, err := io.CopyN(io.Discard, conn, size-maxHead); err != nil { // the agent reads the reply only when it has sent everything
			return err
		}
		return encodeFrame(out, head{Err: asError(refusal)}, &None{}, MaxReply)
	}

	select {
	case m.large <- struct{}{}:
		defer func() { <-m.large }()
	case <-ctx.Done():
		return ctx.Err()
	}
	defer wipe(in) // before another request takes its place

	conn.SetReadDeadline(time.Now().Add(largeTimeout))
	in.Grow(int(size) + bytes.MinRead)
	return m.answer(ctx, conn, caller, size, in, out)
}

// checkHead decides by the beginning of a large request whether it gets a place. Otherwise a caller who cannot sign could hold all places, by
// sending slowly.
func (m *Mux) checkHead(caller Caller, beginning []byte, size int64) error {
	var h head
	if _, err := decoding.UnmarshalFirst(beginning, &h); err != nil {
		return Errorf(Invalid, "the request cannot be read")
	}
	defer clear(h.Proof)

	if limit := requestLimit(h.Op); size > int64(limit) {
		return tooLargeError(int(size), limit)
	}

	caller.Proof = h.Proof
	return m.checkLarge(caller)
}
