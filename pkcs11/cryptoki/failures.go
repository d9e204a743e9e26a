// This file turns errors into PKCS#11 return values. Those say little, so it also records the reasons in the log and for
// "keyferry-client status".

package cryptoki

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/miekg/pkcs11"
)

// A failure is a return value with a reason for the status and the log. Failures that are part of normal use have no reason.
type failure struct {
	rv     uint64
	reason string
}

func (f *failure) Error() string { return f.reason }

// status returns a failure that is part of normal use, and is not logged.
func status(rv uint64) error { return &failure{rv: rv} }

// refusal returns a failure with a reason.
func refusal(rv uint64, format string, args ...any) error {
	return &failure{rv, fmt.Sprintf(format, args...)}
}

// fail sets the return value of the call, and records the reason.
func (c *call) fail(err error) {
	c.rv = c.returnValue(err)
	if p11client.CodeOf(err) == p11client.WrongPIN && len(c.proof) > 0 {
		c.removeRecord(recordLogin) // the client has enrolled again, and the program must be able to log in
	}
	if err.Error() == "" {
		return
	}
	if _, known := errors.AsType[*p11client.Error](err); !known { // the slot records its own errors
		c.explain("%v (%s)", err, nameOf(c.rv))
	}
	if c.recent.shouldLog(c.function+err.Error(), c.logging.Allow) {
		c.log.Warn("a PKCS#11 call failed", "function", c.function, "result", nameOf(c.rv), "reason", err.Error())
	}
}

// explain puts a reason into "keyferry-client status", and does not make the call fail.
func (c *call) explain(format string, args ...any) {
	c.slot.Refused(c.ctx, c.function, fmt.Sprintf(format, args...))
}

// returnValue translates an error. It avoids values such as CKR_DEVICE_REMOVED, after which programs abandon their sessions.
func (c *call) returnValue(err error) uint64 {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.rv
	}

	either := func(inUse, inChange uint64) uint64 {
		if c.isChange {
			return inChange
		}
		return inUse
	}

	switch p11client.CodeOf(err) {
	case p11client.WrongPIN:
		if c.function == "C_Login" {
			return pkcs11.CKR_PIN_INCORRECT
		}
		return pkcs11.CKR_USER_NOT_LOGGED_IN
	case p11client.UnknownClient, p11client.Expired, p11client.Suspended:
		return pkcs11.CKR_FUNCTION_REJECTED
	case p11client.RightDenied, p11client.KeyDenied, p11client.UseDenied, p11client.KeyUnusable:
		return either(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, pkcs11.CKR_ACTION_PROHIBITED)
	case p11client.Invalid, p11client.Conflict:
		return either(pkcs11.CKR_DATA_INVALID, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID)
	case p11client.NoKey:
		return either(pkcs11.CKR_KEY_HANDLE_INVALID, pkcs11.CKR_OBJECT_HANDLE_INVALID)
	case p11client.BadCiphertext:
		return pkcs11.CKR_ENCRYPTED_DATA_INVALID
	case p11client.Unsupported:
		return pkcs11.CKR_MECHANISM_INVALID
	}

	return pkcs11.CKR_DEVICE_ERROR
}

// recentFailures keeps a program that repeats a call from filling the log, and from hiding the failures of others.
type recentFailures struct {
	mu     sync.Mutex
	logged map[string]time.Time
}

// shouldLog reports whether to log a failure: it was not logged in the last minute, and allow returns true.
func (r *recentFailures) shouldLog(text string, allow func() bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.logged[text]) < time.Minute || !allow() {
		return false
	}
	if r.logged == nil {
		r.logged = map[string]time.Time{}
	}
	maps.DeleteFunc(r.logged, func(_ string, at time.Time) bool { return time.Since(at) >= time.Minute })
	r.logged[text] = time.Now()
	return true
}

// nameOf returns the name of a return value, for the log. pkcs11.Error has them too, but needs cgo, which the agent is built without.
func nameOf(rv uint64) string { return cmp.Or(returnNames[rv], fmt.Sprintf("%#x", rv)) }

