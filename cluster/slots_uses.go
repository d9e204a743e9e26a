package cluster

import "slices"

// What acts on keys take of what their slot is for. Which accounts use a slot is asked with each permission: see Authorize.

// usesOf says for acts of people which uses a key of some kind takes, of which one has to be allowed. An act that is not here takes none.
var usesOf = map[string]func(kind string) []string{
	keyCreate: func(kind string) []string { return []string{newKey + kind} },
	keyImport: func(kind string) []string { return []string{kind} },

	certificateIssue:   UsesOfKey,
	certificateRequest: UsesOfKey,
	certificateImport:  UsesOfKey,
	syncBuild:          UsesOfKey,
	syncRelease:        UsesOfKey,
	"sync.import":      UsesOfKey,
	"package.record":   UsesOfKey,
	keysRestore:        UsesOfKey,
	backupRestore:      UsesOfKey,
}

const (
	keyCreate          = "key.create"
	keyImport          = "key.import"
	certificateImport  = "certificate.import"
	certificateRequest = "certificate.request"
	escrowCreate       = "escrow.create"
)

// CheckUses refuses what the slot is not for that cmd is about. What a node does automatically passes: it copies keys that the slot has, as
// people have decided.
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
	if takes == nil || !there || slot.Partition.Version == 0 || a.Kind == ByNode {
		return nil
	}
	kinds := s.kindsIn(cmd)
	for _, kind := range kinds {
		uses := takes(kind)
		switch {
		case begins && act.turns(s, kind):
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

// turns reports whether a certificate makes a key one of another kind. That is like creating such a key.
func (c *BeginAct) turns(s *State, kind string) bool {
	certifies := c.Act == certificateIssue || c.Act == certificateImport || c.Act == certificateRequest
	keys := c.Keys.Items()
	return certifies && len(keys) == 1 && s.KeyKind(c.Slot, keys[0].Fingerprint) != kind
}

// kindsIn are the kinds of keys that a command is about. An act that names none may be about all of them.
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

// KindsOf are the kinds of some keys of a slot, each once, in the order of HeldKinds.
func (s *State) KindsOf(slot string, prints []string) []string {
	found := map[string]bool{}
	for _, fp := range prints {
		if found[s.KeyKind(slot, fp)] = true; len(found) == len(HeldKinds()) {
			break
		}
	}
	return slices.DeleteFunc(HeldKinds(), func(kind string) bool { return !found[kind] })
}
