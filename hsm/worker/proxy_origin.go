package worker

/*
#cgo LDFLAGS: -ldl
#include <dlfcn.h>
#include <stdlib.h>
*/
import "C"

import (
	"crypto/rand"
	"slices"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A proxy passes on the names of the module behind it, so they do not show what runs in this process. The dynamic linker does:
// it knows each library by its SONAME, also under another file name, and behind another module.

const (
	softHSMLibrary      = "libsofthsm2.so"
	p11KitClientLibrary = "p11-kit-client.so"
	pkcs11ProxyLibrary  = "libpkcs11-proxy.so.0"
)

// makersLibraries has the modules that the probe vouches for without a test, by the name of their profile.
var makersLibraries = map[string][]string{
	"SoftHSM 2":                       {softHSMLibrary},
	"NSS softoken":                    {"libsoftokn3.so"},
	"YubiKey PIV":                     {"libykcs11.so.2"},
	"TPM 2.0":                         {"libtpm2_pkcs11.so.1"},
	"SmartCard-HSM or Nitrokey HSM 2": {"opensc-pkcs11.so", "onepin-opensc-pkcs11.so"},
}

// loadedLibrary returns the handle of a library that is in this process, or nil. It loads none.
func loadedLibrary(name string) unsafe.Pointer {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	return C.dlopen(text, C.RTLD_LAZY|C.RTLD_NOLOAD)
}

// An origin says what has been loaded as the module.
type origin struct {
	handle      unsafe.Pointer
	remote      bool // see hsm.Info
	showsOthers bool // its name does not tell the maker of its tokens
}

func originOf(path string, names hsm.Info) origin {
	names.Tokens = nil
	remote := loadedLibrary(p11KitClientLibrary) != nil || loadedLibrary(pkcs11ProxyLibrary) != nil
	return origin{handle: loadedLibrary(path), remote: remote, showsOthers: hsm.MakerOf(names) == nil}
}

// addTo adds to the names of a module whether the libraries that they suggest are in this process.
func (o origin) addTo(info *hsm.Info) {
	info.Remote = o.remote
	claims := []hsm.Profile{hsm.ProfileOf(*info)}
	if o.showsOthers {
		for _, t := range info.Tokens {
			claims = append(claims, info.ProfileOf(t))
		}
	}

	for _, p := range claims {
		var handles []unsafe.Pointer
		libraries, known := makersLibraries[p.Name]
		for _, name := range libraries {
			if handle := loadedLibrary(name); handle != nil {
				handles = append(handles, handle)
			}
		}
		if known && !slices.Contains(handles, o.handle) {
			info.Indirect = true
		}
		if p.Software && len(handles) == 0 {
			info.Elsewhere = true
		}
	}
}

// padsInSoftware reports whether this process does RSA-OAEP for the token of a session. It then handles package keys in the clear,
// so the token must be proved to be in its own memory. The caller holds the lock for writing.
func (w *worker) padsInSoftware(s pkcs11.SessionHandle) bool {
	if !w.profile.SoftOAEP {
		return false
	}
	softHSM := loadedLibrary(softHSMLibrary)
	if softHSM == nil {
		return false
	}
	if softHSM == w.origin.handle {
		return true
	}

	t := w.openTokenInSlot(w.lib.slotOf(s))
	if t == nil {
		return w.reachesOwnSoftHSM(s)
	}
	if !t.inProcess.Load() {
		t.inProcess.Store(w.reachesOwnSoftHSM(s))
	}
	return t.inProcess.Load()
}

// reachesOwnSoftHSM creates a session object through the module, and looks for it directly in the SoftHSM of this process.
// No other process can see a session object.
func (w *worker) reachesOwnSoftHSM(s pkcs11.SessionHandle) bool {
	witness := attributes{attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_PRIVATE, false),
		attr(pkcs11.CKA_APPLICATION, ownData), attr(pkcs11.CKA_LABEL, rand.Text())}
	h, err := w.lib.Ctx.CreateObject(s, witness)
	if err != nil {
		return false
	}
	defer w.lib.Ctx.DestroyObject(s, h)

	softHSM := pkcs11.New(softHSMLibrary) // it is loaded, and the module has initialized it if it uses it
	if softHSM == nil {
		return false
	}
	defer softHSM.Destroy()
	slots, _ := softHSM.GetSlotList(true) // none after a failure
	return slices.ContainsFunc(slots, func(slot uint) bool { return findsObject(softHSM, slot, witness) })
}

// findsObject reports whether a search in a new session finds an object.
func findsObject(module *pkcs11.Ctx, slot uint, template attributes) bool {
	s, err := module.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION)
	if err != nil {
		return false
	}
	defer module.CloseSession(s)

	if err := module.FindObjectsInit(s, template); err != nil {
		return false
	}
	defer module.FindObjectsFinal(s)
	found, _, err := module.FindObjects(s, 1)
	return err == nil && len(found) == 1
}
