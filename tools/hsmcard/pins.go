package hsmcard

import (
	"bytes"

	"github.com/keyferry/keyferry/internal/tlv"
)

type pin struct {
	value       []byte
	tries, most byte
}

func (c *Card) compare(p *pin, given []byte) status {
	c.pinsSeen++
	switch {
	case p.tries == 0:
		return blocked
	case bytes.Equal(given, p.value):
		p.tries = p.most
		return ok
	}
	p.tries--
	c.verified = false
	return triesLeft | status(p.tries)
}

func (c *Card) verify(a command) ([]byte, status) {
	p := c.pins[a.p2]
	switch {
	case p == nil:
		return nil, noReference
	case len(a.data) > 0:
		s := c.compare(p, a.data)
		c.verified = s == ok && a.p2 == userPIN
		return nil, s
	case c.verified && a.p2 == userPIN:
		return nil, ok
	case p.tries == 0:
		return nil, blocked
	}

	return nil, triesLeft | status(p.tries)
}

func (c *Card) changePIN(a command) ([]byte, status) {
	p := c.pins[a.p2]
	if p == nil {
		return nil, noReference
	}
	n := len(p.value)
	if len(a.data) < n+6 {
		return nil, wrongLength
	}
	s := c.compare(p, a.data[:n])
	if s == ok {
		p.value = a.data[n:]
	}
	return nil, s
}

// initialize erases the card. The first time also sets the SO PIN.
func (c *Card) initialize(a command) ([]byte, status) {
	user := tlv.Find(a.data, 0x81)
	officer := tlv.Find(a.data, 0x82)
	tries := tlv.Find(a.data, 0x91)
	shares := tlv.Find(a.data, 0x92)
	if len(user) < 6 || len(officer) != 8 || len(tries) != 1 {
		return nil, wrongData
	}

	if p := c.pins[officerPIN]; p != nil {
		if s := c.compare(p, officer); s != ok {
			return nil, s
		}
	}

	c.pins = map[byte]*pin{userPIN: {user, tries[0], tries[0]}, officerPIN: {officer, 15, 15}}
	c.files = map[uint16][]byte{keyFiles: {}, deviceFile: c.files[deviceFile]}
	c.dkek = [32]byte{}
	c.shares = byte(number(shares))
	c.missing = byte(number(shares))
	c.verified = false
	return nil, ok
}
