package node

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A token that shows a key as it was before a client changed it gets the change again, and its node never serves the revoked usage.
func TestChangedAttributesDoNotReturn(t *testing.T) {
	t.Parallel()
	const subject = "\x30\x0d\x31\x0b\x30\x09\x06\x03\x55\x04\x03\x0c\x02ca"
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, misbehaving(t, "node2", &faulty))
	first := members[0]
	second := members[1]
	newSlot(t, members, objectSlot, model.Manual)
	travellers(t, first, objectSlot, model.SyncPolicy{Mode: model.Automatic})
	all := newPKCS11Program(t, members, model.Client{Name: "all", NewKeys: model.UseOther, Rights: []string{"sign", "create", "rename", "delete"}})
	all.finds(members, "none", "")

	create := func(t *testing.T, label string) p11client.Object {
		key := granted(all.in(t), p11client.OpGenerate, p256(label, label))[0]
		nodetest.Eventually(t, "both nodes have the key", func() bool { return holding(t, members, key) == len(members) })
		nodetest.Settle(t, members...)
		return key
	}
	change := func(t *testing.T, key p11client.Object) {
		granted(all.in(t), p11client.OpSetAttributes, setting(key, p11client.Subject, subject))
		granted(all.in(t), p11client.OpSetAttributes, revoking(key, p11client.UseSign))
		nodetest.Settle(t, members...)
	}
	refuses := func(t *testing.T, m *Member, key p11client.Object) {
		t.Helper()
		signing := p11client.Sign{Key: key.Ref, Scheme: p11client.ECDSA, Data: make([]byte, 32)}
		denied(all.in(t).on(m), p11client.KeyUnusable, "CKA_SIGN", p11client.OpSign, signing)
	}
	awaitChange := func(t *testing.T, m *Member, key p11client.Object) {
		t.Helper()
		nodetest.Eventually(t, m.Name()+" has the change", func() bool {
			k := keyOnToken(t, m, key)
			return string(k.Subject) == subject && k.Usage&hsm.UseSign == 0
		})
		nodetest.Eventually(t, "no order is left", func() bool { return len(m.State().Keys[objectSlot][m.Name()].Attributes) == 0 })
	}

	// whileAway changes a key while the token of node2 is not in the slot. before runs before the token returns.
	whileAway := func(t *testing.T, key p11client.Object, before func()) {
		serial := second.State().Slots[objectSlot].Seats["node2"].Serial
		if _, err := nodetest.RemoveSlot(t.Context(), second.Slots, console, objectSlot); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "node2 has left", func() bool { return len(first.State().Slots[objectSlot].Seats) == 1 })
		change(t, key)

		before()
		back := slots.NewSlot{Label: objectSlot, Mode: model.Manual, Serial: serial, Code: []byte(manualCode), SendKeys: true}
		if err := second.Slots.Create(t.Context(), console, back); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "node2 has reported the key", func() bool { return second.State().Keys[objectSlot]["node2"].List().Has(key.Ref) })
	}

	t.Run("an earlier copy of the token", func(t *testing.T) {
		key := create(t, "copied")
		r := retiring{members: members, tokens: filepath.Join(filepath.Dir(first.node.cfg.Dir), "softhsm", "tokens")}
		copied := r.copied(t)
		change(t, key)

		r.exchange(t, copied)
		refuses(t, first, key)
		nodetest.Eventually(t, "node1 has read the copy", func() bool { return first.Keys.Look(t.Context(), objectSlot) == nil })
		awaitChange(t, first, key)
	})

	t.Run("a token that returns", func(t *testing.T) {
		key := create(t, "away")
		whileAway(t, key, func() {})
		refuses(t, second, key)
		awaitChange(t, second, key)
	})

	t.Run("a token that returns and refuses the change", func(t *testing.T) {
		key := create(t, "stubborn")
		whileAway(t, key, func() {
			faulty.Set(t, hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_ATTRIBUTE_READ_ONLY})
		})

		refuses(t, second, key)
		nodetest.Eventually(t, "node2 says that it fails", func() bool { return second.FailingOrders()[objectSlot] != "" })
		if keyOnToken(t, second, key).Usage&hsm.UseSign == 0 {
			t.Fatal("the HSM has not refused the change")
		}
		refuses(t, second, key)

		_, err := second.Issuing.Request(t.Context(), console, objectSlot, key.Ref, issuing.CertificateSpec{Use: issuing.ForCode, Name: "stubborn"})
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "CKA_SIGN") {
			t.Errorf("a person's certificate request: %v", err)
		}
	})
}
