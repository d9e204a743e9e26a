package coverage

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An obstacle keeps a key on its token. model.Held stores it as a code, optionally followed by a colon and a value; decisions
// use only the code. A report from before protocol 3 has a sentence instead, so ObstacleCode reads both forms.
const (
	ObstacleExtractable  = "not-extractable"
	ObstaclePublic       = "no-public-key"
	ObstacleCheck        = "no-mac"
	ObstacleFilled       = "padded"
	ObstacleTemplate     = "template"
	ObstacleCurve        = "curve"
	ObstacleUpgrade      = "upgrade"
	ObstacleTrusted      = "wrap-with-trusted"
	ObstacleAlways       = "always-authenticate"
	ObstacleNoProof      = "no-signature"
	ObstacleDestroyed    = "destroyed"
	ObstacleType         = "type"                     // its certificates can be copied
	ObstacleFormat       = "format"                   // its certificates cannot be copied either; value: what packages cannot express
	ObstacleUnverified   = "doubt"                    // value: the number of the hsm.UnverifiedCode, and what the module says
	ObstacleWithheld     = "withheld"                 // value: the error
	obstacleCertificates = model.ObstacleCertificates // value: how many it has
)

// An obstacleText describes an obstacle to users, with the remedy if there is one.
type obstacleText struct {
	text      string
	more      string // details or a remedy, shown after text and a colon; only this part may name a key
	legacy    string // the sentence of protocol 2
	permanent bool   // the obstacle never ends; others end with a change on the token
}

var obstacles = map[string]obstacleText{
	ObstacleExtractable: {permanent: true,
		text:   "not extractable",
		more:   "the token does not let Keyferry copy it. That needs CKA_EXTRACTABLE=true, and some devices, such as a TPM, create no such keys",
		legacy: "not extractable: it was made so that it can never leave this token. Make such keys with CKA_EXTRACTABLE=true to have them on all nodes"},
	ObstaclePublic: {
		text: "its public key is not on the token, so no other node could recognize or test it",
		more: "add its public key or its certificate to the token, with the same ID",
		legacy: "its public key is not on the token, so it could not be recognized or proved elsewhere. " +
			"Put its public key or its certificate beside it, with the same ID"},
	ObstacleCheck: {permanent: true,
		text:   "this HSM can make no MAC with it, so no other node could recognize or test it",
		legacy: "it allows no MAC, so it could not be recognized or proved elsewhere"},
	ObstacleFilled: {permanent: true,
		text: "this HSM adds zero bytes when it wraps this key, and a copy with more than 64 bytes would make other MACs",
		more: "create a key whose length is a multiple of 8 bytes",
		legacy: "this HSM adds zero bytes to it when it is wrapped, and with a secret of more than 64 bytes it would make other MACs elsewhere. " +
			"Make one whose length is a multiple of 8 bytes"},
	ObstacleTemplate: {permanent: true,
		text: "a template limits what it may wrap, unwrap or derive (CKA_UNWRAP_TEMPLATE or a similar attribute)",
		more: "a copy would not have it, and would give out what this key protects",
		legacy: "what it may wrap, unwrap or derive has to fit a template (CKA_UNWRAP_TEMPLATE or one of its siblings), " +
			"which a copy would not have: it would give out elsewhere what it guards here"},
	ObstacleCurve: {permanent: true, text: "Keyferry does not know its elliptic curve", legacy: "it is on a curve that Keyferry does not know"},
	ObstacleUpgrade: {
		text: "an earlier version could not copy such a key", more: "activate the slot, so that the node lists its keys again",
		legacy: "older programs cannot import such a key: it travels as soon as all nodes are upgraded"},
	ObstacleTrusted: {permanent: true,
		text:   "only keys that the security officer of the HSM has marked as trusted may wrap it (CKA_WRAP_WITH_TRUSTED)",
		legacy: "it may be wrapped only by keys that the device's officer has marked as trusted (CKA_WRAP_WITH_TRUSTED)"},
	ObstacleAlways: {permanent: true,
		text:   "it asks for its authentication code each time it is used (CKA_ALWAYS_AUTHENTICATE), so no other node could test it",
		legacy: "it asks for its code at each use (CKA_ALWAYS_AUTHENTICATE), so it could not be proved elsewhere"},
	ObstacleNoProof: {permanent: true,
		text: "under a wrapping key, only key pairs that may sign are copied, and RSA keys only if they allow PKCS #1 v1.5",
		more: "copy it with the maker's tools"},
	ObstacleDestroyed: {text: "somebody has ordered this key to be destroyed on all nodes", legacy: "it is destroyed everywhere, by order"},
	ObstacleType: {permanent: true,
		text: "its HSM cannot wrap keys of this type", more: "use an EC or RSA key, or a module that wraps Ed25519 keys, such as SoftHSM 2.7",
		legacy: "keys of this kind cannot travel"},
	ObstacleFormat:       {permanent: true, text: "keys of this type cannot be copied", more: "%s", legacy: "keys of this kind cannot travel: %s"},
	ObstacleUnverified:   {text: "it is not certain which key this is", more: "%s", legacy: "it is not certain which key this is: %s"},
	ObstacleWithheld:     {text: "its HSM does not release it", more: "%s", legacy: "its HSM does not give it out: %s"},
	obstacleCertificates: {text: "%s certificates have its ID, which is too many", more: "remove those that nobody needs"},
}

