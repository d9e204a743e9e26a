// This file renames, removes and destroys keys on request. Users resolve a conflict between two keys with the same ID or label by
// renaming or removing one on this node's token. Keyferry never does either automatically.

package inventory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// NewNames are the names that a key gets. Empty ones stay as they are.
type NewNames struct {
	Label string `json:"label,omitempty"` // the new label (CKA_LABEL); unchanged by default
	ID    string `json:"id,omitempty"`    // the new ID (CKA_ID) in hexadecimal; unchanged by default
}

// AboutID reports whether Rename has refused the new ID, so that a form can show the error at that field.
func AboutID(err error) bool { return errors.Is(err, issuing.ErrID) }

// Rename renames a key on this node's token, with its public key and its certificates. Other nodes follow if the slot
// copies keys automatically. Names that another key of the slot has are refused.
func (k *Keys) Rename(ctx context.Context, caller callers.Caller, slot, fingerprint string, n NewNames) error {
	n.ID = strings.ToLower(n.ID)
	id, err := n.check()
	if err != nil {
		return err
	}

	s := k.h.State()
	h, err := k.localKey(s, slot, fingerprint)
	if err != nil {
		return err
	}

	label := n.Label
	n.Label = cmp.Or(n.Label, h.Label)
	n.ID = cmp.Or(n.ID, h.ID)
	if n.Label == h.Label && n.ID == h.ID {
		return acts.Refuse("the key has these names already")
	}
	if err := k.slots.MayRename(ctx, slot); err != nil {
		return err
	}
	if err := k.lookAfter(ctx, slot, func(t *hsm.Token) (hsm.Objects, error) { return t.Named(ctx, hsm.NamesOf(id, label)) }); err != nil {
		return err
	}

	if err := checkNamesFree(k.h.State().Keys[slot], h, n); err != nil {
		return err
	}
	if n.ID != h.ID {
		if err := k.checkCertificatesWithID(ctx, slot, fingerprint, id); err != nil {
			return err
		}
	}

	rename := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.rename", Object: "slot/" + slot,
		Renamed:  model.KeyNames{Label: n.Label, ID: n.ID},
		Reserves: keyforms.NameClaims(label, id),
		Last:     !h.Identified(), // a key without a verified identity is listed by its ID and label
		Detail:   fmt.Sprintf("key %q, ID %s (fingerprint %s) on node/%s becomes %q, ID %s", h.Label, h.ID, acts.Short(fingerprint), k.h.Name(), n.Label, n.ID)}

	_, err = k.changeOne(ctx, slot, rename, fingerprint, func(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
		if len(keys) > 1 {
			return nil, acts.Refuse("the token of %s has the key %d times: first remove the extra copies with your own tools", k.h.Name(), len(keys))
		}
		if err := checkNamesFree(k.h.State().Keys[slot], h, n); err != nil { // check again: another act may have reserved the names until now
			return nil, err
		}
		if id == nil { // take unchanged names from the token: the cluster may list them truncated
			id = keys[0].ID
		}

		ctx = context.WithoutCancel(ctx) // a cancellation could leave the key with names that no other node knows
		err := token.Rename(ctx, keys[0], id, cmp.Or(label, keys[0].Label, keys[0].Alias))
		if err == nil {
			k.Changed(slot, "a key was renamed")
		}
		k.reportChange(ctx, slot) // other nodes must know the names before their reservation ends, and an error does not prove them unchanged
		return []hsm.Changed{{}}, err
	})
	return err
}

// RemoveHere permanently removes a key from this node's token, with its public key and its certificates. name is the user's
// confirmation: the key's label here, or its ID if it has none. A request with a loss ID needs none. The last copy
// in the cluster is removed only with the ID of that loss.
func (k *Keys) RemoveHere(ctx context.Context, caller callers.Caller, slot, fingerprint, name string) error {
	err := k.removeHere(ctx, caller, slot, fingerprint, name)
	if model.LossID(err) != "" && errors.Is(err, model.Conflict) { // another node has just removed its copy, so this is now the last one
		return k.removeHere(ctx, caller, slot, fingerprint, name)
	}
	return err
}

