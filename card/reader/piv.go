package reader

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/card"
)

// This file has what is special about PIV cards, such as YubiKeys. They keep keys in fixed slots, of which 9d is the one for key agreement.
// What PKCS#11 does not report, such as the PIN policy of a key, is read with commands that go directly to the card.

// openSCPIV is the manufacturer that OpenSC reports for PIV cards.
const openSCPIV = "piv_II"

// pivAdvice says how to create a suitable key. It begins with a warning, because ykman replaces an existing key without asking.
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

// wrongSlot returns the error for a key that is in a PIV slot in which it may not be used for key agreement.
func (c Card) wrongSlot() error {
	return Errorf(Unfit, "the key of card %s may not agree on secrets. %s", c.Name(), pivAdvice)
}

// Check returns why a key cannot protect shares, as far as that is known without the PIN.
func (c Card) Check(k Key) error {
	switch {
	// OpenSC refuses key agreement with a PIV key that lacks CKA_DERIVE. With other libraries, a key without it may still work.
	case c.OnlyMarked && !k.Derives:
		return c.wrongSlot()
	case k.NoPIN:
		return Errorf(Unfit, `the key of card %s has the PIN policy "never", so anybody who finds the card could use it. `+
			"A policy cannot be changed: use another card, or create another key as docs/guides/smart-cards.md says", c.Name())
	}
	return nil
}

// CheckFor applies Check only if the request registers a new card. A card that is already in use is exempt, also when it is handed over to
// another person: it may protect shares, and must be able to give them even if its key would be refused today.
func (c Card) CheckFor(k Key, asked card.Asked) error {
	if asked.Do != card.Register || asked.HandsOver() {
		return nil
	}
	return c.Check(k)
}

// Status words of ISO 7816-4.
const (
	statusOK           = 0x9000
	statusTriesLeft    = 0x63c0 // the last four bits are the number of tries left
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

// readPolicies sets NoPIN and Touch in c.Keys, which PKCS#11 libraries do not report. It uses Yubico's command GET METADATA, which came with
// firmware 5.3. Other cards refuse the command, and their keys stay as they are.
func (c Card) readPolicies() {
	const tagPolicy, tagPublic, never = 0x02, 0x04, 1
	slots := []byte{0x9d, 0x9a, 0x9c, 0x9e}
	for retired := byte(0x82); retired <= 0x95; retired++ {
		slots = append(slots, retired)
	}

	c.talk(func(send sender) {
		// A Key does not say which PIV slot it is in. So each slot is asked in turn, and matched to a key by its public point. open counts the
		// keys that have not been matched yet.
		for i, open := 0, len(c.Keys); i < len(slots) && open > 0; i++ {
			data, status := send(0x00, 0xf7, 0x00, slots[i], 0x00) // GET METADATA
			if status == 0 || status == statusNotSupported {
				return
			}
			policy := field(data, tagPolicy)
			public := field(data, tagPublic)
			at := slices.IndexFunc(c.Keys, func(k Key) bool { return bytes.HasSuffix(public, k.Point) })
			// The policy has two bytes: one for the PIN, and one for touch.
			if status == statusOK && at >= 0 && len(policy) == 2 {
				c.Keys[at].NoPIN = policy[0] == never
				c.Keys[at].Touch = policy[1] > never
				open--
			}
		}
	})
}

// readYubiKeySerial returns the serial number of a YubiKey, or "" for other cards. Yubico's library identifies tokens by it.
func (c Card) readYubiKeySerial() (serial string) {
	c.talk(func(send sender) {
		send(0x00, 0xa4, 0x04, 0x00, 5, 0xa0, 0x00, 0x00, 0x03, 0x08, 0x00) // selects PIV, in case the card was reset
		if data, status := send(0x00, 0xf8, 0x00, 0x00, 0x00); status == statusOK && len(data) == 4 {
			serial = fmt.Sprint(binary.BigEndian.Uint32(data))
		}
	})
	return serial
}

// field returns the value with a tag in a list of tag-length-value items, or nil. Tags and lengths must have one byte each, which is enough
// for EC keys.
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
