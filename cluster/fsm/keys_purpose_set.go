package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/cow"
)

// PKCS#11 has no attribute for a key's purpose, so the State keeps it, in Held.Use of all copies of the key. A node's report can only
// make the purpose stricter, because anyone who may rename a key or has a token's code decides what that node finds. The purpose gets
// less strict only by SetPurpose, or by a certificate that a person stores.

const keyPurpose = "key.purpose"

// kindOfUse converts Held.Use to one of KeyKinds.
func kindOfUse(use string) string { return cmp.Or(use, UseOther) }

// heldPurpose returns the purpose of a key in a slot, in the form of Held.Use.
func (s *State) heldPurpose(slot, fp string) (use string) {
	if !s.knowsKey(slot, fp) {
		return s.formerUse(slot, fp)
	}
	for _, inv := range s.Keys[slot] {
		own, has := inv.List().use(fp)
		if !has {
			own = inv.Gone[fp].Key.Use
		}
		use = stricterUse(use, own)
	}
	return use
}

// purposeAfterReport returns Held.Use for a key that a node reports as h, and has listed as old.
func (s *State) purposeAfterReport(slot string, h, old Held) string {
	if s.replays(reportsSetPurposes) {
		return h.Use
	}
	if h.Class != PrivateKey {
		return h.Use
	}
	return stricterUse(s.heldPurpose(slot, h.Fingerprint), h.newPurpose(old))
}

// newPurpose returns the purpose that a report adds. Certificates that the node has reported before do not count again: a person may
// have replaced them on another node.
func (h Held) newPurpose(old Held) string {
	if h.Certs != "" && h.Certs == old.Certs && h.Stored == old.Stored {
		return ""
	}
	return h.Use
}

// setPurposes gives keys a purpose on all nodes. uses has the purposes in the form of Held.Use, by fingerprint.
func (s *State) setPurposes(slot string, uses map[string]string) {
	for node, inv := range s.Keys[slot] {
		var put []Held
		gone := inv.Gone
		for fp, use := range uses {
			if h, has := inv.List().Lookup(fp); has && h.Use != use {
				h.Use = use
				put = append(put, h)
			}
			if g, had := inv.Gone[fp]; had && g.Key.Use != use {
				g.Key.Use = use
				inv.Gone = with(inv.Gone, fp, g)
			}
		}

		if len(put) > 0 {
			inv.list = inv.list.with(nil, put, s.Keys[slot])
		}
		if len(put) > 0 || !cow.Same(gone, inv.Gone) {
			s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
		}
	}
}

// A KeyChange holds the names or the purpose that a running act was authorized to give a key. An act on a revocation list gives neither.
type KeyChange struct {
	Key   string   `json:"key"` // fingerprint
	Names KeyNames `json:"names,omitzero"`
	Use   string   `json:"use,omitempty"` // one of KeyKinds
}

// keyChange returns what an act does to the names or the purpose of its key.
func (c *BeginAct) keyChange() KeyChange {
	keys := c.Keys.Items()
	kinds := c.Kinds.Items()
	switch {
	case len(keys) != 1:
	case c.Act == ActSignCRL || c.Act == ActImportCRL:
		return KeyChange{Key: keys[0].Fingerprint}
	case c.Act == keyRename:
		return KeyChange{Key: keys[0].Fingerprint, Names: c.Renamed}
	case (c.Act == certificateImport || c.Act == certificateIssue) && len(kinds) == 1 && kinds[0] != UseEscrow:
		return KeyChange{Key: keys[0].Fingerprint, Use: kinds[0]}
	}
	return KeyChange{}
}

// CertifiedPurpose returns the purpose that a person's running act on a node gives a key by a certificate. found is false if there is no
// such act, or the key already has that purpose.
func (s *State) CertifiedPurpose(node, slot, fp string) (kind string, found bool) {
	var latest Act
	for _, id := range sorted(s.Acts) {
		act := s.Acts[id]
		if act.Node == node && act.Object == "slot/"+slot && act.Changes.Key == fp && act.Changes.Use != "" && act.Actor.Kind != ByClient &&
			!act.Started.Before(latest.Started) {
			latest = act
		}
	}
	return latest.Changes.Use, latest.ID != "" && heldUse(latest.Changes.Use) != s.heldPurpose(slot, fp)
}