var returnNames = map[uint64]string{
	pkcs11.CKR_ACTION_PROHIBITED:          "CKR_ACTION_PROHIBITED",
	pkcs11.CKR_ARGUMENTS_BAD:              "CKR_ARGUMENTS_BAD",
	pkcs11.CKR_ATTRIBUTE_READ_ONLY:        "CKR_ATTRIBUTE_READ_ONLY",
	pkcs11.CKR_ATTRIBUTE_SENSITIVE:        "CKR_ATTRIBUTE_SENSITIVE",
	pkcs11.CKR_ATTRIBUTE_TYPE_INVALID:     "CKR_ATTRIBUTE_TYPE_INVALID",
	pkcs11.CKR_ATTRIBUTE_VALUE_INVALID:    "CKR_ATTRIBUTE_VALUE_INVALID",
	pkcs11.CKR_CURVE_NOT_SUPPORTED:        "CKR_CURVE_NOT_SUPPORTED",
	pkcs11.CKR_DATA_INVALID:               "CKR_DATA_INVALID",
	pkcs11.CKR_DATA_LEN_RANGE:             "CKR_DATA_LEN_RANGE",
	pkcs11.CKR_DEVICE_ERROR:               "CKR_DEVICE_ERROR",
	pkcs11.CKR_DEVICE_MEMORY:              "CKR_DEVICE_MEMORY",
	pkcs11.CKR_ENCRYPTED_DATA_INVALID:     "CKR_ENCRYPTED_DATA_INVALID",
	pkcs11.CKR_ENCRYPTED_DATA_LEN_RANGE:   "CKR_ENCRYPTED_DATA_LEN_RANGE",
	pkcs11.CKR_FUNCTION_NOT_PARALLEL:      "CKR_FUNCTION_NOT_PARALLEL",
	pkcs11.CKR_FUNCTION_NOT_SUPPORTED:     "CKR_FUNCTION_NOT_SUPPORTED",
	pkcs11.CKR_FUNCTION_REJECTED:          "CKR_FUNCTION_REJECTED",
	pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED: "CKR_KEY_FUNCTION_NOT_PERMITTED",
	pkcs11.CKR_KEY_HANDLE_INVALID:         "CKR_KEY_HANDLE_INVALID",
	pkcs11.CKR_KEY_NOT_NEEDED:             "CKR_KEY_NOT_NEEDED",
	pkcs11.CKR_KEY_NOT_WRAPPABLE:          "CKR_KEY_NOT_WRAPPABLE",
	pkcs11.CKR_KEY_SIZE_RANGE:             "CKR_KEY_SIZE_RANGE",
	pkcs11.CKR_KEY_TYPE_INCONSISTENT:      "CKR_KEY_TYPE_INCONSISTENT",
	pkcs11.CKR_KEY_UNEXTRACTABLE:          "CKR_KEY_UNEXTRACTABLE",
	pkcs11.CKR_MECHANISM_INVALID:          "CKR_MECHANISM_INVALID",
	pkcs11.CKR_MECHANISM_PARAM_INVALID:    "CKR_MECHANISM_PARAM_INVALID",
	pkcs11.CKR_OBJECT_HANDLE_INVALID:      "CKR_OBJECT_HANDLE_INVALID",
	pkcs11.CKR_OPERATION_ACTIVE:           "CKR_OPERATION_ACTIVE",
	pkcs11.CKR_OPERATION_NOT_INITIALIZED:  "CKR_OPERATION_NOT_INITIALIZED",
	pkcs11.CKR_PIN_INCORRECT:              "CKR_PIN_INCORRECT",
	pkcs11.CKR_RANDOM_SEED_NOT_SUPPORTED:  "CKR_RANDOM_SEED_NOT_SUPPORTED",
	pkcs11.CKR_SAVED_STATE_INVALID:        "CKR_SAVED_STATE_INVALID",
	pkcs11.CKR_SESSION_READ_ONLY:          "CKR_SESSION_READ_ONLY",
	pkcs11.CKR_SIGNATURE_INVALID:          "CKR_SIGNATURE_INVALID",
	pkcs11.CKR_SIGNATURE_LEN_RANGE:        "CKR_SIGNATURE_LEN_RANGE",
	pkcs11.CKR_STATE_UNSAVEABLE:           "CKR_STATE_UNSAVEABLE",
	pkcs11.CKR_TEMPLATE_INCOMPLETE:        "CKR_TEMPLATE_INCOMPLETE",
	pkcs11.CKR_TEMPLATE_INCONSISTENT:      "CKR_TEMPLATE_INCONSISTENT",
	pkcs11.CKR_TOKEN_NOT_PRESENT:          "CKR_TOKEN_NOT_PRESENT",
	pkcs11.CKR_USER_ALREADY_LOGGED_IN:     "CKR_USER_ALREADY_LOGGED_IN",
	pkcs11.CKR_USER_NOT_LOGGED_IN:         "CKR_USER_NOT_LOGGED_IN",
	pkcs11.CKR_USER_TYPE_INVALID:          "CKR_USER_TYPE_INVALID",
	pkcs11.CKR_WRAPPED_KEY_INVALID:        "CKR_WRAPPED_KEY_INVALID",
	pkcs11.CKR_WRAPPED_KEY_LEN_RANGE:      "CKR_WRAPPED_KEY_LEN_RANGE",
}
