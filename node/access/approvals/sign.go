package approvals

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/go-webauthn/webauthn/protocol"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// SignOptions returns PublicKeyCredentialRequestOptionsJSON for the browser, or "" if the actor's approval needs no signature.
// The challenge is derived from the request, so a passkey signs exactly what was requested, and every node can verify that.
func (a *Approvals) SignOptions(actor model.Actor, id string) (string, error) {
	s := a.h.State()
	approval, ok := s.Approvals[id]
	if !ok || actor.Kind != model.ByAccount || !fsm.NeedsSignature(s, approval) {
		return "", nil
	}
	if err := a.passkeys.Offered(); err != nil {
		return "", err
	}

	options := protocol.PublicKeyCredentialRequestOptions{
		Challenge: s.VoteChallenge(approval), RelyingPartyID: a.passkeys.Domain(),
		Timeout: int(people.LoginTime.Milliseconds()), UserVerification: protocol.VerificationRequired,
	}

	for _, p := range s.Accounts[actor.Name].Passkeys {
		if p.Signs() {
			options.AllowedCredentials = append(options.AllowedCredentials, protocol.CredentialDescriptor{Type: protocol.PublicKeyCredentialType, CredentialID: p.ID})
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

// ApproveSigned approves with the authenticator's response to SignOptions.
func (a *Approvals) ApproveSigned(ctx context.Context, caller callers.Caller, id, hash string, answer []byte) error {
	parsed, err := protocol.ParseCredentialRequestResponseBytes(answer)
	if err != nil {
		return acts.Refuse("the browser sent an invalid answer: try again")
	}
	raw := parsed.Raw.AssertionResponse
	signature := &model.Signature{Passkey: parsed.RawID, Client: raw.ClientDataJSON, Authenticator: raw.AuthenticatorData, Signature: raw.Signature}
	return a.h.Apply(ctx, &commands.Approve{ID: id, Hash: hash, Signature: signature}, caller)
}
