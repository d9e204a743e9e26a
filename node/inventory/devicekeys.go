package inventory

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/keyforms"
)

// Programs before fsm.ProtocolWiped list the keys of a device like those of its owner. It must not look like a loss when an upgraded
// node leaves them out.

// deviceKeys is a set of fingerprints.
type deviceKeys map[string]bool

func deviceKeysIn(o hsm.Objects) deviceKeys {
	keys := deviceKeys{}
	for _, k := range o.DeviceKeys {
		keys[keyforms.Fingerprint(k)] = true
	}
	return keys
}

// keep goes on listing those that the cluster knows, as long as some node would take their removal for a loss.
func (d deviceKeys) keep(held, known map[string]fsm.Held, protocol int) {
	for fp := range d {
		h, listed := known[fp]
		if listed && protocol < fsm.ProtocolWiped {
			held[fp] = h
		}
	}
}

// mark marks them among the removed keys in reports.
func (d deviceKeys) mark(reports []*fsm.ReportKeys) {
	for _, r := range reports {
		for _, fp := range r.Remove {
			if d[fp] {
				r.OfDevice = append(r.OfDevice, fp)
			}
		}
	}
}
