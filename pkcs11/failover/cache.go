// The agent caches the slot's token objects. Nodes can be behind, but a program must not see an object vanish, or its own change
// undone, because such a node has answered. So only a complete and recent listing replaces the cache; others can only add to it.
// The agent's own changes are applied on top of both.

package failover

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	// minIndexTTL limits how long listings must reach the highest index seen, because a restored cluster counts from the start.
	minIndexTTL = time.Minute
	// localChangeTTL limits how long a change by this agent overrides incomplete listings.
	localChangeTTL = 24 * time.Hour
)

// An objectCache holds the token objects of the slot, built from the listings of nodes and the changes of this agent.
type objectCache struct {
	objects atomic.Pointer[p11client.Objects] // sorted by objectID; nil before the first listing

	refreshesStarted atomic.Uint64 // numbers the refreshes

	refreshLock    chan struct{}               // full during a refresh; guards the following three
	lastRefresh    uint64                      // the number of the last refresh that has finished
	lastRefreshErr error                       // its result
	lastListings   map[*node]p11client.Listing // so that a node need not send an unchanged listing again

	mu           sync.Mutex
	localChanges map[objectID]localChange
	changeCount  uint64             // numbers the changes of this agent
	minIndex     uint64             // the highest index seen; a listing with a lower one is from a node that is behind
	minIndexAt   time.Time          // when that index was last seen
	source       []p11client.Object // the complete listing that objects is equal to, if there is one
}

// An objectID identifies an object on all nodes. The class is needed, because both halves of a key pair have the same Ref.
type objectID struct {
	class p11client.Class
	ref   string
}

func idOf(o p11client.Object) objectID { return objectID{o.Class, o.Ref} }

// A localChange is the last change that this agent has made to an object.
type localChange struct {
	object *p11client.Object // nil if it was destroyed
	number uint64            // the value of changeCount
	at     time.Time
}

// agreesWith reports whether objects show the result of this change to the object id.
func (l localChange) agreesWith(objects map[objectID]p11client.Object, id objectID) bool {
	o, listed := objects[id]
	if l.object == nil {
		return !listed
	}
	return listed && equalObjects(o, *l.object)
}

func equalObjects(a, b p11client.Object) bool {
	return idOf(a) == idOf(b) && a.Label == b.Label && a.Usage == b.Usage && a.Details == b.Details && slices.Equal(a.Mechanisms, b.Mechanisms) &&
		bytes.Equal(a.ID, b.ID) && bytes.Equal(a.Subject, b.Subject) && bytes.Equal(a.Value, b.Value)
}

// A checkpoint is the state of the cache just before listings were requested. Those cannot be expected to show later changes.
type checkpoint struct{ changeCount, minIndex uint64 }

// checkpoint returns the current checkpoint, after it has reset a minIndex that has expired.
func (c *objectCache) checkpoint() checkpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.minIndexAt) > minIndexTTL {
		c.minIndex = 0
	}
	return checkpoint{c.changeCount, c.minIndex}
}

