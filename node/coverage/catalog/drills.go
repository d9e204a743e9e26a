package catalog

import (
	"iter"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// DrillInterval is how long a drill counts.
const DrillInterval = 180 * 24 * time.Hour

// Drilled sorts the keys by what drills with the current recovery code and cards have shown. It omits accepted keys.
type Drilled struct {
	Known    bool `json:"known"`    // a drill has recorded its keys, which those of earlier versions did not
	Verified int  `json:"verified"` // the number of keys that a drill has verified in the token of their slot within 180 days
	Untested int  `json:"untested"` // the number of other keys

	Failed  []Key `json:"-"` // see Key.DrillFailed
	Missed  []Key `json:"-"` // a drill has lacked them, and none has tested them
	Overdue []Key `json:"-"` // no drill has verified them for DrillInterval
}

// DrilledKeys returns what drills have shown of keys. since is when the recovery code or the cards were set.
func DrilledKeys(s *state.State, keys []Key, since, now time.Time) (d Drilled) {
	opens := Opens(s)
	d.Known = len(s.Backup.Tested) > 0
	old := func(t time.Time) bool { return now.Sub(t).Abs() >= DrillInterval }
	for _, k := range keys {
		t := s.Tested(k.Slot, k.Fingerprint)
		if t.Opens != opens {
			t = model.Tested{}
		}

		switch {
		case k.Status == Accepted:
			continue
		case k.DrillFailed:
			d.Failed = append(d.Failed, k)
		case t.Result == model.TestVerified && !old(t.Time):
			d.Verified++
			continue
		case t.Result == model.TestMissing:
			d.Missed = append(d.Missed, k)
		// A key with a current backup is overdue if its last verification is too old, or if it has gone without one for as long as a drill
		// counts.
		case k.Backup.File != "" && !k.Earlier && (t.Result == model.TestVerified || (old(since) && old(k.listed))):
			d.Overdue = append(d.Overdue, k)
		}

		d.Untested++
	}

	return d
}

// A markedKey is a key as records name it.
type markedKey struct {
	slot string
	id   keyID
}

// unrepaired yields each key that has failed in a drill, once for each node whose backups of it no drill has verified since. With the key
// comes what drills have shown of that node's backups. Removed nodes count only while the key's last result is a failure.
func unrepaired(s *state.State) iter.Seq2[markedKey, model.DrilledBackups] {
	return func(yield func(markedKey, model.DrilledBackups) bool) {
		for name, t := range s.Backup.Tested {
			if t.Failure == nil {
				continue
			}
			fp, slot, _ := strings.Cut(name, " ")
			for node, b := range t.Failure.Nodes {
				_, member := s.Nodes[node]
				if !b.Repaired() && (member || t.Result == model.TestFailed) && !yield(markedKey{slot, model.MarkID(fp)}, b) {
					return
				}
			}
		}
	}
}

// countsSince returns the log index from which a node's backups count again for a key that has failed, or 0.
func countsSince(s *state.State, slot, fingerprint, node string) uint64 {
	if f := s.Tested(slot, fingerprint).Failure; f != nil && f.Nodes[node].Repaired() {
		return f.Nodes[node].Verified
	}
	return 0
}
