package entries_test

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

// A node that has yet to remove a certificate by order does not pass it on to one that has joined since.
func TestOrderedRemovalIsNoGoal(t *testing.T) {
	now := time.Now()
	slot := statetest.Slot(0)
	closed := statetest.Node(0)
	joined := statetest.Node(1)
	s := statetest.New(2, 1, 1, now)
	key := statetest.Key(slot, 0, now)
	bare := key
	bare.Certs = ""
	s = statetest.WithKey(s, slot, joined, statetest.Named(bare, key.Label, 0))
	wanted := func() (differences []reconcile.Difference, sent bool) {
		reports := entries.In(s, s.Slots[slot], now)
		return reports.Differences(joined, key.Fingerprint), reports.Helps(closed, joined, key.Fingerprint)
	}

	if differences, sent := wanted(); len(differences) == 0 || !sent {
		t.Fatalf("without an order: %v, sent %t", differences, sent)
	}

	s = statetest.WithInventory(s, slot, closed, func(i *model.Inventory) {
		i.Orders = map[string]model.CertificateOrder{string(key.Certs) + strings.Repeat("0", 64-model.CertDigestLength): {Key: key.Fingerprint}}
	})

	if differences, sent := wanted(); len(differences) > 0 || sent {
		t.Errorf("with an order: %v, sent %t", differences, sent)
	}
}

func TestFirstCopyLacksWithdrawnCertificates(t *testing.T) {
	now := time.Now()
	slot := statetest.Slot(0)
	source := statetest.Node(0)
	key := statetest.Key(slot, 0, now)
	digest := string(key.Certs)
	withdrawn := func(s *state.State) bool {
		return entries.In(s, s.Slots[slot], now).Withdrawn(source, key.Fingerprint, digest)
	}

	bare := key
	bare.Certs = ""
	bare.Entry = reconcile.Entry{ID: reconcile.Name{Digest: "id"}, Objects: []reconcile.Object{{Digest: digest, Removed: 9}}}.Encode()
	alone := statetest.New(1, 1, 1, now)
	ordered := statetest.WithInventory(alone, slot, source, func(i *model.Inventory) {
		i.Orders = map[string]model.CertificateOrder{digest + strings.Repeat("0", 64-model.CertDigestLength): {Key: key.Fingerprint}}
	})

	if withdrawn(alone) || withdrawn(statetest.WithKey(statetest.New(2, 1, 1, now), slot, source, bare)) {
		t.Error("a certificate that a node keeps is withdrawn")
	}
	if !withdrawn(ordered) || !withdrawn(statetest.WithKey(alone, slot, source, bare)) {
		t.Error("a certificate that is being removed, or has been, comes with the key")
	}
}
