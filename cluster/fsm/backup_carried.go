package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// A carried backup is a file that people keep away from the nodes, such as on a stick in a safe. It rests on two records. A node reports
// which keys a drill has verified in the file with a certain digest. A person then says where that file is kept, which no node can check.
// So it is kept apart from the stored backups, on which sealing and retention rely.

const (
	backupCarry  = "backup.carry"
	backupForget = "backup.carry-end"
	backupProved = "backup.proved"
)

// Limits of carried backups.
const (
	maxCarried   = 20  // files with a place
	maxUncarried = 5   // files that wait for their first place
	maxPlaces    = 5   // of one file
	maxPlace     = 200 // bytes of a place, and of a file's name
)

// A DrilledFile is a backup file in which a drill has verified keys.
type DrilledFile struct {
	SHA256  string    `json:"sha256"` // of the file, as the drill has read it
	Name    string    `json:"name"`   // at its first place
	ID      string    `json:"id"`     // of the backup in it
	Node    string    `json:"node"`   // the node that created the backup
	Created time.Time `json:"created"`
	Index   uint64    `json:"index"`  // of the state in it
	Opens   string    `json:"opens"`  // see BackupOpens
	Guards  string    `json:"guards"` // see catalog.Guards
	Signed  string    `json:"signed"` // see catalog.Signed

	Drilled time.Time `json:"drilled,omitzero"` // when a drill last verified keys in it; apply sets it
	Void    string    `json:"void,omitempty"`   // VoidFailed or VoidHistory, if it needs another drill
	Places  []KeptAt  `json:"places,omitempty"`
}

// Reasons for which a DrilledFile needs another drill.
const (
	VoidFailed  = "drill-failed"
	VoidHistory = "history-changed" // a restore, forced recovery or rollback may have brought back a record that a person had removed
)

// KeptAt is a person's statement of where a backup file is kept.
type KeptAt struct {
	Place string    `json:"place"`
	File  string    `json:"file"` // the name of the file there
	By    string    `json:"by"`
	Time  time.Time `json:"time"`
}

// Who names the person. Its result is part of the protocol, because refusals and audit entries have it.
func (k KeptAt) Who() string {
	kind, name, _ := strings.Cut(k.By, "/")
	if kind == ByConsole {
		return strings.TrimSpace(name + " (command line)")
	}
	return cmp.Or(name, k.By)
}

// ProvedKeys are the keys of one slot that a drill has verified in a DrilledFile.
type ProvedKeys struct {
	Slot  string `json:"slot"`
	Keys  []byte `json:"keys"`            // as in StoredBackup
	Under string `json:"under,omitempty"` // likewise
}

func provedName(sha256, slot string) string { return sha256 + " " + slot }

// A CarriedBackup is a file that people keep, with its keys of one slot.
type CarriedBackup struct {
	DrilledFile
	ProvedKeys
}

// CarriedFiles returns the files that have a place, the newest first.
func CarriedFiles(s *State) (files []DrilledFile) {
	for _, f := range s.Backup.Files {
		if len(f.Places) > 0 {
			files = append(files, f)
		}
	}

	slices.SortFunc(files, func(a, b DrilledFile) int {
		return cmp.Or(cmp.Compare(b.Index, a.Index), b.Created.Compare(a.Created), cmp.Compare(a.SHA256, b.SHA256))
	})
	return files
}

// CarriedBackups returns the carried backups that count for keys of a slot, the newest first. Unlike a stored backup, one from before the
// last choice of cards does not count, because no node replaces it.
func CarriedBackups(s *State, slot string) (list []CarriedBackup) {
	files := CarriedFiles(s)
	if len(files) == 0 {
		return nil
	}

	needs := s.BackupNeeds(slot)
	for _, f := range files {
		keys, proved := s.Backup.Proved[provedName(f.SHA256, slot)]
		if proved && f.Opens == needs.Current && needs.Counts(StoredBackup{Opens: f.Opens, Under: keys.Under}) {
			list = append(list, CarriedBackup{f, keys})
		}
	}
	return list
}

