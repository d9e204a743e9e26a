package cluster

import (
	"slices"
	"time"
)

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

	Excused int    `json:"excused,omitempty" since:"4"` // those of Absent that a person has accepted, or has ordered to be destroyed
	Opens   string `json:"opens,omitempty" since:"4"`   // digest of the recovery code and the backup key that opened it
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
func (c *RecordDrill) describe() (string, string) { return "backup/" + c.Drill.Backup, "" }

func (c *RecordDrill) validate() error {
	d := c.Drill
	for _, n := range []int{d.Proved, d.Failed, d.Absent, d.Excused} {
		if err := checkRange("number of keys in the drill", n, 0, 1<<30); err != nil {
			return err
		}
	}
	return check(checkToken("id of the drill", d.ID), checkLine("who ran the drill", d.By, maxText), checkToken("id of the backup", d.Backup),
		checkName("node of the backup", d.From), checkInstant("time of the backup", d.Made), checkText("digest of what opened the backup", d.Opens, maxText))
}

func (c *RecordDrill) apply(s *State, m Meta) error {
	d := c.Drill
	d.Node, d.Time = m.Node, m.Time
	drills := append(slices.DeleteFunc(slices.Clone(s.Backup.Drills), func(old Drill) bool { return old.ID == d.ID }), d)
	s.Backup.Drills = drills[max(0, len(drills)-maxDrills):]
	return nil
}
