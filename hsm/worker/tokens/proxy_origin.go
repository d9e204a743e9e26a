// This file finds out which libraries really run in this process. A PKCS#11 proxy passes on the manufacturer and description of
// the module behind it, so C_GetInfo does not show that. The dynamic linker does: it knows each library by its SONAME, also under
// another file name, and behind another module.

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

const (
	softHSMLibrary      = "libsofthsm2.so"
	p11KitClientLibrary = "p11-kit-client.so"
	pkcs11ProxyLibrary  = "libpkcs11-proxy.so.0"
)

// makersLibraries has the SONAMEs of the modules that the probe (probe.go) accepts without a test, by the name of their profile.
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
	remote      bool // a proxy's client library is loaded; becomes hsm.Info.Remote
	showsOthers bool // C_GetInfo does not name the maker of the tokens, so each token needs its own profile
}

func originOf(path string, names hsm.Info) origin {
	names.Tokens = nil
	remote := loadedLibrary(p11KitClientLibrary) != nil || loadedLibrary(pkcs11ProxyLibrary) != nil
	return origin{handle: loadedLibrary(path), remote: remote, showsOthers: hsm.MakerOf(names) == nil}
}

// addTo compares the makers that info names with the libraries in this process. It sets Indirect if the maker's library is not the
// module itself, and Elsewhere if a software token's library is not loaded at all.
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

// padsInSoftware reports whether the worker itself does RSA-OAEP for the token of a session (rsa_oaep_software.go). It then
// handles package keys in plaintext, so the token must provably be a SoftHSM in this same process. The caller holds worker.lock
// for writing.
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
	slots, _ := softHSM.GetSlotList(true) // the list is empty after a failure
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
