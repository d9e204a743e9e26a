package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
	"github.com/keyferry/keyferry/node/coverage/keycache"
)

// A Cache evaluates the keys of successive states, and reads only the copies that have changed. The zero Cache is ready to use. It is
// not safe for concurrent use, but its results are.
type Cache struct {
	tables map[string]*keycache.Table[keySummary] // by slot
	state  *state.State
	keys   []Key

	access    string                  // the first digest of guardDigests, for the state that Of saw last
	obstacles []string                // why a restore would fail; valid while access stays the same
	restorers func() *model.Restorers // who has to take part in a restore; valid for as long
}

// OfKeys evaluates all keys. Callers must not change the result.
func (c *Cache) OfKeys(s *state.State) []Key {
	old := c.state
	c.state = s
	if old != nil && sameInputs(s, old) {
		return c.keys
	}

	tables := map[string]*keycache.Table[keySummary]{}
	keys := slices.Grow([]Key(nil), len(c.keys)+len(c.keys)/100)
	slots := slices.Collect(maps.Keys(s.Keys))
	vanished := s.VanishedKeys()
	for _, v := range vanished {
		slots = append(slots, v.Slot)
	}

	slices.Sort(slots)
	for _, slot := range slices.Compact(slots) {
		if tables[slot] = c.tables[slot]; tables[slot] == nil {
			tables[slot] = newTable()
		}
		keys = newEvaluator(s, slot).appendKeys(keys, tables[slot].Rows(s.Keys[slot]), vanished)
	}

	c.tables = tables
	c.keys = slices.Clip(keys)
	return c.keys
}

// sameInputs reports whether two states share all that the verdicts on keys depend on.
func sameInputs(a, b *state.State) bool {
	return a == b || (cow.Same(a.Keys, b.Keys) && cow.Same(a.Backup.Keys, b.Backup.Keys) && cow.Same(a.Nodes, b.Nodes) &&
		cow.Same(a.Slots, b.Slots) && cow.Same(a.Accepted, b.Accepted) && cow.Same(a.Destroyed, b.Destroyed) &&
		cow.Same(a.Backup.Runs, b.Backup.Runs) && cow.Same(a.Backup.Files, b.Backup.Files) && cow.Same(a.Backup.Proved, b.Backup.Proved) &&
		cow.Same(a.Vanished, b.Vanished) && cow.Same(a.Backup.Tested, b.Backup.Tested) && a.BackupNeeds("").SameSecrets(b.BackupNeeds("")) &&
		Possible(a) == Possible(b) && a.Backup.Code.Set.Equal(b.Backup.Code.Set) && a.Backup.Cards.Set.Equal(b.Backup.Cards.Set))
}

// A keySummary summarizes the copies of one key.
type keySummary struct {
	fingerprint string
	mark        keyID  // the hash by which backups list the key
	label, id   string // of the copy that was changed last
	secret      bool
	listed      time.Time    // when the first copy was listed
	latest      storedForm   // of the copy that was changed last
	forms       []storedForm // of all copies, until finish
	current     []edition    // the editions that a backup may have to count as up to date
}

// A storedForm holds the stored attributes of a key on one or more nodes.
type storedForm struct {
	stored, use string
	certs       model.Certs
	since       time.Time
}

func newTable() *keycache.Table[keySummary] {
	return &keycache.Table[keySummary]{Add: (*keySummary).add, Finish: (*keySummary).finish, Compare: func(a, b *keySummary) int {
		return cmp.Or(strings.Compare(a.label, b.label), strings.Compare(a.fingerprint, b.fingerprint))
	}}
}

// summarize summarizes the copies of one key, or its last copy if no node has it.
func summarize(state *state.State, slot, fp string) *keySummary {
	s := &keySummary{fingerprint: fp}
	for node, inv := range sortedEntries(state.Keys[slot]) {
		if h, has := inv.List().Lookup(fp); has {
			s.add(node, h)
		}
	}
	if h, absent := state.AbsentKey(slot, fp); absent && len(s.forms) == 0 {
		s.add("", h)
	}
	s.finish()
	return s
}

func (s *keySummary) add(_ string, h model.Held) {
	if len(s.forms) == 0 || h.Since.Before(s.listed) {
		s.listed = h.Since
		s.secret = h.Class == model.SecretKey
	}

	f := storedForm{h.Stored, h.Use, h.Certs, h.StoredSince}
	if len(s.forms) == 0 || f.since.After(s.latest.since) {
		s.fingerprint = h.Fingerprint
		s.label = h.Label
		s.id = h.ID
		s.latest = f
	}

	if len(s.forms) == 0 || s.forms[len(s.forms)-1] != f {
		s.forms = append(s.forms, f)
	}
}

// finish computes the current editions: those of the copies with the latest stored attributes, or changed at the same time.
func (s *keySummary) finish() {
	for _, f := range s.forms {
		if f.stored != s.latest.stored && !f.since.Equal(s.latest.since) {
			continue
		}
		if e := editionOf(model.Held{Fingerprint: s.fingerprint, Stored: f.stored, Certs: f.certs, Use: f.use}); !slices.Contains(s.current, e) {
			s.current = append(s.current, e)
		}
	}
	s.mark = model.MarkID(s.fingerprint)
	s.forms = nil
}
