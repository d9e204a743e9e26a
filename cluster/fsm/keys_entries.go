package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/reconcile"
)

// A key's entry is its label, ID, public key object and certificates on one node, each with a version. Nodes compute entries with package
// reconcile. The state machine only gives each change the log index of its report as its version, so reconcile can be improved without a
// new protocol.

// outdated reports whether a node has computed the entry of h from a state that lacked the node's own last report, as happens just after
// a start. Such an entry is ignored, because what the node had reported before would count as a new change. The node then reports the key
// again.
func (h Held) outdated(old Held) bool {
	return !h.Entry.IsZero() && !old.Entry.IsZero() && !h.CertsSince.Equal(old.CertsSince)
}

// Lists reports whether the State has the keys of a node's report with the reported names and certificates.
func (s *State) Lists(node string, r *ReportKeys) bool {
	known := s.Keys[r.Slot][node].List()
	return !slices.ContainsFunc(r.Put, func(h Held) bool {
		return known.Get(h.Fingerprint).Stored != h.Stored || known.Get(h.Fingerprint).Certs != h.Certs
	})
}

// versionEntry gives the changes in a reported entry their version.
func (s *State) versionEntry(slot string, h *Held, old Held, at time.Time) {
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

// undelete forgets that certificates were deleted from a copy, so that they are copied back.
func (h *Held) undelete(at time.Time) {
	h.CertsGone = ""
	h.StoredSince = time.Time{}
	if !h.Entry.IsZero() {
		h.Entry = h.Entry.Decode().Undelete().Encode()
		h.CertsSince = at
	}
}
