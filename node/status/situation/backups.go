package situation

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/status/words"
)

// Backups holds the state of the backups for pages.
type Backups struct {
	Here string
	backups.View
	Rows   []BackupRow
	Newest time.Time // the last good backup of any node

	v *Situation
}

// A BackupRow holds the state of one destination of one node.
type BackupRow struct {
	Node string
	model.BackupRun
	Mark words.Mark
	Next time.Time
}

func NewBackups(v *Situation) Backups {
	b := Backups{v: v, Here: v.Node, View: backups.OverviewWith(v.State, v.BackedUp(), v.Now)}
	for _, n := range b.Nodes {
		if n.Good.After(b.Newest) && !inFuture(n.Good, v.Now) {
			b.Newest = n.Good
		}
		if len(n.Runs) == 0 {
			b.Rows = append(b.Rows, BackupRow{Node: n.Node, Mark: b.mark(model.BackupRun{}, v.Now)})
		}
		for _, r := range n.Runs {
			b.Rows = append(b.Rows, BackupRow{n.Node, r, b.mark(r, v.Now), n.Next})
		}
	}
	return b
}

// situation returns the argument of NewBackups. For a Backups that was built otherwise, it returns an empty situation.
func (b Backups) situation() *Situation { return cmp.Or(b.v, &Situation{State: &state.State{}}) }

// inFuture reports whether t is further ahead of now than clock differences explain.
func inFuture(t, now time.Time) bool { return t.Sub(now) > time.Hour }

// tooOld reports whether a destination has missed its schedule. An offline machine cannot keep one.
func (b Backups) tooOld(r model.BackupRun, now time.Time) bool {
	return !b.situation().IsOfflineMachine() && !r.Good.IsZero() && now.Sub(r.Good) > 2*time.Duration(b.Every)*time.Hour
}

// mark shows the state of one destination. Verdict covers all of them.
func (b Backups) mark(r model.BackupRun, now time.Time) words.Mark {
	switch {
	case r.Error != "":
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}
	case r.Unlisted != "":
		return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Offline"}
	case r.Good.IsZero():
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "None yet"}
	case inFuture(r.Good, now):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Wrong date"}
	case b.tooOld(r, now):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Too old"}
	case b.Coverage.Known && r.Opens != b.Opens:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "None usable"}
	}

	return words.Mark{Tone: words.Mute, Icon: "check", Word: "Stored"}
}

// Verdict summarizes the backups of the cluster in one mark.
func (b Backups) Verdict() words.Mark {
	switch c := b.Coverage; {
	case b.Code == nil:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "No backups"}
	case !c.Known:
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Not known"}
	case !c.Complete:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Incomplete"}
	case !c.Elsewhere && !c.Remote && c.Carries():
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Carried backup outdated"}
	case !c.Elsewhere:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "On the nodes only"}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Good"}
}

// LastDrill returns the last drill with the current recovery code and cards, or nil.
func (b Backups) LastDrill() *model.Drill {
	_, last := words.DrillVerdict(b.View)
	return last
}

// DrillVerdict sums up the drills with the current recovery code and cards.
func (b Backups) DrillVerdict() words.Mark {
	m, _ := words.DrillVerdict(b.View)
	return m
}

// A KeyCount holds the number of keys with one backup status.
type KeyCount struct {
	words.Mark
	Keys int
}

// Counts returns the keys by status: those that are backed up, those that are not, and the others if there are any.
func (b Backups) Counts() (list []KeyCount) {
	for _, s := range catalog.Statuses {
		if n := b.Coverage.Count[s]; n > 0 || s == catalog.Good || (s == catalog.Missing && b.Coverage.Known) {
			list = append(list, KeyCount{words.BackedUpMark(s), n})
		}
	}
	return list
}

// Wanting returns the first keys that lack a good backup, the worst first. It omits keys that are backed up only on the nodes
// if no backup leaves the nodes.
func (b Backups) Wanting() []catalog.Key {
	const limit = 50
	c := b.Coverage
	keys := slices.Concat(c.With(catalog.Missing), c.With(catalog.Outdated))
	if c.Away() {
		keys = append(keys, c.With(catalog.Local)...)
	}
	keys = append(keys, c.With(catalog.Accepted)...)
	return keys[:min(len(keys), limit)]
}

// BackedUp returns the backup coverage.
func (v *Situation) BackedUp() catalog.Coverage {
	if v.backedUp == nil {
		return catalog.Of(v.State)
	}
	return v.backedUp().Coverage
}

// Restorers returns who has to take part in a restore, or nil if there is no recovery code.
func (v *Situation) Restorers() *model.Restorers {
	if v.backedUp == nil {
		return new(Source).Restorers(v.State)
	}
	return v.backedUp().people()
}

// BackupChange returns the plan for changing the recovery code or the smart cards.
func (v *Situation) BackupChange() change.Plan { return change.Of(v.State, v.offline()) }
