package rules

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/argonproof"
)

// Root on a node can send any command in the name of any account. So approvals are signed, and each way to a key that can sign them needs
// a proof that the node cannot make up:
//
//	the first signing key   a proof of the password
//	the next one            a signature by the current one, which comes with the new password
//	a passkey               a signature by the signing key, which one's own login certificate needs too
//	a reset, a new account  the approvals of the policies under which the account approves: see MakesApprover
//	a company account       the key of its link, and then a passkey: see checkCompanySigned

// NeedsSignatures reports whether a commands.Signable must be signed. Until all members can check that, accounts have no signing keys.
func NeedsSignatures(s *state.State) bool { return s.Protocol() >= 8 }

// Challenge returns what the person with an account signs to send a command from a node.
func Challenge(s *state.State, cmd commands.Signable, account, node string) []byte {
	if vote, approves := cmd.(*commands.Approve); approves {
		return VoteChallenge(s, s.Approvals[vote.ID], account, node)
	}

	// A new password changes the hash, and the removal of a passkey the epoch. So nobody can undo either with an old signature.
	a := s.Accounts[account]
	data, _ := json.Marshal(cmd.WithSignature(nil)) // it is encoded for the log in the same way
	return digest("keyferry-account-1", s.Cluster.ID, account, a.Hash, strconv.FormatUint(a.SessionEpoch, 10), cmd.Kind(), string(data))
}

// VoteChallenge is the Challenge for approving exactly this request. The requester chooses the ID, and could use it again once the request
// is forgotten, so the time is part of it. So is the node, because its votes end with it.
func VoteChallenge(s *state.State, a model.Approval, account, node string) []byte {
	if !NeedsSignatures(s) {
		return digest("keyferry-vote-1", s.Cluster.ID, a.ID, a.Hash)
	}

	created := strconv.FormatInt(a.Created.UnixNano(), 10)
	joined := strconv.FormatInt(s.Nodes[node].Joined.UnixNano(), 10)
	return digest("keyferry-vote-2", s.Cluster.ID, a.ID, a.Hash, created, a.Gains, a.Loss, account, node, joined)
}

func digest(parts ...string) []byte {
	said, _ := json.Marshal(parts) // strings always marshal
	sum := sha256.Sum256(said)
	return sum[:]
}

// Sign returns a copy of a command with the signature of an account's signing key.
func Sign(s *state.State, cmd commands.Signable, account, node string, key ed25519.PrivateKey) commands.Signable {
	signature := ed25519.Sign(key, Challenge(s, cmd, account, node))
	return cmd.WithSignature(&model.Signature{Key: key.Public().(ed25519.PublicKey), Signature: signature})
}

// CheckSigned refuses a command that the signing key of its actor's account has not signed.
func CheckSigned(s *state.State, cmd commands.Signable, m model.Meta) error {
	if !NeedsSignatures(s) {
		return nil
	}

	account := s.Accounts[m.Actor.Name]
	if account.IsCompany() {
		return checkCompanySigned(s, cmd, m)
	}
	return checkSignedBy(account.SigningKey, s, cmd, m)
}

func checkSignedBy(key []byte, s *state.State, cmd commands.Signable, m model.Meta) error {
	name := m.Actor.Name
	signature := cmd.Signed()
	if signature == nil {
		return model.Refuse("not-signed", name).Alerting(model.AlertMisuse)
	}

	theirs := len(key) == ed25519.PublicKeySize && bytes.Equal(key, signature.Key)
	if !theirs || !ed25519.Verify(key, Challenge(s, cmd, name, m.Node), signature.Signature) {
		return model.Refuse("not-their-key", name).Alerting(model.AlertMisuse)
	}
	return nil
}

func setFirstKeyRules() Rules { return personal(noScope, noEffects) }

// setFirstKeyAllowed accepts a proof only while the account has no key, because all nodes see the proof.
func setFirstKeyAllowed(c *commands.SetFirstKey, s *state.State, m model.Meta) error {
	if !state.IsOwnAccount(m, c.Name) {
		return model.Refuse("not-own", c.Name)
	}

	if err := checkLocal(s, c.Name); err != nil {
		return err
	}

	a := s.Accounts[c.Name]
	if len(a.SigningKey) > 0 {
		return model.Refuse("signing-key-set", a.Name)
	}

	sum, err := base64.RawStdEncoding.DecodeString(a.Hash[strings.LastIndex(a.Hash, "$")+1:])
	if err != nil || !argonproof.Check(c.Proof, sum) {
		return model.Refuse("password-unproved", a.Name).Alerting(model.AlertMisuse)
	}
	return nil
}
