package model

import (
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

const (
	minDeletions = 5                 // seconds
	maxDeletions = 90 * 24 * 60 * 60 // seconds

	// A token counts as damaged if, within MassLossWindow, it loses more than MassLossKeys keys and more keys than it has left. It also
	// counts as damaged if it loses several keys in that time and has none left.
	MassLossKeys   = 3
	MassLossWindow = 10 * time.Minute

	// MaxFollowed limits the finished orders that are kept for followed deletions under earlier.OnlyFollowedOrdersPruned.
	MaxFollowed = 200
)

// DeletionWords describes what happens to a key that a program deletes on one node.
func (p SyncPolicy) DeletionWords() string {
	if p.Deletions == 0 {
		return "deletions stay on their node"
	}
	return "deletions follow after " + formatDelay(p.Deletions)
}

// Delay returns how long a deletion waits before other nodes follow it.
func (p SyncPolicy) Delay() time.Duration { return time.Duration(p.Deletions) * time.Second }

// formatDelay formats seconds in the largest unit that fits.
func formatDelay(seconds int) string {
	for _, u := range []struct {
		name string
		size int
	}{{"day", 24 * 60 * 60}, {"hour", 60 * 60}, {"minute", 60}} {
		if seconds%u.size == 0 && (seconds > u.size || u.name != "day") {
			return Plural(seconds/u.size, u.name)
		}
	}
	return Plural(seconds, "second")
}

// checkDeletions refuses a delay that is out of range, or set without automatic copying: a kept key would not be copied back.
func checkDeletions(p SyncPolicy) error {
	switch {
	case p.Deletions == 0:
		return nil
	case !p.ByItself():
		return Errorf(Invalid, "deletions can be followed only where keys are synchronized: with %s, keep the keys", ByHand)
	case p.Deletions < minDeletions || p.Deletions > maxDeletions:
		return Errorf(Invalid, "deletions follow after %s at the earliest and %s at the latest, not after %d seconds",
			formatDelay(minDeletions), formatDelay(maxDeletions), p.Deletions)
	}
	return nil
}

// FollowsDeletion reports whether the other nodes destroy their copies when a key is deleted on a node.
func (s Slot) FollowsDeletion(node string, h Held) bool {
	return s.Sync.Deletions > 0 && s.Takes(node) && s.Sync.Moves(h)
}

// CancelDeletion keeps the other nodes from following the deletion of a key, or of its certificates, on this node.
func (i *Inventory) CancelDeletion(fp string) {
	if g, gone := i.Gone[fp]; gone && !g.Due.IsZero() {
		g.Due = time.Time{}
		g.Loss = false
		g.Postponed = false
		i.Gone = cow.With(i.Gone, fp, g)
	}
	i.clearPendingCertDeletion(fp)
	if _, deleted := i.CertificatesDeleted[fp]; deleted {
		i.CertificatesDeleted = cow.Without(i.CertificatesDeleted, fp)
	}
	if len(i.CertificatesDeleted) == 0 {
		i.CertificatesDeleted = nil // as a snapshot has it
	}
}
