package objects

import (
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestKeyThatNothingCouldProtectIsRefused(t *testing.T) {
	private := model.Held{Class: model.PrivateKey, Extractable: true}
	secret := model.Held{Class: model.SecretKey, Extractable: true}
	nss := model.Seat{Mode: model.Manual, NoSeal: true}

	for _, c := range []struct {
		name        string
		seat        model.Seat
		domain      string
		key         model.Held
		extractable uint64 // in the template
		refused     bool
	}{
		{"people know the code, and the HSM cannot seal", nss, "", private, 0, true},
		{"the program asks for an extractable key", nss, "", private, 1, false},
		{"only the nodes know the code", model.Seat{Mode: model.Generated, NoSeal: true}, "", private, 0, false},
		{"the HSM can seal", model.Seat{Mode: model.Manual}, "", private, 0, false},
		{"a private key in a key domain", nss, "domain", private, 0, false},
		{"a secret key in a key domain", nss, "domain", secret, 0, true},
	} {
		seats := map[string]model.Seat{"node1": {Mode: model.Generated}, "node2": c.seat}
		slot := model.Slot{Label: "s", Seats: seats, Domain: model.Domain{ID: c.domain}}
		s := &state.State{Nodes: map[string]model.Node{"node1": {Protocol: model.Protocol}}, Slots: map[string]model.Slot{"s": slot}}
		creation := change{clientView: node1.newClientView(s, program, nil)}

		err := creation.checkProtectable(c.key, []p11client.Asked{{Class: p11client.PrivateKey, Type: pkcs11.CKA_EXTRACTABLE, Value: c.extractable}})
		explained := p11client.CodeOf(err) == p11client.Invalid && strings.Contains(err.Error(), "the HSM of node2 does not enforce")
		if (c.refused && !explained) || (!c.refused && err != nil) {
			t.Errorf("%s: got %v, want a refusal: %t", c.name, err, c.refused)
		}
	}
}
