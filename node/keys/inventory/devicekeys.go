// This file handles the keys that belong to a device itself. Versions before fsm.ProtocolWiped list them like the keys of the device's
// owner. It must not look like a loss when an upgraded node leaves them out.

package inventory

import (
	"github.com/keyferry/keyferry/cluster/fsm"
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

// keep adds the device keys that the cluster knows to held, as long as some node would take their removal for a loss.
func (d deviceKeys) keep(held map[string]fsm.Held, known fsm.KeyList, protocol int) {
	for fp := range d {
		h, listed := known.Lookup(fp)
		if listed && protocol < fsm.ProtocolWiped {
			held[fp] = h
		}
	}
}

// mark notes in each report which of its removed keys are device keys.
func (d deviceKeys) mark(reports []*fsm.ReportKeys) {
	for _, r := range reports {
		for _, fp := range r.Remove {
			if d[fp] {
				r.OfDevice = append(r.OfDevice, fp)
			}
		}
	}
}
