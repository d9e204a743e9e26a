package people

import (
	"encoding/json"
	"fmt"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// SigningOptions returns the options with which a browser asks a passkey of an account to sign a challenge that every node can verify.
func (p *Passkeys) SigningOptions(account string, challenge []byte) (string, error) {
	if p.unavailable != nil {
		return "", p.unavailable
	}

	options := protocol.PublicKeyCredentialRequestOptions{
		Challenge: challenge, RelyingPartyID: p.Domain(),
		Timeout: int(LoginTime.Milliseconds()), UserVerification: protocol.VerificationRequired,
	}

	for _, k := range p.h.State().Accounts[account].Passkeys {
		if k.Signs() {
			options.AllowedCredentials = append(options.AllowedCredentials, protocol.CredentialDescriptor{Type: protocol.PublicKeyCredentialType, CredentialID: k.ID})
		}
	}

	if len(options.AllowedCredentials) == 0 {
		return "", acts.Refuse("approvals must be signed with a passkey, and your account has none that can: add one under \"Your account\"")
	}

	b, err := json.Marshal(options)
	if err != nil {
		return "", fmt.Errorf("passkey: %w", err)
	}
	return string(b), nil
}

// ReadSignature parses the authenticator's answer to SigningOptions. The cluster verifies it.
func ReadSignature(answer []byte) (*model.Signature, error) {
	parsed, err := protocol.ParseCredentialRequestResponseBytes(answer, anyKeyOrder)
	if err != nil {
		return nil, acts.Refuse("the browser sent an invalid answer: try again")
	}
	raw := parsed.Raw.AssertionResponse
	return &model.Signature{Passkey: parsed.RawID, Client: raw.ClientDataJSON, Authenticator: raw.AuthenticatorData, Signature: raw.Signature}, nil
}
