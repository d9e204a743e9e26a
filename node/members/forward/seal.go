package forward

import (
	"bytes"
	"crypto/hpke"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// A request is a series of frames, each after its length in four bytes: the head and, for POST, the encapsulated key of HPKE and the
// chunks of the body. An empty chunk ends the body, so that a body that was cut off is noticed.
//
// The body is encrypted in addition to mutual TLS, because it may contain authentication codes. Half of the target's sealing key is in
// its HSM, so an attacker who has only a TLS key cannot read them.

const (
	chunkSize = 64 << 10
	maxFrame  = chunkSize + 16 // with the tag of AES-GCM
)

var errBroken = errors.New("the request cannot be decrypted: it is for another key, or was changed or cut off on the way")

func frame(b []byte) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...) }

func readFrame(r io.Reader, most uint32) ([]byte, error) {
	var size uint32
	if binary.Read(r, binary.BigEndian, &size) != nil || size > most {
		return nil, errBroken
	}
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, errBroken
	}
	return b, nil
}

// info returns the info parameter of HPKE, which binds the body to the head.
func info(head []byte) []byte { return slices.Concat([]byte("keyferry forward v1\n"), head) }

// chunks reads what next returns, up to and including the last chunk.
type chunks struct {
	next func() (chunk []byte, last bool, err error)
	rest []byte
	err  error
}

func (c *chunks) fill() {
	for len(c.rest) == 0 && c.err == nil {
		var last bool
		if c.rest, last, c.err = c.next(); last && c.err == nil {
			c.err = io.EOF
		}
	}
}

func (c *chunks) Read(p []byte) (int, error) {
	c.fill()
	if len(c.rest) == 0 {
		return 0, c.err
	}
	n := copy(p, c.rest)
	clear(c.rest[:n])
	c.rest = c.rest[n:]
	return n, nil
}

// A bodyError is an error of the body that was to be sent, not of the connection to the target.
type bodyError struct{ error }

// seal returns the frames that follow head.
func seal(key hpke.PublicKey, head []byte, body io.Reader) (io.Reader, error) {
	enc, sender, err := hpke.NewSender(key, hpke.HKDFSHA512(), hpke.AES256GCM(), info(head))
	if err != nil {
		return nil, err
	}

	var plain bytes.Buffer
	return &chunks{rest: frame(enc), next: func() ([]byte, bool, error) {
		plain.Reset()
		n, err := plain.ReadFrom(io.LimitReader(body, chunkSize))
		defer clear(plain.Bytes())
		if err != nil {
			return nil, false, bodyError{err}
		}
		sealed, err := sender.Seal(nil, plain.Bytes())
		return frame(sealed), n == 0, err
	}}, nil
}

// open returns the body in the frames that follow head. It has decrypted the first chunk, which proves that head is unchanged.
func open(key hpke.PrivateKey, head []byte, frames io.Reader) (io.Reader, error) {
	enc, err := readFrame(frames, maxFrame)
	if err != nil {
		return nil, err
	}

	recipient, err := hpke.NewRecipient(enc, key, hpke.HKDFSHA512(), hpke.AES256GCM(), info(head))
	if _, fromHSM := errors.AsType[*hsm.Error](err); fromHSM {
		return nil, fmt.Errorf("the node cannot use its admin token to open the request: %w", err)
	} else if err != nil {
		return nil, errBroken
	}

	body := &chunks{next: func() ([]byte, bool, error) {
		sealed, err := readFrame(frames, maxFrame)
		if err != nil {
			return nil, false, err
		}
		plain, err := recipient.Open(nil, sealed)
		if err != nil {
			return nil, false, errBroken
		}
		return plain, len(plain) == 0, nil
	}}

	body.fill()
	if body.err != nil && body.err != io.EOF {
		return nil, body.err
	}
	return body, nil
}
