package pivcard

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/internal/tlv"
)

// The codes of a new YubiKey.
const (
	DefaultPIN    = "123456"
	DefaultPUK    = "12345678"
	ManagementKey = "010203040506070801020304050607080102030405060708" // in hexadecimal, as ykcs11 takes it for the SO PIN
)

// MaxTries is the number of consecutive wrong codes that lock the PIN or the PUK.
const MaxTries = 3

// A Firmware is a version of a YubiKey.
type Firmware [3]byte

// The versions whose features differ.
var (
	Firmware54 = Firmware{5, 4, 3} // P-256, P-384, RSA-1024 and RSA-2048
	Firmware57 = Firmware{5, 7, 1} // also RSA-3072, RSA-4096 and Ed25519, and deletes keys
)

// A Slot is the place of a key: one of the constants, or a retired one from 0x82 to 0x95.
type Slot byte

// The main slots.
const (
	Authentication     Slot = 0x9a
	Signature          Slot = 0x9c // needs the PIN before each use
	KeyManagement      Slot = 0x9d
	CardAuthentication Slot = 0x9e // needs no PIN
)

// A Card keeps its keys and tries when it is removed. Its methods may be called while it is in use.
type Card struct {
	mu         sync.Mutex
	other      bool // it has no known application
	firmware   Firmware
	serial     []byte
	pin, puk   code
	management []byte
	keys       map[Slot]*key
	objects    map[int][]byte // by tag, as GET DATA returns them
	attester   *ecdsa.PrivateKey
	session

	pinsSeen int
	seen     map[Command]int
	fault    *Fault
	typed    []string // at the PIN pad
	rules    rules
}

// A session is the state that a card loses without power.
type session struct {
	elsewhere    bool   // an application other than PIV is selected
	verified     bool   // the PIN was given
	justVerified bool   // the last command gave the PIN
	manager      bool   // the host has authenticated with the management key
	witness      []byte // of an authentication with the management key
	received     []byte // of chained commands
	unsent       []byte // of a long response
}

// NewYubiKey returns a card in its factory state: with the default codes and without keys.
func NewYubiKey(t testing.TB, firmware Firmware) *Card {
	t.Helper()
	c := &Card{firmware: firmware, serial: random(4), pin: newCode(DefaultPIN), puk: newCode(DefaultPUK), management: unhex(ManagementKey),
		keys: map[Slot]*key{}, objects: map[int][]byte{}, seen: map[Command]int{}}
	c.serial[0] = 1 // eight decimal digits
	var err error
	if c.attester, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		t.Fatal(err)
	}
	c.objects[discoveryObject] = tlv.Encode(discoveryObject, tlv.Encode(0x4f, pivAID), tlv.Encode(0x5f2f, []byte{0x40, 0}))
	c.storeCertificate(t, attesterObject, attesterName, c.attester.Public(), x509.KeyUsageCertSign)
	return c
}

// NewCard returns a personal card: with this PIN, and a key on P-256 or P-384 with its certificate in the slot for key management.
func NewCard(t testing.TB, curve elliptic.Curve, pin string) *Card {
	t.Helper()
	c := NewYubiKey(t, Firmware54)
	private, err := ecdsa.GenerateKey(curve, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	k := &key{algorithm: p256, private: private, policy: pinOnce}
	if curve != elliptic.P256() {
		k.algorithm = p384
	}

	c.pin = newCode(pin)
	c.keys[KeyManagement] = k
	c.storeCertificate(t, KeyManagement.object(), "Emulated card", private.Public(), x509.KeyUsageKeyAgreement)

	// If the FASC-N begins with 9999, OpenSC takes the serial number from the GUID.
	fascn := unhex("d4e739da739ced39ce739d836858210842108421c84210c3eb")
	c.objects[holderObject] = tlv.Encode(0x53,
		tlv.Encode(0x30, fascn),
		tlv.Encode(0x34, random(16)),
		tlv.Encode(0x35, []byte("20991231")),
		tlv.Encode(0x3e),
		tlv.Encode(0xfe),
	)
	return c
}

// NewOtherCard returns a card without PIV, such as a bank card.
func NewOtherCard(t testing.TB) *Card {
	c := NewYubiKey(t, Firmware54)
	c.other = true
	return c
}

func (c *Card) storeCertificate(t testing.TB, object int, name string, public crypto.PublicKey, usage x509.KeyUsage) {
	der, err := c.certify(&x509.Certificate{KeyUsage: usage}, name, public)
	if err != nil {
		t.Fatal(err)
	}
	c.objects[object] = tlv.Encode(0x53, tlv.Encode(0x70, der), tlv.Encode(0x71, []byte{0}), tlv.Encode(0xfe))
}

// locked calls f with the card's lock held.
func locked[T any](c *Card, f func() T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return f()
}

// Point returns the uncompressed public key of a card from NewCard.
func (c *Card) Point() []byte {
	return locked(c, func() []byte { return c.keys[KeyManagement].point() })
}

// PublicKey returns nil for a slot without a key.
func (c *Card) PublicKey(s Slot) crypto.PublicKey {
	return locked(c, func() crypto.PublicKey {
		if k := c.keys[s]; k != nil {
			return k.private.Public()
		}
		return nil
	})
}

// Certificate returns the DER that is stored for a slot, or nil.
func (c *Card) Certificate(s Slot) []byte {
	return locked(c, func() []byte { return fields(fields(c.objects[s.object()])[0x53])[0x70] })
}

// PIN returns the current PIN.
func (c *Card) PIN() string {
	return locked(c, func() string { return string(bytes.TrimRight(c.pin.value, padding)) })
}

// Tries returns the remaining tries of the PIN.
func (c *Card) Tries() int { return locked(c, func() int { return c.pin.tries }) }

// SetTries simulates wrong PINs entered elsewhere, or unblocking.
func (c *Card) SetTries(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pin.tries = n
}

// PINsSeen counts the commands that carried a PIN to compare, right or wrong. Keyferry sends three to change a PIN.
func (c *Card) PINsSeen() int { return locked(c, func() int { return c.pinsSeen }) }

// Open reports whether the card would use its keys now without being given the PIN.
func (c *Card) Open() bool { return locked(c, func() bool { return c.verified }) }

// Type queues the PINs that the holder enters, one for each prompt of a PIN pad. If none is left, the pad times out.
func (c *Card) Type(pins ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.typed = pins
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

func unhex(s string) []byte {
	b, err := hex.DecodeString(s)
	if err != nil {
		panic(err)
	}
	return b
}
