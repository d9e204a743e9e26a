package model

import "time"

// MaxTestedKeys limits the keys in one ReportTested.
const MaxTestedKeys = MaxPackageKeys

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

// Tested is what drills have shown of one key.
type Tested struct {
	Time   time.Time `json:"time"`
	Opens  string    `json:"opens"`  // see Drill
	Result string    `json:"result"` // TestVerified, TestOpened, TestFailed or TestMissing

	Failure *DrillFailure `json:"failure,omitempty"` // set once the key has failed: see cluster/state/backup_drill_failures.go
}

// Results of a Tested.
const (
	TestVerified = "verified"
	TestOpened   = "opened" // by an admin token; the token of the key's slot might still refuse it
	TestFailed   = "failed"
	TestMissing  = "missing" // the backup lacked it, and no drill had tested it before
)

// A DrillFailure says which backups count for a key that has failed in a drill. It is never changed, only replaced.
type DrillFailure struct {
	Nodes map[string]DrilledBackups `json:"nodes"` // by the node that created the backups
}

// DrilledBackups names two backups of a node by the log index of their states; 0 is none.
type DrilledBackups struct {
	Failed   uint64 `json:"failed,omitempty"`   // the newest in which the key has failed
	Verified uint64 `json:"verified,omitempty"` // a backup in which a later drill has verified the key
}

// Repaired reports whether later backups can be relied on again. That needs a verified backup that is not older than the failed one.
func (b DrilledBackups) Repaired() bool { return b.Verified >= b.Failed }
