// This file implements the session keys of PKCS#11 as temporary keys. A temporary key is a token object with one of Keyferry's own
// IDs, so nothing lists, copies or backs it up. Unlike a session object, it survives a restart of the module, and needs no
// C_CopyObject to be kept. Only this process knows its owner, and destroys the temporary keys that it does not know.

package objects

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	temporaryLife = time.Hour // after its last use
	maxPerClient  = 32
	maxPerNode    = 256
	sweepPause    = time.Minute
)

type temporaryKey struct {
	client  model.Client
	names   pairNames // as the client sees them
	key     hsm.Key   // zero while it is being created
	ref     string    // the fingerprint; empty while the key is being created
	used    time.Time
	kept    bool // it is being made permanent
	wrapped bool // it may have been wrapped, and must not become a key of the token
}

func (t temporaryKey) belongsTo(c model.Client) bool {
	return t.client.Name == c.Name && t.client.Slot == c.Slot && t.client.Created.Equal(c.Created)
}

func (t temporaryKey) objects() []p11client.Object {
	k := t.key
	k.Label = t.names.label
	k.ID = t.names.id
	k.PublicStored.Label = t.names.public
	list := objectsOf(k, t.ref)
	for i := range list {
		list[i].Temporary = true
	}
	return list
}

type temporaryKeys struct {
	prefix string // of the IDs; it names the node, because nodes can share a token
	wake   chan struct{}

	mu    sync.Mutex
	byID  map[string]*temporaryKey
	slots map[string]bool // the slots whose tokens have keys with the prefix
}

func newTemporaries(node string) temporaryKeys {
	return temporaryKeys{prefix: "keyferry:session/" + node + "/", wake: make(chan struct{}, 1), byID: map[string]*temporaryKey{}, slots: map[string]bool{}}
}

// reserve returns the ID for a new temporary key. Programs can end without destroying theirs, so at a limit an old one is evicted.
func (ts *temporaryKeys) reserve(c model.Client, n pairNames) (string, error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	counts := map[string]int{}
	most := c.Name // the client with the most keys
	for _, t := range ts.byID {
		counts[t.client.Name]++
	}

	for name, count := range counts {
		if count > counts[most] {
			most = name
		}
	}

	if (counts[c.Name] >= maxPerClient || len(ts.byID) >= maxPerNode) && !ts.evict(most) {
		return "", busy("this node is creating or keeping too many session keys at once")
	}

	id := ts.prefix + rand.Text()[:12]
	ts.byID[id] = &temporaryKey{client: c, names: n}
	return id, nil
}

// evict forgets the key of a client that has been unused for longest, and reports whether there is one. The caller holds ts.mu.
func (ts *temporaryKeys) evict(client string) bool {
	oldest := ""
	for id, t := range ts.byID {
		if t.client.Name == client && t.ref != "" && !t.kept && (oldest == "" || t.used.Before(ts.byID[oldest].used)) {
			oldest = id
		}
	}
	delete(ts.byID, oldest)
	ts.wakeSweeper()
	return oldest != ""
}

// created completes a reservation.
func (ts *temporaryKeys) created(k hsm.Key, now time.Time) temporaryKey {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.byID[string(k.ID)]
	t.key = k
	t.ref = keyforms.Fingerprint(k)
	t.used = now
	ts.slots[t.client.Slot] = true
	return *t
}

// use finds a temporary key of a client, marks it as used, and calls change on it unless change is nil. It returns a copy of the key as it
// was before the call.
func (ts *temporaryKeys) use(c model.Client, fingerprint string, now time.Time, change func(*temporaryKey)) (temporaryKey, bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, t := range ts.byID {
		if t.ref == fingerprint && t.ref != "" && t.belongsTo(c) && now.Sub(t.used) < temporaryLife {
			was := *t
			t.used = now
			if change != nil {
				change(t)
			}
			return was, true
		}
	}
	return temporaryKey{}, false
}

