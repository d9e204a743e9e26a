package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// It is only a note, because somebody has accepted the loss when they removed the tokens.
var keysOnRemovedTokens = define(Kind{Code: "keys_on_removed_tokens", severity: Info, link: link{paths.Slots, "Show slots"},
	Says: "Slot {subject} lacks keys that only its removed tokens had.",
	remedy: `To get them back, add such a token again, or restore a backup from before the removal with "keyferry backup restore". ` +
		`If they are no longer needed, and no token or backup has them, a security officer can run "keyferry slots forget".`})

// removedKeyProblems reports the slots that continue without keys that they had. Those keys are in no list and no count.
func (v *Situation) removedKeyProblems() (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		var names []string
		for fp, k := range v.State.Slots[label].Removed.Keys {
			if !k.Deleted && !v.accountsFor(label, fp) {
				names = append(names, KeyName(coverage.KeyName{Label: k.Label, Fingerprint: fp}))
			}
		}
		if len(names) == 0 {
			continue
		}

		slices.Sort(names)
		list = append(list, keysOnRemovedTokens.problem("", label).
			withText("Slot %s lacks %s that only its removed tokens had: %s.", label, words.Plural(len(names), "key"), some(names)))
	}
	return list
}

// accountsFor reports whether a key of a slot is on a token, or is listed as vanished or destroyed.
func (v *Situation) accountsFor(slot, fingerprint string) bool {
	for _, inventory := range v.State.Keys[slot] {
		if inventory.List().Has(fingerprint) {
			return true
		}
	}

	_, vanished := v.State.VanishedKey(slot, fingerprint)
	_, destroyed := v.State.Destruction(slot, fingerprint)
	return vanished || destroyed
}
