package situation

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
)

// Other nodes and backups follow a change within moments. Until then it is neither green nor a warning, unless it fails or lasts.

// The times within which they usually follow.
const (
	usualUpdate = time.Minute
	UsualBackup = 2 * time.Minute
)

// Updating reports whether a key is incomplete only because its names or certificates have just changed, and are being copied.
func (v *Situation) Updating(k *coverage.KeyCoverage) bool {
	if !k.Incomplete() || !k.Has(coverage.Present) || len(k.Failures) > 0 || !v.Current() {
		return false
	}
	for node, p := range k.Nodes {
		automatic := k.Ways[node] == coverage.WayDue || k.Ways[node] == coverage.WayGoing
		if p == coverage.Incomplete && (!automatic || v.Now.Sub(k.Lacking[node]).Abs() > usualUpdate) {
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

// LackOnlyLatest reports whether the backups lack something, and the next automatic backup adds all of it.
func (b Backups) LackOnlyLatest(now time.Time) bool {
	list := slices.Concat(b.keyProblems(now), b.Notes())
	return len(list) > 0 && b.Coverage.Guards != catalog.Missing && !slices.ContainsFunc(list, func(p Problem) bool { return !p.Passing() }) &&
		!slices.ContainsFunc(b.Coverage.Keys, func(k catalog.Key) bool { return k.Wanting() && k.Cause != catalog.Pending })
}
