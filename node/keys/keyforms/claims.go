package keyforms

import (
	"encoding/hex"

	"github.com/keyferry/keyferry/hsm"
)

// Claim returns the short digest by which an act claims a key's name or fingerprint. Acts with a common claim do not overlap: see
// commands.BeginAct.
func Claim(name string) string { return Digest([]byte(name))[:32] }

// NameClaims returns the claims for a label and an ID as a token has them. An empty name needs none.
func NameClaims(label string, id []byte) (claims []string) {
	for _, name := range []string{hsm.Shown(label), hex.EncodeToString(id)} {
		if name != "" {
			claims = append(claims, Claim(name))
		}
	}
	return claims
}
