package pivcard

import "testing"

// A PINPolicy says when a key needs the PIN.
type PINPolicy byte

// The policies.
const (
	PINNever  PINPolicy = pinNever
	PINOnce   PINPolicy = pinOnce
	PINAlways PINPolicy = pinAlways // in the command before each use
)

// refusedByRules is the status for a new PIN that the card's rules forbid.
const refusedByRules status = 0x6985

// rules are the settings of a YubiKey that its owner can choose.
type rules struct {
	finger  func() bool // nil: no key needs a touch
	variety bool        // a PIN needs two different characters
}

// SetPINPolicy changes the key of a card from NewCard as if it had been created with this policy.
func (c *Card) SetPINPolicy(p PINPolicy) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keys[KeyManagement].policy = byte(p)
}

// NeedTouch makes each use of a key wait for finger, which reports whether the holder has touched the card.
func (c *Card) NeedTouch(finger func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rules.finger = finger
}

// RefuseSimplePINs makes the card refuse a new PIN that repeats one character, as firmware 5.7 can.
func (c *Card) RefuseSimplePINs() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rules.variety = true
}

// MoveKey moves the key of a card from NewCard to another slot, without its certificate.
func (c *Card) MoveKey(to Slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := c.keys[KeyManagement]
	delete(c.keys, KeyManagement)
	delete(c.objects, KeyManagement.object())
	c.keys[to] = k
}

// Certify stores a certificate without key usages for the key in a slot, as ykman does.
func (c *Card) Certify(t testing.TB, s Slot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.storeCertificate(t, s.object(), "Emulated card", c.keys[s].private.Public(), 0)
}

func (r rules) touchPolicy() byte {
	const touchAlways = 2
	if r.finger != nil {
		return touchAlways
	}
	return touchNever
}

// useWithTouch asks for the touch only if the key could be used otherwise.
func (c *Card) useWithTouch(a apdu) ([]byte, status) {
	data, s := c.useKey(a)
	if s == ok && c.rules.finger != nil && !c.rules.finger() {
		return nil, notAllowed
	}
	return data, s
}

// changeByRules is change with the rule of RefuseSimplePINs. The data of the command are the present code and the new one, each padded to
// codeSize bytes. change refuses any other length.
func (c *Card) changeByRules(a apdu) status {
	if c.rules.variety && len(a.data) == 2*codeSize {
		// The padding byte is always counted, whether or not the new code has it. So a code that repeats one character gives two bytes.
		different := map[byte]bool{padding[0]: true}
		for _, b := range a.data[codeSize:] {
			different[b] = true
		}
		if len(different) <= 2 {
			return refusedByRules
		}
	}
	return c.change(a)
}