// replace replaces the cached objects by a listing that was requested at the checkpoint before. It returns false, and changes
// nothing, unless the listing is complete and recent enough.
func (c *objectCache) replace(l p11client.Listing, before checkpoint) bool {
	if !l.Complete || !l.Gaps.IsZero() || l.Index < before.minIndex {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.raiseMinIndex(l.Index)
	if len(c.source) > 0 && slices.EqualFunc(c.source, l.Objects, equalObjects) {
		return true
	}

	// The listing includes this agent's earlier changes. If it disagrees with one, another change has overwritten that.
	objects := tokenObjectsByID(l.Objects)
	for id, change := range c.localChanges {
		if change.number <= before.changeCount && !change.agreesWith(objects, id) {
			delete(c.localChanges, id)
		}
	}

	c.publish(objects)
	if c.changeCount == before.changeCount {
		c.source = l.Objects
	}
	return true
}

// merge adds the objects of listings of which none is current. It removes nothing, and accepts new attributes of a cached object,
// such as its label, only if all listings that are recent enough agree on them.
func (c *objectCache) merge(listings []p11client.Listing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.SortStableFunc(listings, func(a, b p11client.Listing) int { return cmp.Compare(b.Index, a.Index) }) // the newest first

	cached := c.copyByID()
	merged := c.copyByID()
	seen := map[objectID]bool{}
	for _, l := range listings {
		for _, o := range l.Objects {
			id := idOf(o)
			old, isCached := cached[id]
			switch {
			case o.Temporary || (isCached && l.Index < c.minIndex):
				continue
			case !seen[id]:
				merged[id] = o
			case isCached && !equalObjects(merged[id], o): // the listings disagree
				merged[id] = old
			}
			seen[id] = true
		}
	}

	c.publish(merged)
}

// recordStored records the objects that this agent has created or changed.
func (c *objectCache) recordStored(changed p11client.Changed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changes := map[objectID]*p11client.Object{}
	for _, o := range changed.Objects {
		if !o.Temporary {
			changes[idOf(o)] = &o
		}
	}
	c.recordLocalChanges(changes, changed.Index)
}

// recordDestroyed records that this agent has destroyed an object, at an index of the metadata. A private key takes its public key
// and certificates with it; a public key cannot be removed separately.
func (c *objectCache) recordDestroyed(id objectID, index uint64) {
	if id.class == p11client.PublicKey {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	changes := map[objectID]*p11client.Object{id: nil}
	if id.class == p11client.PrivateKey {
		changes[objectID{p11client.PublicKey, id.ref}] = nil
		cached := c.copyByID()
		publicKey := cached[id].Value
		for other, o := range cached {
			if o.Class == p11client.Certificate && len(publicKey) > 0 && bytes.Contains(o.Value, publicKey) {
				changes[other] = nil
			}
		}
	}

	c.recordLocalChanges(changes, index)
}

// The following methods require c.mu to be held.

func (c *objectCache) raiseMinIndex(index uint64) {
	if index >= c.minIndex {
		c.minIndex = index
		c.minIndexAt = time.Now()
	}
}

// recordLocalChanges records the new state of some objects, which is nil for those that were destroyed.
func (c *objectCache) recordLocalChanges(changes map[objectID]*p11client.Object, index uint64) {
	if len(changes) == 0 {
		return
	}
	if c.localChanges == nil {
		c.localChanges = map[objectID]localChange{}
	}
	maps.DeleteFunc(c.localChanges, func(_ objectID, change localChange) bool { return time.Since(change.at) > localChangeTTL })

	c.changeCount++
	for id, o := range changes {
		c.localChanges[id] = localChange{o, c.changeCount, time.Now()}
	}
	c.raiseMinIndex(index)

	if c.objects.Load() != nil {
		c.publish(c.copyByID())
	}
}

// copyByID returns the cached objects in a new map.
func (c *objectCache) copyByID() map[objectID]p11client.Object {
	if cached := c.objects.Load(); cached != nil {
		return tokenObjectsByID(cached.All)
	}
	return tokenObjectsByID(nil)
}

// publish applies the changes of this agent to objects, and makes the result the content of the cache. If that is the same as
// before, readers keep getting the same pointer.
func (c *objectCache) publish(objects map[objectID]p11client.Object) {
	for id, change := range c.localChanges {
		if change.object == nil {
			delete(objects, id)
		} else {
			objects[id] = *change.object
		}
	}
	sorted := slices.SortedFunc(maps.Values(objects), func(a, b p11client.Object) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Ref, b.Ref))
	})

	c.source = nil
	if cached := c.objects.Load(); cached == nil || !slices.EqualFunc(cached.All, sorted, equalObjects) {
		c.objects.Store(&p11client.Objects{All: sorted})
	}
}

// tokenObjectsByID returns objects in a map, without the session objects.
func tokenObjectsByID(objects []p11client.Object) map[objectID]p11client.Object {
	byID := make(map[objectID]p11client.Object, len(objects))
	for _, o := range objects {
		if !o.Temporary {
			byID[idOf(o)] = o
		}
	}
	return byID
}
