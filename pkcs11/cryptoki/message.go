// This file has the format of the messages between the module and the agent.

package cryptoki

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/miekg/pkcs11"
)

// These are also in pkcs11/module.h. Running programs keep their module when the agent is upgraded, so a later agent must still
// answer this version, and read the records that this one wrote.
const (
	protocol   = 1
	maxMessage = 64 << 20

	recordLogin     = 1
	recordOperation = 2 // higher numbers are the handles of session objects
)

// The module runs on the same machine, and only where CK_ULONG has 64 bits.
var native = binary.NativeEndian

const word = 8 // the size of a CK_ULONG

// Any user of the machine may be able to call the agent, so the cost of a call is bounded.
const (
	maxName       = 40              // bytes of a function's name
	maxAttributes = 128             // also in pkcs11/module.h
	maxTemplate   = 64 << 10        // bytes of the attributes of a change
	maxObject     = 4 * maxTemplate // bytes of a session object, whose value, label and ID can come from three changes
	largeRequest  = 256 << 10       // only two of these are in memory at once, and one of each user
)

// A field is the only element of messages. A message is its length, then fields.
type field struct {
	number uint64
	data   []byte
}

func (f field) appendTo(b []byte) []byte {
	return append(appendWords(b, f.number, uint64(len(f.data))), f.data...)
}

// nameIn returns the name of a function that a field has.
func nameIn(f field) string { return string(f.data[:min(len(f.data), maxName)]) }

func appendWords(b []byte, words ...uint64) []byte {
	for _, w := range words {
		b = native.AppendUint64(b, w)
	}
	return b
}

// ulongs returns numbers as an array or struct of CK_ULONG.
func ulongs(words ...uint64) []byte { return appendWords(nil, words...) }

var errMalformed = errors.New("the request of the PKCS#11 module is malformed")

// readSize reads the start of a message, and returns the size of its fields.
func readSize(r io.Reader) (int, error) {
	var length [word]byte
	if _, err := io.ReadFull(r, length[:]); err != nil {
		return 0, err
	}
	size := native.Uint64(length[:])
	if size < word || size > maxMessage {
		return 0, fmt.Errorf("%w: it announces %d bytes", errMalformed, size)
	}
	return int(size - word), nil
}

// fields is the unread part of a request.
type fields struct {
	rest []byte
	bad  bool // the request ended too early
}

func (r *fields) next() field {
	if len(r.rest) < 2*word || native.Uint64(r.rest[word:]) > uint64(len(r.rest)-2*word) {
		*r = fields{bad: true}
		return field{}
	}
	end := 2*word + native.Uint64(r.rest[word:])
	f := field{native.Uint64(r.rest), r.rest[2*word : end : end]}
	r.rest = r.rest[end:]
	return f
}

func (r *fields) template() (t template) {
	for n := r.next().number; n > 0 && !r.bad; n-- {
		t = append(t, r.next())
	}
	return t
}

// A mechanism is a CK_MECHANISM.
type mechanism struct {
	typ       uint64
	parameter []byte
	pointee   []byte // what the parameter points to: the label of OAEP, the IV of GCM, or the public point of ECDH
	aad       []byte // of GCM

	// complete is false for the first release of the module, which does not follow the pointers in the parameter of GCM, and does not send
	// the size of the input when it asks for the size of the output.
	complete bool
}

func (r *fields) mechanism() mechanism {
	f := r.next()
	first := r.next()
	m := mechanism{typ: f.number, parameter: f.data, pointee: first.data, complete: first.number != 0}
	if m.complete && m.typ == pkcs11.CKM_AES_GCM {
		m.aad = r.next().data
	}
	return m
}

// A reply is the answer to one call.
type reply struct {
	rv       uint64
	reusable bool    // the module may use it for the same request again, until the program changes something
	records  []field // for the module to store; an empty record is removed
	results  []field
}

func (r *reply) appendTo(b []byte) []byte {
	var reusable uint64
	if r.reusable {
		reusable = 1
	}

	// The length of the message, which is set below, and two fields without data. An empty field then ends the records.
	b = appendWords(b, 0, r.rv, 0, reusable, 0)
	for _, f := range r.records {
		b = f.appendTo(b)
	}

	b = field{}.appendTo(b)
	for _, f := range r.results {
		b = f.appendTo(b)
	}
	native.PutUint64(b, uint64(len(b)))
	return b
}
