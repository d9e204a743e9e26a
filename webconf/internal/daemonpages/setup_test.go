package daemonpages

import (
	"strings"
	"testing"
)

func TestFingerprintEnds(t *testing.T) {
	whole := strings.Repeat("AB:", 28) + "12:34:56:7F"
	if seen := withoutEnd(whole); seen != strings.Repeat("AB:", 28) {
		t.Errorf("it shows %s", seen)
	}
	for typed, want := range map[string]bool{"12:34:56:7F": true, "1234567f": true, " 12 34 56 7f ": true, whole: true, strings.ReplaceAll(strings.ToLower(whole), ":", ""): true,
		"": false, "7F": false, "2345677F": false, "AB:12:34:56:7F": false, "1234567": false, whole + "00": false, whole[3:]: false} {
		if sameEnd(typed, whole) != want {
			t.Errorf("%q: not %t", typed, want)
		}
	}
}
