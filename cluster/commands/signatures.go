package commands

import (
	"crypto/ed25519"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/argonproof"
)

// A Signable is a command that its actor must sign, because the word of a node is not enough: an approval, or a new way into an account.
type Signable interface {
	Command
	Signed() *model.Signature
	WithSignature(*model.Signature) Signable // returns a copy
}

func (c *Approve) Signed() *model.Signature        { return c.Signature }
func (c *SetPassword) Signed() *model.Signature    { return c.Signature }
func (c *AddPasskey) Signed() *model.Signature     { return c.Signature }
func (c *AddCertificate) Signed() *model.Signature { return c.Signature }

func (c *Approve) WithSignature(s *model.Signature) Signable {
	signed := *c
	signed.Signature = s
	return &signed
}

func (c *SetPassword) WithSignature(s *model.Signature) Signable {
	signed := *c
	signed.Signature = s
	return &signed
}

func (c *AddPasskey) WithSignature(s *model.Signature) Signable {
	signed := *c
	signed.Signature = s
	return &signed
}

func (c *AddCertificate) WithSignature(s *model.Signature) Signable {
	signed := *c
	signed.Signature = s
	return &signed
}

// ActAccountKey is the kind of SetFirstKey.
const ActAccountKey = "account.key"

// SetFirstKey gives the actor's account a signing key, if it has none. No earlier key can sign that, so it proves the password.
type SetFirstKey struct {
	Name  string `json:"name"`
	Key   []byte `json:"key"`
	Proof []byte `json:"proof"` // see package argonproof; it does not reveal the password, and is worthless once the account has a key
}

func (c *SetFirstKey) Kind() string               { return ActAccountKey }
func (c *SetFirstKey) Describe() (string, string) { return "account/" + c.Name, "" }

func (c *SetFirstKey) Validate() error {
	return model.Check(
		model.CheckAccountName(c.Name),
		checkSigningKey(c.Key),
		model.CheckRange("the size of a password's proof", len(c.Proof), argonproof.Size, argonproof.Size),
	)
}

func checkSigningKey(key []byte) error {
	return model.CheckRange("the size of a signing key", len(key), ed25519.PublicKeySize, ed25519.PublicKeySize)
}
