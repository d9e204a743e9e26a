package people

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/argonproof"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/base/acts"
)

// A SigningKey signs for one account, while that has the password from which the key is derived. It exists only in memory.
type SigningKey struct {
	account string
	hash    string // of the password
	private ed25519.PrivateKey
	proof   []byte // of the password, if the account had no key yet
}

func (k *SigningKey) public() []byte { return k.private.Public().(ed25519.PublicKey) }

// registerTime bounds how long a login waits for the cluster to record a first key.
const registerTime = 5 * time.Second

// OpenKey checks the actor's password as Confirm does, and returns their signing key.
func (a *Accounts) OpenKey(ctx context.Context, actor model.Actor, password string) (*SigningKey, error) {
	account, err := a.confirm(ctx, actor, password)
	if err != nil {
		return nil, err
	}
	return a.deriveKey(ctx, account, password)
}

// deriveKey returns the signing key of an account, whose password has been checked.
func (a *Accounts) deriveKey(ctx context.Context, account model.Account, password string) (*SigningKey, error) {
	stored, err := parseHash(account.Hash)
	if err != nil {
		return nil, err
	}

	// The salt differs from that of the hash, which all nodes know. A guess costs as much here as there.
	salt := sha256.Sum256([]byte("keyferry signing key\x00" + account.Name + "\x00" + account.Hash))
	seed, err := a.argon2(ctx, canonical(password), salt[:], stored.cost, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	defer clear(seed)

	key := &SigningKey{account: account.Name, hash: account.Hash, private: ed25519.NewKeyFromSeed(seed)}
	if len(account.SigningKey) == 0 {
		key.proof, err = a.prove(ctx, stored, password)
	}
	return key, err
}

// prove returns what shows the other nodes that this one has the password of a hash.
func (a *Accounts) prove(ctx context.Context, stored storedHash, password string) ([]byte, error) {
	params := argonproof.Params{Passes: stored.cost.passes, Memory: stored.cost.memory, Threads: stored.cost.threads, Size: uint32(len(stored.sum))}
	for _, form := range secrets.Forms([]byte(password)) {
		proof, err := a.inTurn(ctx, stored.cost, func() []byte { return argonproof.Make(form, stored.salt, params) })
		if err != nil {
			return nil, err
		}
		if argonproof.Check(proof, stored.sum) {
			return proof, nil
		}
	}
	return nil, errors.New("proving the password: it does not fit the stored hash")
}

// registerAtLogin registers the key of a login if the cluster can record it now. Otherwise the first signature does.
func (a *Accounts) registerAtLogin(ctx context.Context, key *SigningKey) {
	if key == nil || !rules.NeedsSignatures(a.h.State()) || !a.h.Cluster.Status().Quorum {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, registerTime)
	defer cancel()
	if err := a.register(ctx, key); err != nil {
		a.h.Log.Warn("a signing key was not registered", "account", key.account, "error", err)
	}
}

// register makes sure that the cluster knows a key as that of its account.
func (a *Accounts) register(ctx context.Context, key *SigningKey) error {
	account := a.h.State().Accounts[key.account]
	if account.Hash != key.hash {
		return acts.Refuse("the password of your account has changed: log in again")
	}

	if account.IsCompany() && !a.CanBind(key) {
		return acts.Refuse("the link for your account has already added a passkey: start again")
	}

	if len(account.SigningKey) == 0 {
		owner := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: key.account})
		err := a.h.Apply(ctx, &commands.SetFirstKey{Name: key.account, Key: key.public(), Proof: key.proof}, owner)
		if !errors.Is(err, model.Conflict) {
			return err
		}

		hasKey := func(s *state.State) bool { return len(s.Accounts[key.account].SigningKey) > 0 } // another login was faster
		account = acts.AwaitState(ctx, a.h.Cluster, registerTime, hasKey).Accounts[key.account]
	}

	if !bytes.Equal(account.SigningKey, key.public()) {
		return acts.Refuse("the account %q has a signing key that its password does not give, so somebody else may have set it: "+
			"tell a security officer, who can reset the password", key.account)
	}
	return nil
}

// ApplySigned signs a command with the caller's key, and sends it. Without a key it sends the command as it is, which the cluster accepts
// only until all its nodes are upgraded.
func (a *Accounts) ApplySigned(ctx context.Context, cmd commands.Signable, caller callers.Caller, key *SigningKey) error {
	if key == nil || !rules.NeedsSignatures(a.h.State()) {
		return a.h.Apply(ctx, cmd, caller)
	}
	if key.account != caller.Name {
		return fmt.Errorf("signing for %s: the key is that of another account", caller.Name)
	}

	if err := a.register(ctx, key); err != nil {
		return err
	}
	return a.h.Apply(ctx, rules.Sign(a.h.State(), cmd, key.account, a.h.Name(), key.private), caller)
}
