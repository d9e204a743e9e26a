package domains

import (
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

// Root on another node can record any domain for a slot. So each node remembers the domains that its tokens have been in.

// history returns the domains of a token, the current one last.
func (d *Domains) history(serial string) ([]string, error) {
	ids, err := store.Get[[]string](d.h.Store, store.Domains, "token/"+serial)
	if errors.Is(err, store.ErrAbsent) {
		err = nil
	}
	return ids, err
}

// joined records that a token has the key of a domain.
func (d *Domains) joined(serial, id string) error {
	ids, err := d.history(serial)
	if err != nil || slices.Contains(ids, id) {
		return err
	}
	return d.h.Store.Put(store.Domains, "token/"+serial, append(ids, id))
}

// trustLock records the lock of a sealed key that this node has created, or from which its token has got the right key.
func (d *Domains) trustLock(sealed model.SealedDomain) error {
	return backups.RememberLock(d.h.Store, sealed.Lock, sealed.Code, sealed.Cards)
}

// checkNext refuses a domain that a token has left, and a further one that no recovery code confirms.
func (d *Domains) checkNext(serial string, next model.Domain) error {
	const remedy = "Find out who has recorded it. To continue, replace the domain"
	switch ids, err := d.history(serial); {
	case err != nil || len(ids) == 0 || ids[len(ids)-1] == next.ID:
		return err
	case slices.Contains(ids, next.ID):
		return acts.Refuse("the token has left this domain, whose key may have been stolen. %s", remedy)
	case len(next.Sealed.Vouch) == 0:
		return acts.Refuse("the token was in another domain, and no recovery code confirms this one. %s", remedy)
	}
	return nil
}
