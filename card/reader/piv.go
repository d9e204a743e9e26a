package reader

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/card"
)

// openSCPIV is the manufacturer that OpenSC reports for PIV cards.
const openSCPIV = "piv_II"

// pivAdvice warns first, because ykman replaces a key without asking.
const pivAdvice = `A PIV card needs an EC key in slot 9d, with a certificate (see docs/guides/smart-cards.md). ` +
	`Check with "ykman piv info" that a YubiKey has no key there, ` +
	`because it would be replaced. Then run "ykman piv keys generate --algorithm ECCP384 9d public.pem" and ` +
	`"ykman piv certificates generate --subject CN=Keyferry 9d public.pem"`

const touchAdvice = "If it blinks, it waits for a touch: try again, and touch it each time that it blinks"

// NoKeyAdvice says how a card without an EC key gets one.
func (c Card) NoKeyAdvice() string {
	if c.PIV {
		return "Keyferry cannot create one on it. " + pivAdvice
	}
	return `create one with "keyferry card prepare"`
}

func (c Card) wrongSlot() error {
	return Errorf(Unfit, "the key of card %s may not agree on secrets. %s", c.Name(), pivAdvice)
}

// Check returns why a key cannot protect shares, as far as that is known without the PIN.
func (c Card) Check(k Key) error {
	switch {
	case c.OnlyMarked && !k.Derives:
		return c.wrongSlot()
	case k.NoPIN:
		return Errorf(Unfit, `the key of card %s has the PIN policy "never", so anybody who finds the card could use it. `+
			"A policy cannot be changed: use another card, or create another key as docs/guides/smart-cards.md says", c.Name())
	}
	return nil
}

// CheckFor is Check for a request that registers a new card. A card that has shares must still give them.
func (c Card) CheckFor(k Key, asked card.Asked) error {
	if asked.Do != card.Register || asked.HandsOver() {
		return nil
	}
	return c.Check(k)
}

// Status words of ISO 7816-4.
const (
	statusOK           = 0x9000
	statusTriesLeft    = 0x63c0 // with their number
	statusNotSupported = 0x6d00
)

// countTries returns how many tries the PIN has left, or 0 if the card does not say. A VERIFY without a PIN uses none (NIST SP 800-73-4,
// part 2, 3.2.1).
func (c Card) countTries() (n int) {
	c.talk(func(send sender) {
		if _, status := send(0x00, 0x20, 0x00, 0x80); status&0xfff0 == statusTriesLeft {
			n = status & 0xf
		}
	})
	return n
}

// readPolicies asks a YubiKey what its keys need, which libraries do not report. GET METADATA came with firmware 5.3; other cards
// refuse it, and their keys stay as they are.
func (c Card) readPolicies() {
	const tagPolicy, tagPublic, never = 0x02, 0x04, 1
	slots := []byte{0x9d, 0x9a, 0x9c, 0x9e}
	for retired := byte(0x82); retired <= 0x95; retired++ {
		slots = append(slots, retired)
	}

	c.talk(func(send sender) {
		for i, open := 0, len(c.Keys); i < len(slots) && open > 0; i++ {
			data, status := send(0x00, 0xf7, 0x00, slots[i], 0x00)
			if status == 0 || status == statusNotSupported {
				return
			}
			policy := field(data, tagPolicy)
			public := field(data, tagPublic)
			at := slices.IndexFunc(c.Keys, func(k Key) bool { return bytes.HasSuffix(public, k.Point) })
			if status == statusOK && at >= 0 && len(policy) == 2 {
				c.Keys[at].NoPIN = policy[0] == never
				c.Keys[at].Touch = policy[1] > never
				open--
			}
		}
	})
}

// readYubiKeySerial returns "" for other cards. Yubico's library identifies tokens by this number.
func (c Card) readYubiKeySerial() (serial string) {
	c.talk(func(send sender) {
		send(0x00, 0xa4, 0x04, 0x00, 5, 0xa0, 0x00, 0x00, 0x03, 0x08, 0x00) // selects PIV, in case the card was reset
		if data, status := send(0x00, 0xf8, 0x00, 0x00, 0x00); status == statusOK && len(data) == 4 {
			serial = fmt.Sprint(binary.BigEndian.Uint32(data))
		}
	})
	return serial
}

// field finds a value among those with one byte each for tag and length, which is enough for EC keys.
func field(data []byte, tag byte) []byte {
	for len(data) >= 2 && len(data) >= 2+int(data[1]) {
		end := 2 + int(data[1])
		if data[0] == tag {
			return data[2:end]
		}
		data = data[end:]
	}
	return nil
}
