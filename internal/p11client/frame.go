package p11client

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"
)

// A frame is four bytes of length, then a head and a body in CBOR. A connection carries one request at a time.

// Limits of frames, in bytes.
const (
	MaxRequest = 128 << 10
	MaxReply   = 64 << 20 // the listing of a large slot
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

// encode replaces the content of b with a frame.
func encode[T any](b *bytes.Buffer, h head, body *T, limit int) error {
	var length [4]byte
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
		return tooLarge(size, limit)
	}
	binary.BigEndian.PutUint32(b.Bytes(), uint32(size))
	return nil
}

// read returns the head and the body of the next frame. The body is valid until b changes.
func read(r io.Reader, b *bytes.Buffer, limit int) (h head, body []byte, err error) {
	b.Reset()
	return resume(r, b, limit)
}

// resume is like read, but b may already hold the beginning of the frame.
func resume(r io.Reader, b *bytes.Buffer, limit int) (h head, body []byte, err error) {
	const length = 4
	if _, err := io.CopyN(b, r, int64(max(length-b.Len(), 0))); err != nil {
		return h, nil, err
	}
	size := int64(binary.BigEndian.Uint32(b.Bytes()))
	if size > int64(limit) {
		return h, nil, fmt.Errorf("the other side announced a message of %d bytes", size)
	}
	if _, err := io.CopyN(b, r, length+size-int64(b.Len())); err != nil {
		return h, nil, err
	}
	body, err = decoding.UnmarshalFirst(b.Bytes()[length:], &h)
	return h, body, err
}

// wipe clears a buffer, which may hold a proof or decrypted data, and releases it if it is large.
func wipe(b *bytes.Buffer) {
	clear(b.Bytes())
	b.Reset()
	if b.Cap() > MaxRequest {
		*b = bytes.Buffer{}
	}
}

func tooLarge(size, limit int) *Error {
	return Errorf(Invalid, "the message has %d bytes, and the limit is %d", size, limit)
}
