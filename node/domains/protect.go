package domains

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Other programs can create private keys that lack the protection of the domain. This file notices such exposed keys, and makes them sensitive
// and wrappable only by trusted keys.

const (
	// settling is the time that a program gets to finish a new key: some modules can protect it only by replacing its object.
	settling = 3 * time.Second
	// retryPause is the pause after an attempt, and refusedPause after one that the HSM has refused for a key: each is audited.
	retryPause   = time.Minute
	refusedPause = 24 * time.Hour
)

// A listing holds what a token had when it last changed.
type listing struct {
	trusted string    // the IDs of its domain keys, also of those that wait for their mark
	exposed []hsm.Ref // its keys that need protection
	due     time.Time // when to protect keys; zero if none needs it
}

// exposed returns the private keys that anyone with the token's authentication code could read or wrap. Keyferry's own are left out.
func exposed(o hsm.Objects) []hsm.Key {
	return slices.DeleteFunc(slices.Clone(o.Keys), func(k hsm.Key) bool {
		return k.Class != hsm.PrivateKey || identity.IsOwn(k.ID) || (k.Sensitive && (k.WrapTrusted || !k.Extractable))
	})
}

// Saw is called with the content of a token whenever it has changed.
func (d *Domains) Saw(label string, o hsm.Objects) {
	var next listing
	for _, k := range o.Keys {
		if strings.HasPrefix(string(k.ID), hsm.DomainKey) {
			next.trusted += string(k.ID)
		}
	}

	if next.trusted != "" { // without a domain key, there is nothing to protect keys with
		for _, k := range exposed(o) {
			next.exposed = append(next.exposed, k.Ref)
		}
	}

	d.mu.Lock()
	last, known := d.seen[label]
	if next.trusted != "" && len(next.exposed) > 0 {
		same := next.trusted == last.trusted && reflect.DeepEqual(next.exposed, last.exposed) // they keep their pause
		if next.due = time.Now().Add(settling); !last.due.IsZero() && (same || last.due.Before(next.due)) {
			next.due = last.due
		}
	}

	d.seen[label] = next
	d.mu.Unlock()
	if mod, err := d.deps.Slots.Module(label); err == nil && known && last.trusted != next.trusted {
		d.deps.Slots.Reattest(mod.Name())
	}
}

// hasKey reports whether the token of a slot was last seen with the key of a domain.
func (d *Domains) hasKey(label, domain string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.Contains(d.seen[label].trusted, domain)
}

// Watch protects the keys of other programs, and ends all offers when ctx does.
func (d *Domains) Watch(ctx context.Context) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; {
		d.mu.Lock()
		seen := maps.Clone(d.seen)
		d.mu.Unlock()
		for label, l := range seen {
			if !l.due.IsZero() && time.Now().After(l.due) {
				d.protect(ctx, label)
			}
		}
		select {
		case <-tick:
		case <-ctx.Done():
		}
	}

	d.mu.Lock()
	offers := maps.Clone(d.offers)
	d.mu.Unlock()

	for label, o := range offers {
		d.end(label, o)
	}
}

// protect protects the exposed keys of a token in its domain. What stays exposed is tried again, and shown by the replicated state.
func (d *Domains) protect(ctx context.Context, label string) {
	d.schedule(label, time.Now().Add(retryPause))
	if slot := d.h.State().Slots[label]; slot.Domain.ID == "" || slot.OutsideDomain(d.h.Name()) {
		return
	}
	if err := d.protectExposed(ctx, label); err != nil {
		d.h.Log.Warn("the keys of a slot cannot be protected", "slot", label, "error", err)
	}
}

func (d *Domains) protectExposed(ctx context.Context, label string) error {
	token, err := d.deps.Slots.Token(label)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, true)
	var prints []string
	for _, k := range exposed(objects) {
		prints = append(prints, keyforms.Fingerprint(k))
	}

	if err != nil || len(prints) == 0 {
		return err
	}

	act := acts.Act{Caller: d.h.Self(), Permission: model.MaySynchronize, Name: "key.protect", Object: "slot/" + label,
		Detail: "by the key domain of the slot: " + acts.ListKeys(prints)}
	results, err := d.deps.Keys.Change(ctx, label, act, prints, (*hsm.Token).Protect)
	for _, one := range results {
		if one.Err != nil {
			err = errors.Join(err, one.Err)
			d.schedule(label, time.Now().Add(refusedPause))
		}
	}
	return errors.Join(err, d.deps.Keys.Look(ctx, label))
}

// schedule sets the time of the next attempt to protect the keys of a slot, if any key needs one.
func (d *Domains) schedule(label string, due time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.seen[label]; !l.due.IsZero() {
		l.due = due
		d.seen[label] = l
	}
}
