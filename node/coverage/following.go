package coverage

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A Deletion is a key that a program has deleted on a node, and that others are about to destroy.
type Deletion struct {
	Node  string    `json:"node"` // the node on which it was deleted
	At    time.Time `json:"at"`
	Due   time.Time `json:"due"`             // when the others follow
	On    []string  `json:"on"`              // the nodes that will delete it, too
	Loss  bool      `json:"loss,omitempty"`  // most keys of the token were deleted with it, so the others follow only after a confirmation
	Certs bool      `json:"certs,omitempty"` // its certificates were deleted, and not the key

	Postponed bool `json:"postponed,omitempty"` // the node did not confirm the deletion at Due, so the others wait for a user's confirmation
}

// Undecided reports whether the other nodes follow only after a user's confirmation.
func (d Deletion) Undecided() bool { return d.Loss || d.Postponed }

func (d Deletion) String() string {
	what := "it was deleted"
	follow := "is deleted"
	stay := "it stays"
	if d.Certs {
		what = "its certificates were deleted"
		follow = "loses them"
		stay = "they stay"
	}

	text := fmt.Sprintf("%s on %s at %s", what, d.Node, formatTime(d.At))
	switch {
	case d.Loss:
		return text + ", with most keys of that token: it stays on the other nodes until somebody confirms the deletion"
	case d.Postponed:
		return fmt.Sprintf("%s; %s was offline, its slot was closed or a restore was unfinished when the delay ended, "+
			"so %s on the other nodes until somebody confirms the deletion", text, d.Node, stay)
	case len(d.On) == 0:
		return text
	case d.Certs:
		return fmt.Sprintf("%s; the key %s on %s at %s, unless somebody keeps them", text, follow, ListOf(d.On), formatTime(d.Due))
	}

	return fmt.Sprintf("%s; it %s on %s at %s, unless somebody keeps it", text, follow, ListOf(d.On), formatTime(d.Due))
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// DeletionOf returns the pending deletion of a key, or nil. Of several, the earliest counts, and that of a key before certificates.
func DeletionOf(s *state.State, label, fp string) *Deletion {
	slot := s.Slots[label]
	if slot.Sync.Deletions == 0 { // the usual case; this is called for each key
		return nil
	}

	var first *Deletion
	for node, inv := range s.Keys[label] {
		d := Deletion{Node: node}
		if g := inv.Gone[fp]; !g.Due.IsZero() {
			d.At = g.At
			d.Due = g.Due
			d.Loss = g.Loss
			d.Postponed = g.Postponed
			// The key stays. CertificatesDeleted lists the keys whose certificates were deleted; those in Baring are not confirmed yet.
		} else if p, pending := inv.PendingCertificateDeletions[fp]; pending {
			d.At = inv.List().Get(fp).CertsSince
			d.Due = p.Due
			d.Certs = true
			d.Postponed = p.Postponed
		} else if due := inv.CertificatesDeleted[fp]; !due.IsZero() {
			d.At = inv.List().Get(fp).CertsSince
			d.Due = due
			d.Certs = true
		} else {
			continue
		}

		if first == nil || (first.Certs && !d.Certs) || (first.Certs == d.Certs && (d.At.Before(first.At) || (d.At.Equal(first.At) && d.Node < first.Node))) {
			first = &d
		}
	}

	if first == nil {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(s.Keys[label])) {
		inv := s.Keys[label][node]
		keeps := inv.List().Get(fp).Certs != "" && len(inv.Loses(fp)) == 0 // an order removes them whatever is decided about the deletion
		if inv.List().Has(fp) && node != first.Node && slot.Takes(node) && (!first.Certs || keeps) {
			first.On = append(first.On, node)
		}
	}

	if len(first.On) == 0 {
		return nil
	}
	return first
}

// orderedBy says who has ordered that a key is destroyed.
func orderedBy(d model.Destruction) string {
	if d.DeletedOn == "" {
		return fmt.Sprintf("%s ordered at %s that it is destroyed everywhere", d.By, formatTime(d.Time))
	}
	if d.Ender() == model.EndedByLoss {
		return fmt.Sprintf("%s confirmed its loss at %s", d.By, formatTime(d.Time))
	}
	return fmt.Sprintf("another program deleted it on %s at %s, and the other nodes followed at %s", d.DeletedOn, formatTime(d.DeletedAt), formatTime(d.Time))
}
