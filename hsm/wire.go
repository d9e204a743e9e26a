package hsm

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"io"

	"github.com/fxamacker/cbor/v2"
)

// Parent and child exchange frames: four bytes of length, a head in CBOR, and a body. They take turns, so a read never gets a part of
// the next frame. Frames are wiped after use, because some carry codes or decrypted data.

// A head goes before each body.
type head struct {
	_     struct{} `cbor:",toarray"`
	Op    string
	Err   *Error // in answers: the body is missing
	Calls uint64 // in answers: the PKCS#11 calls that the child has made so far
}

// frequent are the operations whose bodies are in CBOR. All others are in gob, which describes its types in each frame: that makes a
// listing of thousands of keys small, but takes longer than a signature.
var frequent = map[string]bool{OpSign: true, OpDecrypt: true, OpSecret: true, OpRandom: true, OpDerive: true, OpUseDataKey: true}

// Errors can quote labels, which need not be UTF-8. The options are constants, so there is no error.
var (
	encoding, _ = cbor.EncOptions{}.UserBufferEncMode()
	decoding, _ = cbor.DecOptions{UTF8: cbor.UTF8DecodeInvalid}.DecMode()
)

const (
	lengthSize = 4
	usualFrame = 4096 // room for a code or a digest, so that no copy remains when a buffer grows
)

// A frame is one message. It is reused for the next one.
type frame struct {
	head
	room    [usualFrame]byte
	content bytes.Buffer // in room, if it fits
	rest    []byte       // of content: the body of a frame that was read
}

// write sends a message, and wipes it.
func (f *frame) write(w io.Writer, h head, body any) error {
	f.wipe()
	defer f.wipe()
	f.head = h
	f.content = *bytes.NewBuffer(f.room[:lengthSize])

	err := encoding.MarshalToBuffer(&f.head, &f.content)
	switch {
	case err != nil || h.Err != nil || body == nil:
	case frequent[h.Op]:
		err = encoding.MarshalToBuffer(body, &f.content)
	default:
		err = gob.NewEncoder(&f.content).Encode(body)
	}
	if err != nil {
		return &Error{Code: Internal, Object: h.Op, Detail: "message between daemon and HSM worker: " + err.Error()}
	}

	size := f.content.Len() - lengthSize
	if size > MaxFrame {
		return &Error{Code: BadInput, Object: h.Op, Detail: fmt.Sprintf("message of %d bytes is over the limit of %d", size, MaxFrame)}
	}
	binary.BigEndian.PutUint32(f.content.Bytes(), uint32(size))
	_, err = w.Write(f.content.Bytes())
	return err
}

// read receives a message, usually with one system call. The caller wipes it.
func (f *frame) read(r io.Reader) error {
	have, err := io.ReadAtLeast(r, f.room[:], lengthSize)
	if err != nil {
		return err
	}

	total := lengthSize + int(binary.BigEndian.Uint32(f.room[:]))
	if total > lengthSize+MaxFrame || total < have {
		return fmt.Errorf("a message announces %d bytes, of which %d have arrived", total, have)
	}

	content := f.room[:min(total, usualFrame)]
	if total > usualFrame {
		content = make([]byte, total)
		copy(content, f.room[:have])
	}
	f.content = *bytes.NewBuffer(content)
	if _, err := io.ReadFull(r, content[have:]); err != nil {
		return err
	}

	f.head = head{}
	if f.rest, err = decoding.UnmarshalFirst(content[lengthSize:], &f.head); err != nil {
		return fmt.Errorf("message head: %w", err)
	}
	return nil
}

// body decodes what stands behind the head.
func (f *frame) body(v any) (err error) {
	if frequent[f.Op] {
		err = decoding.Unmarshal(f.rest, v)
	} else {
		err = gob.NewDecoder(bytes.NewReader(f.rest)).Decode(v)
	}
	if err != nil {
		return &Error{Code: Internal, Object: f.Op, Detail: "message between daemon and HSM worker: " + err.Error()}
	}
	return nil
}

func (f *frame) wipe() {
	clear(f.content.Bytes())
	clear(f.room[:])
	f.content = bytes.Buffer{}
	f.rest = nil
}
