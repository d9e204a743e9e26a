package catalog

import "github.com/keyferry/keyferry/cluster/model"

// A DrillOutcome is the verdict on one drill.
type DrillOutcome int

// The outcomes of a drill. If several apply, the first counts.
const (
	DrillFailed     DrillOutcome = iota // a key in the backup cannot be restored
	DrillIncomplete                     // the backup lacks a key that is not excused
	DrillOpenedOnly                     // the admin token opened a key, and not the token of its slot
	DrillPartial                        // it has passed, but left out slots of the backup
	DrillKeysOnly                       // it has passed, but the accounts in the backup could not restore the whole cluster
	DrillPassed
)

// OutcomeOf returns the verdict on a drill.
func OutcomeOf(d model.Drill) DrillOutcome {
	switch {
	case !d.Good():
		return DrillFailed
	case !d.Passed():
		return DrillIncomplete
	case d.OpenedOnly > 0:
		return DrillOpenedOnly
	case d.Partial:
		return DrillPartial
	case d.KeysOnly:
		return DrillKeysOnly
	}
	return DrillPassed
}