// SetPurpose changes what a key is for. It needs the same approvals as a certificate for that purpose.
type SetPurpose struct {
	Slot  string `json:"slot"`
	Key   string `json:"key"`   // fingerprint
	Label string `json:"label"` // as its author saw it
	Use   string `json:"use"`   // one of KeyKinds
}

func (c *SetPurpose) Kind() string { return keyPurpose }

func (c *SetPurpose) rules() rules {
	return scriptable(ofSlot(c.Slot, c.Key), effects{access: c.addedAccess})
}

func (c *SetPurpose) describe() (string, string) {
	return "slot/" + c.Slot, fmt.Sprintf("key %q (%s) gets the purpose %q", clip(c.Label), c.Key, c.Use)
}

func (c *SetPurpose) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key), checkBlob("key label", c.Label, maxKeyLabel),
		About("use", checkOneOf("purpose", c.Use, KeyKinds()...)))
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *SetPurpose) allowed(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}

	var copies []Held
	for _, node := range s.holdersOf(c.Slot, c.Key) {
		copies = append(copies, s.Keys[c.Slot][node].List().Get(c.Key))
	}

	_, ordered := s.Destruction(c.Slot, c.Key)
	switch was := s.KeyKind(c.Slot, c.Key); {
	case len(copies) == 0:
		return refuse("no-key", clip(c.Key), c.Slot)
	case ordered:
		return refuse("being-destroyed", clip(c.Key), c.Slot)
	case !slices.ContainsFunc(copies, func(h Held) bool { return h.Label == c.Label }):
		return refuse("purpose-renamed", clip(c.Key), clip(c.Label))
	case was == UseEscrow || copies[0].Class != PrivateKey:
		return refuse("purpose-fixed", clip(c.Label))
	case was == c.Use:
		return refuse("purpose-same", clip(c.Label), c.Use)
	}

	for _, h := range copies {
		for _, cert := range h.Summaries.Items() {
			if certified := cert.use(); stricterUse(heldUse(c.Use), certified) != heldUse(c.Use) {
				return refuse("purpose-certified", clip(c.Label), certified)
			}
		}
	}
	return slot.Refuses(m.Actor, NewKeyUse(c.Use)) // as for a certificate: see changesKind
}

func (c *SetPurpose) apply(s *State, m Meta) error {
	s.setPurposes(c.Slot, map[string]string{c.Key: heldUse(c.Use)})
	chosen := CertificateRecord{Slot: c.Slot, Key: c.Key, As: KeptPurpose, Node: m.Node, Time: m.Time, By: m.Actor.String()}
	s.Certificates = s.Certificates.With(chosen).Trimmed(s)
	return nil
}

// addedAccess returns the new purpose as a change of access, and the signing clients that gain the key by it.
func (c *SetPurpose) addedAccess(s *State, _ Meta) []access.Change {
	slot := s.Slots[c.Slot]
	before := s.keyFacts(slot, c.Key)
	return s.keyAccessAdded(slot, c.Key, before, keyFacts{before.names, []string{c.Use}, before.like}, purposeLimit(c.Slot, c.Use))
}

// NewKeyPurpose returns the purpose of the keys that a client creates in its slot. That is the strictest purpose that both the client and
// the slot allow, unless an officer has chosen another.
func (s *State) NewKeyPurpose(c SigningClient) (kind string, allowed bool) {
	kinds := KeyKinds()
	if s.replays(reportsSetPurposes) { // the program's first certificate would be refused for loosening a strict purpose
		slices.Reverse(kinds)
	}
	for _, kind := range kinds {
		if kind == cmp.Or(c.NewKeys, kind) && slices.Contains(c.Uses, kind) && s.Slots[c.Slot].Partition.Allows(NewKeyUse(kind)) {
			return kind, true
		}
	}
	return "", false
}