// forget leaves the key with this ID to be destroyed by the next sweep.
func (ts *temporaryKeys) forget(id string) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	delete(ts.byID, id)
	ts.wakeSweeper()
}

func (ts *temporaryKeys) wakeSweeper() { retry.Wake(ts.wake) }

// observe updates the references from a listing, and detects keys left by an earlier process.
func (ts *temporaryKeys) observe(slot string, o hsm.Objects) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, k := range o.Keys {
		if !bytes.HasPrefix(k.ID, []byte(ts.prefix)) {
			continue
		}
		ts.slots[slot] = true
		if t := ts.byID[string(k.ID)]; t == nil {
			ts.wakeSweeper()
		} else if t.ref == keyforms.Fingerprint(k) {
			t.key.Ref = k.Ref
		}
	}
}

// expire forgets the keys that are unused or whose client is gone, and returns the slots to sweep.
func (ts *temporaryKeys) expire(s *state.State, now time.Time) []string {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	maps.DeleteFunc(ts.byID, func(_ string, t *temporaryKey) bool {
		return t.ref != "" && !t.kept && (now.Sub(t.used) >= temporaryLife || !t.belongsTo(s.Clients[t.client.Name]))
	})
	return slices.Collect(maps.Keys(ts.slots))
}

// forgotten returns the keys of a listing that are to be destroyed.
func (ts *temporaryKeys) forgotten(slot string, o hsm.Objects) (list []hsm.Key) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for _, k := range o.Keys {
		if bytes.HasPrefix(k.ID, []byte(ts.prefix)) && ts.byID[string(k.ID)] == nil {
			list = append(list, k)
		}
	}
	// A slot with nothing to destroy and no temporary key in use needs no further sweeps.
	if len(list) == 0 && !slices.ContainsFunc(slices.Collect(maps.Values(ts.byID)), func(t *temporaryKey) bool { return t.client.Slot == slot }) {
		delete(ts.slots, slot)
	}
	return list
}

// Temporary returns a temporary key of a client, for signing and decryption.
func (o *Objects) Temporary(c model.Client, fingerprint string) (hsm.Key, bool) {
	t, found := o.temporaries.use(c, fingerprint, o.h.Now(), nil)
	return t.key, found
}

// Release returns a temporary key of a client for wrapping, unless it is being kept. It cannot be kept afterwards.
func (o *Objects) Release(c model.Client, fingerprint string) (hsm.Key, bool) {
	t, found := o.temporaries.use(c, fingerprint, o.h.Now(), func(t *temporaryKey) { t.wrapped = t.wrapped || !t.kept })
	return t.key, found && !t.kept
}

// Sweep destroys expired temporary keys until ctx ends.
func (o *Objects) Sweep(ctx context.Context) {
	for {
		if retry.SleepOr(ctx, sweepPause, o.temporaries.wake) != nil {
			return
		}
		for _, slot := range o.temporaries.expire(o.h.State(), o.h.Now()) {
			if err := o.sweep(ctx, slot); err != nil && !acts.IsRefusal(err) && ctx.Err() == nil {
				o.h.Log.Warn("session keys of clients were not destroyed", "slot", slot, "error", err)
			}
		}
	}
}

func (o *Objects) sweep(ctx context.Context, slot string) error {
	token, err := o.deps.Slots.Token(slot)
	if err != nil {
		return err
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return err
	}

	// A key that was kept since the listing has another ID, and the token refuses to destroy it.
	for batch := range slices.Chunk(o.temporaries.forgotten(slot, objects), hsm.MaxBatch) {
		changed, failed := token.DestroyKeys(ctx, batch)
		err = errors.Join(err, failed)
		for _, c := range changed {
			if c.Err != nil && c.Err.Code != hsm.NoKey {
				err = errors.Join(err, c.Err)
			}
		}
	}

	return err
}

