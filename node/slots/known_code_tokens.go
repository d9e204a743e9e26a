// This file says from which tokens a known code can take keys now, and what helps. Alerts, the readiness and new keys share that.

package slots

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// Unprotected returns the sorted names of the nodes from whose tokens people or applications can take extractable keys: they know the
// code, the token is in no key domain, and it does not make its keys non-extractable.
func Unprotected(s *state.State, label string) (nodes []string) {
	slot := s.Slots[label]
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		inDomain := slot.Domain.ID != "" && !slot.OutsideDomain(node)
		seals := slot.Sync.Seal && !slot.Seats[node].CannotSeal()
		if !inDomain && !seals && codeIsKnown(s, label, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func codeIsKnown(s *state.State, label, node string) bool {
	if seat := s.Slots[label].Seats[node]; seat.Mode == model.Manual || seat.Adopted || len(seat.KnownTo.Items()) > 0 {
		return true
	}

	for _, app := range s.Apps {
		if app.Delivery.Delivers() && app.On(node) && slices.Contains(app.Slots, label) {
			return true
		}
	}
	return false
}

// AdviceWithoutDomain says what is left to do if a token of a slot is known to keep no key domain. Otherwise it is empty. The kinds of
// HSMs that cannot seal keys cannot keep a domain either.
func AdviceWithoutDomain(slot model.Slot) string {
	unable := slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool { return !slot.Seats[node].CannotSeal() })
	if len(unable) == 0 {
		return ""
	}

	return "On " + text.And(unable) + ", the HSM can neither keep a key domain nor make existing keys non-extractable. " +
		"Give the code to few people, and let programs use the keys as clients, which do not get it. Or move the keys to another kind of HSM."
}

// NewKeyWarning tells the creator of an extractable key that people or applications can take it. It is empty if they cannot, or if
// the key is not for a CA. A token that has yet to join the slot's key domain has an alert of its own.
func NewKeyWarning(s *state.State, label, fingerprint string) string {
	slot := s.Slots[label]
	if s.KeyKind(label, fingerprint) != model.UseCA || slot.Domain.ID != "" || len(Unprotected(s, label)) == 0 {
		return ""
	}

	advice := AdviceWithoutDomain(slot)
	if advice == "" {
		advice = fmt.Sprintf(`Before you create a key that matters, give the slot a key domain ("keyferry domains create %s").`, text.ShellWord(label))
	}
	return fmt.Sprintf("People or applications know the authentication code of slot %s, and can take this CA key with it, "+
		"without approval or audit entry. %s", label, advice)
}
