package coverage

import "regexp"

var returnCode = regexp.MustCompile(`CKR_[A-Z0-9_]+`)

var withheldWords = map[string]string{
	"CKR_KEY_NOT_WRAPPABLE":              "its settings do not let this key leave",
	"CKR_KEY_UNEXTRACTABLE":              "its settings do not let this key leave",
	"CKR_KEY_FUNCTION_NOT_PERMITTED":     "its settings do not let this key leave",
	"CKR_ACTION_PROHIBITED":              "its settings do not let this key leave",
	"CKR_FUNCTION_NOT_SUPPORTED":         "it cannot wrap keys",
	"CKR_MECHANISM_INVALID":              "it does not have the algorithm for wrapping it",
	"CKR_MECHANISM_PARAM_INVALID":        "it does not have the algorithm for wrapping it",
	"CKR_KEY_SIZE_RANGE":                 "it does not wrap keys of this size",
	"CKR_WRAPPING_KEY_SIZE_RANGE":        "it does not wrap keys of this size",
	"CKR_WRAPPING_KEY_TYPE_INCONSISTENT": "it does not wrap keys of this type",
	"CKR_WRAPPING_KEY_HANDLE_INVALID":    "it does not accept the key for wrapping",
	"CKR_DEVICE_ERROR":                   "it failed; this is tried again",
	"CKR_DEVICE_MEMORY":                  "it has no memory left; this is tried again",
	"CKR_DEVICE_REMOVED":                 "it was removed",
	"CKR_FUNCTION_FAILED":                "it failed; this is tried again",
	"CKR_GENERAL_ERROR":                  "it failed; this is tried again",
	"CKR_SESSION_COUNT":                  "too many programs use it; this is tried again",
	"CKR_USER_NOT_LOGGED_IN":             "its token was closed; this is tried again",
}

// inOwnWords explains the PKCS#11 code with which an HSM refused to release a key. An unknown error is returned unchanged.
func inOwnWords(err string) string {
	code := returnCode.FindString(err)
	if words, known := withheldWords[code]; known {
		return words + " (" + code + ")"
	}
	return err
}
