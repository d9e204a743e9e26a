package node

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/miekg/pkcs11"
)

func setting(o p11client.Object, name, value string) p11client.SetAttributes {
	return p11client.SetAttributes{Class: o.Class, Ref: o.Ref, Values: map[string][]byte{name: []byte(value)}}
}

func revoking(o p11client.Object, usage p11client.Usage) p11client.SetAttributes {
	return p11client.SetAttributes{Class: o.Class, Ref: o.Ref, Revoke: usage}
}

// keyOnToken returns a key as the HSM of a node has it.
func keyOnToken(t *testing.T, m *Member, o p11client.Object) hsm.Key {
	t.Helper()
	return keyforms.ByFingerprint(tokenObjects(t, m), []string{o.Ref})[o.Ref]
}

// entriesOf counts the entries of an act in the audit log.
func entriesOf(m *Member, act string) (n int) {
	for _, e := range m.State().Audit {
		if e.Act == act {
			n++
		}
	}
	return n
}

func TestClientSetsAttributes(t *testing.T) {
	t.Parallel()
	const subject = "\x30\x0d\x31\x0b\x30\x09\x06\x03\x55\x04\x03\x0c\x02ca"
	var faulty *hsmtest.Faulty
	members := newCluster(t, 3, misbehaving(t, "node2", &faulty))
	newSlot(t, members, objectSlot, model.Manual)
	travellers(t, members[0], objectSlot, model.SyncPolicy{Mode: model.Automatic})
	all := newPKCS11Program(t, members, model.Client{Name: "all", NewKeys: model.UseOther,
		Rights: []string{"sign", "decrypt", "aes", "create", "rename", "delete"}})
	all.finds(members, "none", "")

	everywhere := func(p pkcs11Program, g p11client.Generate) []p11client.Object {
		objects := granted(p, p11client.OpGenerate, g)
		nodetest.Eventually(p, "all nodes have the key", func() bool { return holding(p.T, members, objects[0]) == len(members) })
		nodetest.Settle(p.T, members...)
		return objects
	}

	t.Run("a node follows later", func(t *testing.T) {
		p := all.in(t)
		closed := members[2]
		pair := everywhere(p, p256("ca", "ca"))
		if err := closed.Slots.Deactivate(t.Context(), console, objectSlot); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "node1 knows", func() bool { return p.m.State().Slots[objectSlot].Seats["node3"].State != model.Active })

		if now := granted(p, p11client.OpSetAttributes, setting(pair[0], p11client.Subject, subject)); string(now[0].Subject) != subject {
			t.Errorf("the reply has the subject %x", now[0].Subject)
		}
		granted(p, p11client.OpSetAttributes, setting(pair[1], p11client.Subject, subject))
		granted(p, p11client.OpSetAttributes, setting(pair[1], p11client.EndDate, "20400101"))
		denied(p, p11client.Invalid, "before the start date", p11client.OpSetAttributes, setting(pair[1], p11client.StartDate, "20410101"))
		denied(p, p11client.Invalid, "name in DER", p11client.OpSetAttributes, setting(pair[0], p11client.Subject, "CN=ca"))

		granted(p, p11client.OpSetAttributes, revoking(pair[0], p11client.UseSign))
		signing := p11client.Sign{Key: pair[0].Ref, Scheme: p11client.ECDSA, Data: make([]byte, 32)}
		nodetest.CatchUp(t, p.m, members[1])
		for _, m := range members[:2] {
			denied(p.on(m), p11client.KeyUnusable, "CKA_SIGN", p11client.OpSign, signing)
		}

		if err := closed.Slots.Activate(t.Context(), console, objectSlot, []byte(manualCode)); err != nil {
			t.Fatal(err)
		}
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" has no order left", func() bool { return len(m.State().Keys[objectSlot][m.Name()].Attributes) == 0 })
			k := keyOnToken(t, m, pair[0])
			if string(k.Subject) != subject || string(k.PublicStored.Subject) != subject || coverage.Day(k.PublicStored.End) != "2040-01-01" || k.Usage != 0 {
				t.Errorf("%s has %+v", m.Name(), k)
			}
		}
		denied(p.on(closed), p11client.KeyUnusable, "CKA_SIGN", p11client.OpSign, signing)

		for _, act := range []string{"key.describe", "key.restrict"} {
			if !slices.ContainsFunc(p.m.State().Audit, func(e model.Entry) bool { return e.Act == act && e.Actor.String() == "client/all" }) {
				t.Errorf("the audit log has no %s by the client", act)
			}
		}
		granted(p, p11client.OpDestroy, destroying(pair[0]))
	})

	t.Run("rights", func(t *testing.T) {
		key := everywhere(all.in(t), p256("rights", "rights"))[0]
		renames := newPKCS11Program(t, members, model.Client{Name: "renames", Rights: []string{"sign", "rename"}})
		deletes := newPKCS11Program(t, members, model.Client{Name: "deletes", Rights: []string{"sign", "delete"}})
		both := setting(key, p11client.Subject, subject)
		both.Revoke = p11client.UseSign
		denied(renames, p11client.RightDenied, "delete", p11client.OpSetAttributes, both)
		denied(deletes, p11client.RightDenied, "rename", p11client.OpSetAttributes, both)
		renames.signs(key)
	})

	t.Run("a usage that limits clients", func(t *testing.T) {
		p := all.in(t)
		key := everywhere(p, p11client.Generate{Type: "RSA", Bits: 2048, Usage: p11client.UseSign | p11client.UseDecrypt, Label: "mail"})[0]
		signs := newPKCS11Program(t, members, model.Client{Name: "signs", Rights: []string{"sign", "delete"}})
		denied(signs, p11client.KeyUnusable, "could then decrypt", p11client.OpSetAttributes, revoking(key, p11client.UseDecrypt))
		if now := granted(p, p11client.OpSetAttributes, revoking(key, p11client.UseDecrypt)); now[0].Usage&p11client.UseDecrypt != 0 {
			t.Errorf("the key still decrypts: %+v", now[0])
		}

		wraps := newKey(t, p.m, objectSlot, hsm.KeySpec{Type: hsm.AES, Bits: 256, ID: []byte("kek"), Label: "kek", Extractable: true,
			Usage: hsm.UseWrap | hsm.UseEncrypt | hsm.UseDecrypt})
		kek := p11client.Object{Class: p11client.SecretKey, Ref: keyforms.Fingerprint(wraps)}
		nodetest.Eventually(t, "all nodes have the key", func() bool { return holding(t, members, kek) == len(members) })
		nodetest.Settle(t, members...)
		denied(p, p11client.KeyUnusable, "keeps its usages", p11client.OpSetAttributes, revoking(kek, p11client.UseWrap))
	})

	t.Run("a secret key stays the same key", func(t *testing.T) {
		p := all.in(t)
		key := everywhere(p, p11client.Generate{Type: p11client.AES, Bits: 256, Usage: p11client.UseEncrypt | p11client.UseDecrypt, Label: "data"})[0]
		before := keyOnToken(t, p.m, key)
		granted(p, p11client.OpSetAttributes, revoking(key, p11client.UseEncrypt))
		for _, m := range members {
			if k := keyOnToken(t, m, key); k.Usage != before.Usage&^hsm.UseEncrypt || !bytes.Equal(k.Check, before.Check) {
				t.Errorf("%s has %+v", m.Name(), k)
			}
		}
	})

	t.Run("a usage that only one node has lost", func(t *testing.T) {
		p := all.in(t)
		key := everywhere(p, p11client.Generate{Type: "RSA", Bits: 2048, Usage: p11client.UseSign | p11client.UseDecrypt, Label: "half"})[0]

		// As after a call that has changed the token, and has then failed to order the other nodes.
		token, err := p.m.Slots.Token(objectSlot)
		if err != nil {
			t.Fatal(err)
		}
		changed, err := token.SetAttributes(t.Context(), []hsm.AttributeChange{{Key: keyOnToken(t, p.m, key), Revoke: hsm.UseDecrypt}})
		if err != nil || changed[0].Err != nil {
			t.Fatal(changed, err)
		}

		granted(p, p11client.OpSetAttributes, revoking(key, p11client.UseDecrypt))
		for _, m := range members {
			if k := keyOnToken(t, m, key); k.Usage&hsm.UseDecrypt != 0 {
				t.Errorf("%s has the usages %s", m.Name(), k.Usage)
			}
		}

		before := entriesOf(p.m, "key.restrict")
		granted(p, p11client.OpSetAttributes, revoking(key, p11client.UseDecrypt|p11client.UseUnwrap))
		if entriesOf(p.m, "key.restrict") != before {
			t.Error("usages that no node has were revoked again")
		}
	})

	t.Run("an HSM that refuses", func(t *testing.T) {
		p := all.in(t)
		other := members[1]
		key := everywhere(p, p256("kept", "kept"))[0]
		both := everywhere(p, p11client.Generate{Type: "RSA", Bits: 2048, Usage: p11client.UseSign | p11client.UseDecrypt, Label: "both"})[0]
		faulty.Set(t, hsmtest.Fault{Call: "C_SetAttributeValue", Do: hsmtest.Return, Value: pkcs11.CKR_ATTRIBUTE_READ_ONLY})

		if now := granted(p.on(other), p11client.OpSetAttributes, setting(key, p11client.Subject, subject)); len(now[0].Subject) > 0 {
			t.Errorf("the reply has a subject that the HSM did not store: %x", now[0].Subject)
		}
		denied(p.on(other), p11client.Unsupported, "usages", p11client.OpSetAttributes, revoking(key, p11client.UseSign))
		if _, err := request(p.on(other), p11client.OpSetAttributes, revoking(key, p11client.UseSign)); !p11client.KeepsUsage(err) {
			t.Errorf("the answer does not show that the key keeps the usage: %v", err)
		}
		p.signs(key)

		p.m.objects.CopyLimit /= 5
		denied(p, p11client.Incomplete, "node2", p11client.OpSetAttributes, revoking(key, p11client.UseSign))
		nodetest.Eventually(t, "node2 says that it fails", func() bool { return other.FailingOrders()[objectSlot] != "" })
		denied(p.on(other), p11client.KeyUnusable, "CKA_SIGN", p11client.OpSign,
			p11client.Sign{Key: key.Ref, Scheme: p11client.ECDSA, Data: make([]byte, 32)})

		// The node serves the other usages, and lists the key as the other nodes do.
		described := setting(both, p11client.Subject, subject)
		described.Revoke = p11client.UseDecrypt
		denied(p, p11client.Incomplete, "node2", p11client.OpSetAttributes, described)
		if _, err := request(p.on(other), p11client.OpSign, p11client.Sign{Key: both.Ref, Scheme: p11client.RSAPKCS1, Data: make([]byte, 32)}); err != nil {
			t.Errorf("node2 does not sign: %v", err)
		}
		denied(p.on(other), p11client.KeyUnusable, "CKA_DECRYPT", p11client.OpDecrypt,
			p11client.Decrypt{Key: both.Ref, Scheme: p11client.RSAPKCS1, Data: make([]byte, 256)})

		nodetest.Eventually(t, "node2 has a complete listing", func() bool { return p.on(other).list().Complete })
		for _, o := range p.on(other).list().Objects {
			if o.Ref == both.Ref && o.Usage&p11client.UseDecrypt != 0 {
				t.Errorf("node2 lists the revoked usage: %+v", o)
			}
		}

		// It has tried each order once, and goes on reporting the failure.
		nodetest.Settle(t, members...)
		before := entriesOf(other, "key.change-here")
		time.Sleep(5 * time.Second) // longer than the pause before the next attempt would be
		if entriesOf(other, "key.change-here") != before || other.FailingOrders()[objectSlot] == "" {
			t.Errorf("node2 keeps trying, or no longer says that it fails: %q", other.FailingOrders())
		}

		faulty.Set(t)
		p.m.objects.CopyLimit *= 5
		granted(p, p11client.OpSetAttributes, revoking(key, p11client.UseSign))
		granted(p, p11client.OpSetAttributes, revoking(both, p11client.UseDecrypt))
		if usage := keyOnToken(t, other, key).Usage; usage != 0 {
			t.Errorf("node2 has the usages %s", usage)
		}
		nodetest.Eventually(t, "node2 no longer fails", func() bool { return len(other.FailingOrders()) == 0 })
	})
}
