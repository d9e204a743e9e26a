// This file tells calls that a module has refused from calls that have failed. A test that passes by refusals needs that when other
// work runs beside it, because a full or busy device fails calls that it would otherwise allow.

package p11

// #include "refusals.h"
import "C"

import (
	"runtime"
	"slices"

	"github.com/miekg/pkcs11"
)

// clearAnswers lists the return values that judge the request, and say nothing about the state of the device.
var clearAnswers = slices.Concat(permanentErrors, []pkcs11.Error{
	pkcs11.CKR_OK, pkcs11.CKR_BUFFER_TOO_SMALL,
	pkcs11.CKR_ATTRIBUTE_SENSITIVE, pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, pkcs11.CKR_TEMPLATE_INCOMPLETE,
	pkcs11.CKR_KEY_NOT_WRAPPABLE, pkcs11.CKR_KEY_UNEXTRACTABLE,
	pkcs11.CKR_WRAPPING_KEY_TYPE_INCONSISTENT, pkcs11.CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT,
})

// AnswersClearly runs f, and reports whether the module has served or refused each call of this goroutine. Any other return value,
// such as CKR_DEVICE_MEMORY, CKR_GENERAL_ERROR or a vendor's own, may have been caused by other work.
func AnswersClearly(f func()) bool {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	takeReturnValues()
	f()
	return !slices.ContainsFunc(takeReturnValues(), func(rv pkcs11.Error) bool { return !slices.Contains(clearAnswers, rv) })
}

// takeReturnValues returns the values that this thread has got from the module since it last asked.
func takeReturnValues() (values []pkcs11.Error) {
	var returned [C.RETURN_VALUES]C.uchar
	C.refusals_take(&returned[0])

	for rv, seen := range returned {
		if seen != 0 {
			values = append(values, pkcs11.Error(rv))
		}
	}
	return values
}
