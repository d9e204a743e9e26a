package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// A Fallback describes how a key can be restored once no token has it. Confirmations that remove a key show it.
type Fallback struct {
	Key
	Escrow  bool `json:"in_escrow"`         // its copy is verified, and a node that remains has the master escrow key
	Leaving bool `json:"leaving,omitempty"` // Backup is on the machine of the node that is being removed

	Unverified bool `json:"escrow_unverified,omitempty"` // a copy in escrow is neither verified nor known to have failed
}

// FallbackOf returns the fallback of one key.
func FallbackOf(s *state.State, slot, fingerprint string) Fallback {
	return Fallbacks(s, slot, []string{fingerprint}, "")[0]
}

// Fallbacks returns the fallbacks of some keys of a slot. leaving is a node that is being removed, or empty.
func Fallbacks(s *state.State, slot string, fingerprints []string, leaving string) (list []Fallback) {
	all := newEvaluator(s, slot)
	rest := all
	rest.files = slices.DeleteFunc(slices.Clone(all.files), func(f reportedBackup) bool { return f.Local && f.node == leaving })
	for _, fp := range fingerprints {
		f := Fallback{Key: rest.key(fp), Escrow: recoverable(s, fp, leaving)}
		if e, kept := s.Escrow.Keys[fp]; kept {
			f.Unverified = s.EscrowVerdict(e) == model.EscrowUnverified
		}
		if f.Backup.File == "" && leaving != "" {
			f.Key = all.key(fp)
			f.Leaving = f.Backup.File != ""
		}
		list = append(list, f)
	}

	return list
}

// OnlyOn returns the fallbacks of the keys that are lost with a node.
func OnlyOn(s *state.State, node string) (list []Fallback) {
	for label := range sortedEntries(s.Slots) {
		list = append(list, FallbacksOf(s, label, s.Copies(label).OnlyOn(node), node)...)
	}
	return list
}

// FallbacksOf is Fallbacks for the records of keys.
func FallbacksOf(s *state.State, slot string, keys []model.Held, leaving string) []Fallback {
	var fingerprints []string
	for _, k := range keys {
		fingerprints = append(fingerprints, k.Fingerprint)
	}
	return Fallbacks(s, slot, fingerprints, leaving)
}

// recoverable reports whether a key has a verified copy in escrow, and a node other than leaving has the master key that opens it.
func recoverable(s *state.State, fingerprint, leaving string) bool {
	e, kept := s.Escrow.Keys[fingerprint]
	if !kept || !s.EscrowVerdict(e).Good() {
		return false
	}
	copies := s.Copies(s.Escrow.Masters[e.Master].Slot)
	for node := range s.Nodes {
		if node != leaving && copies.Usable(node, e.Master) {
			return true
		}
	}
	return false
}

// Name returns the label of the key, or else its ID.
func (k Key) Name() string { return cmp.Or(k.Label, "ID "+k.ID) }

// Words returns the rest of a sentence whose subject is one or more keys.
func (f Fallback) Words() string {
	b := f.Backup
	switch {
	case b.File != "":
	case f.DrillFailed && !f.Escrow:
		return "failed in a drill, and cannot be expected to come back from a backup or from escrow"
	case f.Escrow:
		return "can be recovered from escrow, but not from a stored backup"
	case f.Unverified:
		return "cannot be restored from a stored backup, and its copy in escrow is not verified"
	default:
		return "cannot be restored from a stored backup or from escrow"
	}

	text := "can be restored"
	if f.Escrow {
		text = "can be recovered from escrow, or restored"
	}
	if f.BackupState() != model.BackupCurrent {
		text += " with earlier names or certificates"
	}

	text += " from " + b.describe()
	switch {
	case f.Leaving:
		text += ", but only if you copy that file from the machine of " + b.Node
	case b.Local:
		text += ", which is lost if " + b.Node + " is lost"
	}

	if f.WrappingKey != "" {
		text += ", but only to a device with the wrapping key " + f.WrappingKey
	}
	if f.Earlier {
		text += ", but not with cards that were added since"
	}
	if f.Cause == Unproved {
		text += ", provided that somebody still has its recovery code and cards"
	}
	return text
}

// describe names a backup, and says where it is.
func (f File) describe() string {
	created := f.Created.UTC().Format("2006-01-02 15:04 UTC")
	if f.Carried() {
		return fmt.Sprintf("the carried backup %s (created %s), which is %s", f.File, created, f.Kept)
	}
	return fmt.Sprintf("the backup %s (destination %s of %s, created %s)", f.File, f.Target, f.Node, created)
}

// Sentences returns one sentence, without a period, for each group of keys with the same fallback.
func Sentences(list []Fallback) (sentences []string) {
	var order []string
	keys := map[string][]Key{}
	for _, f := range list {
		words := f.Words()
		if keys[words] == nil {
			order = append(order, words)
		}
		keys[words] = append(keys[words], f.Key)
	}
	for _, words := range order {
		sentences = append(sentences, "The "+Named(keys[words])+" "+words)
	}
	return sentences
}

// Named names the first of some keys: "key a", or "keys a and b".
func Named(keys []Key) string {
	const most = 10
	var names []string
	for _, k := range keys[:min(len(keys), most)] {
		names = append(names, k.Name())
	}
	if len(keys) == 1 {
		return "key " + names[0]
	}
	if more := len(keys) - most; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return "keys " + coverage.ListOf(names)
}

// Remaining describes the copies of a slot's former keys that remain when its removed tokens are forgotten. It cannot name the
// backups, since nodes report only those of current keys.
func Remaining(s *state.State, slot model.Slot) (sentences []string) {
	var escrowed []Key
	for fp, k := range sortedEntries(slot.Removed.Keys) {
		if e, kept := s.Escrow.Keys[fp]; kept {
			escrowed = append(escrowed, Key{Label: cmp.Or(k.Label, e.Label, fmt.Sprintf("%.16s", fp))})
		}
	}
	if len(escrowed) > 0 {
		sentences = append(sentences, "Escrow still has the "+Named(escrowed)+".")
	}
	if s.Backup.Code.Digest() != "" {
		sentences = append(sentences, "Stored and downloaded backups from before the removal still have the keys that were extractable then.")
	}
	return sentences
}
