package approvals

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A Signing says what a person needs to sign their approval. The zero value means that they need nothing more.
type Signing struct {
	Passkey  string // PublicKeyCredentialRequestOptionsJSON for the browser, if a passkey can sign
	Password bool   // their password can open a key that signs
}

// Signing returns how the actor can sign an approval. key is that of their session, or nil. The error says why they cannot.
func (a *Approvals) Signing(actor model.Actor, key *people.SigningKey, id string) (Signing, error) {
	s := a.h.State()
	approval, ok := s.Approvals[id]
	if !ok || actor.Kind != model.ByAccount {
		return Signing{}, nil
	}

	if fsm.NeedsPasskey(s, approval) || s.Accounts[actor.Name].IsCompany() {
		options, err := a.passkeyOptions(s, approval, actor)
		return Signing{Passkey: options}, err
	}
	if key != nil || !rules.NeedsSignatures(s) {
		return Signing{}, nil
	}

	options, _ := a.passkeyOptions(s, approval, actor) // without a passkey, the password remains
	return Signing{Passkey: options, Password: true}, nil
}

// passkeyOptions returns the options for the browser. The challenge is derived from the request, so a passkey signs exactly what was
// requested, and every node can verify that.
func (a *Approvals) passkeyOptions(s *state.State, approval model.Approval, actor model.Actor) (string, error) {
	return a.passkeys.SigningOptions(actor.Name, rules.VoteChallenge(s, approval, actor.Name, a.h.Name()))
}

// Approve approves exactly the act with the hash that the person saw, and signs that with the key of their account.
func (a *Approvals) Approve(ctx context.Context, caller callers.Caller, key *people.SigningKey, id, hash string) error {
	// The signature covers more of the request than its hash, so this node has to know it.
	acts.AwaitState(ctx, a.h.Cluster, time.Second, func(s *state.State) bool { return s.Approvals[id].ID != "" })
	return a.accounts.ApplySigned(ctx, &commands.Approve{ID: id, Hash: hash}, caller, key)
}

// ApproveWithPasskey is Approve with the authenticator's response to Signing.Passkey.
func (a *Approvals) ApproveWithPasskey(ctx context.Context, caller callers.Caller, id, hash string, answer []byte) error {
	signature, err := people.ReadSignature(answer)
	if err != nil {
		return err
	}
	return a.h.Apply(ctx, &commands.Approve{ID: id, Hash: hash, Signature: signature}, caller)
}
