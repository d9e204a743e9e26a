package coverage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Many HSMs have no ML-DSA. A seat reports the parameter sets that its token has received in the self-test, and is sent no others.

// TellMLDSA returns the value of Seat.MLDSA for the results of a self-test.
func TellMLDSA(tested []hsm.Ability) string {
	return strings.Join(slices.DeleteFunc(pubkey.MLDSATypes(), func(typ string) bool {
		return !slices.ContainsFunc(tested, func(a hsm.Ability) bool {
			return strings.HasSuffix(a.Name, " "+typ) && (a.OK || a.Only == hsm.OnlyReceive)
		})
	}), " ")
}

// CannotReceive says why a node is sent no key of a type; it is empty if neither the type nor a key domain is a reason.
func CannotReceive(s *state.State, slot, node, typ string) string {
	switch seat := s.Slots[slot].Seats[node]; {
	case s.Slots[slot].OutsideDomain(node):
		return OutsideDomain(slot, node)
	case !pubkey.IsMLDSA(typ) || slices.Contains(strings.Fields(seat.MLDSA), typ):
		return ""
	case seat.Opens == Untested:
		return fmt.Sprintf("the HSM of %s is being tested", node)
	}
	return fmt.Sprintf("the HSM of %s cannot take %s keys: use an HSM with ML-DSA (PKCS#11 3.2) there", node, typ)
}

// Unable reports whether a node is sent no key of a type for as long as it has its HSM.
// It is false while the cause may be another one: the token has no key to receive with or is not tested yet. It is also false if the
// HSMs copy keys themselves.
func Unable(s *state.State, slot, node, typ string) bool {
	seat, seated := s.Slots[slot].Seats[node]
	return pubkey.IsMLDSA(typ) && seated && seat.Receiver != "" && seat.Opens != Untested && s.Slots[slot].Sync.Mode != model.ByDevice &&
		!slices.Contains(strings.Fields(seat.MLDSA), typ)
}

// notSent is CannotReceive with the remedy that the slot's policy offers.
func notSent(s *state.State, slot, node, typ string) string {
	why := CannotReceive(s, slot, node, typ)
	if Unable(s, slot, node, typ) && s.Slots[slot].Sync.Moves(model.Held{Type: typ}) {
		why += ", or leave ML-DSA out of the key types in the slot's synchronization settings"
	}
	return why
}

// mayBeOne reports whether two keys with a common name may be the same ML-DSA key, because one of them is still listed as an older
// program did. That ends when its slot is open on an upgraded node.
func mayBeOne(a, b model.Held) bool {
	return (a.Type == hsm.NumberedMLDSA && pubkey.IsMLDSA(b.Type)) || (b.Type == hsm.NumberedMLDSA && pubkey.IsMLDSA(a.Type))
}
