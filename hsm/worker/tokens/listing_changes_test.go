package tokens

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// randomObject returns an object whose ID, label and public key others often share.
func randomObject(r *rand.Rand) p11.Object {
	some := func(prefix string, n int) []byte {
		if i := r.IntN(n + 1); i < n {
			return fmt.Append(nil, prefix, i)
		}
		return nil
	}

	classes := []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE, pkcs11.CKO_SECRET_KEY, pkcs11.CKO_DATA}
	o := p11.Object{Class: classes[r.IntN(len(classes))], Incomplete: r.IntN(20) == 0, Values: map[uint][]byte{
		pkcs11.CKA_ID: some("id", 20), pkcs11.CKA_LABEL: some("label", 2), pkcs11.CKA_VALUE: some("value", 4),
		pkcs11.CKA_KEY_TYPE: binary.NativeEndian.AppendUint64(nil, pkcs11.CKK_EC), pkcs11.CKA_SENSITIVE: {1}, pkcs11.CKA_WRAP_WITH_TRUSTED: {1},
	}}

	switch {
	case o.Class != pkcs11.CKO_SECRET_KEY && o.Class != pkcs11.CKO_DATA:
		o.Public = some("public", 12)
	case r.IntN(20) == 0:
		o.Values[pkcs11.CKA_ID] = p11.DomainID("a")
	}
	return o
}

// A daemon that applies the changes has the same listing as if all objects were assembled, however far it was behind.
func TestChangesGiveTheWholeListing(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	w := &Worker{shared: new(shared), Epoch: 1}
	var c Listing
	c.reset(nil)

	var daemon hsm.Objects
	partial := 0
	for generation := uint64(1); generation <= 5000; generation++ {
		for range r.IntN(3) {
			h := pkcs11.ObjectHandle(r.IntN(40))
			if _, known := c.Objects[h]; known && r.IntN(2) == 0 {
				c.remove(h)
			} else {
				c.put(h, randomObject(r))
			}
		}

		changes := w.changesOf(&c)
		changes.Generation = generation
		c.applyChanges(changes)
		if r.IntN(8) > 0 {
			continue
		}

		sent := c.changesSince(daemon.Generation)
		want := w.assemble(c.Objects)
		daemon = sent.AppliedTo(daemon)
		want.Generation = generation
		if fmt.Sprint(daemon) != fmt.Sprint(want) {
			t.Fatalf("generation %d:\n got %+v\nwant %+v", generation, daemon, want)
		}
		if len(sent.Keys) < len(want.Keys) {
			partial++
		}
	}

	if partial < 200 {
		t.Errorf("only %d replies left keys out", partial)
	}
}

// An import uses a clone of the index, which must stay valid while the listing changes.
func TestCloneOfAnIndexStays(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	var c Listing
	c.reset(nil)
	for range 100 {
		clone := c.Clone()
		for range 10 {
			c.put(pkcs11.ObjectHandle(r.IntN(40)), randomObject(r))
		}
		for _, x := range []ObjectIndex{clone, c.ObjectIndex} {
			for n, handles := range x.named {
				if got, want := slices.Sorted(slices.Values(handles)), slices.Sorted(slices.Values(lookupIn(x.Objects, n))); !reflect.DeepEqual(got, want) {
					t.Fatalf("%v: the index has %v, and the objects are %v", n, got, want)
				}
			}
		}
	}
}
