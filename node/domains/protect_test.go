package domains

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

func TestWhichKeysNeedProtection(t *testing.T) {
	for _, c := range []struct {
		name string
		key  hsm.Key
		want bool
	}{
		{"any key can wrap it", hsm.Key{Class: hsm.PrivateKey, Sensitive: true, Extractable: true}, true},
		{"it can be read", hsm.Key{Class: hsm.PrivateKey, Extractable: true, WrapTrusted: true}, true},
		{"only trusted keys can wrap it", hsm.Key{Class: hsm.PrivateKey, Sensitive: true, Extractable: true, WrapTrusted: true}, false},
		{"it is not extractable", hsm.Key{Class: hsm.PrivateKey, Sensitive: true}, false},
		{"a secret key", hsm.Key{Class: hsm.SecretKey, Extractable: true}, false},
		{"a key of Keyferry itself", hsm.Key{Class: hsm.PrivateKey, Extractable: true, ID: []byte("keyferry:transport")}, false},
	} {
		if got := len(exposed(hsm.Objects{Keys: []hsm.Key{c.key}})) > 0; got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestWhenTheKeysOfOtherProgramsAreProtected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time is virtual
		n := newWorld(t, 1).nodes["node1"]
		domainKey := hsm.Key{Class: hsm.SecretKey, ID: []byte(hsm.DomainKey + "/" + domainA)}
		first := hsm.Key{Class: hsm.PrivateKey, Ref: hsm.Ref{Handle: 1}}
		second := hsm.Key{Class: hsm.PrivateKey, Ref: hsm.Ref{Handle: 2}}
		check := func(what string, want time.Time, keys ...hsm.Key) {
			t.Helper()
			n.Saw(slot, hsm.Objects{Keys: keys})
			if got := n.seen[slot].due; !got.Equal(want) {
				t.Errorf("%s: due at %v, want %v", what, got, want)
			}
		}

		check("a token without a domain key", time.Time{}, first)
		check("no exposed key", time.Time{}, domainKey)

		due := time.Now().Add(3 * time.Second)
		check("the program gets time to finish a new key", due, domainKey, first)
		<-time.After(time.Second)
		check("further keys do not postpone that", due, domainKey, first, second)

		tomorrow := time.Now().Add(refusedPause)
		n.schedule(slot, tomorrow)
		check("keys that the HSM has refused keep their pause", tomorrow, domainKey, first, second)
		check("a change among them ends it", time.Now().Add(3*time.Second), domainKey, second)
	})
}
