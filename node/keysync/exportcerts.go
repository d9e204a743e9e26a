package keysync

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// exportStored exports the names and certificates of keys for nodes that have the keys. It exports no key material, so the keys need
// not be extractable. Before keyforms.ProtocolStored, it exports only certificates.
func exportStored(from inventory.Listing, slot string, wanted []string, pr *acts.Progress) (syncpkg.Content, error) {
	objects, protocol := from.Objects, from.State.Protocol()
	shelf := keyforms.NewShelf(objects, protocol)
	found := keyforms.ByFingerprint(objects, wanted)
	chosen := make([]hsm.Key, len(wanted))
	for i, fp := range wanted {
		chosen[i] = found[fp]
	}
	var keys []syncpkg.Key
	for _, k := range chosen[:fitting(shelf, chosen, pr)] {
		p := keyforms.Packaged(keyforms.Known(k, protocol))
		p.Certificates = shelf.Packaged(k)
		if p.Class != "" && (protocol >= keyforms.ProtocolStored || len(p.Certificates) > 0) {
			keys = append(keys, p)
		}
	}
	if len(keys) == 0 {
		return syncpkg.Content{}, acts.Refuse("what was to be sent has left slot %q in the meantime", slot)
	}
	pr.At(len(keys), len(keys))
	if protocol >= keyforms.ProtocolStored {
		return syncpkg.Attributes(keys), nil
	}
	return syncpkg.Certificates(keys), nil
}
