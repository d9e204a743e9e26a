package issuing

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
)

// keepBrought puts a key that was just imported into escrow.
func (i *Issuing) keepBrought(ctx context.Context, act acts.Act, slot string, token *hsm.Token, public []byte, kind string) error {
	o, err := token.Objects(ctx, 0, true)
	if err != nil {
		return err
	}
	for _, k := range o.Keys {
		if k.Class != hsm.PrivateKey || !bytes.Equal(k.Public, public) {
			continue
		}
		if err := i.Escrow.Keep(ctx, act, slot, token, k, kind); err != nil {
			return i.undo(ctx, act.Actor, slot, token, k, err)
		}
		return nil
	}
	return errors.New("the imported key is not on the token any more")
}

// undo destroys a key that was just created or imported, after the error why. Another node may already have a copy.
func (i *Issuing) undo(ctx context.Context, actor cluster.Actor, slot string, token *hsm.Token, key hsm.Key, why error) error {
	fp := keyforms.Fingerprint(key)
	removed, err := token.DestroyKeys(ctx, []hsm.Key{key})
	if err == nil && removed[0].Err != nil {
		err = removed[0].Err
	}
	for node, held := range i.h.State().Keys[slot] {
		if _, has := held.Keys[fp]; has && node != i.h.Name() {
			_, ordered := i.h.Cluster.Apply(ctx, &cluster.DestroyKey{Slot: slot, Key: fp, Label: held.Keys[fp].Label,
				Reason: "it could not be completed on the node that created it"}, actor)
			err = errors.Join(err, ordered)
			break
		}
	}
	if err != nil {
		return fmt.Errorf("the key %q is not complete, and could not be destroyed: %w. The reason was: %w", key.Label, err, why)
	}
	why = fmt.Errorf("there is no new key: %w", why)
	if acts.IsRefusal(why) {
		return acts.Refusing(why)
	}
	return why
}
