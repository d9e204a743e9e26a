package node

import (
	"crypto/elliptic"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestDeletionsArePostponed closes the slot of node1 before the delay ends. Nothing follows when it is open again, until a person
// says so.
func TestDeletionsArePostponed(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	pair := hsmtest.NewECPair(t, elliptic.P256())
	private, _ := pair.Halves("bare", "bare")
	r.program.Create(pair.Certificate(t, "bare", "bare"))
	r.program.Create(private)
	prints := append(r.make("old"), r.everywhere("bare")...)
	r.program.Delete([]byte("old"))
	r.program.DeleteClass([]byte("bare"), pkcs11.CKO_CERTIFICATE)

	both := func(is func(*coverage.Deletion) bool) func() bool {
		return func() bool {
			return is(coverage.DeletionOf(r.state(), "zones", prints[0])) && is(coverage.DeletionOf(r.state(), "zones", prints[1]))
		}
	}

	nodetest.Eventually(t, "both deletions are noticed", both(func(d *coverage.Deletion) bool { return d != nil }))
	if err := r.members[0].Slots.Deactivate(t.Context(), console, "zones"); err != nil {
		t.Fatal(err)
	}

	postponed := both(func(d *coverage.Deletion) bool {
		return d != nil && strings.Contains(d.String(), "until somebody confirms")
	})

	nodetest.Eventually(t, "both deletions are postponed", postponed)
	if err := r.members[0].Slots.Activate(t.Context(), console, "zones", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}

	r.make("new") // node1 is at work again
	certificates := func() int { return r.state().Keys["zones"]["node2"].List().Get(prints[1]).Certificates }
	if !postponed() || !r.has("node2", prints[0]) || certificates() == 0 {
		t.Fatalf("node2 has followed: %+v", r.state().Keys["zones"]["node2"].List().Map())
	}
	if _, err := r.members[0].Sync.FollowNow(t.Context(), console, keysync.Choice{Slot: "zones", All: true}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 follows by order of a person", func() bool { return !r.has("node2", prints[0]) && certificates() == 0 })
}
