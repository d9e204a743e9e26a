package situation

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
)

// After a change, nodes copy the key and create a backup automatically, usually within moments. This file recognizes that such work is
// under way. The gap is then shown neither as good nor as a warning, unless the work fails or takes too long.

// The times within which the other nodes, and a backup, usually follow a change.
const (
	usualUpdate = time.Minute
	UsualBackup = 2 * time.Minute
)

// work is something that nodes do automatically.
type work string

const (
	nextBackup work = "backup"
	nextCopy   work = "copy"
	nextStart  work = "start"
)

// Passing reports whether nodes are about to resolve the problem automatically. It is then a note, and is sent to no recipient.
func (p Problem) Passing() bool { return p.awaits != "" }

// until makes the problem Passing if follows is true, that is, if the work w is about to resolve it.
func (p Problem) until(w work, follows bool) Problem {
	if follows {
		p.Severity = Info
		p.awaits = w
	}
	return p
}

// AwaitsBackup reports whether the problem is Passing until the next backup.
func (p Problem) AwaitsBackup() bool { return p.awaits == nextBackup }

// Copying reports whether nodes lack a key only because it is new, or their token has just opened, and it is being copied.
func (v *Situation) Copying(k *coverage.KeyCoverage) bool {
	if len(k.Ways) == 0 || len(k.Failures) > 0 || !copyableGap(*k) || !k.Has(coverage.Present) || !v.Current() {
		return false
	}
	for node, p := range k.Nodes {
		if p.Gap() && !v.arrives(k, node, coverage.Latest(k.Lacking[node], v.State.Slots[k.Slot].Seats[node].Since)) {
			return false
		}
	}
	return true
}

// arrives reports whether a key is on its way to a node that has waited since a time, and is not late.
func (v *Situation) arrives(k *coverage.KeyCoverage, node string, since time.Time) bool {
	return (k.Ways[node] == coverage.WayDue || k.Ways[node] == coverage.WayGoing) && v.Now.Sub(since).Abs() <= usualUpdate
}

// allCopying reports whether Copying is true for all selected keys.
func (v *Situation) allCopying(selected func(coverage.KeyCoverage) bool) bool {
	return !slices.ContainsFunc(v.Coverage, func(k coverage.KeyCoverage) bool { return selected(k) && !v.Copying(&k) })
}

// Updating reports whether a key is incomplete only because its names or certificates have just changed, and are being copied.
func (v *Situation) Updating(k *coverage.KeyCoverage) bool {
	if !k.Incomplete() || !k.Has(coverage.Present) || len(k.Failures) > 0 || !v.Current() {
		return false
	}
	for node, p := range k.Nodes {
		if p == coverage.Incomplete && !v.arrives(k, node, k.Lacking[node]) {
			return false
		}
	}
	return true
}

// StaysIncomplete reports whether a key is incomplete, and not just Updating.
func (v *Situation) StaysIncomplete(k *coverage.KeyCoverage) bool {
	return k.Incomplete() && !v.Updating(k)
}

// BackupMark shows how well a key is backed up.
func (v *Situation) BackupMark(k catalog.Key) words.Mark {
	if k.Wanting() && k.Cause == catalog.Pending && v.Now.Sub(k.Since).Abs() <= UsualBackup && v.storesBackups() {
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Backup follows"}
	}
	return words.BackedUpMark(k.Status)
}

// storesBackups reports whether the last backup of a node that is online was stored.
func (v *Situation) storesBackups() bool {
	for node, runs := range v.State.Backup.Runs {
		for _, r := range runs {
			if v.Seen[node].Answers && !r.Good.IsZero() && r.Error == "" && r.Unlisted == "" {
				return true
			}
		}
	}
	return false
}

// backsUp reports whether a node is about to store the backup for something that has had the given status since the given time. The node
// must be online, not be late, and have a destination that has not failed, or not have tried any yet. If the status is Local, only a
// destination on another machine helps.
func (v *Situation) backsUp(node string, status catalog.Status, since time.Time) bool {
	runs := v.State.Backup.Runs[node]
	remote := status == catalog.Local
	works := func(r model.BackupRun) bool { return r.Error == "" && r.Unlisted == "" && !(remote && r.Local) }
	return v.Seen[node].Answers && v.Now.Sub(since).Abs() <= backupDelay && ((len(runs) == 0 && !remote) || slices.ContainsFunc(runs, works))
}

// keysFollow reports whether each key is active on a node that is about to back it up.
func (v *Situation) keysFollow(keys []catalog.Key) bool {
	return !slices.ContainsFunc(keys, func(k catalog.Key) bool {
		for node, seat := range v.State.Slots[k.Slot].Seats {
			h, has := v.State.Keys[k.Slot][node].List().Lookup(k.Fingerprint)
			if has && h.Obstacle == "" && seat.State == model.Active && v.backsUp(node, k.Status, coverage.Latest(k.Since, h.Since, h.Touched(), seat.Since)) {
				return false
			}
		}
		return true
	})
}

// unsavedSince estimates since when the backups have lacked accounts, policies, slots or codes. The state does not record that time, so
// it takes the earlier of the last audit entry and the moment when this node first noticed the lack.
func (v *Situation) unsavedSince() (since time.Time) {
	if log := v.State.Whole().Audit; len(log) > 0 {
		since = log[len(log)-1].Time
	}
	if v.backedUp != nil && v.backedUp().noticed.Before(since) {
		return v.backedUp().noticed
	}
	return since
}

// codesStayUnsaved reports whether no backup with the current codes of a node is about to follow.
func (v *Situation) codesStayUnsaved(node string) bool {
	return !v.backsUp(node, catalog.Outdated, v.unsavedSince()) || slices.ContainsFunc(v.seatsOn(node), func(s slotSeat) bool { return s.CodeRefused })
}

// LackOnlyLatest reports whether the backups lack something, and the next automatic backup adds all of it. It goes by the time of
// the situation.
func (b Backups) LackOnlyLatest(time.Time) bool {
	list := slices.Concat(b.keyProblems(), b.Notes())
	return len(list) > 0 && b.Coverage.Guards != catalog.Missing && !slices.ContainsFunc(list, func(p Problem) bool { return !p.Passing() }) &&
		!slices.ContainsFunc(b.Coverage.Keys, func(k catalog.Key) bool { return k.Wanting() && k.Cause != catalog.Pending })
}
