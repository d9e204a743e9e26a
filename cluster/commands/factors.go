package commands

import (
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
)

// SetTOTP gives the actor's account a generator of one-time passwords. Step is that of the code which
// proved it.
type SetTOTP struct {
	Name   string `json:"name"`
	Salt   []byte `json:"salt"`
	Sealed []byte `json:"sealed"`
	Step   uint64 `json:"step"`
}

func (c *SetTOTP) Kind() string               { return "factor.totp" }
func (c *SetTOTP) Describe() (string, string) { return "account/" + c.Name, "one-time passwords added" }

func (c *SetTOTP) Validate() error {
	return model.Check(model.CheckAccountName(c.Name), model.CheckSealed(c.Salt, c.Sealed))
}

// AddPasskey gives the actor's account a passkey.
type AddPasskey struct {
	Name    string        `json:"name"`
	Passkey model.Passkey `json:"passkey"` // Created is not taken from here

	Signature *model.Signature `json:"signature,omitempty" since:"8"` // by the account's signing key
}

func (c *AddPasskey) Kind() string { return model.ActFactorPasskey }

func (c *AddPasskey) Describe() (string, string) {
	return "account/" + c.Name, fmt.Sprintf("passkey %q added", c.Passkey.Name)
}

func (c *AddPasskey) Validate() error {
	return model.Check(
		model.CheckAccountName(c.Name),
		model.CheckRange("the size of a passkey's id", len(c.Passkey.ID), 1, model.MaxCredential),
		model.CheckRange("the size of a passkey's public key", len(c.Passkey.Key), 1, model.MaxPublicKey),
		model.CheckLine("the passkey's name", c.Passkey.Name, model.MaxFactorName),
		c.Signature.Validate(),
	)
}

// AddCertificate lets the holder of a TLS certificate's key log in as an account. A certificate belongs
// to one account.
type AddCertificate struct {
	Name        string                  `json:"name"`
	Certificate model.ClientCertificate `json:"certificate"` // Created and By are not taken from here

	Signature *model.Signature `json:"signature,omitempty" since:"8"` // by the account's signing key, if it is the actor's own
}

func (c *AddCertificate) Kind() string { return "factor.certificate" }

func (c *AddCertificate) Describe() (string, string) {
	return "account/" + c.Name, fmt.Sprintf("certificate %q added: %s", c.Certificate.Name, c.Certificate.Fingerprint)
}

func (c *AddCertificate) Validate() error {
	cert := &c.Certificate
	return model.Check(
		model.CheckAccountName(c.Name),
		model.CheckHash("the certificate's fingerprint", cert.Fingerprint),
		model.CheckText("the certificate's subject", cert.Subject, model.MaxText),
		model.CheckRange("the size of the issuer's name", len(cert.Issuer), 1, model.MaxIssuer),
		model.CheckTime("the end of the certificate", cert.NotAfter),
		model.CheckLine("the certificate's name", cert.Name, model.MaxFactorName),
		c.Signature.Validate(),
	)
}

// RemoveFactor takes a factor from an account. ID says which of several: a passkey's id in hexadecimal, or
// a certificate's fingerprint.
type RemoveFactor struct {
	Name   string `json:"name"`
	Factor string `json:"factor"`
	ID     string `json:"id,omitempty"`
}

func (c *RemoveFactor) Kind() string { return "factor.remove" }

func (c *RemoveFactor) Describe() (string, string) {
	return "account/" + c.Name, fmt.Sprintf("%s removed %s", c.Factor, model.Clip(c.ID))
}

func (c *RemoveFactor) Validate() error {
	if len(c.ID) > 2*model.MaxCredential {
		return model.Errorf(model.Invalid, "the id of the %s is too long", model.Clip(c.Factor))
	}
	return model.Check(
		model.CheckAccountName(c.Name),
		model.CheckOneOf("factor", c.Factor, model.FactorTOTP, model.FactorPasskey, model.FactorCertificate),
		model.CheckMatch("the factor's id", c.ID, model.HexPattern, "it has hexadecimal digits, two for each byte"),
	)
}

// ReportFactor says that somebody has just used a factor. Counter is the time step of a one-time password,
// or the signature counter of the passkey with the ID. What was used before is refused, here, where all
// nodes agree on what was used: so a code that somebody looked at is of no use on another node.
type ReportFactor struct {
	Name    string `json:"name"`
	Factor  string `json:"factor"` // FactorTOTP or FactorPasskey
	ID      []byte `json:"id,omitempty"`
	Counter uint64 `json:"counter"`
}

func (c *ReportFactor) Kind() string               { return "factor.used" }
func (c *ReportFactor) Describe() (string, string) { return "account/" + c.Name, c.Factor }

func (c *ReportFactor) Validate() error {
	if c.Factor == model.FactorPasskey && c.Counter > 1<<32-1 {
		return model.Errorf(model.Invalid, "a passkey's counter has 32 bits")
	}
	return model.Check(
		model.CheckAccountName(c.Name),
		model.CheckOneOf("factor", c.Factor, model.FactorTOTP, model.FactorPasskey),
		model.CheckRange("the size of a passkey's id", len(c.ID), 0, model.MaxCredential),
	)
}
