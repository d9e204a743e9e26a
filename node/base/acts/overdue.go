package acts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// Overdue describes a check or a report to the cluster that keeps failing on a node. Meanwhile all nodes use the last known state.
type Overdue struct {
	What  string    `json:"what"`           // DueKeys, ...
	Name  string    `json:"name,omitempty"` // of the slot or the application
	Since time.Time `json:"since"`
	Why   string    `json:"why"`
	Cause string    `json:"cause"` // ByHSM, ...
}

// Values of Overdue.What.
const (
	DueKeys     = "keys"        // which keys are on the token of a slot
	DueSlot     = "slot"        // the state of a slot
	DueAudit    = "audit"       // entries for the audit log
	DueApp      = "application" // the result of a restart
	DueReceipts = "receipts"
	DueMark     = "mark" // whether keys that are gone from a token were deleted
)

// Values of Overdue.Cause.
const (
	CauseHSM      = "hsm"      // the module does not answer, or returns an error
	CauseCluster  = "cluster"  // the cluster refuses it
	CauseMajority = "majority" // the node sees no majority, or lags behind
	CauseNode     = "node"     // a local problem, such as the disk
	CauseUpgrade  = "upgrade"  // the cluster refuses it until some node is upgraded
)

type overdueKey struct{ what, name string }

// An OverdueList tracks the overdue reports of a node. The zero value is ready to use.
type OverdueList struct {
	mu   sync.Mutex
	list map[overdueKey]Overdue
}

// Tried records the result of an attempt to check and report something. A refusal does not count as overdue.
func (o *OverdueList) Tried(what, name string, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	key := overdueKey{what, name}
	switch {
	case errors.Is(err, context.Canceled): // the caller gave up
		return
	case err == nil || IsRefusal(err):
		delete(o.list, key)
		return
	}

	if o.list == nil {
		o.list = map[overdueKey]Overdue{}
	}

	now := Overdue{What: what, Name: name, Since: time.Now().UTC(), Why: Line(err.Error()), Cause: causeOf(what, err)}
	if was, is := o.list[key]; is {
		now.Since = was.Since
	}
	o.list[key] = now
}

func causeOf(what string, err error) string {
	e, ok := errors.AsType[*model.Error](err)
	switch {
	case !ok && (what == DueKeys || what == DueMark):
		return CauseHSM
	case !ok:
		return CauseNode
	case e.Code == model.NoLeader || e.Code == model.Uncertain || e.Code == model.Behind:
		return CauseMajority
	case e.Code == model.Upgrade:
		return CauseUpgrade
	}
	return CauseCluster
}

// All returns all entries, including recent ones.
func (o *OverdueList) All() []Overdue {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.list))
}
