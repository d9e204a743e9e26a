package reader

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>
#include <stdlib.h>

// The beginning of CK_FUNCTION_LIST.
struct functions {
	unsigned char version[2];
	unsigned long (*initialize)(void *);
	void *between[10];
	unsigned long (*set_pin)(unsigned long, void *, unsigned long, void *, unsigned long);
};

enum { general_error = 5 };

// The library must be loaded already.
static struct functions *functions_of(const char *path) {
	struct functions *f = NULL;
	void *lib = dlopen(path, RTLD_LAZY | RTLD_NOLOAD);
	if (lib == NULL)
		return NULL;
	unsigned long (*get)(struct functions **) = dlsym(lib, "C_GetFunctionList");
	if (get == NULL || get(&f) != 0)
		f = NULL;
	dlclose(lib);
	return f;
}

static unsigned long initialize(const char *path) {
	struct functions *f = functions_of(path);
	return f == NULL ? general_error : f->initialize(NULL);
}

static unsigned long set_pin(const char *path, unsigned long session) {
	struct functions *f = functions_of(path);
	return f == NULL ? general_error : f->set_pin(session, NULL, 0, NULL, 0);
}
*/
import "C"

import (
	"unsafe"

	"github.com/miekg/pkcs11"
)

// These two calls need null pointers, which package pkcs11 cannot pass.

// initialize starts the library without locks. With them, OpenSC 0.23 deadlocks if a card is pulled out while it reads it.
func (r *Reader) initialize() error {
	return r.call(func(path *C.char) C.ulong { return C.initialize(path) })
}

// setPINAtPad makes the PIN pad ask for both PINs. OpenSC refuses empty strings as too short.
func (r *Reader) setPINAtPad(s pkcs11.SessionHandle) error {
	return r.call(func(path *C.char) C.ulong { return C.set_pin(path, C.ulong(s)) })
}

func (r *Reader) call(f func(path *C.char) C.ulong) error {
	path := C.CString(r.path)
	defer C.free(unsafe.Pointer(path))
	if result := f(path); result != pkcs11.CKR_OK {
		return pkcs11.Error(result)
	}
	return nil
}
