package samples

import (
	"crypto/ed25519"
	"crypto/sha256"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/argonproof"
)

// SigningKey returns the key with which an account signs in tests.
func SigningKey(account string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(account))
	return ed25519.NewKeyFromSeed(seed[:])
}

// PublicKey returns the public part of SigningKey.
func PublicKey(account string) []byte { return SigningKey(account).Public().(ed25519.PublicKey) }

// FirstKey returns the command that gives an account with PasswordHash its SigningKey.
func FirstKey(account string) *commands.SetFirstKey {
	return &commands.SetFirstKey{Name: account, Key: PublicKey(account), Proof: make([]byte, argonproof.Size)}
}

// Sign returns a command as the owner of an account sends it from a node. A new password keeps the SigningKey, unless it names another.
func Sign(s *state.State, cmd commands.Signable, account, node string) commands.Signable {
	if change, is := cmd.(*commands.SetPassword); is && change.Key == nil {
		cmd = &commands.SetPassword{Hash: change.Hash, TOTP: change.TOTP, Key: PublicKey(account)}
	}
	return rules.Sign(s, cmd, account, node, SigningKey(account))
}
