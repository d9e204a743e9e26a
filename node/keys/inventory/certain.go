// This file keeps irreversible actions away from keys whose identity is uncertain. A token may leave in doubt which key an object is
// (hsm.UnverifiedReason), and such actions wait until that is resolved.

package inventory

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// checkDestroyable refuses an order to destroy a key that no node has identified. An order is permanent, and would also destroy
// each later key with the same names.
func checkDestroyable(s *state.State, slot, fp string) error {
	var doubt error
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		h, has := s.Keys[slot][node].List().Lookup(fp)
		if !has {
			continue
		}
		if h.Identified() {
			return nil
		}
		doubt = acts.Refuse("nothing is destroyed, because %s is not certain which key this is: %s", node, coverage.WhyUnidentified(h))
	}
	return doubt
}

// checkUnprotected refuses an order to destroy a key with CKA_DESTROYABLE=false. A person may still give the order if some copies lack
// that protection, since the key may have leaked.
func checkUnprotected(s *state.State, actor model.Actor, slot, fp string) error {
	var protected []string
	others := false
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		if h, has := s.Keys[slot][node].List().Lookup(fp); has && coverage.Undestroyable(h) {
			protected = append(protected, node)
		} else if has {
			others = true
		}
	}

	if len(protected) == 0 || (others && actor.Kind != model.ByClient) {
		return nil
	}
	return acts.Refusing(&model.Error{Code: model.Conflict, Message: fmt.Sprintf("nothing is destroyed, because the key has CKA_DESTROYABLE=false on %s: "+
		"delete it with the tools of the HSM, or revoke its certificates and replace it", coverage.ListOf(protected))})
}

// checkChangeable refuses to change a key whose identity is in doubt. A key that is known only by its ID and label may be changed,
// because these identify it on its own token.
func checkChangeable(h model.Held, node string) error {
	if d, _ := coverage.UnverifiedReasonOf(h); d.Code != 0 && d.Code != hsm.UnverifiedNames {
		return acts.Refuse("nothing was changed, because %s is not certain which key this is: %s", node, d)
	}
	return nil
}

// DestroyCertain destroys keys for an order, and refuses those that only their names identify.
func DestroyCertain(token *hsm.Token, ctx context.Context, keys []hsm.Key) ([]hsm.Changed, error) {
	changed := make([]hsm.Changed, len(keys))
	var sure []hsm.Key
	var at []int
	for i, k := range keys {
		if k.Unverified.Code == hsm.UnverifiedNames {
			changed[i].Err = &hsm.Error{Code: hsm.InDoubt, Object: "key " + k.Name(), Detail: k.Unverified.String()}
			continue
		}
		sure = append(sure, k)
		at = append(at, i)
	}

	if len(sure) == 0 {
		return changed, nil
	}

	done, err := token.DestroyKeys(ctx, sure)
	if err != nil {
		return nil, err
	}

	for i, c := range done {
		changed[at[i]] = c
	}
	return changed, nil
}

// Lingers returns why a key that is to be destroyed here may still be on the token, although it was not found or was
// just destroyed. It returns "" if the key is certainly gone.
func Lingers(s *state.State, slot, me, fp string, objects hsm.Objects) string {
	order, _ := s.Destruction(slot, fp)
	if why := MayBe(s.Keys[slot][me].List().Map(), fp, order.Key, order.Time, objects); why != "" {
		return why
	}
	if objects.Unread > 0 {
		return fmt.Sprintf("its HSM fails to read %s, which may be it", acts.Plural(objects.Unread, "object"))
	}
	return ""
}

// MayBe returns why a token may still have the key with the fingerprint fp, or "" if the key is certainly gone. was is the last record
// of that key, which was on the token at the time until. known are the keys that the node has reported.
func MayBe(known map[string]model.Held, fp string, was model.Held, until time.Time, objects hsm.Objects) string {
	for _, k := range objects.Keys {
		now := keyforms.Fingerprint(k)
		before, listed := known[now]
		switch {
		case identity.IsOwn(k.ID):
		case now == fp:
			return "it is still on the token"
		case k.Unverified.Code == 0 && keyforms.Nameprint(k) == fp:
			return fmt.Sprintf("the key has since proved its identity: order that the key with the fingerprint %s is destroyed", acts.Short(now))
		case k.Unverified.Code == 0 || string(k.Class) != was.Class || k.Kind() != was.Type:
		case listed && before.Since.Before(until): // both existed at once, so it is another key
		default:
			return fmt.Sprintf("the key %s may be it: %s", k.Name(), k.Unverified)
		}
	}

	if objects.Incomplete {
		return "its HSM does not list all objects of the token, so the key may be among the others"
	}
	return ""
}
