package catalog

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// A Record describes one of a node's backups at one destination.
type Record struct {
	Target  string    `json:"target"`
	File    string    `json:"file"`
	Size    int64     `json:"size"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Index   uint64    `json:"index"`
	Opens   string    `json:"opens,omitempty"`   // see OpensOf
	Guards  string    `json:"guards,omitempty"`  // see Guards; empty if it is not known
	Codes   string    `json:"codes,omitempty"`   // see Codes; likewise
	Refused []string  `json:"refused,omitempty"` // see RefusedCodes
	Closed  []string  `json:"closed,omitempty"`  // see Deactivated

	Keys    map[string]Keys `json:"keys,omitempty"`    // by slot
	Partial bool            `json:"partial,omitempty"` // it has more keys than are known

	Under map[string]string `json:"under,omitempty"` // by slot: the ID of the wrapping key that its keys need

	Automatic bool      `json:"automatic,omitempty"` // triggered by a change, not by the schedule or a user
	Local     bool      `json:"local,omitempty"`     // it is on the machine of the node
	Read      time.Time `json:"read"`                // when it was last read as a whole
	Absent    bool      `json:"absent,omitempty"`    // the destination does not have it, or has other bytes
	Failed    bool      `json:"failed,omitempty"`    // in a drill, a key could not be restored
	Later     bool      `json:"later,omitempty"`     // when it was found, it had changes that the node lacked
}

// NewRecord describes a backup of s. written has the fingerprints of the keys in it, by slot.
func NewRecord(m backup.Manifest, s *state.State, written map[string][]string) Record {
	return recordOf(m).Learn(m, s, written)
}

// Learn returns the record with the keys of some slots, which a drill has found in the backup. s is the state in the backup.
func (r Record) Learn(m backup.Manifest, s *state.State, found map[string][]string) Record {
	keys := map[string]Keys{}
	maps.Copy(keys, r.Keys)
	for slot, fingerprints := range found {
		keys[slot] = KeysOf(fingerprints, s.Keys[slot][m.Node].List().Map())
	}
	r.Keys = keys
	r.Guards = Guards(s)
	r.Codes = Codes(s, m.Node)
	r.Refused = RefusedCodes(s, m.Node)
	r.Closed = Deactivated(s, m.Node)
	r.Partial = r.lacksKeysOf(m)
	return r
}

func recordOf(m backup.Manifest) Record {
	r := Record{File: m.FileName(), ID: m.ID, Created: m.Created, Index: m.Index, Opens: OpensOf(m), Keys: map[string]Keys{}}
	for _, p := range m.Parts {
		if p.Under != "" {
			if r.Under == nil {
				r.Under = map[string]string{}
			}
			r.Under[p.Slot] = p.Under
		}
	}
	return r
}

// lacksKeysOf reports whether the record does not name as many keys as the manifest counts.
func (r Record) lacksKeysOf(m backup.Manifest) bool {
	unnamed := 0
	for _, p := range m.Parts {
		unnamed += p.Keys
	}
	return unnamed != r.count()
}

func (r Record) count() (keys int) {
	for _, k := range r.Keys {
		keys += k.Len()
	}
	return keys
}

// FailedAfter returns the value of Failed after drills, which are ordered oldest first. Only a drill of all keys in their slots clears a failure.
func (r Record) FailedAfter(drills []model.Drill) bool {
	failed := r.Failed
	for _, d := range drills {
		if d.Backup == r.ID {
			failed = !d.Good() || (failed && d.Proved-d.OpenedOnly < r.count())
		}
	}
	return failed
}

// usable reports whether the backup exists, and opens with the current recovery code and backup key.
func (r Record) usable(opens string) bool { return r.Opens == opens && !r.Absent && !r.Failed }

// counts reports whether the backup is usable with a recovery code and cards that are in use.
func (r Record) counts(needs model.BackupNeeds) bool {
	return r.usable(r.Opens) && needs.InUse(r.Opens)
}

// A Catalog holds the records of a node, the newest first.
type Catalog []Record

// NewCatalog returns a catalog of records, sorted.
func NewCatalog(records []Record) Catalog {
	slices.SortStableFunc(records, func(a, b Record) int { return cmp.Or(cmp.Compare(b.Index, a.Index), b.Created.Compare(a.Created)) })
	return records
}

// Put returns the catalog with a record added or replaced.
func (c Catalog) Put(r Record) Catalog { return NewCatalog(append(c.Without(r), r)) }

// Without returns the catalog without a record.
func (c Catalog) Without(r Record) Catalog {
	return c.Where(func(o Record) bool { return o.Target != r.Target || o.File != r.File })
}

// At returns the records of one destination.
func (c Catalog) At(target string) Catalog {
	return c.Where(func(r Record) bool { return r.Target == target })
}

// Where returns the records that satisfy is.
func (c Catalog) Where(is func(Record) bool) Catalog {
	return slices.DeleteFunc(slices.Clone(c), func(r Record) bool { return !is(r) })
}

// forSlot leaves out the records whose keys of a slot need a wrapping key that it no longer uses.
func (c Catalog) forSlot(slot model.Slot) Catalog {
	return c.Where(func(r Record) bool { return slot.Unwraps(r.Under[slot.Label]) })
}

// Newest returns the newest backup that can be restored, or the zero Record.
func (c Catalog) Newest(s *state.State) Record {
	opens := Opens(s)
	if i := slices.IndexFunc(c, func(r Record) bool { return r.usable(opens) }); i >= 0 {
		return c[i]
	}
	return Record{}
}

// Report returns the node's report on a slot: for each of its current and former keys, the newest backup on this machine, and the
// newest on another one. If a key has failed in a drill, it adds the older backup that a drill has verified since, because that may be
// the only one that counts for the key (state.BackupCounts).
//
// The report also covers backups from before the smart cards were last chosen, if the current ones still open them. The functions that
// decide about new backups accept only the current recovery code and cards, so that such a backup is replaced.
func (c Catalog) Report(s *state.State, slot string) (files []model.StoredBackup) {
	if _, exists := s.Slots[slot]; !exists || len(c) == 0 {
		return nil
	}

	c = c.forSlot(s.Slots[slot])
	type need struct {
		id    keyID
		local bool
	}

	// marks collects the keys to report, by the position of their record in c. room is how many more fit into the report.
	needs := s.BackupNeeds(slot)
	room := model.MaxKeyMarks
	marks := map[int][]keyMark{}

	verified := map[keyID][]uint64{} // log indexes
	for k, drilled := range unrepaired(s) {
		if k.slot == slot && drilled.Verified > 0 {
			verified[k.id] = append(verified[k.id], drilled.Verified)
		}
	}

	first, rest := reportedKeys(s, slot)
	for _, keys := range []map[string]bool{first, rest} {
		open := map[need]bool{} // the keys for which no local, or no remote, backup has been found yet
		for fp := range keys {
			id := model.MarkID(fp)
			open[need{id, true}], open[need{id, false}] = true, true
		}

		for i, r := range c {
			// Skip a record if nothing is left to find, if it cannot be restored, or if the report has no room for another file.
			if len(open)+len(verified) == 0 || !r.counts(needs) || (marks[i] == nil && len(marks) == model.MaxStoredFiles) {
				continue
			}
			for m := range r.Keys[slot].all() {
				if n := (need{m.id, r.Local}); (open[n] || slices.Contains(verified[m.id], r.Index)) && room > 0 {
					delete(open, n)
					marks[i] = append(marks[i], m)
					room--
				}
			}
		}
	}

	for _, i := range slices.Sorted(maps.Keys(marks)) {
		files = append(files, c[i].stored(slot, marks[i]))
	}
	return c.withRetired(s, slot, files)
}

// FilesInUse returns the names of the files that the coverage depends on.
func (c Catalog) FilesInUse(s *state.State) map[string]bool {
	names := map[string]bool{c.Newest(s).File: true}
	for slot := range s.Slots {
		for _, f := range c.Report(s, slot) {
			names[f.File] = true
		}
	}
	return names
}

// reportedKeys returns the keys of a slot whose backups nodes report: those that must not be left out for lack of room, and the others.
func reportedKeys(s *state.State, slot string) (first, rest map[string]bool) {
	first = map[string]bool{}
	rest = map[string]bool{}
	for fp, h := range s.AbsentKeys(slot) {
		if _, vanished := s.VanishedKey(slot, fp); vanished || h.Use == model.UseCA {
			first[fp] = true
		} else {
			rest[fp] = true
		}
	}

	for _, inventory := range s.Keys[slot] {
		for fp := range inventory.List().Fingerprints() {
			first[fp] = true
			delete(rest, fp)
		}
	}
	return first, rest
}

// Lacks returns a digest of what a backup of a node would add now to the records of one destination, or "" if it would add nothing.
// By the digest, Pace tells a new change from something that the last backup has already failed to add.
func (c Catalog) Lacks(s *state.State, node string) string {
	if !Possible(s) {
		return ""
	}

	opens := Opens(s)
	d := newDigest()
	lacks := false
	if newest, guards, codes := c.Newest(s), Guards(s), Codes(s, node); newest.Guards != guards || newest.Codes != codes {
		d.line("%s %s %s", opens, guards, codes)
		lacks = true
	}

	if closed := Deactivated(s, node); !slices.Equal(c.Newest(s).Closed, closed) { // a restore closes these again
		d.line("closed %q", closed)
		lacks = true
	}

	usable := c.Where(func(r Record) bool { return r.usable(opens) })
	for label, slot := range sortedEntries(s.Slots) {
		if seat := slot.Seats[node]; seat.State != model.Active || !coverage.BacksUp(s, label, node) {
			continue
		}

		usable := usable.forSlot(slot)
		under := coverage.BackupUnder(slot, node).ID
		listed := s.Keys[label][node].List()
		for _, fp := range slices.Sorted(listed.Fingerprints()) {
			h := listed.Get(fp)
			counting := usable
			since := countsSince(s, label, fp, node)
			// After a failed drill, only backups from the verified one on count. That one may have been a download, which is in no catalog.
			if since > 0 {
				counting = usable.Where(func(r Record) bool { return r.Index >= since })
			}
			if _, destroyed := s.Destruction(label, fp); h.Obstacle == "" && !destroyed && counting.edition(label, fp) != editionOf(h) {
				d.line("%q %s %x %d%s", label, fp, editionOf(h), since, under)
				lacks = true
			}
		}
	}

	if !lacks {
		return ""
	}
	return d.String()
}

// Deactivated returns the slots that were deactivated on a node and not activated since, in order.
func Deactivated(s *state.State, node string) (labels []string) {
	for label, slot := range sortedEntries(s.Slots) {
		if slot.Seats[node].ClosedBy != "" {
			labels = append(labels, label)
		}
	}
	return labels
}

// edition returns the edition of a key in the newest record that has it.
func (c Catalog) edition(slot, fingerprint string) edition {
	id := model.MarkID(fingerprint)
	for _, r := range c {
		if e, found := r.Keys[slot].find(id); found {
			return e
		}
	}
	return edition{}
}

// Closing a slot keeps keys out of later backups until it is activated again. Before that, a local backup suffices
// only if no remote one is possible.

// Unsaved returns the keys of a slot that a backup of a node would protect better than they are now. c is the catalog of that node,
// which the cluster does not know without a majority. remote says that the node has a destination on another machine.
func (c Catalog) Unsaved(s *state.State, node, slot string, remote bool) []Key {
	if !coverage.BacksUp(s, slot, node) {
		return nil
	}
	opens := Opens(s)
	own := c.forSlot(s.Slots[slot]).Where(func(r Record) bool { return r.usable(opens) && !(remote && r.Local) })
	if remote { // a backup on the node alone protects no better than a carried one
		s = WithoutCarried(s)
	}
	return slices.DeleteFunc(OfSlot(s, slot), func(k Key) bool {
		h, has := s.Keys[slot][node].List().Lookup(k.Fingerprint)
		return !has || h.Obstacle != "" || k.sufficient(remote) || own.edition(slot, k.Fingerprint) == editionOf(h)
	})
}

// Sealable returns the keys among fingerprints whose backup is good enough for closing their slot. Sealing needs SavedElsewhere.
func Sealable(s *state.State, slot string, fingerprints []string) []string {
	remote := false
	for node := range s.Slots[slot].Seats {
		remote = remote || (s.Slots[slot].Takes(node) && coverage.BacksUp(s, slot, node) &&
			slices.ContainsFunc(s.Backup.Runs[node], func(r model.BackupRun) bool { return !r.Local && r.Target != "" }))
	}
	j := newEvaluator(WithoutCarried(s), slot)
	return slices.DeleteFunc(slices.Clone(fingerprints), func(fp string) bool { return !j.key(fp).sufficient(remote) })
}

// sufficient reports whether the key's backup is good enough to be its last: it is up to date, was made for the current cards, and is on
// another machine if remote says that there is such a destination.
func (k Key) sufficient(remote bool) bool {
	return !k.Earlier && (k.Status == Good || (k.Status == Local && !remote))
}
