// Package hsmcard emulates a SmartCard-HSM, such as the Nitrokey HSM 2, for the readers of package pivcard. OpenSC's module and tools
// accept it unchanged.
//
// It has one DKEK, RSA keys and keys on the NIST curves. It lacks secure messaging, public key authentication, AES keys and real
// timing, and has its own format for wrapped keys. Where cards differ, it does what is more dangerous: like a Pico HSM, it overwrites
// an occupied key reference.
package hsmcard

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"maps"
	"sync"

	"github.com/keyferry/keyferry/internal/tlv"
	"github.com/keyferry/keyferry/tools/pivcard"
)

type status uint16

const (
	ok             status = 0x9000
	moreData       status = 0x6100 // with the number of bytes
	endOfFile      status = 0x6282
	triesLeft      status = 0x63c0 // with their number
	wrongLength    status = 0x6700
	notLoggedIn    status = 0x6982
	blocked        status = 0x6983
	notAllowed     status = 0x6985
	wrongData      status = 0x6a80
	noFile         status = 0x6a82
	full           status = 0x6a84
	wrongParameter status = 0x6a86
	noReference    status = 0x6a88
	notSupported   status = 0x6d00
)

// The instructions.
const (
	Verify     = 0x20
	ChangePIN  = 0x24
	Generate   = 0x46
	Initialize = 0x50
	Share      = 0x52
	List       = 0x58
	Decipher   = 0x62
	Sign       = 0x68
	Wrap       = 0x72
	Unwrap     = 0x74
	Random     = 0x84
	Select     = 0xa4
	Read       = 0xb1
	Write      = 0xd7
	Delete     = 0xe4
)

const (
	application = "\xe8\x2b\x06\x01\x04\x01\x81\xc3\x1f\x02\x01"
	maxCommand  = 1232 // the buffer of version 3, which is too small for a wrapped RSA-4096 key
	userPIN     = 0x81
	officerPIN  = 0x88
)

type command struct {
	p1, p2   byte
	data     []byte
	expected int
}

var commands = map[byte]struct {
	run   func(*Card, command) ([]byte, status)
	login bool
}{
	Select: {(*Card).selectFile, false}, List: {(*Card).list, false}, Read: {(*Card).read, false},
	Verify: {(*Card).verify, false}, ChangePIN: {(*Card).changePIN, false},
	Initialize: {(*Card).initialize, false}, Share: {(*Card).share, false},
	Random: {func(_ *Card, a command) ([]byte, status) { return random(a.expected), ok }, false},

	Write: {(*Card).write, true}, Delete: {(*Card).delete, true},
	Generate: {(*Card).generate, true}, Sign: {(*Card).use, true}, Decipher: {(*Card).use, true},
	Wrap: {(*Card).wrap, true}, Unwrap: {(*Card).unwrap, true},
}

// A Card keeps its files and tries when it is removed. Its methods may be called while it is in use.
type Card struct {
	Serial string

	mu              sync.Mutex
	files           map[uint16][]byte // keys are in PKCS #8
	capacity        int               // for all files, in bytes
	pins            map[byte]*pin     // by reference
	dkek            [32]byte          // the device key encryption key, under which the card wraps keys
	shares, missing byte              // the number of shares that the DKEK consists of, and how many of them are not imported yet
	pinsSeen        int
	watch           func(instruction byte) pivcard.Action
	limit           int  // see LimitFileCommands
	pico            bool // see Device.ImitatePico

	// Lost without power:
	selected, verified bool
	current            uint16 // the selected file
}

// NewCard returns a card that is not initialized.
func NewCard() *Card {
	c := &Card{Serial: "DEKF" + rand.Text()[:7], capacity: 76 << 10}
	c.files = map[uint16][]byte{keyFiles: {}, deviceFile: c.certificate(tlv.Encode(0x06, []byte{4, 0, 0x7f, 0, 7, 2, 2, 2, 2, 3}))}
	return c
}

// ATR returns the answer to reset.
func (c *Card) ATR() []byte {
	return []byte("\x3b\xde\x18\xff\x81\x91\xfe\x1f\xc3\x80\x31\x81\x54HSM1\x73\x80\x21\x40\x81\x07\x1c")
}

func (c *Card) lock() (unlock func()) {
	c.mu.Lock()
	return c.mu.Unlock
}

// Reset simulates a loss of power.
func (c *Card) Reset() {
	defer c.lock()()
	c.selected = false
	c.verified = false
	c.current = 0
}

// Transmit processes one command.
func (c *Card) Transmit(b []byte) (response []byte, action pivcard.Action) {
	defer c.lock()()
	data, expected, valid := pivcard.Body(b)
	if !valid || len(b) > maxCommand || c.exceedsLimit(b, expected) {
		return binary.BigEndian.AppendUint16(nil, uint16(wrongLength)), 0
	}

	if c.watch != nil {
		if action = c.watch(b[1]); action == pivcard.PullBefore || action == pivcard.Hang {
			return nil, action
		}
	}

	var s status
	switch handler, known := commands[b[1]]; {
	case !known || (!c.selected && b[1] != Select):
		s = notSupported
	case handler.login && !c.verified:
		s = notLoggedIn
	default:
		if response, s = handler.run(c, command{b[2], b[3], data, expected}); len(response) > expected {
			response = nil
			s = wrongLength
		}
	}

	return binary.BigEndian.AppendUint16(bytes.Clone(response), uint16(s)), action
}

// Watch has f called before each command, or nothing if it is nil. It must not call the card's methods.
func (c *Card) Watch(f func(instruction byte) pivcard.Action) {
	defer c.lock()()
	c.watch = f
}

// Files returns all that the card stores, including its keys.
func (c *Card) Files() map[uint16][]byte {
	defer c.lock()()
	return maps.Clone(c.files)
}

// LeaveRoom limits the free memory to n bytes.
func (c *Card) LeaveRoom(n int) {
	defer c.lock()()
	c.capacity = c.used() + n
}

// LimitFileCommands refuses commands that read, write or unwrap more than n bytes with their header, as a small reader does. Zero ends that.
func (c *Card) LimitFileCommands(n int) {
	defer c.lock()()
	c.limit = n
}

func (c *Card) exceedsLimit(command []byte, expected int) bool {
	switch command[1] {
	case Read:
		return c.limit > 0 && expected+2 > c.limit
	case Write, Unwrap:
		return c.limit > 0 && len(command) > c.limit
	}
	return false
}

// PINs returns how many PINs the card was given, right or wrong, and the tries that the user has left.
func (c *Card) PINs() (seen, tries int) {
	defer c.lock()()
	return c.pinsSeen, int(c.pins[userPIN].tries)
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}
