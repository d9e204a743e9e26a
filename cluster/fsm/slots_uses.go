package fsm

import "slices"

// This file checks acts on keys against the uses of their slot. Authorize checks the slot's accounts with each permission.

const (
	keyCreate          = "key.create"
	keyImport          = "key.import"
	certificateImport  = "certificate.import"
	certificateRequest = "certificate.request"
	syncImport         = "sync.import"
	escrowCreate       = "escrow.create"
)

// CheckUses refuses a command that the uses of its slot do not allow. A node's automatic commands pass, because they only
// copy keys that the slot already has.
func (s *State) CheckUses(cmd Command, a Actor) error {
	act, begins := cmd.(*BeginAct)
	if begins && act.Signer != "" {
		if err := s.Slots[act.Signer].Refuses(a, UsesOfKey(UseCA)...); err != nil {
			return err
		}
	}

	r := cmd.rules()
	slot, there := s.Slots[r.slot]
	if begins && act.Act == escrowCreate {
		return slot.Refuses(a, UseEscrow)
	}
	if r.uses == nil || !there || slot.Partition.Version == 0 || a.Kind == ByNode {
		return nil
	}
	if r.kinds == nil {
		r.kinds = func(s *State) []string { return s.KindsOf(r.slot, r.keys) }
	}

	for _, kind := range r.kinds(s) {
		uses := r.uses(kind)
		switch {
		case begins && act.changesKind(s, kind):
			uses = []string{newKey + kind}
		case begins && act.Brings: // the keys come from elsewhere, so the use for new keys is not enough
			uses = []string{kind}
		}
		if err := slot.Refuses(a, uses...); err != nil {
			return err
		}
	}

	return nil
}

// expectsAll reports whether a slot is expected to have all the keys. A slot's uses do not limit the keys that other programs put into
// it, so the uses must not keep such keys from being restored.
func (s *State) expectsAll(slot string, keys []string) bool {
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(fp string) bool { return !s.expects(slot, fp) })
}

// changesKind reports whether a certificate changes the kind of a key. That counts as creating such a key.
func (c *BeginAct) changesKind(s *State, kind string) bool {
	certifies := c.Act == certificateIssue || c.Act == certificateImport || c.Act == certificateRequest
	keys := c.Keys.Items()
	return certifies && len(keys) == 1 && s.KeyKind(c.Slot, keys[0].Fingerprint) != kind
}

// KindsOf returns the distinct kinds of the given keys of a slot, in the order of HeldKinds.
func (s *State) KindsOf(slot string, prints []string) []string {
	found := map[string]bool{}
	for _, fp := range prints {
		found[s.KeyKind(slot, fp)] = true
		if len(found) == len(HeldKinds()) {
			break
		}
	}
	return slices.DeleteFunc(HeldKinds(), func(kind string) bool { return !found[kind] })
}
