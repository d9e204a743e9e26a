package keysync

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// exportStored describes keys with what is stored with them, for nodes that have the keys. No key material goes with them, so it
// does not matter whether a key can still leave its token. Where some program is of an earlier protocol, it is certificates only.
func exportStored(from inventory.Listing, slot string, wanted []string, pr *acts.Progress) (syncpkg.Content, error) {
	objects, protocol := from.Objects, from.State.Protocol()
	shelf := keyforms.NewShelf(objects, protocol)
	chosen := chosenKeys(objects, wanted, func(k hsm.Key) bool { return protocol >= keyforms.ProtocolStored || len(shelf.Packaged(k)) > 0 })
	if len(chosen) == 0 {
		return syncpkg.Content{}, acts.Refuse("what was to be sent has left slot %q in the meantime", slot)
	}
	var keys []syncpkg.Key
	for _, k := range chosen {
		p := keyforms.Packaged(keyforms.Known(k, protocol))
		p.Certificates = shelf.Packaged(k)
		keys = append(keys, p)
	}
	pr.At(len(chosen), len(chosen))
	if protocol >= keyforms.ProtocolStored {
		return syncpkg.Attributes(keys), nil
	}
	return syncpkg.Certificates(keys), nil
}
