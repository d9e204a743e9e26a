package fsm

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file keeps the records of import keys, and ends them. Their nodes then destroy them: see node/keys/importkeys.

func applyRecordImportKey(c *commands.RecordImportKey, s *state.State, m model.Meta) error {
	_, seat, err := s.FindSeat(c.Slot, m.Node)
	if err != nil {
		return err
	}

	k, known := importKeyOn(s, c.Slot, c.Key, model.ImportToken{Node: m.Node, Serial: seat.Serial})
	switch {
	case c.Opens != "":
		k = k.WithOpened(c.Opens)
	case !known:
		k.OpensAny = false // it does not exist yet
	}
	putImportKey(s, k)

	if c.File != "" {
		file := model.WrappedFile{Slot: c.Slot, Key: c.Opens, Digest: c.File}
		s.WrappedFiles = cow.With(s.WrappedFiles, model.DestructionName(c.Slot, c.Opens), file)
		if len(s.WrappedFiles) > model.KeptWrappedFiles {
			maps.DeleteFunc(s.WrappedFiles, func(_ string, f model.WrappedFile) bool { return f != file && !s.KnowsKey(f.Slot, f.Key) })
		}
	}
	return nil
}

// applyReportImportKeys also takes the report on a token that has left its slot, but only as to what is gone from it.
func applyReportImportKeys(c *commands.ReportImportKeys, s *state.State, m model.Meta) error {
	token := model.ImportToken{Node: m.Node, Serial: c.Serial}
	if token.In(s.Slots[c.Slot]) {
		for _, listed := range c.Keys {
			k, _ := importKeyOn(s, c.Slot, listed, token)
			putImportKey(s, k)
		}
	}

	for _, k := range s.ImportKeys {
		if !slices.ContainsFunc(c.Keys, func(listed model.ListedImportKey) bool { return listed.ID == k.ID }) {
			forgetImportTokens(s, k, func(t model.ImportToken) bool { return t == token })
		}
	}
	return nil
}

// importKeyOn returns the record of an import key that a token has. One that the slot does not know may open any key, and has ended if its
// token has brought it from another slot.
func importKeyOn(s *state.State, slot string, listed model.ListedImportKey, token model.ImportToken) (k model.ImportKey, known bool) {
	k, known = s.ImportKeys[model.ImportKeyName(slot, listed.ID)]
	if !known {
		k = model.ImportKey{ListedImportKey: listed, Slot: slot, OpensAny: true, Era: s.Era()}
		for _, name := range cow.SortedKeys(s.ImportKeys) {
			if other := s.ImportKeys[name]; other.ID == listed.ID && !other.Ended.IsZero() {
				k.Ended = other.Ended
			}
		}
	}

	k.Fingerprint = cmp.Or(k.Fingerprint, listed.Fingerprint)
	return k.WithToken(token), known
}

func putImportKey(s *state.State, k model.ImportKey) {
	s.ImportKeys = cow.With(s.ImportKeys, model.ImportKeyName(k.Slot, k.ID), k)
}

// forgetImportTokens takes tokens off the record of an import key. The record goes with the last one.
func forgetImportTokens(s *state.State, k model.ImportKey, gone func(model.ImportToken) bool) {
	var found bool
	k.Tokens, found = model.DeleteFrom(k.Tokens, gone)
	switch {
	case !found:
	case len(k.Tokens) == 0:
		s.ImportKeys = model.OrNil(cow.Without(s.ImportKeys, model.ImportKeyName(k.Slot, k.ID)))
	default:
		putImportKey(s, k)
	}
}

// doubtImportKeys is for a node that has given up changes. The import keys on its tokens may have opened files in them.
func doubtImportKeys(s *state.State, node string) {
	for _, name := range cow.SortedKeys(s.ImportKeys) {
		k := s.ImportKeys[name]
		if slices.ContainsFunc(k.Tokens, func(t model.ImportToken) bool { return t.Node == node }) {
			k.OpensAny = true
			putImportKey(s, k)
		}
	}
}

// trackImportKeys ends the import keys that must end after a command. The end is stored, so that a token which returns does not undo it.
func trackImportKeys(s, before *state.State, m model.Meta) {
	m.Actor = model.Actor{Kind: model.ByNode, Name: m.Node}
	for _, name := range cow.SortedKeys(s.ImportKeys) {
		k := s.ImportKeys[name]
		if k.Era != s.Era() { // it may have opened files in the changes that are lost
			k.Era = s.Era()
			k.OpensAny = true
			putImportKey(s, k)
		}

		unchanged := cow.Same(before.ImportKeys, s.ImportKeys) && cow.Same(before.Slots, s.Slots) && cow.Same(before.Keys, s.Keys)
		if k.Ended.IsZero() && !unchanged { // the search for its keys takes too long for each command
			k = endIfDue(s, k, m)
		}

		forgetImportTokens(s, k, func(t model.ImportToken) bool { return forgetsImportToken(s, k, t, m) })
	}
}

// endIfDue returns an import key with its end, if it has a reason for one.
func endIfDue(s *state.State, k model.ImportKey, m model.Meta) model.ImportKey {
	why := s.EndOfImportKey(k)
	if why == "" {
		return k
	}

	k.Ended = m.Time
	putImportKey(s, k)
	trail.Record(s, m, model.Entry{Act: commands.ActImportKeyEnd, Object: "slot/" + k.Slot, Result: model.Done,
		Detail: "import key " + k.Name() + ": " + string(why)})
	return k
}

// forgetsImportToken reports whether a token that has left the slot needs no place in the record of an import key. That is so if another
// node still reports on it, or if the slot no longer remembers it and any node would destroy the import key as expired.
func forgetsImportToken(s *state.State, k model.ImportKey, t model.ImportToken, m model.Meta) bool {
	slot := s.Labeled(k.Slot)
	if t.In(slot) {
		return false
	}

	shared := slices.ContainsFunc(k.Tokens, func(other model.ImportToken) bool { return other.Serial == t.Serial && other.In(slot) })
	remembered := slices.ContainsFunc(slot.Removed.Tokens, func(r model.RemovedToken) bool { return r.Node == t.Node && r.Serial == t.Serial })
	return shared || (!remembered && !m.Time.Before(k.Expires))
}
