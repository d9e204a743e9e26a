package model

import (
	"time"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/internal/cow"
)

// The node where a key or its certificates were deleted must confirm the deletion when the delay ends. If it cannot,
// the deletion is postponed: the other nodes keep their copies until a person decides, however soon the node is back.

// unconfirmed is the value in Inventory.CertificatesDeleted until the deletion is confirmed, so that no node follows by its clock alone.
var unconfirmed = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// A Pending is a deletion that the other nodes have not been told to follow yet.
type Pending struct {
	Due       time.Time `json:"due"`                 // when its node has to confirm it
	Postponed bool      `json:"postponed,omitempty"` // the node did not confirm it in time, so a person decides
}

// Unconfirmed returns, by fingerprint, when the node has to confirm that it still lacks a key or its certificates.
func (i Inventory) Unconfirmed() map[string]time.Time {
	due := map[string]time.Time{}
	for fp, g := range i.Gone {
		if !g.Due.IsZero() && !g.Loss && !g.Postponed {
			due[fp] = g.Due
		}
	}
	for fp, p := range i.PendingCertificateDeletions {
		if !p.Postponed {
			due[fp] = p.Due
		}
	}
	return due
}

// MarkCertsDeleted records that a program has deleted all certificates of a key.
func (i *Inventory) MarkCertsDeleted(fp string, due time.Time, protocol int) {
	if !earlier.CertificateDeletionsUnconfirmed.AppliesIn(protocol) {
		i.PendingCertificateDeletions = cow.With(i.PendingCertificateDeletions, fp, Pending{Due: due})
		due = unconfirmed
	}
	i.CertificatesDeleted = cow.With(i.CertificatesDeleted, fp, due)
}

// ConfirmCertsDeleted makes the other nodes delete the certificates of a key from now on.
func (i *Inventory) ConfirmCertsDeleted(fp string, now time.Time) {
	i.clearPendingCertDeletion(fp)
	i.CertificatesDeleted = cow.With(i.CertificatesDeleted, fp, now)
}

func (i *Inventory) clearPendingCertDeletion(fp string) {
	if _, pending := i.PendingCertificateDeletions[fp]; pending {
		i.PendingCertificateDeletions = cow.Without(i.PendingCertificateDeletions, fp)
	}
	if len(i.PendingCertificateDeletions) == 0 {
		i.PendingCertificateDeletions = nil // as a snapshot has it
	}
}
