package catalog

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// This file adds the backups that people carry to the verdict. See model.DrilledFile.

// A Carried is a backup file that has passed a drill, and that people keep away from the nodes.
type Carried struct {
	File    string         `json:"file"`
	SHA256  string         `json:"sha256"`
	Node    string         `json:"node"` // the node that created it
	Created time.Time      `json:"created"`
	Drilled time.Time      `json:"drilled"` // when a drill last verified keys in it
	Places  []model.KeptAt `json:"places"`  // where it is kept, and on whose word
	Keys    int            `json:"keys"`    // the number of keys that drills have verified in it
	Counts  bool           `json:"counts"`

	// Why it does not count: "secrets-changed", "drill-failed", "history-changed", "too-few-cards" or "unproved".
	Lapsed string `json:"lapsed,omitempty"`

	HasSettings bool `json:"has_settings"` // it has the accounts, policies, settings and revocations as they are now
	HasSigned   bool `json:"has_signed"`   // it knows the latest signed certificates and CRLs
}

const secretsChanged = "secrets-changed"

var lapses = map[string]string{
	secretsChanged:    "The recovery code or the smart cards have changed since. Replace it with a new backup.",
	model.VoidFailed:  "It has failed in a drill. It counts again after it has passed one.",
	model.VoidHistory: "The cluster was restored or rolled back since. It counts again after it has passed a drill.",
	string(NoCards):   "Too few smart cards are left to open it.",
	string(Unproved):  "The recovery code or the smart cards must be checked first. See the checklist.",
}

// Why says in sentences why the backup does not count, or returns "".
func (c Carried) Why() string { return lapses[c.Lapsed] }

// Kept says where the backup is kept, and on whose word.
func (c Carried) Kept() string { return keptWords(c.Places) }

func keptWords(places []model.KeptAt) string {
	var list []string
	for _, k := range places {
		renamed := ""
		if k.File != places[0].File {
			renamed = " as " + k.File
		}
		list = append(list, fmt.Sprintf("“%s”%s on the word of %s since %s", k.Place, renamed, k.Who(), k.Time.UTC().Format(time.DateOnly)))
	}
	return "kept at " + strings.Join(list, ", and at ")
}

// CarriedOf returns the carried backups of a cluster, the newest first.
func CarriedOf(s *state.State) []Carried {
	list := []Carried{}
	files := state.CarriedFiles(s)
	if len(files) == 0 {
		return list
	}

	keys := map[string]int{}
	for name, proved := range s.Backup.Proved {
		sha256, _, _ := strings.Cut(name, " ")
		keys[sha256] += Keys(proved.Keys).Len()
	}

	guards := Guards(s)
	signed := Signed(s)
	for _, f := range files {
		lapsed := lapseOf(s, f)
		list = append(list, Carried{File: f.Name, SHA256: f.SHA256, Node: f.Node, Created: f.Created, Drilled: f.Drilled, Places: f.Places,
			Keys: keys[f.SHA256], Counts: lapsed == "", Lapsed: lapsed, HasSettings: f.Guards == guards, HasSigned: f.Signed == signed})
	}
	return list
}

func lapseOf(s *state.State, f model.DrilledFile) string {
	switch needs := s.BackupNeeds(""); {
	case f.Opens != needs.Current:
		return secretsChanged
	case f.Void != "":
		return f.Void
	case needs.LacksCards:
		return string(NoCards)
	case needs.Unproved:
		return string(Unproved)
	}
	return ""
}

// Signed returns a digest of the certificates and CRLs that CA keys have signed. Stored backups get these by schedule, but a carried one is
// replaced only if Keyferry asks for that. CRLs that nodes renew are left out, or no carried backup would stay current.
func Signed(s *state.State) string {
	s = s.Whole()
	d := newDigest()
	for fp, l := range sortedEntries(s.CRLs) {
		if !l.Settings.Automatic {
			d.line("CRL %q %q", fp, l.Number)
		}
	}

	if n := len(s.Issued); n > 0 { // each new record is appended
		last := s.Issued[n-1]
		d.line("certificate %q %q %d", last.Key, last.Serial, last.Time.Unix())
	}
	return d.String()
}

// A Proof prepares the reports on a file that is being drilled.
type Proof struct {
	file   model.DrilledFile
	under  map[string]string
	listed map[string]map[string]model.Held // by slot: the keys of the backup's node when it created the backup
}

// NewProof begins the proof of a file. then is the state in it.
func NewProof(m backup.Manifest, sha256 string, then *state.State) Proof {
	r := recordOf(m)
	p := Proof{under: r.Under, listed: map[string]map[string]model.Held{}}
	p.file = model.DrilledFile{SHA256: sha256, Name: r.File, ID: m.ID, Node: m.Node, Created: m.Created, Index: m.Index, Opens: r.Opens,
		Guards: Guards(then), Signed: Signed(then)}
	for slot, nodes := range then.Keys {
		p.listed[slot] = nodes[m.Node].List().Map()
	}
	return p
}

