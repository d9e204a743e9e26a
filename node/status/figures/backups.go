package figures

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// Backups has the state of the backups, and counts the keys in them.
type Backups struct {
	situation.Backups
	Keys   BackupCounts
	BySlot map[string]BackupCounts

	JustChanged bool // the last audit entry is so recent that its automatic backup may still be running
	follows     bool // the backups lack only what has just changed
}

// BackupCounts counts keys by how well they are backed up.
type BackupCounts map[catalog.Status]int

// BackedUp returns the number of keys that have a current backup, wherever it is.
func (n BackupCounts) BackedUp() int { return n[catalog.Good] + n[catalog.Local] }

// Total returns the number of all keys.
func (n BackupCounts) Total() (total int) {
	for _, count := range n {
		total += count
	}
	return total
}

func backupsOf(v *situation.Situation, alerts []situation.Alert) Backups {
	b := Backups{Backups: situation.NewBackups(v), Keys: BackupCounts{}, BySlot: map[string]BackupCounts{}}
	for _, k := range b.Coverage.Keys {
		if b.BySlot[k.Slot] == nil {
			b.BySlot[k.Slot] = BackupCounts{}
		}
		b.BySlot[k.Slot][k.Status]++
		b.Keys[k.Status]++
	}

	log := v.State.Audit
	b.JustChanged = len(log) > 0 && v.Now.Sub(log[len(log)-1].Time).Abs() <= situation.UsualBackup
	b.follows = b.JustChanged && b.Coverage.Remote && onlyAwaitBackup(alerts)
	return b
}

// onlyAwaitBackup reports whether nothing is wrong except that an automatic backup is not stored yet.
func onlyAwaitBackup(alerts []situation.Alert) bool {
	if alerted(alerts) {
		return false
	}
	return slices.ContainsFunc(alerts, func(a situation.Alert) bool { return slices.ContainsFunc(a.Problems(), situation.Problem.AwaitsBackup) })
}

// UnlessFollowing turns a warning about backups gray if the automatic backup that will end the warning is about to follow. The mark does
// not turn green before that backup is stored.
func (b Backups) UnlessFollowing(m words.Mark) words.Mark {
	if b.follows && m.Tone == warn {
		m.Tone = mute
		m.Icon = "wait"
	}
	return m
}

// verdict says what the backups lack. Its word is empty if everything is backed up on another machine, and a restore needs no
// particular device.
func (b Backups) verdict() words.Mark {
	switch c, n := b.Coverage, b.Keys; {
	case b.Code == nil:
		return Mark(warn, "There are no backups.")
	case !c.Known:
		return Mark(mute, "It is not known what the backups contain.")
	case c.Unproved:
		return Mark(warn, "The recovery code or smart cards for backups must be checked.")
	case n[catalog.Missing] > 0:
		return Mark(warn, KeysAre(n[catalog.Missing])+" in no backup.")
	case n[catalog.Outdated] > 0:
		return Mark(warn, KeysAre(n[catalog.Outdated])+" in outdated backups only.")
	case len(c.Obstacles) > 0:
		return Mark(warn, "The backups could not be restored today.")
	case len(c.Incomplete) > 0:
		return Mark(warn, "An HSM does not list all its keys, so some may be in no backup.")
	case !c.Complete:
		return Mark(warn, "The "+words.And(b.stateWithoutBackup())+" are in no backup.")
	case !c.Elsewhere && !b.anyElsewhere():
		return Mark(warn, "No backup is stored on another machine.")
	case !c.Elsewhere:
		return Mark(warn, "Some backups are on the nodes only.")
	case n[catalog.Accepted] > 0:
		return Mark(mute, KeysAre(n[catalog.Accepted])+" accepted without a backup.")
	case len(c.Devices) > 0:
		return Mark(ok, "Backups are complete, and a restore needs a device with the wrapping key.")
	}

	return Mark(ok, "")
}

// anyElsewhere reports whether some backup has left the nodes.
func (b Backups) anyElsewhere() bool {
	return b.Coverage.Carries() || slices.ContainsFunc(b.Rows, func(r situation.BackupRow) bool { return !r.Local && !r.Good.IsZero() })
}

// stateWithoutBackup names what the backups lack besides keys.
func (b Backups) stateWithoutBackup() (list []string) {
	c := b.Coverage
	if len(c.Codes) > 0 {
		list = append(list, "current authentication codes")
	}
	if c.Guards != catalog.Good && c.Guards != catalog.Local {
		list = append(list, "latest changes to accounts, policies or slots")
	}
	return list
}

// BackupFigure counts the keys that are backed up, and names what the backups lack.
func (c *Cluster) BackupFigure() Figure {
	b := c.Backups
	if b.IsRehearsal() {
		return Figure{Mark: Neutral("None in a rehearsal")}
	}

	f := Figure{Mark: b.UnlessFollowing(c.backupMark())}
	if all := b.Keys.Total(); all > 0 && b.Coverage.Known {
		f = fraction(b.Keys.BackedUp(), all, "backed up", f.Mark)
	}
	return unlessStale(c.v, f)
}

func (c *Cluster) backupMark() words.Mark {
	b := c.Backups
	n := b.Keys
	m := b.Verdict()
	switch {
	case b.Coverage.Restoring:
		return Mark(warn, "Restore not finished")
	case b.Coverage.Unproved:
		return Mark(warn, "Code or cards not checked")
	case len(b.Coverage.Obstacles) > 0:
		return Mark(warn, "Cannot be restored today")
	case b.Code != nil && b.Coverage.Known && !b.Coverage.Complete:
		lacks := b.stateWithoutBackup()
		if keys := n[catalog.Missing] + n[catalog.Outdated]; keys > 0 {
			lacks = slices.Insert(lacks, 0, words.Plural(keys, "key"))
		}
		if len(b.Coverage.Incomplete) > 0 {
			lacks = append(lacks, "any keys that an HSM does not list")
		}
		m.Word = "Not backed up: " + words.And(lacks)
	case m.Tone != ok:
	case n[catalog.Accepted] > 0:
		return Neutral(fmt.Sprintf("%d accepted without", n[catalog.Accepted]))
	default:
		m.Word = "Newest: " + words.Relative(b.Newest, c.v.Now)
	}

	return m
}
