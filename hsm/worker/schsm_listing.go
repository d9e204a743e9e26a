package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/sys/schsm"
)

// correct changes a complete listing by what only the card knows.
func (c *smartCard) correct(o *hsm.Objects) error {
	if err := c.setExtractable(o.Keys); err != nil {
		return err
	}

	var id, label []byte // of the card's own key. A Pico HSM describes that, so OpenSC shows it like any other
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
	if len(named) == 1 { // otherwise a key of the owner could be hidden
		o.DeviceKeys = []hsm.Key{o.Keys[named[0]]}
		o.Keys = slices.Delete(o.Keys, named[0], named[0]+1)
	}
	return nil
}