// removeHere makes one attempt at RemoveHere.
func (k *Keys) removeHere(ctx context.Context, caller callers.Caller, slot, fingerprint, name string) error {
	s := k.h.State()
	h, err := k.localKey(s, slot, fingerprint)
	if err != nil {
		return err
	}
	if name != cmp.Or(h.Label, h.ID) && (name != "" || !caller.HasLossID()) {
		return acts.Refuse("nothing was removed: the name of the key is %q on %s, not %q", cmp.Or(h.Label, h.ID), k.h.Name(), name)
	}

	same := coverage.SameTokens(s.Slots[slot])
	offline := coverage.Offline(s.Slots[slot], k.h.Name(), k.seen)
	lookalikes := s.Slots[slot].Lookalikes()[k.h.Name()]

	others := same.Without(k.h.Name(), s.Copies(slot, offline...).Others(k.h.Name(), h))
	others = slices.DeleteFunc(others, func(other string) bool { return slices.Contains(lookalikes, other) })
	remove := acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "key.remove-here", Object: "slot/" + slot, Offline: offline,
		Detail: fmt.Sprintf("key %q, ID %s (fingerprint %s) from node/%s", h.Label, h.ID, acts.Short(fingerprint), k.h.Name())}
	for _, other := range same.Others(k.h.Name()) {
		remove.Detail += " and node/" + other
	}

	var lastCopy error
	if len(others) == 0 {
		remove.Detail += ", the last copy"
		remove.Last = true
		lastCopy = acts.Refuse("%s. Once removed, it %s",
			onlyHere(s.Keys[slot], same, k.h.Name(), fingerprint, offline, lookalikes), catalog.FallbackOf(s, slot, fingerprint).Words())
	}

	begin := remove.Begin("")
	begin.Keys = model.ListOf(acts.KeysOf(s.Keys[slot][k.h.Name()], []string{fingerprint})...)
	if remove.Caller, err = k.h.ConfirmLoss(ctx, s, begin, caller, lastCopy); err != nil {
		return err
	}

	done, err := k.removing(slot)
	if err != nil {
		return err
	}
	defer done()
	c, err := k.changeOne(ctx, slot, remove, fingerprint, (*hsm.Token).DestroyKeys)
	if err != nil {
		return err
	}

	k.ReportDestroyed(ctx, slot, map[string]hsm.Changed{fingerprint: c})
	if c.Left != nil {
		return fmt.Errorf("the key was removed, but its public key or certificates are still there: %w", c.Left)
	}
	return nil
}

// ReportDestroyed reports a token's content after this node has destroyed keys there. results are those of Change. Such keys count as
// removed at once, without the second scan that a missing key otherwise needs.
func (k *Keys) ReportDestroyed(ctx context.Context, slot string, results map[string]hsm.Changed) {
	k.noteDestroyed(slot, results)
	k.reportChange(ctx, slot)
}

// noteDestroyed waits for a running scan first. That scan may have listed the keys before they were destroyed, and would take them for
// keys that have come back.
func (k *Keys) noteDestroyed(slot string, results map[string]hsm.Changed) {
	k.mu.Lock()
	s := k.scanOf(slot)
	k.mu.Unlock()

	s.scanMu.Lock()
	defer s.scanMu.Unlock()
	for fp, c := range results {
		if c.Err == nil {
			k.history.destroyed(slot, fp)
		}
	}
}

// onlyHere says why the key on a node is its last copy.
func onlyHere(held map[string]model.Inventory, same coverage.Tokens, node, fingerprint string, offline, lookalikes []string) string {
	alike := slices.DeleteFunc(same.Without(node, slices.Sorted(maps.Keys(held))), func(other string) bool {
		has := held[other].List().Has(fingerprint)
		return !has || other == node
	})
	if len(alike) == 0 {
		return same.OnlyOn(node)
	}

	key := held[node].List().Get(fingerprint)
	for i, other := range alike {
		switch {
		case !same.Shares(held, node, key, other):
			alike[i] = "the key on " + other + " matches by name only and may be a different key"
		case held[other].Removing[fingerprint] != "":
			alike[i] = "the key is being removed from " + other
		case slices.Contains(offline, other):
			alike[i] = other + " is offline"
		case slices.Contains(lookalikes, other):
			alike[i] = "the token of " + other + " has the same serial number and may be the same token"
		default:
			alike[i] = "the token of " + other + " cannot be used"
		}
	}

	return fmt.Sprintf("%s. So the copy of %q on %s counts as the last one", coverage.ListOf(alike), cmp.Or(key.Label, key.ID), node)
}

// changeOne applies f to one key on this node's token, as an act.
func (k *Keys) changeOne(ctx context.Context, slot string, act acts.Act, fingerprint string,
	f func(*hsm.Token, context.Context, []hsm.Key) ([]hsm.Changed, error)) (hsm.Changed, error) {
	results, err := k.Change(ctx, slot, act, []string{fingerprint}, func(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
		changed, err := f(token, ctx, keys)
		for _, c := range changed {
			if err == nil && c.Err != nil {
				err = c.Err
			}
			if errors.Is(err, hsm.InDoubt) {
				err = acts.Refusing(err)
			}
		}
		return changed, err
	})
	if err != nil {
		return hsm.Changed{}, err
	}

	c, found := results[fingerprint]
	if !found {
		return c, acts.Refuse("the key is no longer on the token of %s", k.h.Name())
	}
	return c, nil
}