// ReportProved is a node's report of the keys of one slot that a drill has verified in a file. No key has failed in that drill.
type ReportProved struct {
	File DrilledFile `json:"file"` // Drilled, Void and Places are ignored
	Keys ProvedKeys  `json:"keys"`
}

func (c *ReportProved) Kind() string               { return backupProved }
func (c *ReportProved) rules() rules               { return report(naming(c.Keys.Slot)) }
func (c *ReportProved) describe() (string, string) { return "slot/" + c.Keys.Slot, "" }

func (c *ReportProved) validate() error {
	f := c.File
	marks := c.Keys.Keys
	if len(marks)%KeyMarkSize != 0 {
		return Errorf(Invalid, "the list of the keys in a backup has %d bytes", len(marks))
	}

	return check(checkFileDigest(f.SHA256), checkFileName(f.Name), checkToken("id of the backup", f.ID), checkName("node of the backup", f.Node),
		checkInstant("time of the backup", f.Created), checkHash("digest of what opens the backup", f.Opens),
		checkText("the digests of the backup", f.Guards+f.Signed, maxText), checkLabel(c.Keys.Slot), checkText("wrapping key", c.Keys.Under, maxText),
		checkRange("number of keys in the backup", len(marks)/KeyMarkSize, 1, maxKeys))
}

func checkFileDigest(sha256 string) error { return checkHash("SHA-256 of the backup file", sha256) }

func checkFileName(name string) error {
	if strings.Contains(name, "/") {
		return Errorf(Invalid, "the file name must not contain a slash: name its folder in the place")
	}
	return checkLine("the file name", name, maxPlace)
}

func (c *ReportProved) apply(s *State, m Meta) error {
	f := c.File
	old := s.Backup.Files[f.SHA256]
	f.Name = cmp.Or(old.Name, f.Name)
	f.Places = old.Places
	f.Drilled = m.Time
	f.Void = ""

	s.Backup.Files = with(s.Backup.Files, f.SHA256, f)
	s.Backup.Proved = with(s.Backup.Proved, provedName(f.SHA256, c.Keys.Slot), c.Keys)
	s.trimDrilledFiles()
	return nil
}

// trimDrilledFiles forgets the files without a place, except those that were drilled last.
func (s *State) trimDrilledFiles() {
	var waiting []DrilledFile
	for _, sha256 := range sorted(s.Backup.Files) {
		if f := s.Backup.Files[sha256]; len(f.Places) == 0 {
			waiting = append(waiting, f)
		}
	}

	slices.SortStableFunc(waiting, func(a, b DrilledFile) int { return b.Drilled.Compare(a.Drilled) })
	for _, f := range waiting[min(len(waiting), maxUncarried):] {
		s.Backup.Files = orNil(without(s.Backup.Files, f.SHA256))
		s.forgetProved(f.SHA256)
	}
}

func (s *State) forgetProved(sha256 string) {
	rest := maps.Clone(s.Backup.Proved)
	maps.DeleteFunc(rest, func(name string, _ ProvedKeys) bool { return strings.HasPrefix(name, provedName(sha256, "")) })
	s.Backup.Proved = orNil(rest)
}

// voidDrilledFiles forgets what drills have shown of the files of one backup or, without an ID, of all. Their places stay, so that people
// see which files need another drill.
func (s *State) voidDrilledFiles(id, why string) {
	for sha256, f := range s.Backup.Files {
		if id == "" || f.ID == id {
			f.Void = why
			s.Backup.Files = with(s.Backup.Files, sha256, f)
			s.forgetProved(sha256)
		}
	}
}

// placeRules are those of a change to the places of a file. A place counts like a destination, so it needs the same approvals.
func placeRules() rules { return scriptable(noScope, effects{is: []string{destinationSet}}) }

