// This file handles keys whose fingerprint changes in an upgrade. Versions before protocol 4 identified ML-DSA keys by their ID
// and label. The new fingerprint of such a key must not look as if the key had been deleted.

package inventory

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
)

// formerFingerprints maps the fingerprints of keys to their former ones; see keyforms.Formerly.
type formerFingerprints map[string]string

// markIdentified marks the removed keys in reports that are still there under a new fingerprint.
func (f formerFingerprints) markIdentified(reports []*commands.ReportKeys) {
	there := slices.Sorted(maps.Values(f))
	for _, r := range reports {
		for _, fp := range r.Remove {
			if _, is := slices.BinarySearch(there, fp); is {
				r.Identified = append(r.Identified, fp)
			}
		}
	}
}
