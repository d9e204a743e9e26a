package explain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// This file describes effects on the guards of keys that a comparison of grants does not show.

// addForgottenGuards adds the guards that are lost if a slot is forgotten. No one gains access at once, but a token that returns later is
// compared with nothing.
func addForgottenGuards(sh *sectionBuilder, s *state.State, a model.Approval) {
	c, forgets := commands.Requested(a).(*commands.ForgetSlot)
	if !forgets {
		return
	}

	h := heading{title: "Keys that come back from slot " + c.Slot}
	sh.add(h, phrase{who: "Any crypto officer who brings them back",
		how: "Can put the removed tokens or their keys into a slot without the following protections."})
	for _, slot := range slotsWithLabel(s, c.Slot) {
		if slot.Settings.Version > 0 && slot.ID() != s.Slots[c.Slot].ID() {
			sh.add(h, phrase{who: "Given up: the purposes and accounts of the removed slot", how: describeSlotSettings(slot.Settings)})
		}
		if _, current := s.Slots[c.Slot]; slot.Isolated && !current {
			sh.add(h, phrase{who: "Given up: the isolation of the removed slot",
				how: "Everybody with a role will see its audit entries and what is left of its keys."})
		}
		if len(slot.Policies) > 0 && slot.ID() != s.Slots[c.Slot].ID() {
			sh.add(h, phrase{who: "Given up: the own policies of the removed slot", how: "Only those of the cluster will apply."})
		}

		for _, t := range slot.Removed.Tokens {
			how := "It was in " + t.Mode + " mode"
			if t.Kept {
				how = "It was in stored mode"
			}
			if t.Level > model.LevelSoftware {
				how += fmt.Sprintf(", with security level %d", t.Level)
			}
			sh.add(h, phrase{who: "Given up: the protections of the token on %s", noun: "node", how: how + "."}, t.Node)
		}

		for _, fp := range slices.Sorted(maps.Keys(slot.Removed.Keys)) {
			if k := slot.Removed.Keys[fp]; k.Use != "" {
				sh.add(h, phrase{who: "Given up: the purpose of %s", noun: "key", how: "The purpose was " + purposeWords[k.Use] + "."},
					cmp.Or(k.Label, fmt.Sprintf("%.16s", fp)))
			}
		}
	}
}

// slotsWithLabel returns the removed slots with a label, and then the current one, which may be empty.
func slotsWithLabel(s *state.State, label string) (list []model.Slot) {
	for _, id := range slices.Sorted(maps.Keys(s.Removed)) {
		if s.Removed[id].Label == label {
			list = append(list, s.Removed[id])
		}
	}
	return append(list, s.Slots[label])
}

func describeSlotSettings(p model.SlotSettings) string {
	var uses []string
	for _, use := range p.Uses {
		uses = append(uses, cmp.Or(useWords[use], use))
	}
	accounts := "all"
	if p.Accounts == model.SelectedAccounts || p.Accounts == model.NoAccounts {
		accounts = cmp.Or(text.And(p.Selected), "none")
	}
	return "Purposes: " + cmp.Or(text.And(uses), "none") + ". Accounts: " + accounts + "."
}

// TakesOver returns a sentence if a slot inherits the uses and accounts of the slot that keys come from, and otherwise "".
func TakesOver(before, after model.Slot) string {
	if before.Settings.Version > 0 || after.Settings.Version == 0 {
		return ""
	}
	text := "Slot " + after.Label + " takes over the purposes and accounts of the slot that the keys come from. " + describeSlotSettings(after.Settings)
	if a := after.Settings.Accounts; a == model.SelectedAccounts || a == model.NoAccounts {
		text += " Other crypto officers can no longer work in it, unless a security officer changes that."
	}
	return text
}

// KeepsCodes says what becomes of the codes that a change takes from an application; empty if it loses none. after is
// empty for an application that is removed.
func KeepsCodes(before, after model.App) string {
	fewerNodes := len(after.Nodes) > 0 && (len(before.Nodes) == 0 || slices.ContainsFunc(before.Nodes, func(node string) bool { return !after.On(node) }))
	fewerCodes := before.Delivery.Delivers() && (!after.Delivery.Delivers() || (before.Delivery.Manual && !after.Delivery.Manual))
	slots := slices.DeleteFunc(slices.Clone(before.Slots), func(label string) bool { return !fewerNodes && !fewerCodes && slices.Contains(after.Slots, label) })
	if len(slots) == 0 {
		return ""
	}

	which := "slots " + text.And(slots)
	if len(slots) == 1 {
		which = "slot " + slots[0]
	}
	return fmt.Sprintf("The nodes replace each generated authentication code that application %s has got for %s, "+
		"and restart the other applications that get it. It keeps any code that people have, until they change it.", before.Name, which)
}

// AllNeeded is the warning for a slot whose threshold equals the number of its custodians.
const AllNeeded = "Every custodian is needed. If one of them loses their passphrase or only card, the slot cannot be activated again, " +
	"and its keys must come from a backup. Name more custodians than are needed."
