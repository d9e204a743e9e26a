package rehearsal

import (
	"cmp"
	"context"
	"errors"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// A vault is a backup in memory, with its recovery code and the admin token that opens it.
type vault struct {
	admin   *side
	code    *backup.Code
	lock    hsm.Lock
	at      rewrap.Address
	content map[string]syncpkg.Content // by kind of key
}

func (r *rehearsal) backupSteps(ctx context.Context, keys []testKey) {
	v := &vault{code: backup.NewCode(), content: map[string]syncpkg.Content{}}
	first := r.first

	// step is for the steps that need the keys, and the success of an earlier one.
	step := func(what string, ready bool, otherwise string, f func() error) bool {
		return r.step(what, func() (string, error) {
			switch {
			case len(keys) == 0:
				return "", errNoKeys
			case !ready:
				return "", skip{why: otherwise}
			}
			err := f()
			return kindsOf(keys), err
		})
	}

	// narrow does a step for each kind, and leaves those for which it fails out of the next steps.
	narrow := func(what string, f func([]testKey) error) error {
		passed, err := r.eachKind(what, keys, f)
		if err == nil {
			keys = passed
		}
		return err
	}

	locked := r.step("Create a backup key in an admin token", func() (string, error) { return r.chooseAdmin(ctx, v) })
	saved := step("Back up keys", locked, "there is no backup key", func() error {
		return narrow("Back up keys", func(some []testKey) error { return v.save(ctx, first, some) })
	})

	gone := step("Destroy keys", true, "", func() error { return first.destroy(ctx, keys) })
	back := step("Restore keys", saved && gone, "the keys were not backed up and destroyed", func() error {
		return narrow("Restore keys", func(some []testKey) error { return v.restore(ctx, first, some) })
	})

	step("Sign with the restored keys", back, "no keys were restored", func() error {
		if err := first.Module().Restart(ctx); err != nil { // as another program finds them
			return first.failed(listing, err)
		}
		return first.sign(ctx, keys)
	})

	if s := r.second; s != nil {
		step("Restore keys on the second token", saved, "there is no backup", func() error {
			if s.unfit != nil {
				return s.unfit
			}
			if err := s.destroy(ctx, keys); err != nil {
				return err
			}
			return narrow("Restore keys on the second token", func(some []testKey) error { return v.restore(ctx, s, some) })
		})
	}
}

// chooseAdmin takes the HSM itself as the admin token, as a node does by default, and otherwise what admin_module would have to name.
func (r *rehearsal) chooseAdmin(ctx context.Context, v *vault) (string, error) {
	own := v.makeLock(ctx, r.first)
	if own == nil {
		return "in this HSM", nil
	}

	soft := r.softHSM(ctx)
	err := v.makeLock(ctx, soft)
	switch {
	case err == nil:
		return "in SoftHSM, because this HSM cannot do it. Name SoftHSM as admin_module", nil
	case r.second != nil && v.makeLock(ctx, r.second) == nil:
		return "in the second token, because this HSM cannot do it. Name the module of that token as admin_module", nil
	case r.SoftHSM == "":
		return "", r.first.failed(activity{locking.name, "A node needs a second module for that. " + installSoftHSM}, cmp.Or(errors.Unwrap(own), own))
	}

	return "", err
}

func (v *vault) makeLock(ctx context.Context, admin *side) error {
	if admin.unfit != nil {
		return admin.unfit
	}
	if a := admin.ability(hsm.HoldIdentity); !a.OK {
		return admin.failed(locking, errors.New("it cannot hold the identity of a node: "+a.Note))
	}
	point, err := v.code.SharePoint()
	if err == nil {
		v.lock, err = admin.MakeLock(ctx, 1, [][]byte{point})
	}
	v.admin = admin
	v.at = address(v.lock.Public)
	return admin.failed(locking, err)
}

// save wraps and tests keys of one kind as package backups does.
func (v *vault) save(ctx context.Context, s *side, keys []testKey) (err error) {
	if s.hasWrappingKey() {
		v.content[keys[0].Kind()], err = s.sendUnder(ctx, keys, true)
		return err
	}

	schemes, err := s.schemes(hsm.OnlySend)
	if err != nil {
		return err
	}

	source := rewrap.Source{Token: s.Token, Node: nodeName, Schemes: schemes, Admin: func() (*hsm.Token, error) { return v.admin.Token, nil }}
	exp, err := source.Export(ctx, v.at)
	if err != nil {
		return s.failed(sending, err)
	}
	defer exp.Close()

	packaged, _, err := s.wrap(ctx, exp.Wrap, keys)
	if err != nil {
		return err
	}
	if err := unwrap(ctx, exp.Try, nil, packaged); err != nil {
		return s.failed(receiving, err)
	}

	bundles, err := exp.Bundles(ctx, packaged)
	if err == nil {
		v.content[keys[0].Kind()] = rewrap.Join(nodeName, bundles)
	}
	return v.admin.failed(locking, err)
}

// restore imports the backup of one kind as package restore does.
func (v *vault) restore(ctx context.Context, s *side, keys []testKey) error {
	content := v.content[keys[0].Kind()]
	if content.Scheme == hsm.SchemeOwner {
		return s.receiveUnder(ctx, content, keys)
	}

	schemes, err := s.schemes(hsm.OnlyReceive)
	if err != nil {
		return err
	}

	transport, err := rewrap.EnsureTransportKey(ctx, s.Token, nodeName, schemes, hsm.Scheme)
	if err != nil {
		return s.failed(receiving, err)
	}

	to := address(transport.Public)
	bundles, err := v.open(ctx, to, content)
	if err != nil {
		return v.admin.failed(locking, err)
	}
	if err := s.receiveDestroyed(ctx, to, rewrap.Join(nodeName, bundles)); err != nil {
		return err
	}
	_, _, err = s.find(ctx, keys, everything)
	return err
}

// open opens the backup key with the recovery code, and wraps the package keys for a token.
func (v *vault) open(ctx context.Context, to rewrap.Address, content syncpkg.Content) ([]rewrap.Bundle, error) {
	share, err := v.code.Share()
	if err != nil {
		return nil, err
	}

	opening, err := v.admin.OpenLock(ctx, v.lock)
	if err != nil {
		return nil, err
	}
	defer opening.Close()

	if err = opening.TakeWith(ctx, 0, share); err == nil {
		err = opening.Open(ctx)
	}
	if err != nil {
		return nil, err
	}
	return rewrap.PackageKeys(ctx, opening, v.at, to, rewrap.Split(content, nodeName)...)
}
