package tokens

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// Keys that the time limit leaves unverified are in doubt, and are listed under the only public key that could be theirs. The next
// refresh of the listing continues with them. No module is asked.
func TestPairLater(t *testing.T) {
	defer func(was time.Duration) { provingTime = was }(provingTime)
	provingTime = -1
	one := func(class uint, id, public string) p11.Object {
		o := p11.Object{Class: class, Values: map[uint][]byte{pkcs11.CKA_ID: []byte(id)}, Pairing: p11.Pairing{Kind: "P-256"}}
		if public != "" {
			o.Public = []byte(public)
		}
		return o
	}

	var c Listing
	c.reset(p11.ObjectMap{
		1: one(pkcs11.CKO_PRIVATE_KEY, "a", ""), 2: one(pkcs11.CKO_PUBLIC_KEY, "a", "A"),
		3: one(pkcs11.CKO_PRIVATE_KEY, "b", ""), 4: one(pkcs11.CKO_PRIVATE_KEY, "b", ""), 5: one(pkcs11.CKO_PUBLIC_KEY, "b", "B"),
		6: one(pkcs11.CKO_PRIVATE_KEY, "c", ""), 7: one(pkcs11.CKO_PUBLIC_KEY, "c", "C"), 8: one(pkcs11.CKO_CERTIFICATE, "c", "D"),
		9: one(pkcs11.CKO_PRIVATE_KEY, "d", "E"), 10: one(pkcs11.CKO_PRIVATE_KEY, "e", ""), 11: one(pkcs11.CKO_PUBLIC_KEY, "e", "E"),
	})
	NewWorker().identifyPrivateKeys(nil, 0, &c)

	for h, want := range map[pkcs11.ObjectHandle]string{1: "A", 3: "", 4: "", 6: "", 9: "E", 10: ""} {
		o := c.Objects[h]
		if later := o.Unverified.Code == hsm.UnverifiedLater; string(o.Public) != want || later == (h == 9) {
			t.Errorf("key %d: public key %q, doubt %d", h, o.Public, o.Unverified.Code)
		}
	}

	if c.nextProofAt.IsZero() || c.nextProofAt.After(time.Now()) {
		t.Errorf("the next look goes on at %v", c.nextProofAt)
	}
}
