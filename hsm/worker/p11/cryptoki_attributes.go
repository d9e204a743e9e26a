package p11

/*
#include "cryptoki.h"

static ulong_t get_attributes(list_t *l, ulong_t s, ulong_t o, attr_t *a, ulong_t n) {
	return ((ulong_t (*)(ulong_t, ulong_t, attr_t *, ulong_t))l->call[GET_ATTRIBUTES])(s, o, a, n);
}
*/
import "C"

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"unsafe"

	"github.com/miekg/pkcs11"
)

const unavailable = ^C.ulong_t(0) // CK_UNAVAILABLE_INFORMATION

// BufferSize is how much is offered for an attribute at first; most fit, and the rest are asked for again.
func BufferSize(attribute uint) int {
	switch attribute {
	case pkcs11.CKA_VALUE, pkcs11.CKA_SUBJECT:
		return 4096
	case pkcs11.CKA_MODULUS, pkcs11.CKA_PUBLIC_KEY_INFO:
		return 1100
	case pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_EC_POINT, pkcs11.CKA_EC_PARAMS, pkcs11.CKA_PUBLIC_EXPONENT:
		return 256
	}
	return 32
}

// getAttributes calls C_GetAttributeValue.
func (c *Cryptoki) getAttributes(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, arr []C.attr_t) error {
	if c.camlCrush { // its server dies if it is asked for a value of an object that is gone
		if err := c.checkHandle(s, o); err != nil {
			return err
		}
	}

	asked := slices.Clone(arr)
	return c.throttles.call(&c.throttles.read, func() error {
		copy(arr, asked) // a call that has failed may have changed the lengths
		return rv(C.get_attributes(c.list, C.ulong_t(s), C.ulong_t(o), &arr[0], C.ulong_t(len(arr))))
	})
}

// checkHandle returns an error if the module knows no object with a handle. It asks only for a size.
func (c *Cryptoki) checkHandle(s pkcs11.SessionHandle, o pkcs11.ObjectHandle) error {
	class := C.attr_t{_type: pkcs11.CKA_CLASS}
	return rv(C.get_attributes(c.list, C.ulong_t(s), C.ulong_t(o), &class, 1))
}

// MostAttribute bounds one attribute value.
const MostAttribute = 64 << 10

// Attributes reads several attributes with one call. Those that the object does not have, or does not
// show, are missing from the result.
func (c *Cryptoki) Attributes(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types []uint) (map[uint][]byte, error) {
	if InFile(o) {
		return c.files.attributes(o, types)
	}
	if c.absences.on {
		if values, done, err := c.attributesAtOnce(s, o, types); done {
			return values, err
		}
	}

	values, short, err := c.Read(s, o, types, BufferSize)
	if err != nil && len(types) > 1 {
		// One bad attribute spoils the call: SoftHSM 2.6.1 fails on the dates of private objects.
		values = map[uint][]byte{}
		for _, t := range types {
			one, more, err1 := c.Read(s, o, []uint{t}, BufferSize)
			if err1 == nil {
				err, short = nil, append(short, more...)
				maps.Copy(values, one)
			}
		}
	}
	if err != nil {
		return nil, err
	}
	sizes := c.sizes(s, o, short) // they are too long for the first guess, or not there
	for i, t := range short {
		size := sizes[i]
		if size == 0 {
			continue
		}
		more, _, err := c.Read(s, o, []uint{t}, func(uint) int { return size })
		if err != nil {
			return nil, err
		}
		if v, ok := more[t]; ok {
			values[t] = v
		}
	}
	return values, nil
}

// sizes returns the sizes of attributes, with 0 for those that are missing or too long. It asks for all at once, followed by CKA_CLASS,
// whose size shows that the module has continued after a missing one. Otherwise it asks for each.
func (c *Cryptoki) sizes(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types []uint) []int {
	ask := func(types ...uint) ([]int, error) {
		arr, sizes := make([]C.attr_t, len(types)), make([]int, len(types))
		for i, t := range types {
			arr[i]._type = C.ulong_t(t)
		}
		err := c.getAttributes(s, o, arr)
		for i, a := range arr {
			if a.len <= MostAttribute {
				sizes[i] = int(a.len)
			}
		}
		return sizes, err
	}
	if len(types) > 1 {
		sizes, err := ask(append(slices.Clip(types), pkcs11.CKA_CLASS)...)
		if sizes[len(types)] == C.sizeof_ulong_t && (err == nil || Returned(err, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_ATTRIBUTE_SENSITIVE)) {
			return sizes
		}
	}
	sizes := make([]int, len(types))
	for i, t := range types {
		if one, err := ask(t); err == nil {
			sizes[i] = one[0]
		}
	}
	return sizes
}

