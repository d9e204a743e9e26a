package p11

/*
#include "cryptoki.h"

// The context of miekg/pkcs11.
typedef struct { void *handle; list_t *list; } context_t;
*/
import "C"

import (
	"errors"
	"sync/atomic"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// Cryptoki makes the calls that miekg/pkcs11 cannot make: C_WrapKey in one go (asking for the size
// first doubles the work in SoftHSM and fails in NSS), C_GetAttributeValue that tells which of several
// attributes are there, and the calls with codes, from bytes that can be wiped.
type Cryptoki struct {
	list   *C.list_t
	null   []string // the functions that the module's list lacks
	Folder string   // must have room before each call that writes to a token

	camlCrush bool
	throttles throttles
	absences  absences
	files     *certificateFiles

	// Unfinished counts the failed calls that may have left an operation active in their session.
	Unfinished atomic.Uint64
}

// loadCryptoki initializes a module, and shares the function list of its context, which miekg/pkcs11 does not export. A second
// C_GetFunctionList would not do: p11-kit answers each one with a new instance, which is not initialized.
func loadCryptoki(ctx *pkcs11.Ctx, a hsm.OpenArgs) (*Cryptoki, error) {
	context := *(**C.context_t)(unsafe.Pointer(ctx))
	if context.handle != LoadedLibrary(a.Path) || context.list == nil { // the handle shows that the context has the expected layout
		return nil, errors.New("the library has no function list")
	}

	null := nullFunctions(context.list)
	if err := checkEssential(null); err != nil {
		return nil, err
	}
	context.list = (*C.list_t)(withCounts(unsafe.Pointer(context.list)))

	var opts []pkcs11.InitializeOption
	if a.InitArgs != "" {
		opts = append(opts, pkcs11.InitializeWithReserved(cString(a.InitArgs)))
	}
	if err := ctx.Initialize(opts...); err != nil {
		return nil, err
	}

	// p11-kit's proxy has loaded its modules only now.
	if LoadedLibrary(P11KitClientLibrary) != nil {
		expectP11KitClient()
	}
	if LoadedLibrary(Pkcs11ProxyLibrary) != nil {
		context.list = (*C.list_t)(withoutPointers(unsafe.Pointer(context.list)))
	}
	return &Cryptoki{list: context.list, null: null, camlCrush: isCamlCrush(context.handle)}, nil
}

// Configure adapts the calls to the profile of the module. It is called once, before any token is open.
func (c *Cryptoki) Configure(p hsm.Profile) {
	c.throttles.on = p.Throttles
	c.absences.on = p.Networked
}

func rv(code C.ulong_t) error {
	if code == 0 {
		return nil
	}
	return pkcs11.Error(code)
}

func ptr(b []byte) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(b)) }

// cString copies a text to C memory, for good: a module may read its initialization argument later.
func cString(s string) unsafe.Pointer { return unsafe.Pointer(C.CString(s)) }
