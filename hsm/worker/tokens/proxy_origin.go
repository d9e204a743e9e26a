// This file finds out which libraries really run in this process. A PKCS#11 proxy passes on the manufacturer and description of
// the module behind it, so C_GetInfo does not show that. The dynamic linker does: it knows each library by its SONAME, also under
// another file name, and behind another module.

package tokens

import (
	"crypto/rand"
	"slices"
	"unsafe"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// makersLibraries has the SONAMEs of the modules that the probe (selftest/probe.go) accepts without a test, by the name of their profile.
var makersLibraries = map[string][]string{
	"SoftHSM 2":                       {p11.SoftHSMLibrary},
	"NSS softoken":                    {"libsoftokn3.so"},
	"YubiKey PIV":                     {"libykcs11.so.2"},
	"TPM 2.0":                         {"libtpm2_pkcs11.so.1"},
	"SmartCard-HSM or Nitrokey HSM 2": {"opensc-pkcs11.so", "onepin-opensc-pkcs11.so"},
}

// An origin says what has been loaded as the module.
type origin struct {
	handle      unsafe.Pointer
	remote      bool // a proxy's client library is loaded; becomes hsm.Info.Remote
	showsOthers bool // C_GetInfo does not name the maker of the tokens, so each token needs its own profile
}

func originOf(path string, names hsm.Info) origin {
	names.Tokens = nil
	remote := p11.LoadedLibrary(p11.P11KitClientLibrary) != nil || p11.LoadedLibrary(p11.Pkcs11ProxyLibrary) != nil
	return origin{handle: p11.LoadedLibrary(path), remote: remote, showsOthers: hsm.MakerOf(names) == nil}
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
			if handle := p11.LoadedLibrary(name); handle != nil {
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

// PadsInSoftware reports whether the worker itself does RSA-OAEP for the token of a session (transfer/rsa_oaep_software.go). It then
// handles package keys in plaintext, so the token must provably be a SoftHSM in this same process. The caller holds Worker.Lock
// for writing.
func (w *Worker) PadsInSoftware(s pkcs11.SessionHandle) bool {
	if !w.Profile.SoftOAEP {
		return false
	}
	softHSM := p11.LoadedLibrary(p11.SoftHSMLibrary)
	if softHSM == nil {
		return false
	}
	if softHSM == w.origin.handle {
		return true
	}

	t := w.openTokenInSlot(w.Lib.SlotOf(s))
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
func (w *Worker) reachesOwnSoftHSM(s pkcs11.SessionHandle) bool {
	witness := p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_PRIVATE, false),
		p11.Attr(pkcs11.CKA_APPLICATION, p11.OwnData), p11.Attr(pkcs11.CKA_LABEL, rand.Text())}
	h, err := w.Lib.Ctx.CreateObject(s, witness)
	if err != nil {
		return false
	}
	defer w.Lib.Ctx.DestroyObject(s, h)

	softHSM := pkcs11.New(p11.SoftHSMLibrary) // it is loaded, and the module has initialized it if it uses it
	if softHSM == nil {
		return false
	}
	defer softHSM.Destroy()
	slots, _ := softHSM.GetSlotList(true) // the list is empty after a failure
	return slices.ContainsFunc(slots, func(slot uint) bool { return findsObject(softHSM, slot, witness) })
}

// findsObject reports whether a search in a new session finds an object.
func findsObject(module *pkcs11.Ctx, slot uint, template p11.Attributes) bool {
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
