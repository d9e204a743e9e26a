package review

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/internal/text"
)

// listEndingImportKeys names the import keys that the action ends, and says if their tokens are out of reach.
func (c *comparison) listEndingImportKeys() {
	if len(c.Before.ImportKeys) == 0 {
		return
	}

	after := c.afterCeremony()
	for _, name := range sorted(c.Before.ImportKeys) {
		k := c.Before.ImportKeys[name]
		why := after.EndOfImportKey(k)
		if why == "" && c.importsIntoDomain(k.Opens) {
			why = state.ImportKeyOpensDomain
		}
		if why == "" || why == c.Before.EndOfImportKey(k) {
			continue
		}

		subject := "Import key " + k.Name() + " of slot " + k.Slot
		cause := "a key that it opens is then in a key domain"
		if why == state.ImportKeyLeft {
			cause = "its token leaves the slot"
		}

		away := c.unreachedTokens(k, why)
		switch {
		case len(away) == 0:
			c.add(Final, subject, "This import key is destroyed, because %s. Files that were wrapped for it no longer open.", cause)
		case why == state.ImportKeyLeft:
			c.add(Final, subject, "This import key ends, because %s, but it stays on the token of %s until that returns to a slot. "+
				"Anyone with the token's authentication code can still take the keys in files that were wrapped for it. "+
				`To avoid that, first run "keyferry keys prepare-import %s --end" there, while the slot is active.`, cause, text.And(away), k.Slot)
		default:
			c.add(Final, subject, "This import key ends, because %s. It is destroyed when the slot is next active on %s. "+
				"Until then, anyone with the token's authentication code can take the keys in files that were wrapped for it.", cause, text.And(away))
		}
	}
}

// importsIntoDomain reports whether the action imports one of the keys into a slot with a key domain. The preview does not list that key yet.
func (c *comparison) importsIntoDomain(fingerprints []string) bool {
	act, _ := c.Command.(*commands.BeginAct)
	if act == nil || act.Act != commands.ActKeyImport || c.After.Slots[c.Slot].Domain.ID == "" {
		return false
	}
	return slices.ContainsFunc(act.Scope.Keys.Items(), func(fp string) bool { return slices.Contains(fingerprints, fp) })
}

// afterCeremony returns the state after the action, with the first domain that a ceremony is to give its slot.
func (c *comparison) afterCeremony() *state.State {
	act, _ := c.Command.(*commands.BeginAct)
	slot, there := c.After.Slots[c.Slot]
	if act == nil || !act.Domain || !there || slot.Domain.ID != "" {
		return c.After
	}

	after := *c.After
	slot.Domain.ID = "new"
	after.Slots = cow.With(after.Slots, c.Slot, slot)
	return &after
}

// unreachedTokens returns the nodes that cannot destroy an import key now. A token that leaves is reached only if its own node removes it.
func (c *comparison) unreachedTokens(k model.ImportKey, why state.ImportKeyEnd) (nodes []string) {
	_, byOwnNode := c.Command.(*commands.BeginAct)
	for _, t := range k.Tokens {
		active := c.Before.Slots[k.Slot].Seats[t.Node].State == model.Active && !slices.Contains(c.offline, t.Node)
		if !active || (why == state.ImportKeyLeft && !byOwnNode) {
			nodes = append(nodes, t.Node)
		}
	}
	return nodes
}
