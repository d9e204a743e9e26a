// This file handles keys whose fingerprint changes in an upgrade. Versions before fsm.ProtocolMLDSA identify ML-DSA keys by their ID
// and label. The new fingerprint of such a key must not look as if the key had been deleted.

package inventory

import (
	"cmp"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// formerFingerprints maps the fingerprints of keys to their former ones; see keyforms.Formerly.
type formerFingerprints map[string]string

// keep leaves keys under the fingerprints that the cluster knows, as long as some node would take the change for a deletion.
func (f formerFingerprints) keep(held map[string]fsm.Held, known fsm.KeyList, protocol int) {
	if protocol >= fsm.ProtocolMLDSA {
		return
	}
	for fp, former := range f {
		if h, listed := known.Lookup(former); listed {
			h.Obstacle = cmp.Or(held[fp].Obstacle, coverage.ObstacleUpgrade)
			held[former] = h
			delete(held, fp)
		}
	}
}

// markIdentified marks the removed keys in reports that are still there under a new fingerprint.
func (f formerFingerprints) markIdentified(reports []*fsm.ReportKeys, protocol int) {
	if protocol < fsm.ProtocolMLDSA {
		return
	}
	there := slices.Sorted(maps.Values(f))
	for _, r := range reports {
		for _, fp := range r.Remove {
			if _, is := slices.BinarySearch(there, fp); is {
				r.Identified = append(r.Identified, fp)
			}
		}
	}
}
