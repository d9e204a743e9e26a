package fsm

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// A drill tests whether the keys of a backup can be restored, without restoring them. This file records the result of each drill, and
// what drills have shown of each key.

// A Drill is the result of testing whether the keys of a backup can be restored, without restoring any. The node that ran it
// keeps the signed result.
type Drill struct {
	ID     string    `json:"id"`
	Node   string    `json:"node"` // the node whose HSM opened the keys; set when the drill is recorded
	Time   time.Time `json:"time"` // set when the drill is recorded
	By     string    `json:"by"`
	Backup string    `json:"backup"` // the ID of the backup
	From   string    `json:"from"`   // node that created the backup
	Made   time.Time `json:"made"`   // when the backup was created
	Proved int       `json:"proved"` // the number of keys that were verified
	Failed int       `json:"failed"` // the number of keys in the backup that cannot be restored
	Absent int       `json:"absent"` // the number of keys that the node had and the backup lacks

	Excused int    `json:"excused,omitempty"` // those of Absent that a person has accepted, or has ordered to be destroyed
	Opens   string `json:"opens,omitempty"`   // digest of the recovery code and the backup key that opened it

	Partial bool `json:"partial,omitempty"` // it has left out slots of the backup

	OpenedOnly int `json:"opened_only,omitempty"` // those of Proved that the admin token opened, and not the token of their slot

	KeysOnly bool `json:"keys_only,omitempty"` // the accounts in the backup could not restore the whole cluster

	SHA256 string `json:"sha256,omitempty"` // of the backup file
}

// Good reports whether every key in the backup could have been restored.
func (d Drill) Good() bool { return d.Failed == 0 }

// Passed reports whether the drill is Good, and no key was missing.
func (d Drill) Passed() bool { return d.Good() && d.Absent <= d.Excused }

const maxDrills = 20

// RecordDrill is a node's report of a drill.
type RecordDrill struct {
	Drill Drill `json:"drill"`
}

func (c *RecordDrill) Kind() string               { return "backup.drilled" }
func (c *RecordDrill) rules() rules               { return report(noScope) }
func (c *RecordDrill) describe() (string, string) { return "backup/" + c.Drill.Backup, "" }

func (c *RecordDrill) validate() error {
	d := c.Drill
	for _, n := range []int{d.Proved, d.Failed, d.Absent, d.Excused, d.OpenedOnly} {
		if err := checkRange("number of keys in the drill", n, 0, 1<<30); err != nil {
			return err
		}
	}
	return check(checkToken("id of the drill", d.ID), checkLine("who ran the drill", d.By, maxText), checkToken("id of the backup", d.Backup),
		checkName("node of the backup", d.From), checkInstant("time of the backup", d.Made), checkText("digest of what opened the backup", d.Opens, maxText),
		optional(d.SHA256, checkFileDigest(d.SHA256)))
}

func (c *RecordDrill) apply(s *State, m Meta) error {
	d := c.Drill
	d.Node = m.Node
	d.Time = m.Time
	drills := append(slices.DeleteFunc(slices.Clone(s.Backup.Drills), func(old Drill) bool { return old.ID == d.ID }), d)
	s.Backup.Drills = drills[max(0, len(drills)-maxDrills):]
	s.recheckedByDrill(d)
	if !d.Good() { // other files of this backup, such as compressed ones, have the same keys
		s.voidDrilledFiles(d.Backup, VoidFailed)
	}
	return nil
}

// Tested is what drills have shown of one key.
type Tested struct {
	Time   time.Time `json:"time"`
	Opens  string    `json:"opens"`  // see Drill
	Result string    `json:"result"` // TestVerified, TestOpened, TestFailed or TestMissing

	Failure *DrillFailure `json:"failure,omitempty"` // set once the key has failed: see backup_drill_failures.go
}

// Results of a Tested.
const (
	TestVerified = "verified"
	TestOpened   = "opened" // by an admin token; the token of the key's slot might still refuse it
	TestFailed   = "failed"
	TestMissing  = "missing" // the backup lacked it, and no drill had tested it before
)

// Tested returns what drills have shown of a key, or the zero Tested.
func (s *State) Tested(slot, fp string) Tested {
	if len(s.Backup.Tested) == 0 { // fast path: this is called for every key
		return Tested{}
	}
	return s.Backup.Tested[destructionName(slot, fp)]
}

// MaxTestedKeys limits the keys in one ReportTested.
const MaxTestedKeys = maxPackageKeys

// ReportTested is a node's report of the keys of one slot that had the same result in a drill.
type ReportTested struct {
	Slot   string   `json:"slot"`
	Opens  string   `json:"opens"`
	Result string   `json:"result"`
	Keys   []string `json:"keys"` // fingerprints

	From  string `json:"from,omitempty"`  // the node that created the backup
	Index uint64 `json:"index,omitempty"` // the log index of the state in the backup
}

func (c *ReportTested) Kind() string               { return "backup.tested" }
func (c *ReportTested) rules() rules               { return report(naming(c.Slot, c.Keys...)) }
func (c *ReportTested) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportTested) validate() error {
	results := []string{TestVerified, TestFailed, TestMissing}
	if c.From != "" {
		if err := checkName("node of the backup", c.From); err != nil {
			return err
		}
		results = append(results, TestOpened)
	}
	return check(checkLabel(c.Slot), checkHash("digest of what opened the backup", c.Opens), checkFingerprints(c.Keys),
		checkOneOf("result", c.Result, results...))
}

// apply records the result for each key, and drops outdated results, so that there are no more results than keys. A result stays only for a
// current key, and only if it is for the same recovery code and backup key as this report. A failure is the exception: other secrets do not
// repair an HSM, so it stays for as long as the key is current or AbsentKey finds it.
func (c *ReportTested) apply(s *State, m Meta) error {
	stays := func(slot, fp string, t Tested) bool {
		current := s.listsKey(slot, fp) || s.expects(slot, fp)
		if t.Failure == nil && (c.From == "" || t.Result != TestFailed) { // no failure; a report without From is from before protocol 6
			return current && t.Opens == c.Opens
		}
		_, absent := s.AbsentKey(slot, fp)
		return current || absent
	}

	all := map[string]Tested{}
	maps.Copy(all, s.Backup.Tested)
	maps.DeleteFunc(all, func(name string, t Tested) bool {
		fp, slot, _ := strings.Cut(name, " ")
		return !stays(slot, fp, t)
	})

	for _, fp := range c.Keys {
		name := destructionName(c.Slot, fp)
		next := Tested{Time: m.Time, Opens: c.Opens, Result: c.Result, Failure: all[name].Failure.after(s, c)}
		if c.replaces(all[name]) && stays(c.Slot, fp, next) {
			all[name] = next
		}
	}

	s.Backup.Tested = orNil(all)
	return nil
}

// replaces reports whether the report says at least as much about a key as an earlier result.
func (c *ReportTested) replaces(old Tested) bool {
	if c.Result == TestVerified || c.Result == TestFailed {
		return true
	}
	// The weaker results, TestOpened and TestMissing, never replace a failure. They replace a result for other secrets, and TestOpened also
	// replaces any result but TestVerified.
	return old.Result != TestFailed && (old.Opens != c.Opens || (c.Result == TestOpened && old.Result != TestVerified))
}
