// This file asks the dynamic linker which libraries are in this process.

package p11

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>
#include <stdlib.h>
*/
import "C"

import "unsafe"

// The SONAMEs of libraries that need special treatment.
const (
	SoftHSMLibrary      = "libsofthsm2.so"
	P11KitClientLibrary = "p11-kit-client.so"
	Pkcs11ProxyLibrary  = "libpkcs11-proxy.so.0"
)

// LoadedLibrary returns the handle of a library that is in this process, or nil. It loads none.
func LoadedLibrary(name string) unsafe.Pointer {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	return C.dlopen(text, C.RTLD_LAZY|C.RTLD_NOLOAD)
}

// isCamlCrush reports whether a library is a client of Caml Crush, by a function that only those export.
func isCamlCrush(library unsafe.Pointer) bool {
	name := C.CString("myC_GetAttributeValue_C")
	defer C.free(unsafe.Pointer(name))
	return C.dlsym(library, name) != nil
}
