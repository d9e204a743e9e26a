package worker

import (
	"bytes"
	"cmp"
	"crypto/sha256"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/sys/schsm"
)

// A SmartCard-HSM wraps each key under its DKEK, whatever CKA_EXTRACTABLE says. So the keys that Keyferry must not copy are marked in
// a file on the card, which outlasts the node. It is that of the last data object; modules do not show it without its description.
var marksFile, marksDescription = schsm.File{0xcf, 0xff}, schsm.File{0xc9, 0xff}

// markOf returns the mark for a public key, or for the ID of a key that is being created.
func markOf(name []byte) []byte {
	sum := sha256.Sum256(name)
	return sum[:16]
}

// setExtractable corrects listed keys. None can be read in plaintext, whatever OpenSC shows.
func (c *smartCard) setExtractable(keys []hsm.Key) error {
	return c.do(func() error {
		dkek, err1 := c.DKEK()
		marks, err2 := c.Read(marksFile)
		own, _, err3 := schsm.Place{Card: c.Card}.Names()
		for i, k := range keys {
			stays := bytes.Contains(marks, markOf(k.Public)) || bytes.Contains(marks, markOf(k.ID)) || own != nil && bytes.Equal(k.ID, own)
			keys[i].Extractable, keys[i].Sensitive = dkek != nil && !stays, true
		}
		return cmp.Or(err1, err2, err3)
	})
}

// mark marks a key by a name, in place of the mark for an earlier name if it has one.
func (c *smartCard) mark(earlier, name []byte) error {
	return c.do(func() error {
		taken, err1 := c.Read(marksDescription)
		marks, err2 := c.Read(marksFile)
		if err := cmp.Or(err1, err2); err != nil || len(taken) > 0 {
			return cmp.Or(err, error(schsm.Full))
		}
		before, after, _ := bytes.Cut(marks, markOf(earlier))
		return c.Write(marksFile, len(before), append(markOf(name), after...))
	})
}
