// This file classifies the return values of modules, and turns them into errors for the daemon.

package p11

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func ErrKeyChanged() error {
	return &hsm.Error{Code: hsm.NoKey, Detail: "it has changed in the meantime; list the token again"}
}

// IsTransient reports whether an error is about the device's current state, such as being full or unplugged, and not about what it
// can do.
func IsTransient(err error) bool {
	return hsm.Transient(uint(ReturnValue(err))) || errors.Is(err, hsm.DiskFull)
}

// LacksParameters lists the errors by which modules report that they lack a mechanism with these parameters.
var LacksParameters = []pkcs11.Error{pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_MECHANISM_PARAM_INVALID, pkcs11.CKR_FUNCTION_NOT_SUPPORTED}

// AsUnsupported turns the failure to begin an operation into hsm.Unsupported, if it means that the module lacks the mechanism. The
// parameters must be known to be valid, because SoftHSM reports a hash that it lacks as CKR_ARGUMENTS_BAD.
func AsUnsupported(err error) error {
	if code, is := err.(pkcs11.Error); is && (code == pkcs11.CKR_ARGUMENTS_BAD || Returned(err, LacksParameters...)) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: NameOf(code), RV: uint(code)}
	}
	return err
}

// permanentErrors lists the return values that another attempt would give again.
var permanentErrors = []pkcs11.Error{pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, pkcs11.CKR_FUNCTION_NOT_SUPPORTED,
	pkcs11.CKR_ACTION_PROHIBITED, pkcs11.CKR_ATTRIBUTE_READ_ONLY, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, pkcs11.CKR_TEMPLATE_INCONSISTENT,
	pkcs11.CKR_KEY_TYPE_INCONSISTENT, pkcs11.CKR_KEY_SIZE_RANGE, pkcs11.CKR_MECHANISM_PARAM_INVALID}

func IsPermanent(err error) bool {
	code, ok := errors.AsType[pkcs11.Error](err)
	return ok && slices.Contains(permanentErrors, code)
}

// A callError is a PKCS#11 return value with the name of the function that gave it.
type callError struct {
	call string
	code pkcs11.Error
}

func (e callError) Error() string { return NameOf(e.code) + " from " + e.call }
func (e callError) Unwrap() error { return e.code }

// InCall adds the name of a PKCS#11 function to an error that is a bare return value. It leaves other errors as they are.
func InCall(call string, err error) error {
	if code, is := err.(pkcs11.Error); is {
		return callError{call, code}
	}
	return err
}

// Returned reports whether err comes from one of these PKCS#11 return values.
func Returned(err error, codes ...pkcs11.Error) bool { return slices.Contains(codes, ReturnValue(err)) }

// ReturnValue returns the PKCS#11 return value in an error, or CKR_OK if the error is not from the module.
func ReturnValue(err error) pkcs11.Error {
	if e, is := errors.AsType[*hsm.Error](err); is {
		return pkcs11.Error(e.RV)
	}
	code, _ := errors.AsType[pkcs11.Error](err)
	return code
}

// NoteOf says why a test has failed, in the module's words if it has any: no key was on its way here.
func NoteOf(err error) string {
	if err == nil {
		return ""
	}

	e := Failure("", err).(*hsm.Error)
	var note string
	switch {
	case e.RV == 0:
		note = cmp.Or(e.Detail, err.Error())
	case e.Call == "":
		note = NameOf(pkcs11.Error(e.RV))
	default:
		note = callError{e.Call, pkcs11.Error(e.RV)}.Error()
	}

	if e.Attribute != "" {
		note += ". " + e.Attribute
	}
	if e.Code == hsm.Unprotected && e.Advice != "" { // the setting that allows a key domain
		note += ". " + e.Advice
	}
	return note
}

// kinds maps PKCS#11 return values to kinds of failure; all others are hsm.Device.
var kinds = map[pkcs11.Error]hsm.Code{
	pkcs11.CKR_PIN_INCORRECT:            hsm.WrongCode,
	pkcs11.CKR_PIN_INVALID:              hsm.CodeLength,
	pkcs11.CKR_PIN_LEN_RANGE:            hsm.CodeLength,
	pkcs11.CKR_PIN_LOCKED:               hsm.CodeLocked,
	pkcs11.CKR_USER_PIN_NOT_INITIALIZED: hsm.CodeNotSet,
	pkcs11.CKR_USER_NOT_LOGGED_IN:       hsm.NotLoggedIn,
	pkcs11.CKR_KEY_UNEXTRACTABLE:        hsm.NotExtractable,
	pkcs11.CKR_KEY_NOT_WRAPPABLE:        hsm.Unsupported,
	pkcs11.CKR_MECHANISM_INVALID:        hsm.Unsupported,
	pkcs11.CKR_FUNCTION_NOT_SUPPORTED:   hsm.Unsupported,
	pkcs11.CKR_WRAPPED_KEY_INVALID:      hsm.BadWrapped,
	pkcs11.CKR_WRAPPED_KEY_LEN_RANGE:    hsm.BadWrapped,
	pkcs11.CKR_KEY_HANDLE_INVALID:       hsm.NoKey,
	pkcs11.CKR_OBJECT_HANDLE_INVALID:    hsm.NoKey,
	pkcs11.CKR_TOKEN_NOT_PRESENT:        hsm.NoToken,
	pkcs11.CKR_DEVICE_REMOVED:           hsm.NoToken,
	pkcs11.CKR_SLOT_ID_INVALID:          hsm.NoToken,
}

// Failure turns an error of the module into one for the daemon.
func Failure(object string, err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*hsm.Error](err); ok {
		if e.Object == "" {
			e.Object = object
		}
		return e
	}
	code, ok := errors.AsType[pkcs11.Error](err)
	if !ok {
		return &hsm.Error{Code: hsm.Internal, Object: object, Detail: err.Error()}
	}
	kind, known := kinds[code]
	if !known {
		kind = hsm.Device
	}
	called, _ := errors.AsType[callError](err)
	refused, ofAttribute := errors.AsType[attributeError](err)
	if ofAttribute {
		kind = hsm.Unsupported
	}
	return &hsm.Error{Code: kind, Object: object, Detail: NameOf(code), RV: uint(code), Call: called.call, Attribute: refused.attribute}
}

// Explain gives an error of the module another kind and an explanation, unless it has a cause of its own.
func Explain(err error, kind hsm.Code, object, why string) error {
	e := *Failure(object, err).(*hsm.Error)
	if e.RV != 0 && e.Attribute == "" && !IsTransient(err) {
		e.Code, e.Detail = kind, why+e.Detail
	}
	return &e
}

// NameOf is the CKR_ name of a return value.
func NameOf(code pkcs11.Error) string {
	if code == pkcs11.CKR_ACTION_PROHIBITED { // which miekg/pkcs11 has no name for
		return "CKR_ACTION_PROHIBITED"
	}
	text := code.Error() // "pkcs11: 0x5: CKR_GENERAL_ERROR"
	if i := strings.LastIndex(text, "CKR_"); i >= 0 {
		return text[i:]
	}
	return fmt.Sprintf("CKR 0x%X", uint(code))
}
