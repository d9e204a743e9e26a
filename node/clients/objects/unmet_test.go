package objects

import (
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestKeyThatNothingCouldProtectIsRefused(t *testing.T) {
	private := fsm.Held{Class: fsm.PrivateKey, Extractable: true}
	secret := fsm.Held{Class: fsm.SecretKey, Extractable: true}
	nss := fsm.Seat{Mode: fsm.Manual, NoSeal: true}

	for _, c := range []struct {
		name        string
		seat        fsm.Seat
		domain      string
		key         fsm.Held
		extractable uint64 // in the template
		refused     bool
	}{
		{"people know the code, and the HSM cannot seal", nss, "", private, 0, true},
		{"the program asks for an extractable key", nss, "", private, 1, false},
		{"only the nodes know the code", fsm.Seat{Mode: fsm.Generated, NoSeal: true}, "", private, 0, false},
		{"the HSM can seal", fsm.Seat{Mode: fsm.Manual}, "", private, 0, false},
		{"a private key in a key domain", nss, "domain", private, 0, false},
		{"a secret key in a key domain", nss, "domain", secret, 0, true},
	} {
		seats := map[string]fsm.Seat{"node1": {Mode: fsm.Generated}, "node2": c.seat}
		slot := fsm.Slot{Label: "s", Seats: seats, Domain: fsm.Domain{ID: c.domain}}
		s := &fsm.State{Nodes: map[string]fsm.Node{"node1": {Protocol: fsm.Protocol}}, Slots: map[string]fsm.Slot{"s": slot}}
		creation := change{clientView: node1.newClientView(s, program, nil)}

		err := creation.checkProtectable(c.key, []p11client.Asked{{Class: p11client.PrivateKey, Type: pkcs11.CKA_EXTRACTABLE, Value: c.extractable}})
		explained := p11client.CodeOf(err) == p11client.Invalid && strings.Contains(err.Error(), "the HSM of node2 does not enforce")
		if (c.refused && !explained) || (!c.refused && err != nil) {
			t.Errorf("%s: got %v, want a refusal: %t", c.name, err, c.refused)
		}
	}
}
