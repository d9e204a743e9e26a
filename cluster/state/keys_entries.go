package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
)

// A key's entry is its label, ID, public key object and certificates on one node, each with a version. Nodes compute entries with package
// reconcile. The state machine only gives each change the log index of its report as its version, so reconcile can be improved without a
// new protocol.

// Lists reports whether the State has the keys of a node's report with the reported names and certificates.
func (s *State) Lists(node string, r *commands.ReportKeys) bool {
	known := s.Keys[r.Slot][node].List()
	return !slices.ContainsFunc(r.Put, func(h model.Held) bool {
		return known.Get(h.Fingerprint).Stored != h.Stored || known.Get(h.Fingerprint).Certs != h.Certs
	})
}

// versionEntry gives the changes in a reported entry their version.
func (s *State) versionEntry(slot string, h *model.Held, old model.Held, at time.Time) {
	var changed bool
	if h.Entry, changed = h.Entry.Stamp(reconcile.Version(s.Index)); h.Entry != old.Entry {
		h.CertsSince = at
	}
	h.StoredSince = old.StoredSince
	if changed {
		h.StoredSince = at
	}
	s.inheritChangeTime(slot, h)
}
