// This file finds a slot in which a new token can be initialized. C_InitToken destroys all keys of an existing token, so any sign
// of one rules the slot out.

package tokens

import (
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// freeSlot finds a slot for a new token. Before anything is initialized, it refuses a PIN of the wrong length, and a label with
// which the token could not be told from another. The caller holds Worker.Lock.
func (w *Worker) freeSlot(a hsm.InitTokenArgs) (hsm.TokenInfo, error) {
	info, err := w.Describe()
	if err != nil {
		return hsm.TokenInfo{}, err
	}

	free, err := info.Free()
	if err != nil {
		return free, err
	}
	if n := len(a.Code); n < free.MinCode || n > free.MaxCode {
		return free, &hsm.Error{Code: hsm.CodeLength, Object: "new token " + a.Label, Detail: fmt.Sprintf("it takes %d to %d bytes", free.MinCode, free.MaxCode)}
	}

	address := hsm.Address(free.Number, a.Label)
	for _, t := range info.Tokens {
		if t.Initialized && hsm.Address(t.Number, t.Label) == address {
			return free, &hsm.Error{Code: hsm.NotUnique, Object: "new token " + a.Label,
				Detail: "this device gives all its tokens one serial number, or none, and has a token with that label already: choose another label"}
		}
	}
	return free, nil
}

// signsOfToken returns the signs of a token in a slot that the module reports as uninitialized, or "". Some devices
// do not set CKF_TOKEN_INITIALIZED on tokens that hold keys, and initializing one destroys them.
func (w *Worker) signsOfToken(t hsm.TokenInfo) string {
	switch {
	case t.CodeSet:
		return "it has an authentication code"
	case t.Label != "" && w.Profile.OneToken == "": // NSS has a label for its token from the start
		return fmt.Sprintf("it is called %q", t.Label)
	}

	s, err := w.Lib.OpenSession(t.SlotID, pkcs11.CKF_SERIAL_SESSION)
	if err == pkcs11.Error(pkcs11.CKR_TOKEN_NOT_RECOGNIZED) {
		return "" // what SoftHSM answers where there is no token
	}
	if err != nil {
		return "what it holds cannot be seen: " + err.Error()
	}
	defer w.Lib.CloseSession(s)

	if err := w.Lib.FindObjectsInit(s, nil); err != nil {
		return "what it holds cannot be seen: " + err.Error()
	}
	defer w.Lib.FindObjectsFinal(s)

	switch found, _, err := w.Lib.FindObjects(s, 1); {
	case err != nil:
		return "what it holds cannot be seen: " + err.Error()
	case len(found) > 0:
		return "it holds objects"
	}
	return ""
}
