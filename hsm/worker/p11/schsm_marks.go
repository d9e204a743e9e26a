// This file records which keys of a SmartCard-HSM are not extractable. The card wraps any key under its wrapping key (DKEK),
// whatever CKA_EXTRACTABLE says. So each key that Keyferry must not copy gets a mark, a short hash, in a file on the card. There
// it outlasts the node.

package p11

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/schsm"
)

// marksFile holds the marks. It is the file of the card's last possible data object. Modules do not show that object as long as
// marksDescription, the file that would describe it, is missing.
var marksFile, marksDescription = schsm.File{0xcf, 0xff}, schsm.File{0xc9, 0xff}

// markOf returns the mark for a public key, or for the ID of a key that is being created.
func markOf(name []byte) []byte {
	sum := sha256.Sum256(name)
	return sum[:16]
}

// setExtractable sets Extractable of listed keys from the marks, and from whether the card has a DKEK. It also sets Sensitive: no
// key can be read in plaintext, whatever OpenSC shows.
func (c *SmartCard) setExtractable(keys []hsm.Key) error {
	return c.do(func() error {
		dkek, err1 := c.DKEK()
		marks, err2 := c.Read(marksFile)
		for i, k := range keys {
			stays := bytes.Contains(marks, markOf(k.Public)) || bytes.Contains(marks, markOf(k.ID))
			keys[i].Extractable = dkek != nil && !stays
			keys[i].Sensitive = true
		}
		return cmp.Or(err1, err2)
	})
}

// mark writes the mark for name, which is a public key or an ID. That replaces the mark for earlier if there is one. If name is
// nil, it only erases the mark for earlier.
func (c *SmartCard) mark(earlier, name []byte) error {
	return c.do(func() error {
		taken, err1 := c.Read(marksDescription)
		marks, err2 := c.Read(marksFile)
		if err := cmp.Or(err1, err2); err != nil || len(taken) > 0 {
			return cmp.Or(err, error(schsm.Full))
		}
		before, after, found := bytes.Cut(marks, markOf(earlier))
		mark := markOf(name)
		if name == nil {
			clear(mark)
		}

		// A Pico HSM drops what follows a write, so the later marks must fit the same command. Otherwise a crash could lose them.
		fits := len(mark)+len(after) <= schsm.MaxPart
		switch {
		case name == nil && !found, found && bytes.Equal(earlier, name):
			return nil
		case fits:
			return c.Write(marksFile, len(before), append(mark, after...))
		case name == nil:
			return &hsm.Error{Code: hsm.BadInput, Detail: "the card has marked this ID for a non-extractable key", Advice: "Choose another ID"}
		}
		return c.Write(marksFile, len(marks), mark)
	})
}

// Generate calls create to have the module generate a key. A key that must not be extractable is marked first, by its ID, so that
// no crash leaves it unmarked.
func (c *SmartCard) Generate(spec hsm.KeySpec, create func(hsm.KeySpec) (hsm.Key, error)) (hsm.Key, error) {
	if len(spec.ID) == 0 { // OpenSC would choose one
		spec.ID = []byte(rand.Text())
	}

	err := c.eachCertificate(spec.ID, func(schsm.Place, []byte) error {
		return &hsm.Error{Code: hsm.BadInput, Detail: "another key on the card has this ID"}
	})

	switch {
	case err != nil:
	case spec.Extractable:
		err = c.mark(spec.ID, nil) // a failed attempt may have left a mark for this ID
	default:
		err = c.mark(spec.ID, spec.ID)
	}
	if err != nil {
		return hsm.Key{}, err
	}

	k, err := create(spec)
	if err != nil || len(k.Public) == 0 {
		return k, err
	}
	if err := c.checkStored(k); err != nil || spec.Extractable {
		return k, err
	}
	return k, c.mark(spec.ID, k.Public) // mark it by its public key from now on, because its ID can change
}
