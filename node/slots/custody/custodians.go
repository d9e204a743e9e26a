package custody

import (
	"context"
	"crypto/hpke"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// A keyring has the keys of custodians, each sealed under a passphrase.
type keyring struct {
	h      *acts.Host
	people People
}

var errWrongPassphrase = errors.New("the custodian passphrase is wrong")

// SetUp creates a custodian key for the acting account, sealed under a passphrase. With replace it discards an existing
// key, and so the shares that it opens.
func (c *keyring) SetUp(ctx context.Context, caller callers.Caller, passphrase []byte, replace bool) error {
	defer clear(passphrase)
	if err := c.checkPerson(caller.Actor); err != nil {
		return err
	}
	if err := nodekey.CheckPassphrase(passphrase); err != nil {
		return err
	}
	if c.h.State().Custodians[caller.Name].HasPassphrase() && !replace {
		return acts.Refuse("%s already has a custodian passphrase: change it with the current one, or give it up together with the shares that it opens", caller.Name)
	}

	key, err := hpke.MLKEM1024P384().GenerateKey()
	if err != nil {
		return err
	}

	seed, err := key.Bytes()
	if err != nil {
		return err
	}
	defer clear(seed)

	id := model.NewID()
	sealed, err := c.sealKey(ctx, caller.Name, id, seed, passphrase)
	if err != nil {
		return err
	}
	return c.h.Apply(ctx, &commands.PutCustodian{Account: caller.Name, Key: id, Public: key.PublicKey().Bytes(), Sealed: sealed}, caller)
}

// Change seals a custodian key under another passphrase. The key is the actor's or, at a node's console, that of account,
// which the old passphrase authenticates. A wrong one is recorded in the audit log.
func (c *keyring) Change(ctx context.Context, caller callers.Caller, account string, old, passphrase []byte) error {
	defer clear(old)
	defer clear(passphrase)
	if err := nodekey.CheckPassphrase(passphrase); err != nil {
		return err
	}

	keys, custodian, err := c.open(ctx, caller, account, old, false)
	if err != nil {
		return err
	}
	defer keys.wipe()

	id := c.h.State().Custodians[custodian.Name].Key
	if keys[id] == nil { // it was replaced meanwhile
		return acts.Refusing(errWrongPassphrase)
	}

	sealed, err := c.sealKey(ctx, custodian.Name, id, keys[id], passphrase)
	if err != nil {
		return err
	}
	return c.h.Apply(ctx, &commands.PutCustodian{Account: custodian.Name, Key: id, Sealed: sealed}, custodian)
}

// checkPerson refuses actors that are not accounts: a custodian is one person.
func (c *keyring) checkPerson(actor model.Actor) error {
	if actor.Kind != model.ByAccount {
		return acts.Refuse("a custodian needs an account: log in, or name the account with --as")
	}
	if err := actor.InPerson(); err != nil {
		return acts.Refusing(err)
	}
	if _, ok := c.h.State().Accounts[actor.Name]; !ok {
		return acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no account %q", actor.Name)})
	}
	return nil
}

// unlock decrypts an account's private custodian key. Wrong passphrases are throttled like wrong passwords, with a separate count. With
// carried, it also tries the keys that a rejoining node has brought from its own history of the cluster, if shares for them still exist.
func (c *keyring) unlock(ctx context.Context, account string, passphrase []byte, carried bool) (custodianKeys, error) {
	custodian := c.h.State().Custodians[account]
	if len(custodian.Cards) > 0 && !custodian.HasPassphrase() {
		return nil, acts.Refuse("%s has a smart card and no custodian passphrase: use the card", account)
	}
	if !custodian.HasPassphrase() {
		return nil, acts.Refuse("%s has no custodian passphrase yet: set one under \"Your account\"", account)
	}
	if len(passphrase) == 0 || len(passphrase) > nodekey.MaxPassphrase {
		return nil, acts.Refusing(errWrongPassphrase)
	}

	sealed := []model.Custodian{custodian}
	keys := custodianKeys{}
	for id, k := range custodian.Carried {
		if carried && len(c.h.State().Shares(func(share model.Share) bool { return share.Key == id })) > 0 {
			sealed = append(sealed, model.Custodian{Key: id, Sealed: k.Sealed})
		}
	}

	return keys, c.people.Guess(ctx, custodianTries+account, func() (wrong bool, err error) {
		for _, k := range sealed {
			if seed, failed := c.openKey(ctx, account, k, passphrase); failed == nil {
				keys[k.Key] = seed
			} else if err == nil {
				err = failed
			}
		}
		if len(keys) > 0 {
			return false, nil
		}
		return errors.Is(err, errWrongPassphrase), err
	})
}

// custodianTries keeps the count of wrong passphrases apart from that of passwords: it begins with a
// character that no account name has.
const custodianTries = "\x00custodian "

// sealKey seals a private key under a passphrase, bound to the cluster, the account and the key.
func (c *keyring) sealKey(ctx context.Context, account, id string, seed, passphrase []byte) (string, error) {
	return c.people.SealUnder(ctx, passphrase, seed, c.keyName(account, id))
}

// openKey reverses sealKey. It returns errWrongPassphrase for a wrong passphrase.
func (c *keyring) openKey(ctx context.Context, account string, custodian model.Custodian, passphrase []byte) ([]byte, error) {
	seed, err := c.people.OpenSealed(ctx, custodian.Sealed, passphrase, c.keyName(account, custodian.Key))
	switch {
	case errors.Is(err, people.ErrSealedUnder):
		return nil, errWrongPassphrase
	case err != nil:
		return nil, fmt.Errorf("the custodian key of %s: %w", account, err)
	}
	return seed, nil
}

func (c *keyring) keyName(account, id string) []byte {
	return fmt.Appendf(nil, "keyferry custodian v1\ncluster %s, account %s, key %s", c.h.State().Cluster.ID, account, id)
}

// openShare opens a share with the private half of its holder's key.
func (n splitName) openShare(account string, share model.Share, seed []byte) ([]byte, error) {
	key, err := hpke.MLKEM1024P384().NewPrivateKey(seed)
	if err != nil {
		return nil, err
	}
	return hpke.Open(key, hpke.HKDFSHA512(), hpke.AES256GCM(), n.shareInfo(account, share.Index), share.Sealed)
}

// acting returns the custodian: the actor, or the account that a user at a node's console claims. The caller must authenticate it.
func (c *keyring) acting(caller callers.Caller, as string) (callers.Caller, error) {
	if as != "" {
		if caller.Kind != model.ByConsole {
			return caller, acts.Refuse("you can only give your own share")
		}
		caller = caller.As(model.Actor{Kind: model.ByAccount, Name: as})
	}
	return caller, c.checkPerson(caller.Actor)
}

// open decrypts the custodian key of the actor, or of the account that a user at a node's console claims, and returns that
// custodian as the actor for what follows. A wrong passphrase is recorded for the account, in the name of the original actor.
func (c *keyring) open(ctx context.Context, caller callers.Caller, as string, passphrase []byte, carried bool) (custodianKeys, callers.Caller, error) {
	custodian, err := c.acting(caller, as)
	if err != nil {
		return nil, caller, err
	}
	keys, err := c.unlock(ctx, custodian.Name, passphrase, carried)
	if errors.Is(err, errWrongPassphrase) {
		c.h.Acts.Note(ctx, caller.Actor, model.NoteShareRefused, "account/"+custodian.Name, model.Refused, "wrong custodian passphrase")
	}
	if err != nil {
		return nil, caller, err
	}
	return keys, custodian, nil
}