// readObstacle returns the code and the value of an obstacle. The code is empty for an unknown sentence.
func readObstacle(s string) (code, value string) {
	if s == "" {
		return "", ""
	}

	code, value, _ = strings.Cut(s, ": ")
	if _, known := obstacles[code]; known {
		return code, value
	}

	for code, o := range obstacles {
		start, _, valued := strings.Cut(o.legacy, "%s")
		if o.legacy != "" && s == o.legacy {
			return code, ""
		}
		if valued && strings.HasPrefix(s, start) {
			return code, strings.TrimPrefix(s, start)
		}
	}

	return "", s
}

// ObstacleCode returns the code of an obstacle, on which decisions are based.
func ObstacleCode(s string) string {
	code, _ := readObstacle(s)
	return code
}

// isPermanent reports whether an obstacle is permanent.
func isPermanent(obstacle string) bool { return obstacles[ObstacleCode(obstacle)].permanent }

// ObstacleWords describes an obstacle to users.
func ObstacleWords(s string) string {
	code, value := readObstacle(s)
	switch code {
	case "":
		return s
	case ObstacleWithheld:
		value = explainReturnCode(value)
	}
	if o := obstacles[code]; o.more != "" {
		return withValue(o.text+": "+o.more, code, value)
	}
	return ObstacleSummary(s)
}

// ObstacleSummary is ObstacleWords without the remedy and the details.
func ObstacleSummary(s string) string {
	code, value := readObstacle(s)
	return cmp.Or(withValue(obstacles[code].text, code, value), s)
}

var unverifiedPattern = regexp.MustCompile(`^(\d{1,3})(?: (.*))?$`)

// withValue puts the value of an obstacle in place of the %s in text. An hsm.UnverifiedCode is replaced by its description.
func withValue(text, code, value string) string {
	if m := unverifiedPattern.FindStringSubmatch(value); m != nil && code == ObstacleUnverified {
		d := hsm.UnverifiedReason{Detail: m[2]}
		fmt.Sscan(m[1], &d.Code)
		value = d.String()
	}
	return acts.Line(strings.Replace(text, "%s", value, 1))
}

// InWords returns h with its obstacle as a sentence, for the console and the API.
func InWords(h model.Held) model.Held {
	h.Obstacle = ObstacleWords(h.Obstacle)
	return h
}

var returnCode = regexp.MustCompile(`CKR_[A-Z0-9_]+`)

var returnCodeTexts = map[string]string{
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

// explainReturnCode explains the PKCS#11 code with which an HSM refused to release a key. An unknown error is returned unchanged.
func explainReturnCode(err string) string {
	code := returnCode.FindString(err)
	if words, known := returnCodeTexts[code]; known {
		return words + " (" + code + ")"
	}
	return err
}
