package keyforms

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// TestForeignTypes: keys that cannot be copied have their name and the true reason, and keep the fingerprint of released versions.
func TestForeignTypes(t *testing.T) {
	for kind, want := range map[string][2]string{
		"0x4A": {"ML-DSA", "does not tell the parameter set"}, "0x46": {"HSS/LMS", "one-time signatures"},
		"EC 06032b6571": {"Ed448", "does not test Ed448 signatures"},
		"0x47":          {"XMSS", "one-time signatures"}, "0x48": {"XMSS-MT", "one-time signatures"},
		"0x49":       {"ML-KEM", "an ML-KEM key cannot sign"},
		"0x4B":       {"SLH-DSA", "does not test SLH-DSA signatures"},
		"0x80000001": {"0x80000001", "cannot identify or test"},
	} {
		k := hsm.Key{Class: hsm.PrivateKey, Type: kind, ID: []byte{1}, Label: "pq", Unverified: hsm.UnverifiedReason{Code: hsm.UnverifiedNames}}
		if why := coverage.ObstacleWords(Obstacle(k)); k.Kind() != want[0] || !strings.Contains(why, want[1]) {
			t.Errorf("%s is called %s, and stays because %s", kind, k.Kind(), why)
		}
		if fp := Fingerprint(k); kind == "0x4A" && fp != "523dbb37a1cdeeae070fbbbe6a8c3cc5575d8c8054897e5fbd5132f7b4fca36f" {
			t.Errorf("the fingerprint has changed to %s", fp)
		}
	}
}
