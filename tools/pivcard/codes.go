package pivcard

import (
	"bytes"
	"crypto/des"
	"strings"

	"github.com/keyferry/keyferry/internal/tlv"
)

// Key references that identify the codes in commands.
const (
	pinReference        = 0x80
	pukReference        = 0x81
	managementReference = 0x9b
)

const (
	codeSize  = 8
	minCode   = 6
	padding   = "\xff"
	tripleDES = 0x03
)

// A code is the PIN or the PUK.
type code struct {
	value []byte
	tries int
}

func newCode(text string) code { return code{padded(text), MaxTries} }

func padded(text string) []byte { return []byte((text + strings.Repeat(padding, codeSize))[:codeSize]) }

func (c *code) compare(given []byte) status {
	switch {
	case c.tries == 0:
		return blocked
	case bytes.Equal(given, c.value):
		c.tries = MaxTries
		return ok
	}
	c.tries--
	return triesLeft | status(c.tries)
}

func (c *Card) verify(a apdu) status {
	switch {
	case a.p2 != pinReference:
		return noReference
	case a.p1 == 0xff: // log out
		c.verified = false
		return ok
	case len(a.data) == 0 && c.verified:
		return ok
	case len(a.data) == 0 && c.pin.tries == 0:
		return blocked
	case len(a.data) == 0:
		return triesLeft | status(c.pin.tries)
	case len(a.data) != codeSize:
		return wrongData
	}

	c.pinsSeen++
	s := c.pin.compare(a.data)
	c.verified = s == ok
	return s
}

// change replaces a code given its current value, or the PIN given the PUK.
func (c *Card) change(a apdu) status {
	known := &c.pin
	changed := &c.pin
	switch {
	case len(a.data) != 2*codeSize || a.data[codeSize+minCode-1] == padding[0]: // malformed, or the new code is shorter than minCode
		return wrongData
	case a.p2 == pukReference && a.instruction == insChange:
		known = &c.puk
		changed = &c.puk
	case a.p2 != pinReference:
		return noReference
	case a.instruction == insUnblock:
		known = &c.puk
	default:
		c.pinsSeen++
	}

	s := known.compare(a.data[:codeSize])
	if s == ok {
		*changed = code{a.data[codeSize:], MaxTries}
	} else if known == &c.pin {
		c.verified = false
	}
	return s
}

// Tags in the data of GENERAL AUTHENTICATE.
const (
	tagTemplate  = 0x7c
	tagWitness   = 0x80
	tagChallenge = 0x81
	tagResponse  = 0x82
	tagPoint     = 0x85
)

// authenticateManager is the mutual authentication with the management key, in two commands.
func (c *Card) authenticateManager(a apdu) ([]byte, status) {
	cipher, err := des.NewTripleDESCipher(c.management)
	if err != nil || a.p1 != tripleDES {
		return nil, wrongParameter
	}

	f := fields(fields(a.data)[tagTemplate])
	witness := c.witness
	encrypted := make([]byte, des.BlockSize)

	c.manager = false
	c.witness = nil
	switch {
	case f[tagWitness] == nil:
		return nil, wrongData
	case len(f[tagWitness]) == 0:
		c.witness = random(des.BlockSize)
		cipher.Encrypt(encrypted, c.witness)
		return tlv.Encode(tagTemplate, tlv.Encode(tagWitness, encrypted)), ok
	case !bytes.Equal(f[tagWitness], witness) || len(f[tagChallenge]) != des.BlockSize:
		return nil, notAllowed
	}

	c.manager = true
	cipher.Encrypt(encrypted, f[tagChallenge])
	return tlv.Encode(tagTemplate, tlv.Encode(tagResponse, encrypted)), ok
}

func (c *Card) setManagementKey(a apdu) status {
	if len(a.data) == 0 || a.data[0] != tripleDES || len(fields(a.data[1:])[managementReference]) != len(c.management) {
		return wrongData
	}
	c.management = fields(a.data[1:])[managementReference]
	return ok
}

// padClass marks the command that testdata/pad.c sends in place of one that needs the PIN.
const padClass = 0xff

// fromPad completes such a command with the PIN that the holder types.
func (c *Card) fromPad(a apdu) (_ apdu, typed bool) {
	if len(c.typed) == 0 {
		return a, false
	}
	a.class = 0
	a.data = padded(c.typed[0])
	c.typed = c.typed[1:]
	return a, true
}
