// This file answers the functions that concern no particular object: token information, login, logout and random numbers.

package cryptoki

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	unavailable = ^uint64(0) // CK_UNAVAILABLE_INFORMATION
	maxPIN      = 255
	maxRandom   = 16 << 20
)

// padded returns text as a space-padded PKCS#11 field. It truncates at a character boundary.
func padded(text string, size int) []byte {
	text = strings.ToValidUTF8(text[:min(len(text), size)], "")
	return append([]byte(text), bytes.Repeat([]byte{' '}, size-len(text))...)
}

// tokenInfo returns a CK_TOKEN_INFO that is the same whichever nodes answer.
func (c *call) tokenInfo() error {
	w := c.slot.Welcome()
	if w.Slot == "" {
		return refusal(pkcs11.CKR_TOKEN_NOT_PRESENT, "the agent does not know its slot yet")
	}

	label := cmp.Or(w.Token, w.Slot)
	serial := sha256.Sum256([]byte(w.Cluster + "\x00" + label))
	info := bytes.Join([][]byte{padded(label, 32), padded("Keyferry", 32), padded("Cluster", 16), hex.AppendEncode(nil, serial[:8])}, nil)
	info = appendWords(info, pkcs11.CKF_RNG|pkcs11.CKF_LOGIN_REQUIRED|pkcs11.CKF_USER_PIN_INITIALIZED|pkcs11.CKF_TOKEN_INITIALIZED,
		pkcs11.CK_EFFECTIVELY_INFINITE, unavailable, pkcs11.CK_EFFECTIVELY_INFINITE, unavailable, // sessions
		maxPIN, 1,
		unavailable, unavailable, unavailable, unavailable) // memory
	info = append(info, 1, 0, 1, 0)        // versions
	info = append(info, padded("", 16)...) // no clock
	c.result(append(info, 0, 0, 0, 0))     // alignment
	return nil
}

func (c *call) login() error {
	pin := c.arguments.next()
	switch user := pin.number; {
	case user == pkcs11.CKU_SO:
		return refusal(pkcs11.CKR_USER_TYPE_INVALID, "clients cannot log in as security officer: slots are managed in WebConf")
	case user == pkcs11.CKU_CONTEXT_SPECIFIC && len(c.operation) == 0:
		return status(pkcs11.CKR_OPERATION_NOT_INITIALIZED)
	case user == pkcs11.CKU_USER && len(c.proof) > 0:
		return status(pkcs11.CKR_USER_ALREADY_LOGGED_IN)
	case user != pkcs11.CKU_USER && user != pkcs11.CKU_CONTEXT_SPECIFIC:
		return status(pkcs11.CKR_USER_TYPE_INVALID)
	case len(pin.data) > maxPIN:
		return refusal(pkcs11.CKR_PIN_INCORRECT, "the PIN is longer than %d bytes", maxPIN)
	}

	c.proof = nil // a wrong PIN for one operation does not end the login
	proof, err := c.slot.Login(c.ctx, pin.data)
	if err == nil && pin.number == pkcs11.CKU_USER {
		c.records = append(c.records, field{recordLogin, proof})
	}
	return err
}

// requireLogin returns an error unless the program has logged in with the PIN.
func (c *call) requireLogin() error {
	if len(c.proof) == 0 {
		return refusal(pkcs11.CKR_USER_NOT_LOGGED_IN, "the program has not logged in with the client's PIN")
	}
	return c.slot.Check(c.ctx, c.proof)
}

// logout destroys the private session objects. The module forgets the login.
func (c *call) logout() error {
	if len(c.proof) == 0 {
		return status(pkcs11.CKR_USER_NOT_LOGGED_IN)
	}
	if err := c.destroySessionKeys(); err != nil {
		c.fail(err) // for the log only: the program is logged out, and the node removes the key later
		c.rv = pkcs11.CKR_OK
	}
	return nil
}

// destroySessionKeys destroys the private and secret keys among the session objects of the call.
func (c *call) destroySessionKeys() (failed error) {
	for _, record := range c.objects {
		if o := sessionObject(record); o != nil && o.Class.Hidden() {
			if err := c.destroyTemporary(o); err != nil {
				failed = err
			}
			c.removeRecord(o.handle)
		}
	}
	return failed
}

func (c *call) random() error {
	size := c.arguments.next().number
	if size > maxRandom {
		return refusal(pkcs11.CKR_ARGUMENTS_BAD, "the program asks for %d random bytes, and the limit is %d", size, maxRandom)
	}

	var all []byte
	for len(all) < int(size) {
		want := min(int(size)-len(all), p11client.MaxRandom)
		part, err := c.slot.Random(c.ctx, want)
		if err != nil {
			return err
		}
		if len(part) != want {
			return refusal(pkcs11.CKR_DEVICE_ERROR, "a node returned %d random bytes instead of %d", len(part), want)
		}
		all = append(all, part...)
	}

	c.result(all)
	return nil
}
