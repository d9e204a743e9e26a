package hsmcard

import (
	"encoding/binary"
	"maps"
	"math/big"
	"slices"

	"github.com/keyferry/keyferry/internal/tlv"
)

const (
	deviceFile   = 0x2f02 // the card's certificate
	bufferFile   = 0x2f10 // the data of a command that would be too long
	keyFiles     = 0xcc00 // plus the reference; 0 is the card's own key
	privateFiles = 0xcd00

	descriptionFiles = 0xc400
	certificateFiles = 0xce00
)

func number(b []byte) int { return int(new(big.Int).SetBytes(b).Int64()) }

// selectFile selects a file, or the application. The latter ends the login, so every program that starts does that.
func (c *Card) selectFile(a command) ([]byte, status) {
	if a.p1 == 4 && string(a.data) == application {
		c.selected = true
		c.verified = false
		c.current = 0
		return tlv.Encode(0x6f, tlv.Encode(0x82, []byte{0x78}), tlv.Encode(0x85, []byte{0, 1, 5, 3, 5})), ok // version 3.5
	}

	id := uint16(number(a.data))
	content, found := c.files[id]
	if !c.selected || len(a.data) != 2 || !found {
		return nil, noFile
	}

	c.current = id
	size := binary.BigEndian.AppendUint16(nil, uint16(len(content)))
	return tlv.Encode(0x62, tlv.Encode(0x80, size), tlv.Encode(0x82, []byte{1}), tlv.Encode(0x83, a.data)), ok
}

func (c *Card) list(command) (ids []byte, _ status) {
	for _, id := range slices.Sorted(maps.Keys(c.files)) {
		ids = binary.BigEndian.AppendUint16(ids, id)
	}
	return ids, ok
}

// position returns the file and the offset of a command that reads or writes.
func (c *Card) position(a command) (id uint16, offset int) {
	if a.p1 != 0 {
		c.current = uint16(a.p1)<<8 | uint16(a.p2)
	}
	return c.current, int(uint16(number(tlv.Find(a.data, 0x54))))
}

func (c *Card) read(a command) ([]byte, status) {
	id, offset := c.position(a)
	switch content, found := c.files[id]; {
	case !found:
		return nil, noFile
	case id&0xff00 == keyFiles, id&0xff00 == privateFiles && !c.verified:
		return nil, notLoggedIn
	case c.pico && offset+a.expected < len(content):
		return content[offset:][:a.expected], moreData | status(min(len(content)-offset-a.expected, 256)&0xff)
	case c.pico && offset <= len(content):
		return content[offset:], ok
	case offset+a.expected > len(content):
		return content[min(offset, len(content)):], endOfFile
	default:
		return content[offset:][:a.expected], ok
	}
}

// write creates or extends a file. Only a Pico HSM shortens it.
func (c *Card) write(a command) ([]byte, status) {
	id, offset := c.position(a)
	old := c.files[id]
	data := tlv.Find(a.data, 0x53)
	if id == 0 || id == deviceFile || id&0xff00 == keyFiles || offset > len(old) {
		return nil, wrongParameter
	}
	if c.pico {
		old = old[:offset]
	}
	return nil, c.store(id, slices.Concat(old[:offset], data, old[min(offset+len(data), len(old)):]))
}

func (c *Card) store(id uint16, content []byte) status {
	if c.used()-len(c.files[id])+len(content) > c.capacity {
		return full
	}
	c.files[id] = content
	return ok
}

func (c *Card) used() (n int) {
	for _, content := range c.files {
		n += len(content)
	}
	return n
}

func (c *Card) delete(a command) ([]byte, status) {
	id := uint16(number(a.data))
	if _, found := c.files[id]; !found {
		return nil, noFile
	}
	if id == keyFiles || id == deviceFile {
		return nil, notAllowed
	}
	delete(c.files, id)
	return nil, ok
}
