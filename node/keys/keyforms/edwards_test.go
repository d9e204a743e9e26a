package keyforms

import (
	"crypto/ed25519"
	"crypto/x509"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

func TestEd25519IsCopiedUnlessModuleCannot(t *testing.T) {
	public, _, _ := ed25519.GenerateKey(nil)
	spki, _ := x509.MarshalPKIXPublicKey(public)
	k := hsm.Key{
		Class:       hsm.PrivateKey,
		Type:        "Ed25519",
		ID:          []byte{1},
		Public:      spki,
		Extractable: true,
		Usage:       hsm.UseSign,
		Params:      []byte{6, 3, 0x2b, 0x65, 0x70},
	}
	if got := Obstacle(k); got != "" {
		t.Errorf("obstacle %q", got)
	}
	k.NoWrap = true
	if got := Obstacle(k); got != coverage.ObstacleType {
		t.Errorf("with a module that cannot wrap it: obstacle %q", got)
	}
}
