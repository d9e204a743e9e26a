// Package exposure says from which tokens a known authentication code can take keys, and what helps. Alerts, the readiness, new keys
// and the refusals of changes share that.
package exposure

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
)

// Unprotected returns the sorted names of the nodes from whose tokens people or applications can take extractable keys, because they
// know the code.
func Unprotected(s *state.State, label string) (nodes []string) {
	slot := s.Slots[label]
	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		if !protects(slot, s.Keys[label], node) && codeIsKnown(s, label, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// inventories are the keys of a slot, by node. With none, only the settings of the slot count.
type inventories = map[string]model.Inventory

// protects reports whether a token keeps all CA keys from its code. Making keys non-extractable counts once no CA key waits for that.
func protects(slot model.Slot, keys inventories, node string) bool {
	if inDomain(slot, node) || needsShares(slot, node) {
		return true
	}
	return seals(slot, node) && !hasExtractableCAKey(keys[node])
}

func inDomain(slot model.Slot, node string) bool {
	return slot.Domain.ID != "" && !slot.OutsideDomain(node)
}

func seals(slot model.Slot, node string) bool {
	return slot.Sync.SealsKeyPairs() && !slot.Seats[node].CannotSeal()
}

// needsShares reports whether a token exports keys only under the slot's wrapping key. That holds for a SmartCard-HSM, whose DKEK only
// an initialization replaces. The code of a YubiHSM may be allowed to load another wrap key.
func needsShares(slot model.Slot, node string) bool {
	return slot.Seats[node].Family == hsm.FamilySmartCardHSM && slot.HasWrappingKey(node)
}

// HasExtractableCAKey reports whether a node's token has a CA key that can be wrapped.
func HasExtractableCAKey(s *state.State, label, node string) bool {
	return hasExtractableCAKey(s.Keys[label][node])
}

func hasExtractableCAKey(inventory model.Inventory) bool {
	keys := inventory.List()
	for fp := range keys.Fingerprints() {
		if use, _ := keys.Use(fp); use == model.UseCA && keys.Get(fp).Extractable {
			return true
		}
	}
	return false
}

// HoldsExtractableCAKey is HasExtractableCAKey for any token of a slot.
func HoldsExtractableCAKey(s *state.State, label string) bool {
	for node := range s.Keys[label] {
		if HasExtractableCAKey(s, label, node) {
			return true
		}
	}
	return false
}

func codeIsKnown(s *state.State, label, node string) bool {
	seat := s.Slots[label].Seats[node]
	if seat.Mode == model.Manual || seat.Adopted || len(seat.KnownTo.Items()) > 0 {
		return true
	}
	return slices.ContainsFunc(appsWithCode(s, label), func(app model.App) bool { return app.On(node) })
}

// appsWithCode returns the applications that get the codes of a slot.
func appsWithCode(s *state.State, label string) (apps []model.App) {
	for _, app := range s.Apps {
		if app.Delivery.Delivers() && slices.Contains(app.Slots, label) {
			apps = append(apps, app)
		}
	}
	return apps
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
const AdviceWhileSealing = "The keys become non-extractable once all participating nodes and, by default, a backup on another machine have them. " +
	"The slot’s page shows what they wait for."

// AdviceOnTypes is for a slot that makes only some types of key pairs non-extractable. Otherwise it is empty.
func AdviceOnTypes(slot model.Slot) string {
	if !slot.Sync.Seal || slot.Sync.SealsKeyPairs() {
		return ""
	}
	return fmt.Sprintf(`The slot makes only %s keys non-extractable. Include the others ("keyferry slots sync %s --types all").`,
		text.And(slot.Sync.Types), text.ShellWord(slot.Label))
}

// NewKeyWarning tells the creator of an extractable key that people or applications can take it. It is empty if they cannot, or if
// the key is not for a CA. Alerts report a token that has yet to join the slot's key domain, and a key that has yet to become non-extractable.
func NewKeyWarning(s *state.State, label, purpose, keyType string) string {
	slot := s.Slots[label]
	if purpose != model.UseCA || slot.Domain.ID != "" || len(Unprotected(s, label)) == 0 {
		return ""
	}

	advice := AdviceWithoutDomain(slot)
	if advice == "" && slot.Sync.Seal && slot.Sync.Moves(model.Held{Type: keyType}) {
		return ""
	}
	if advice == "" {
		advice = fmt.Sprintf(`To prevent that, give the slot a key domain ("keyferry domains create %s").`, text.ShellWord(label))
	}
	return fmt.Sprintf("People or applications know the authentication code of slot %s, and can take this CA key with it, "+
		"without approval or audit entry. %s", label, advice)
}