// Reports returns the commands that record the verified keys, which are given by slot. A file that needs other secrets than the current
// ones gets none.
func (p Proof) Reports(s *state.State, verified map[string][]string) (reports []commands.Command) {
	if p.file.Opens != Opens(s) {
		return nil
	}

	p.file.Index = min(p.file.Index, s.Index) // a restore of the cluster sets its index back
	for slot, fingerprints := range sortedEntries(verified) {
		keys := model.ProvedKeys{Slot: slot, Keys: KeysOf(fingerprints, p.listed[slot]), Under: p.under[slot]}
		reports = append(reports, &commands.ReportProved{File: p.file, Keys: keys})
	}
	return reports
}

// WithoutCarried returns a state in which only stored backups count. Use it for decisions that must not rest on a person's word.
func WithoutCarried(s *state.State) *state.State {
	if len(s.Backup.Files) == 0 {
		return s
	}

	stored := *s
	stored.Backup.Files = nil
	stored.Backup.Proved = nil
	return &stored
}

func carriedFile(f model.DrilledFile) File {
	return File{Node: f.Node, File: f.Name, ID: f.ID, Created: f.Created, SHA256: f.SHA256, Kept: keptWords(f.Places)}
}

// Carried reports whether people keep the file, and no node stores it.
func (f File) Carried() bool { return f.Kept != "" }

// A carriedBackup is a carried backup with its keys of one slot.
type carriedBackup struct {
	model.CarriedBackup
	file File
}

func carriedBackups(s *state.State, slot string) (list []carriedBackup) {
	for _, b := range state.CarriedBackups(s, slot) {
		list = append(list, carriedBackup{b, carriedFile(b.DrilledFile)})
	}
	return list
}

// withCarried returns a key with a carried backup, if that is better than its stored ones.
func (j evaluator) withCarried(k Key, s *keySummary, tested model.Tested) Key {
	for _, b := range j.carried {
		e, found := Keys(b.Keys).find(s.mark)
		if !found || (!j.lastResort && !state.BackupCounts(tested, j.s, b.Node, b.Index)) {
			continue
		}

		k.InCarried = true
		if status := rank(slices.Contains(s.current, e), false); better(k.Status, status) != k.Status {
			k = j.restoredBy(k, status, b.file, model.StoredBackup{Opens: b.Opens, Under: b.Under})
		}
	}
	return k
}

// addCarried lists the carried backups, and restores the cluster from one of them if that is better than from a stored one.
func (c *Coverage) addCarried(s *state.State) {
	c.Carried = CarriedOf(s)
	for _, b := range c.Carried {
		status := rank(b.HasSettings && b.HasSigned, false)
		if b.Counts && better(c.Guards, status) != c.Guards {
			c.State = carriedFile(s.Backup.Files[b.SHA256])
			c.Guards = status
		}
	}

	if c.Carries() {
		c.Newer = c.newerState()
		if keys := c.With(Local, Outdated, Missing); len(keys) > 0 {
			c.Newer = append(c.Newer, "the "+Named(keys))
		}
	}
}

// Carries reports whether a carried backup counts.
func (c Coverage) Carries() bool {
	return slices.ContainsFunc(c.Carried, func(b Carried) bool { return b.Counts })
}

// Away reports whether backups leave the nodes: a destination is on another machine, or a carried backup counts.
func (c Coverage) Away() bool { return c.Remote || c.Carries() }

// NewerState names what the newest carried backup lacks besides keys, unless another backup away from the nodes has it.
func (c Coverage) NewerState() string { return text.And(c.newerState()) }

func (c Coverage) newerState() (list []string) {
	i := slices.IndexFunc(c.Carried, func(b Carried) bool { return b.Counts })
	if i < 0 || c.Guards == Good {
		return nil
	}

	if !c.Carried[i].HasSettings {
		list = append(list, "the latest changes to accounts, policies, slots or revocations")
	}
	if !c.Carried[i].HasSigned {
		list = append(list, "the latest signed certificates or CRLs")
	}
	return list
}

// OnWordOf names the people on whose word the restore plan rests, or returns "" if it needs no carried backup.
func (c Coverage) OnWordOf() string {
	var people []string
	for _, b := range c.Carried {
		if c.State.SHA256 != b.SHA256 && !slices.ContainsFunc(c.Keys, func(k Key) bool { return k.Backup.SHA256 == b.SHA256 }) {
			continue
		}
		for _, k := range b.Places {
			people = append(people, k.Who())
		}
	}

	slices.Sort(people)
	return text.And(slices.Compact(people))
}
