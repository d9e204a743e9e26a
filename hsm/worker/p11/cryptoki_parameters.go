package p11

/*
#include "cryptoki.h"
*/
import "C"

import (
	"unsafe"

	"github.com/miekg/pkcs11"
)

// CbcData builds the parameter of CKM_AES_CBC_ENCRYPT_DATA (CK_AES_CBC_ENCRYPT_DATA_PARAMS, PKCS#11
// 2.40, 2.16.1) with an IV of zero. Call free after the PKCS#11 call.
func CbcData(data []byte) (parameter []byte, free func()) {
	p := C.CBytes(data)
	var d C.cbc_data_t
	d.data, d.len = p, C.ulong_t(len(data))
	return C.GoBytes(unsafe.Pointer(&d), C.int(unsafe.Sizeof(d))), func() { C.free(p) }
}

// TemplateAttr builds an attribute whose value is an array of attributes, such as CKA_UNWRAP_TEMPLATE. Call
// free after the PKCS#11 call.
func TemplateAttr(attribute uint, inner []*pkcs11.Attribute) (*pkcs11.Attribute, func()) {
	n := C.size_t(len(inner)) * C.size_t(unsafe.Sizeof(C.attr_t{}))
	mem := C.calloc(1, n)
	arr := unsafe.Slice((*C.attr_t)(mem), len(inner))
	allocated := []unsafe.Pointer{mem}
	for i, a := range inner {
		v := C.CBytes(a.Value)
		allocated = append(allocated, v)
		arr[i]._type, arr[i].value, arr[i].len = C.ulong_t(a.Type), v, C.ulong_t(len(a.Value))
	}
	return &pkcs11.Attribute{Type: attribute, Value: C.GoBytes(mem, C.int(n))}, func() {
		for _, p := range allocated {
			C.free(p)
		}
	}
}