// reportChange reports a token's content after a change. It only logs a failure, which does not alter the result of the change.
func (k *Keys) reportChange(ctx context.Context, slot string) {
	if err := k.Report(ctx, slot); err != nil {
		k.h.Log.Warn("the keys of a slot cannot be listed", "slot", slot, "error", err)
		k.h.Acts.ReportFailed(slot)
	}
}

// localKey returns this node's record of a key, or why the key cannot be changed here.
func (k *Keys) localKey(s *state.State, slot, fingerprint string) (model.Held, error) {
	if _, err := coverage.HeldIn(s, slot, fingerprint); err != nil {
		return model.Held{}, err
	}
	h, ok := s.Keys[slot][k.h.Name()].List().Lookup(fingerprint)
	if !ok {
		return h, acts.Refuse("%s does not have the key: do this on a node that has it", k.h.Name())
	}
	if err := checkChangeable(h, k.h.Name()); err != nil {
		return h, err
	}
	_, err := k.slots.Token(slot)
	return h, err
}

// checkNamesFree refuses a new label or ID that another key of the slot has, on any node. Programs may give several keys one label,
// but people may not, because they choose keys by their labels.
func checkNamesFree(held map[string]model.Inventory, h model.Held, n NewNames) error {
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for fp, other := range held[node].List().All() {
			switch {
			case fp == h.Fingerprint:
			case n.Label != h.Label && other.Label == n.Label:
				return acts.Refuse("another key on %s has the label %q (fingerprint %s): choose a label that no key of the slot has", node, n.Label, acts.Short(fp))
			case n.ID != h.ID && other.ID == n.ID:
				return acts.Refusing(errs.Mark(issuing.ErrID, "another key on %s has the ID %s (fingerprint %s): choose an ID that no key of the slot has",
					node, n.ID, acts.Short(fp)))
			}
		}
	}
	return nil
}

// checkCertificatesWithID refuses a new ID that the certificate of another key has. Without a public key, nothing shows whose it is.
func (k *Keys) checkCertificatesWithID(ctx context.Context, slot, fingerprint string, id []byte) error {
	token, err := k.slots.Token(slot)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	key := keyforms.ByFingerprint(objects, []string{fingerprint})[fingerprint]
	if key.Class != hsm.PrivateKey || len(key.Public) == 0 {
		return nil
	}
	if err := keyforms.CheckCertificateID(k.h.State(), slot, k.h.Name(), objects.Certificates, key.Public, id); err != nil {
		return acts.Refusing(errs.Mark(issuing.ErrID, "%v", err))
	}
	return nil
}

// check validates the new names, and returns the decoded ID, or nil if the ID is to stay.
func (n NewNames) check() ([]byte, error) {
	switch {
	case n.Label == "" && n.ID == "":
		return nil, acts.Refusing(&model.Error{Code: model.Invalid, Message: "enter the new label, the new ID or both"})
	case issuing.CheckLabel(n.Label) != nil:
		return nil, issuing.CheckLabel(n.Label)
	case n.ID == "":
		return nil, nil
	}
	return issuing.ParseID(n.ID)
}

// Destroy orders every node to destroy a key. It is named by its fingerprint, and by its label as the author saw it.
func (k *Keys) Destroy(ctx context.Context, caller callers.Caller, slot, fingerprint, label, reason string) error {
	if err := checkDestroyable(k.h.State(), slot, fingerprint); err != nil {
		return err
	}
	if err := checkUnprotected(k.h.State(), caller.Actor, slot, fingerprint); err != nil {
		return err
	}
	return k.h.Apply(ctx, &commands.DestroyKey{Slot: slot, Key: fingerprint, Label: label, Reason: strings.TrimSpace(reason)}, caller)
}

// Restore lets keys come back to a node where they were removed.
func (k *Keys) Restore(ctx context.Context, caller callers.Caller, slot, node string, fingerprints []string) error {
	return k.h.Apply(ctx, &commands.RestoreKeys{Slot: slot, Node: node, Keys: fingerprints}, caller)
}

// Destroyed returns the orders to destroy keys everywhere, the newest first.
func (k *Keys) Destroyed() []model.Destruction {
	return coverage.Destructions(k.h.State())
}