// Read makes one C_GetAttributeValue call (PKCS#11 2.40, 4.6.5: an attribute that is missing, hidden
// or longer than its buffer gets the length CK_UNAVAILABLE_INFORMATION, and the others their values).
func (c *Cryptoki) Read(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types []uint, room func(uint) int) (values map[uint][]byte, short []uint, err error) {
	total := 0
	for _, t := range types {
		total += room(t)
	}
	head := C.size_t(len(types)) * C.size_t(unsafe.Sizeof(C.attr_t{}))
	mem := C.calloc(1, head+C.size_t(total))
	defer C.free(mem)
	arr := unsafe.Slice((*C.attr_t)(mem), len(types))
	at := unsafe.Add(mem, head)
	for i, t := range types {
		arr[i]._type, arr[i].value, arr[i].len = C.ulong_t(t), at, C.ulong_t(room(t))
		at = unsafe.Add(at, room(t))
	}
	err = c.getAttributes(s, o, arr)
	partly := false
	switch err {
	case nil:
	case pkcs11.Error(pkcs11.CKR_BUFFER_TOO_SMALL), pkcs11.Error(pkcs11.CKR_ATTRIBUTE_SENSITIVE), pkcs11.Error(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID):
		partly = true // which error is named is the module's choice when several apply
	default:
		return nil, nil, err
	}
	values = make(map[uint][]byte, len(types))
	for i, t := range types {
		n := arr[i].len
		switch {
		case partly && n >= C.ulong_t(room(t)): // a module that returns at the first error leaves the other lengths as they were
			short = append(short, t)
		case n <= C.ulong_t(room(t)):
			values[t] = C.GoBytes(arr[i].value, C.int(n))
		}
	}
	return values, short, nil
}

// errUnclear says that a module has not continued after a missing attribute, or has reported a length that cannot be.
var errUnclear = errors.New("the module does not tell which attributes an object has")

// readPartly makes one C_GetAttributeValue call, which asks only for the size of the attributes in onlySize. CKA_CLASS comes last: its
// value shows that the module has continued after a missing attribute.
func (c *Cryptoki) readPartly(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types, onlySize []uint) (partialReading, error) {
	asked := slices.DeleteFunc(slices.Clone(types), func(t uint) bool { return t == pkcs11.CKA_CLASS })
	asked = append(asked, pkcs11.CKA_CLASS)
	arr := make([]C.attr_t, len(asked))
	total := 0
	for _, t := range asked {
		total += ampleSize(t)
	}
	mem := C.calloc(1, C.size_t(total+overrunRoom))
	defer C.free(mem)

	at := mem
	for i, t := range asked {
		arr[i]._type = C.ulong_t(t)
		if !slices.Contains(onlySize, t) {
			arr[i].value = at
			arr[i].len = C.ulong_t(ampleSize(t))
			at = unsafe.Add(at, ampleSize(t))
		}
	}

	err := c.getAttributes(s, o, arr)
	if err != nil && !Returned(err, pkcs11.CKR_BUFFER_TOO_SMALL, pkcs11.CKR_ATTRIBUTE_SENSITIVE, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID) {
		return partialReading{}, err
	}
	if arr[len(arr)-1].len != C.sizeof_ulong_t {
		return partialReading{}, errUnclear
	}

	r := partialReading{values: make(map[uint][]byte, len(types))}
	for i, t := range asked {
		n := arr[i].len
		room := C.ulong_t(ampleSize(t))
		switch {
		case !slices.Contains(types, t):
		case slices.Contains(onlySize, t) && n == unavailable:
			r.missing = append(r.missing, t)
		case slices.Contains(onlySize, t):
			r.sized = append(r.sized, t)
		case n < room, n == room && err == nil:
			r.values[t] = C.GoBytes(arr[i].value, C.int(n))
		case err == nil: // it has written beyond the buffer, or reports a wrong length
			return partialReading{}, errUnclear
		default:
			r.short = append(r.short, t)
		}
	}
	return r, nil
}

// Same reports, with one call, whether some attributes still have the known values, and those without a value are still missing.
func (c *Cryptoki) Same(s pkcs11.SessionHandle, o pkcs11.ObjectHandle, types []uint, known map[uint][]byte) bool {
	space := func(t uint) int { return len(known[t]) + 8 } // with more than is needed, a length that the module leaves as it is differs
	total := 0
	for _, t := range types {
		total += space(t)
	}
	head := C.size_t(len(types)) * C.size_t(unsafe.Sizeof(C.attr_t{}))
	mem := C.calloc(1, head+C.size_t(total+8*len(types)))
	defer C.free(mem)
	arr := unsafe.Slice((*C.attr_t)(mem), len(types))
	at := unsafe.Add(mem, head)
	for i, t := range types {
		arr[i]._type = C.ulong_t(t)
		if _, has := known[t]; has { // for the others only the size is asked, so that "missing" cannot mean "too long"
			arr[i].value, arr[i].len = at, C.ulong_t(space(t))
			at = unsafe.Add(at, (space(t)+7)&^7)
		}
	}
	err := c.getAttributes(s, o, arr)
	if err != nil && err != pkcs11.Error(pkcs11.CKR_ATTRIBUTE_SENSITIVE) && err != pkcs11.Error(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID) {
		return false
	}
	for i, t := range types {
		want, has := known[t]
		if n := arr[i].len; (!has && n != unavailable) || (has && (n != C.ulong_t(len(want)) || !bytes.Equal(unsafe.Slice((*byte)(arr[i].value), n), want))) {
			return false
		}
	}
	return true
}
