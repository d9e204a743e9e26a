package cluster

import "slices"

// This file checks acts on keys against the uses of their slot. Authorize checks the slot's accounts with each permission.

// usesOf returns, for each act of a user and kind of key, the uses of which one must be allowed. Other acts need none.
var usesOf = map[string]func(kind string) []string{
	keyCreate: func(kind string) []string { return []string{newKey + kind} },
	keyImport: func(kind string) []string { return []string{kind} },

	certificateIssue:   UsesOfKey,
	certificateRequest: UsesOfKey,
	certificateImport:  UsesOfKey,
	ActSignCRL:         UsesOfKey,
	syncBuild:          UsesOfKey,
	syncRelease:        UsesOfKey,
	syncImport:         UsesOfKey,
	"package.record":   UsesOfKey,
	keysRestore:        UsesOfKey,
	backupRestore:      UsesOfKey,
}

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
	takes := usesOf[actName(cmd)]
	slot, there := s.Slots[slotOf(cmd)]
	if begins && act.Act == escrowCreate {
		return slot.Refuses(a, UseEscrow)
	}
	if takes == nil || !there || slot.Partition.Version == 0 || a.Kind == ByNode || s.returnsKeys(cmd) {
		return nil
	}
	kinds := s.kindsIn(cmd)
	for _, kind := range kinds {
		uses := takes(kind)
		switch {
		case begins && act.changesKind(s, kind):
			uses = []string{newKey + kind}
		case begins && act.Brings:
			uses = []string{kind}
		}
		if err := slot.Refuses(a, uses...); err != nil {
			return err
		}
	}
	return nil
}

// returnsKeys reports whether a command only brings back keys that its slot is expected to have. Uses do not limit the keys that
// other programs put into a slot, so they must not keep these from being restored.
func (s *State) returnsKeys(cmd Command) bool {
	var keys []string
	switch c := cmd.(type) {
	case *RecordPackage:
		if c.Package.Backup != nil {
			keys = c.Package.Keys
		}
	case *BeginAct:
		if p := s.Packages[c.Package]; c.Act == syncImport {
			return p.Backup != nil && p.Slot == c.Slot // it was checked when it was recorded
		}
		for _, k := range c.Keys.Items() {
			if c.Act == backupRestore {
				keys = append(keys, k.Fingerprint)
			}
		}
	}
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(fp string) bool { return !s.expects(slotOf(cmd), fp) })
}

// changesKind reports whether a certificate changes the kind of a key. That counts as creating such a key.
func (c *BeginAct) changesKind(s *State, kind string) bool {
	certifies := c.Act == certificateIssue || c.Act == certificateImport || c.Act == certificateRequest
	keys := c.Keys.Items()
	return certifies && len(keys) == 1 && s.KeyKind(c.Slot, keys[0].Fingerprint) != kind
}

// kindsIn returns the kinds of keys that a command affects. An act that names none may affect all of them.
func (s *State) kindsIn(cmd Command) []string {
	switch c := cmd.(type) {
	case *BeginAct:
		if kinds := c.Kinds.Items(); len(kinds) > 0 {
			return kinds
		}
		return KeyKinds()
	case *ReleaseKeys:
		return s.KindsOf(c.Slot, c.Keys)
	case *RestoreKeys:
		return s.KindsOf(c.Slot, c.Keys)
	case *RecordPackage:
		recorded := *s // a package from a backup says what its keys are for
		if c.Package.Backup != nil {
			recorded.Packages = with(s.Packages, c.Package.ID, c.Package)
		}
		return recorded.KindsOf(c.Package.Slot, c.Package.Keys)
	}
	return KeyKinds()
}

// KindsOf returns the distinct kinds of the given keys of a slot, in the order of HeldKinds.
func (s *State) KindsOf(slot string, prints []string) []string {
	found := map[string]bool{}
	for _, fp := range prints {
		if found[s.KeyKind(slot, fp)] = true; len(found) == len(HeldKinds()) {
			break
		}
	}
	return slices.DeleteFunc(HeldKinds(), func(kind string) bool { return !found[kind] })
}
