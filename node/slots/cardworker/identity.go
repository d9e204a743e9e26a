package cardworker

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/hsm"
)

// ID identifies a card by all that it shows without a PIN. It is nil if nothing tells the card from another of its kind.
func ID(c reader.Card) []byte {
	if len(c.Keys) == 0 && strings.Trim(c.Serial+c.YubiKey, "0") == "" {
		return nil
	}
	h := sha256.New()
	fmt.Fprintf(h, "%q", []string{c.Serial, c.YubiKey, c.Label, c.Model})
	for _, k := range c.Keys {
		h.Write(k.Point)
	}
	return h.Sum(nil)
}

// IsToken reports whether a card is the token with a serial number, as hsm.TokenInfo has it.
func IsToken(c reader.Card, serial string) bool {
	return serial != "" && (serial == c.Serial || serial == c.YubiKey || serial == hsm.Address(c.Serial, c.Label))
}
