package slotpages

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A slotTest is the result of the self-test of a slot's token, as pages show it.
type slotTest struct{ modules.SlotTest }

// Result describes the findings of the test, and the remedy.
func (t slotTest) Result() string {
	if len(t.Limits) > 0 {
		text, remedy := situation.LimitWords(t.Node, t.Slot, t.Limits)
		return text + " " + remedy
	}

	result := fmt.Sprintf("Private keys of slot %s can be copied to %s and from it.", t.Slot, t.Node)
	if slices.ContainsFunc(t.Failed(), func(a hsm.Ability) bool { return a.Kind() != "" && !a.OK }) {
		result += " Some types of keys cannot."
	}
	return result
}

// Failed returns the parts of the test that have failed, if only for backups.
func (t slotTest) Failed() []hsm.Ability {
	return slices.DeleteFunc(slices.Clone(t.Abilities), func(a hsm.Ability) bool { return a.OK && a.BackupNote == "" })
}
