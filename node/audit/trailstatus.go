package audit

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
)

// AuditStatus is the state of the audit log, as this node sees it.
type AuditStatus struct {
	First       uint64        `json:"first"`        // sequence number of the oldest entry in the replicated state; 0 if there is none
	Last        uint64        `json:"last"`         // sequence number of the newest entry
	Entries     int           `json:"entries"`      // the number of entries in the replicated state
	CheckedFrom uint64        `json:"checked_from"` // the first entry for which this node has verified the hash chain
	CheckedTo   uint64        `json:"checked_to"`   // the last entry for which it has
	Damage      string        `json:"damage"`       // what is wrong with the log; empty if nothing was found
	Signed      []AuditSigned `json:"signed"`       // the newest signature of each node
	SignError   string        `json:"sign_error"`   // why this node could not sign at its last attempt
	Alerts      int           `json:"alerts"`       // the number of security alerts in the last 24 hours
	Syslog      SyslogStatus  `json:"syslog"`

	Archive ArchiveStatus `json:"archive,omitzero"` // the files of this node, which also have the entries before first

	Undelivered []string `json:"undelivered,omitempty"` // which nodes may have uses of keys that are not in the log yet, as sentences
}

// AuditSigned is the newest signature of a node.
type AuditSigned struct {
	Node  string    `json:"node"`
	Seq   uint64    `json:"seq"` // 0: it has not signed
	Time  time.Time `json:"time,omitzero"`
	Error string    `json:"error,omitempty"` // why the signature is invalid
}

// AlertWindow is the period in which an alert counts as recent.
const AlertWindow = 24 * time.Hour

// Status describes the trail.
func (t *Trail) Status() AuditStatus {
	s := t.h.State()
	st := AuditStatus{Last: lastEntry(s).Seq, Entries: len(s.Audit), Damage: t.Damage(), Signed: []AuditSigned{},
		Alerts: RecentAlerts(s, time.Now()), Syslog: t.syslog.Status()}
	if len(s.Audit) > 0 {
		st.First = s.Audit[0].Seq
	}
	if t.Archive != nil {
		st.Archive = t.Archive.Status()
	}
	st.CheckedFrom, st.CheckedTo = t.Checked()
	if err := t.SignError(); err != nil {
		st.SignError = err.Error()
	}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		c := lastCheckpoint(s, name)
		signed := AuditSigned{Node: name, Seq: c.Seq, Time: c.Time}
		if c.Seq > 0 && c.Seq >= st.First {
			if err := t.Verify(s, c); err != nil {
				signed.Error = err.Error()
			}
		}
		st.Signed = append(st.Signed, signed)
	}
	return st
}

// RecentAlerts counts the entries with an alert in the AlertWindow before now.
func RecentAlerts(s *state.State, now time.Time) int {
	n := 0
	for i := len(s.Audit) - 1; i >= 0 && now.Sub(s.Audit[i].Time) < AlertWindow; i-- {
		if s.Audit[i].Alert != "" {
			n++
		}
	}
	return n
}
