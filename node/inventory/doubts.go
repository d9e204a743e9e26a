package inventory

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/sys/retry"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/tokens"
)

// doubts are what this node does not believe at the first look, or remembers of its token besides what a look shows.
type doubts struct {
	mu     sync.Mutex
	unseen map[heldKey]time.Time  // keys that were there before, since when no look has shown them
	bare   map[heldKey]time.Time  // new private keys without a public key, since when they are there
	stuck  map[heldKey]obstructed // keys that the token did not give out, though nothing on them says so
}

type heldKey struct{ slot, fingerprint string }

type obstructed struct {
	why   string
	until time.Time
}

const (
	// goneAfter is how long a key must not be seen before it counts as removed: a program that gives the private and then the
	// public key another ID leaves a key in between that nobody recognizes, and a key that counts as removed is not sent back
	// by itself. What a module fails to show while others write is looked for by the worker already.
	goneAfter = 60 * time.Millisecond

	// bareFor is how long a new private key may be without its public key before the cluster is told. Programs make the two one
	// after the other, and without the second the key would be known by another fingerprint for a moment.
	bareFor = time.Second

	// stuckFor is how long a key that its token did not give out is not tried again, unless the module is restarted.
	stuckFor = 10 * time.Minute
)

func newDoubts() doubts {
	return doubts{unseen: map[heldKey]time.Time{}, bare: map[heldKey]time.Time{}, stuck: map[heldKey]obstructed{}}
}

// removed says which of the keys that a look did not show have been unseen for so long that they are gone, and
// when to look again for the others.
func (d *doubts) removed(slot string, missing []string, shown func(fp string) bool, now time.Time) (gone []string, again time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for k := range d.unseen {
		if k.slot == slot && shown(k.fingerprint) {
			delete(d.unseen, k)
		}
	}
	for _, fp := range missing {
		k := heldKey{slot, fp}
		since, known := d.unseen[k]
		switch {
		case !known:
			d.unseen[k], again = now, now.Add(goneAfter)
		case now.Sub(since) < goneAfter:
			again = since.Add(goneAfter)
		default:
			gone = append(gone, fp)
			delete(d.unseen, k)
		}
	}
	return gone, again
}

// early are the new keys that are not told to the cluster yet, because their public keys may still come, and when to look
// again for them.
func (d *doubts) early(slot string, held, known map[string]cluster.Held, now time.Time) (early map[string]bool, again time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	early = map[string]bool{}
	for k := range d.bare {
		if _, there := held[k.fingerprint]; k.slot == slot && !there {
			delete(d.bare, k)
		}
	}
	for fp, h := range held {
		if _, told := known[fp]; told || h.Obstacle != coverage.ObstaclePublic {
			continue
		}
		k := heldKey{slot, fp}
		since, seen := d.bare[k]
		if !seen {
			since, d.bare[k] = now, now
		}
		if ripe := since.Add(bareFor); now.Before(ripe) {
			early[fp] = true
			again = retry.Soonest(again, ripe)
		}
	}
	return early, again
}

// obstruct remembers that the token does not give out a key. A module that ended meanwhile says nothing about the key.
// Nor does an object that is gone: another program may be changing it, and the next listing tells.
func (d *doubts) obstruct(slot, fp string, why error, now time.Time) {
	if tokens.Interrupted(why) || errors.Is(why, hsm.NoKey) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stuck[heldKey{slot, fp}] = obstructed{acts.Line(coverage.ObstacleWithheld + ": " + why.Error()), now.Add(stuckFor)}
}

// released forgets which keys the token of a slot did not give out: its policy may be another one by now.
func (d *doubts) released(slot string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.stuck, func(k heldKey, _ obstructed) bool { return k.slot == slot })
}

// held is a key with what is remembered of it.
func (d *doubts) held(slot string, h cluster.Held, now time.Time) cluster.Held {
	d.mu.Lock()
	defer d.mu.Unlock()
	k := heldKey{slot, h.Fingerprint}
	s, is := d.stuck[k]
	switch {
	case is && now.After(s.until):
		delete(d.stuck, k)
	case is && h.Obstacle == "":
		h.Obstacle = s.why
	}
	return h
}