// planTemporary plans a temporary key. It needs no claims and no copies, because only this node knows its names.
func (c *change) planTemporary(spec hsm.KeySpec, n pairNames) (plan, error) {
	purpose, err := c.purposeOfNew(spec)
	if err != nil {
		return plan{}, err
	}
	if why := c.token.Profile().NoDestroy; why != "" {
		return plan{}, p11client.Errorf(p11client.Unsupported, "%s creates no session keys: %s", c.node, why)
	}

	act := acts.Act{Name: "key.create", Kinds: []string{purpose}, Detail: fmt.Sprintf("temporary %s key, on node/%s", spec.Kind(), c.node)}
	return plan{acts: actList{act}, run: func(ctx context.Context, _ string) ([]p11client.Object, error) {
		id, err := c.o.temporaries.reserve(c.client, n)
		if err != nil {
			return nil, acts.Refusing(err)
		}
		spec.ID = []byte(id)
		spec.Label = id
		k, err := c.create(ctx, spec)
		if err != nil || string(k.ID) != id {
			c.o.temporaries.forget(id)
			return nil, acts.Refusing(notCreated(cmp.Or(err, errors.New("it does not keep the ID")))) // the sweep removes any remains
		}
		return c.o.temporaries.created(k, c.o.h.Now()).objects(), nil
	}}, nil
}

// keep makes a temporary key permanent, by renaming it on the token. It is checked and copied like a new key.
func (o *Objects) keep(ctx context.Context, caller p11client.Caller, r p11client.Keep) (p11client.Changed, error) {
	client, err := o.deps.Clients.Admit(caller, p11client.RightCreate)
	if err != nil {
		return p11client.Changed{}, err
	}
	if err := (names{r.Label, r.ID}).check(); err != nil {
		return p11client.Changed{}, err
	}

	missing := p11client.Errorf(p11client.NoKey, "%s has no session key %q of the client %s", o.h.Name(), acts.Short(r.Key), client.Name)
	return o.change(ctx, client, r.Request, func(c *change) (plan, error) {
		t, found := o.temporaries.use(client, r.Key, o.h.Now(), nil)
		at := slices.IndexFunc(c.tokenObjects.Keys, func(k hsm.Key) bool { return bytes.Equal(k.ID, t.key.ID) })
		if !found || at < 0 {
			return plan{}, missing
		}

		k := c.tokenObjects.Keys[at]
		n := t.names
		if r.Label != "" {
			n.label = r.Label
			n.public = r.Label
		}
		if len(r.ID) > 0 {
			n.id = r.ID
		}

		spec := hsm.KeySpec{Type: k.Type, Bits: k.Bits, Curve: k.Curve, Extractable: k.Extractable && !k.NoWrap}
		return c.planKey(spec, n, r.Asked, func(ctx context.Context, n pairNames, purpose string) (hsm.Key, error) {
			if was, found := o.temporaries.use(client, r.Key, o.h.Now(), func(t *temporaryKey) { t.kept = !t.wrapped }); !found || was.kept {
				return hsm.Key{}, acts.Refusing(missing)
			} else if was.wrapped {
				return hsm.Key{}, acts.Refusing(p11client.Errorf(p11client.KeyUnusable, "a key that was wrapped cannot become a key of the token: create another one"))
			}

			o.deps.Keys.Intend(r.Key, purpose)
			err := c.setNames(ctx, k, n)
			if acts.IsRefusal(err) {
				o.temporaries.use(client, r.Key, o.h.Now(), func(t *temporaryKey) { t.kept = false })
				return hsm.Key{}, err
			}

			c.o.deps.Keys.Report(ctx, client.Slot) // first, so that the client can sign all the time; planKey handles a failure
			o.temporaries.forget(string(k.ID))
			return k, err
		})
	})
}

// destroyTemporary destroys a session key. It needs no majority, and never touches a permanent key.
func (o *Objects) destroyTemporary(client model.Client, fingerprint string) {
	t, found := o.temporaries.use(client, fingerprint, o.h.Now(), func(t *temporaryKey) {
		if !t.kept {
			// The key expires while the lock is held, so that no other request can still keep it.
			t.used = time.Time{}
		}
	})
	if found && !t.kept {
		o.temporaries.forget(string(t.key.ID))
	}
}
