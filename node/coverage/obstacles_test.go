package coverage

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// TestObstacles: a reader decides by the code, and words it. It also understands the sentences that earlier versions have stored.
func TestObstacles(t *testing.T) {
	for code, before := range map[string]string{ // of d1c7674
		"not-extractable": "not extractable: it was made so that it can never leave this token. " +
			"Make such keys with CKA_EXTRACTABLE=true to have them on all nodes",
		"no-public-key": "its public key is not on the token, so it could not be recognized or proved elsewhere. " +
			"Put its public key or its certificate beside it, with the same ID",
		"no-mac":              "it allows no MAC, so it could not be recognized or proved elsewhere",
		"wrap-with-trusted":   "it may be wrapped only by keys that the device's officer has marked as trusted (CKA_WRAP_WITH_TRUSTED)",
		"always-authenticate": "it asks for its code at each use (CKA_ALWAYS_AUTHENTICATE), so it could not be proved elsewhere",
		"type":                "keys of this kind cannot travel",
		"format: key 1: odd":  "keys of this kind cannot travel: key 1: odd",
		"withheld: CKR: 5":    "its HSM does not give it out: CKR: 5",
	} {
		want, value := readObstacle(code)
		if got, of := readObstacle(before); got != want || of != value || !strings.HasPrefix(code, want) {
			t.Errorf("%q is read as %q and %q", before, got, of)
		}
		if ObstacleWords(code) != ObstacleWords(before) || isPermanent(code) != isPermanent(before) {
			t.Errorf("%q is %q, and %q is %q", code, ObstacleWords(code), before, ObstacleWords(before))
		}
	}

	for said, want := range map[string]string{
		`key "ca": the PKCS#11 module cannot do this: CKR_KEY_NOT_WRAPPABLE (CKR 0x69)`: "its HSM does not release it: " +
			"its settings do not let this key leave (CKR_KEY_NOT_WRAPPABLE)",
		"the PKCS#11 module refused: CKR_VENDOR_7": "its HSM does not release it: the PKCS#11 module refused: CKR_VENDOR_7",
	} {
		if got := ObstacleWords("withheld: " + said); got != want {
			t.Errorf("%s is said as %q", said, got)
		}
	}

	for code, o := range obstacles {
		words := ObstacleWords(code + ": v7")
		if o.text == "" || words == "" || strings.Contains(words, "%") || strings.Contains(o.text+o.more, "%s") != strings.Contains(words, "v7") {
			t.Errorf("%s is said as %q", code, words)
		}
	}

	if got, want := ObstacleWords("doubt: 3 says the module"),
		(hsm.UnverifiedReason{Code: hsm.UnverifiedAsks, Detail: "says the module"}).String(); !strings.HasSuffix(got, want) {
		t.Errorf("a doubt is said as %q, and not as %q", got, want)
	}

	for _, s := range []string{"", "what a later program says: 5"} {
		if ObstacleWords(s) != s || ObstacleCode(s) != "" {
			t.Errorf("%q is said as %q", s, ObstacleWords(s))
		}
	}
}
