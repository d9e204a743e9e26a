// Package schsm sends a SmartCard-HSM the commands that PKCS#11 lacks. It works within the login of a module in the same process: it
// never sends a PIN, and never selects the application, which would end that login.
package schsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/tlv"
)

// A Status is a card's refusal (ISO 7816-4).
type Status uint16

// Refusals with a known cause.
const (
	NotLoggedIn Status = 0x6982
	Full        Status = 0x6a84
	noFile      Status = 0x6a82
)

// Answers that come with data.
const (
	success   Status = 0x9000
	endOfFile Status = 0x6282
	moreData  Status = 0x6100 // plus the number of bytes that did not fit
)

func (s Status) Error() string { return fmt.Sprintf("the card answers %04X", uint16(s)) }

// isFault reports whether the card has failed to run a command, as opposed to rejecting it.
func (s Status) isFault() bool { return s>>8 == 0x64 || s>>8 == 0x65 || s>>8 == 0x6f }

// A File is identified by its kind and a number.
type File [2]byte

// MaxPart is how much of a file one command reads or writes. By CardContact's figures, REINER SCT readers take commands of 1,000 bytes,
// its MicroSD card 478, and Gemalto's IDBridge 262. A reader cannot be asked reliably, so all get the smallest size.
const MaxPart = 240

// all asks for a response of any size.
const all = 1 << 16

// send sends a command, and returns its whole response.
func (c *Card) send(header [4]byte, data []byte, expected int) ([]byte, error) {
	response, status, err := c.exchange(header, data, expected)
	if err != nil {
		return nil, err
	}
	if status != success && status != endOfFile {
		return nil, status
	}
	return response, nil
}

// exchange sends a command in the extended form.
func (c *Card) exchange(header [4]byte, data []byte, expected int) ([]byte, Status, error) {
	command := header[:]
	if len(data)+expected > 0 {
		command = append(command, 0)
	}
	if len(data) > 0 {
		command = slices.Concat(command, short(len(data)), data)
	}
	if expected > 0 {
		command = append(command, short(expected)...)
	}

	response, err := c.transmit(command)
	if err != nil {
		return nil, 0, err
	}
	n := len(response) - 2
	return response[:n], Status(binary.BigEndian.Uint16(response[n:])), nil
}

func short(n int) []byte { return []byte{byte(n >> 8), byte(n)} }

func (c *Card) checkSerial(serial string) error {
	certificate, err := c.Read(File{0x2f, 0x02})
	if err == nil && !bytes.Contains(tlv.Find(certificate, 0x7f21, 0x7f4e, 0x5f20), []byte(serial)) {
		return errors.New("another card is in the reader")
	}
	return err
}

// CheckLogin costs no try of the PIN.
func (c *Card) CheckLogin() error {
	_, err := c.send([4]byte{0, 0x20, 0, 0x81}, nil, 0)
	if _, refused := err.(Status); refused {
		return NotLoggedIn
	}
	return err
}

// DKEK returns the check value of the card's first DKEK; nil if it has none, or lacks shares.
func (c *Card) DKEK() ([]byte, error) {
	state, err := c.send([4]byte{0x80, 0x52, 0, 0}, nil, all)
	if s, answered := err.(Status); err != nil && (!answered || s.isFault()) {
		return nil, err
	}
	if len(state) < 10 || state[0] == 0 || state[1] != 0 { // cards without one refuse in various ways
		return nil, nil
	}
	return state[2:10], nil
}

// Files lists the files. A Pico HSM lists only keys and descriptions.
func (c *Card) Files() (map[File]bool, error) {
	list, err := c.send([4]byte{0x80, 0x58, 0, 0}, nil, all)
	files := map[File]bool{}
	for ; len(list) >= 2; list = list[2:] {
		files[File(list)] = true
	}
	return files, err
}

// Read returns nothing for a file that does not exist.
func (c *Card) Read(f File) ([]byte, error) {
	var content []byte
	for len(content) < all {
		part, status, err := c.exchange([4]byte{0, 0xb1, f[0], f[1]}, tlv.Encode(0x54, short(len(content))), MaxPart)
		if err != nil {
			return nil, err
		}
		content = append(content, part...)

		switch {
		case status == noFile && len(content) == 0:
			return nil, nil
		case status == endOfFile, status == success && len(part) < MaxPart:
			return content, nil
		case status == success:
		case status&0xff00 == moreData && len(part) > 0: // a Pico HSM offers the rest of the file
		default:
			return nil, status
		}
	}

	return nil, fmt.Errorf("reading the card's file %X: it has no end", f[:])
}

// Write creates, changes or extends a file. A Pico HSM drops what follows the data.
func (c *Card) Write(f File, offset int, data []byte) error {
	for part := range slices.Chunk(data, MaxPart) {
		if _, err := c.send([4]byte{0, 0xd7, f[0], f[1]}, append(tlv.Encode(0x54, short(offset)), tlv.Encode(0x53, part)...), 0); err != nil {
			return err
		}
		offset += len(part)
	}
	return nil
}

func (c *Card) delete(files ...File) error {
	for _, f := range files {
		if _, err := c.send([4]byte{0, 0xe4, 2, 0}, f[:], 0); err != nil && err != noFile {
			return err
		}
	}
	return nil
}
