// This file handles the keys that belong to a device itself. Versions before 1.2.0 listed them like the keys of the device's
// owner. It must not look like a loss when an upgraded node leaves them out.

package inventory

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// deviceKeys is a set of fingerprints.
type deviceKeys map[string]bool

func deviceKeysIn(o hsm.Objects) deviceKeys {
	keys := deviceKeys{}
	for _, k := range o.DeviceKeys {
		keys[keyforms.Fingerprint(k)] = true
	}
	return keys
}

// mark notes in each report which of its removed keys are device keys.
func (d deviceKeys) mark(reports []*commands.ReportKeys) {
	for _, r := range reports {
		for _, fp := range r.Remove {
			if d[fp] {
				r.OfDevice = append(r.OfDevice, fp)
			}
		}
	}
}
