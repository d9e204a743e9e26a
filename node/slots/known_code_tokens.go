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
// code, and the token is in no key domain. Making keys non-extractable counts once no CA key waits for that.
func Unprotected(s *state.State, label string) (nodes []string) {
	slot := s.Slots[label]
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		inDomain := slot.Domain.ID != "" && !slot.OutsideDomain(node)
		seals := slot.Sync.Seal && !slot.Seats[node].CannotSeal() && !HasExtractableCAKey(s, label, node)
		if !inDomain && !seals && codeIsKnown(s, label, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// HasExtractableCAKey reports whether a node's token has a CA key that can be wrapped.
func HasExtractableCAKey(s *state.State, label, node string) bool {
	keys := s.Keys[label][node].List()
	for fp := range keys.Fingerprints() {
		if use, _ := keys.Use(fp); use == model.UseCA && keys.Get(fp).Extractable {
			return true
		}
	}
	return false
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

// AdviceWhileSealing is for a slot whose CA keys have yet to become non-extractable.
const AdviceWhileSealing = "The keys become non-extractable once all nodes and, by default, a backup on another machine have them. " +
	"The slot’s page shows what they wait for."

// NewKeyWarning tells the creator of an extractable key that people or applications can take it. It is empty if they cannot, or if
// the key is not for a CA. Alerts report a token that has yet to join the slot's key domain, and a key that has yet to become non-extractable.
func NewKeyWarning(s *state.State, label, fingerprint string) string {
	slot := s.Slots[label]
	if s.KeyKind(label, fingerprint) != model.UseCA || slot.Domain.ID != "" || len(Unprotected(s, label)) == 0 {
		return ""
	}

	advice := AdviceWithoutDomain(slot)
	if advice == "" && slot.Sync.Seal {
		return ""
	}
	if advice == "" {
		advice = fmt.Sprintf(`To prevent that, give the slot a key domain ("keyferry domains create %s").`, text.ShellWord(label))
	}
	return fmt.Sprintf("People or applications know the authentication code of slot %s, and can take this CA key with it, "+
		"without approval or audit entry. %s", label, advice)
}
