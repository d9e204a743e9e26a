// This file saves the second call for attributes that an object does not have. C_GetAttributeValue gives the same length to an
// attribute that is missing and to one that is longer than its buffer, so only a question for its size tells them apart. On a network
// HSM, the worker remembers which attributes of a template were missing last time, and asks for their sizes in the first call. That
// is only a guess about what to ask: each value and each absence still comes from the module.

package p11

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/miekg/pkcs11"
)

// absences remembers the attributes that objects did not have. on is false where calls are cheap.
type absences struct {
	on         bool
	byTemplate sync.Map // *absence by the printed list of attributes
}

// An absence is what the last reading of a template has shown. It is never modified.
type absence struct {
	missing []uint
	unclear bool // the module does not answer this template as PKCS#11 says, so it is read the long way
}

// A partialReading is the result of one call that asks for the values of some attributes, and for the sizes of others.
type partialReading struct {
	values  map[uint][]byte
	missing []uint // the module has no size for them
	sized   []uint // only their size was asked for, and the module has not said that they are missing
	short   []uint // they are missing, or longer than their buffer
}

// overrunRoom follows the buffers of a call, so that a module that ignores their lengths damages no other memory.
const overrunRoom = 4096

// ampleSize is the buffer for an attribute where a second call is expensive. It is a multiple of 8, which aligns the next one.
func ampleSize(attribute uint) int {
	switch attribute {
	case pkcs11.CKA_VALUE:
		return 8192 // a certificate with ML-DSA-87
	case pkcs11.CKA_ALLOWED_MECHANISMS, pkcs11.CKA_WRAP_TEMPLATE, pkcs11.CKA_UNWRAP_TEMPLATE, AttrDeriveTemplate:
		return 512
	}
	return (BufferSize(attribute) + 7) &^ 7
}

// attributesAtOnce reads attributes with one call if the object lacks the same ones as the last, and otherwise with two. If done is
// false, the answers were not conclusive, and the caller must read the long way.
func (c *Cryptoki) attributesAtOnce(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types []uint) (values map[uint][]byte, done bool, err error) {
	template := fmt.Sprint(types)
	last := &absence{}
	if known, ok := c.absences.byTemplate.Load(template); ok {
		last = known.(*absence)
	}
	if last.unclear {
		return nil, false, nil
	}

	values = map[uint][]byte{}
	var missing []uint
	wanted := types
	onlySize := last.missing
	for range 2 {
		r, err := c.readPartly(s, o, wanted, onlySize)
		switch {
		case Returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID):
			return nil, true, err
		case err == errUnclear:
			c.absences.byTemplate.Store(template, &absence{unclear: true})
			return nil, false, nil
		case err != nil:
			return nil, false, nil
		}

		maps.Copy(values, r.values)
		missing = append(missing, r.missing...)
		wanted = slices.Concat(r.sized, r.short)
		onlySize = r.short
		if len(wanted) == 0 {
			c.absences.byTemplate.Store(template, &absence{missing: missing})
			return values, true, nil
		}
	}

	return nil, false, nil // a value is longer than its buffer, or an absence is not confirmed yet
}
