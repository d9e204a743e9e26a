// Package keyless decides from the replicated state whether the only node of a cluster may leave it, which ends the cluster. That is the
// way back from a cluster that was created by mistake. It must not be a way to lose a key, or to get one out from under its protections.
package keyless

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// Check returns why the cluster cannot be ended. If it returns nil, the node still has to list its tokens, because the state may be behind.
func Check(s *state.State) error {
	s = s.Whole()
	switch {
	case len(s.Nodes) != 1:
		return errors.New("it has other nodes")
	case len(s.Escrow.Keys) > 0:
		return fmt.Errorf("it has %s in escrow", text.Plural(len(s.Escrow.Keys), "key"))
	case len(s.Vanished) > 0:
		return fmt.Errorf("%s vanished from its tokens: restore what is missing, or confirm the loss", text.Plural(len(s.Vanished), "key"))
	case awaitsKeys(s):
		return errors.New(`its restore still waits for keys: see "keyferry backup checklist"`)
	}

	for _, label := range slices.Sorted(maps.Keys(s.Keys)) {
		for _, held := range s.Keys[label] {
			if held.List().Len() > 0 {
				return fmt.Errorf("slot %q has %s", label, text.Plural(held.List().Len(), "key"))
			}
		}
	}

	for _, slots := range []map[string]model.Slot{s.Slots, s.Removed} {
		for _, id := range slices.Sorted(maps.Keys(slots)) {
			if mayHaveKeys(slots[id].Removed) {
				return fmt.Errorf("a token that was removed from slot %q may still have keys", slots[id].Label)
			}
		}
	}

	if s.CoveredAct("node.remove") {
		return errors.New("a policy requires approvals for removing a node: remove that policy first")
	}
	return nil
}

// awaitsKeys reports whether a key of a lost cluster is neither restored nor dismissed.
func awaitsKeys(s *state.State) bool {
	if !s.Unfinished() {
		return false
	}

	for label, slot := range s.Backup.After.Slots {
		for fp, k := range slot.Keys {
			if !k.Dismissed && !s.KeyRestored(label, fp) {
				return true
			}
		}
	}
	return false
}

// mayHaveKeys reports whether the tokens that have left a slot had keys, or were never listed.
func mayHaveKeys(f model.RemovedParts) bool {
	for _, k := range f.Keys {
		if !k.Deleted {
			return true
		}
	}
	return slices.ContainsFunc(f.Tokens, func(t model.RemovedToken) bool { return !t.Listed })
}

// WayBack continues a refusal with how to undo a cluster that was created by mistake. It returns "" unless the cluster has one node.
func WayBack(s *state.State) string {
	if len(s.Nodes) != 1 {
		return ""
	}
	return `. If the cluster was created by mistake and has no keys, run "keyferry cluster leave" first: the node then starts as a new one`
}