// CarryBackup records a place at which a drilled file is kept. If another file has the same name and place, it was overwritten, and loses
// that place.
type CarryBackup struct {
	SHA256 string `json:"sha256"`
	Name   string `json:"name"`
	Place  string `json:"place"`
	Once   bool   `json:"once,omitempty"` // the file must not have the place yet: see Caller.Once
}

func (c *CarryBackup) Kind() string { return backupCarry }
func (c *CarryBackup) rules() rules { return placeRules() }

func (c *CarryBackup) describe() (string, string) {
	return "backup/" + c.SHA256, "the file " + c.Name + " is kept at: " + c.Place
}

func (c *CarryBackup) validate() error {
	return check(checkFileDigest(c.SHA256), About("file", checkFileName(c.Name)), About("place", CheckPlace(c.Place)))
}

// CheckPlace refuses text that cannot be the place of a carried backup.
func CheckPlace(place string) error { return checkLine("the place", place, maxPlace) }

func (c *CarryBackup) apply(s *State, m Meta) error {
	f, drilled := s.Backup.Files[c.SHA256]
	switch {
	case c.Once && slices.ContainsFunc(f.Places, func(k KeptAt) bool { return k.Place == c.Place }):
		return refuse("carried-exists", clip(c.Place))
	case !drilled || f.Void != "":
		return refuse("carried-not-drilled")
	case f.Opens != s.Backup.Opens():
		return refuse("carried-other-secrets")
	}

	overwritten := func(k KeptAt) bool { return k.Place == c.Place && k.File == c.Name }
	for _, other := range CarriedFiles(s) {
		s.setPlaces(other, slices.DeleteFunc(slices.Clone(other.Places), overwritten))
	}

	places := append(placesWithout(f.Places, c.Place), KeptAt{Place: c.Place, File: c.Name, By: m.Actor.String(), Time: m.Time})
	s.setPlaces(f, places)
	switch {
	case len(places) > maxPlaces:
		return refuse("carried-places-full", maxPlaces)
	case len(CarriedFiles(s)) > maxCarried:
		return refuse("carried-full", maxCarried)
	}

	s.trimDrilledFiles()
	return nil
}

func placesWithout(places []KeptAt, place string) []KeptAt {
	return slices.DeleteFunc(slices.Clone(places), func(k KeptAt) bool { return k.Place == place })
}

func (s *State) setPlaces(f DrilledFile, places []KeptAt) {
	f.Places = nil // as a snapshot has an empty list
	if len(places) > 0 {
		f.Places = places
		f.Name = places[0].File
	}
	s.Backup.Files = with(s.Backup.Files, f.SHA256, f)
}

// ForgetCarried removes one place of a carried backup, or all of them.
type ForgetCarried struct {
	SHA256 string `json:"sha256"`
	Name   string `json:"name"`            // for approvers and the audit log; it must be that of the file
	Place  string `json:"place,omitempty"` // empty: all
}

func (c *ForgetCarried) Kind() string { return backupForget }
func (c *ForgetCarried) rules() rules { return placeRules() }

func (c *ForgetCarried) describe() (string, string) {
	if c.Place == "" {
		return "backup/" + c.SHA256, "the file " + c.Name + " is no longer kept"
	}
	return "backup/" + c.SHA256, "the file " + c.Name + " is no longer kept at: " + c.Place
}

func (c *ForgetCarried) validate() error {
	return check(checkFileDigest(c.SHA256), checkText("the file name", c.Name, maxPlace), checkText("the place", c.Place, maxPlace))
}

func (c *ForgetCarried) apply(s *State, _ Meta) error {
	f := s.Backup.Files[c.SHA256]
	if len(f.Places) == 0 || f.Name != c.Name {
		return refuse("no-carried")
	}

	var rest []KeptAt
	if c.Place != "" {
		rest = placesWithout(f.Places, c.Place)
	}
	if len(rest) == len(f.Places) {
		return refuse("no-carried-place", f.Name)
	}

	s.setPlaces(f, rest)
	s.trimDrilledFiles()
	return nil
}
