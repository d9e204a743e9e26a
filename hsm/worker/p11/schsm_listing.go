// This file corrects the list of a SmartCard-HSM's keys with facts that OpenSC does not show, and that the worker reads from the
// card itself (schsm_card.go).

package p11

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
)

// Correct sets which keys are extractable, and moves the card's own device key from Keys to DeviceKeys. o must have all keys of
// the card.
func (c *SmartCard) Correct(o *hsm.Objects) error {
	if err := c.setExtractable(o.Keys); err != nil {
		return err
	}

	var id, label []byte // of the device key. A Pico HSM stores a description for it, so OpenSC shows it like any other key.
	err := c.do(func() (err error) {
		id, label, err = schsm.Place{Card: c.Card}.Names()
		return err
	})
	if err != nil || id == nil {
		return err
	}

	var named []int
	for i, k := range o.Keys {
		if bytes.Equal(k.ID, id) && k.Label == string(label) {
			named = append(named, i)
			o.Keys[i].Extractable = false
		}
	}
	if len(named) == 1 { // with several matches, a key of the owner could be hidden
		o.DeviceKeys = []hsm.Key{o.Keys[named[0]]}
		o.Keys = slices.Delete(o.Keys, named[0], named[0]+1)
	}
	return nil
}
