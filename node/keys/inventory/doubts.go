// This file remembers what one scan cannot decide. Other programs change a key in several steps, so a missing key or a half-created
// one is reported only after a delay.

package inventory

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

// scanHistory holds the state of keys across scans: changes that are not reported at once, and keys that the token refused to wrap.
type scanHistory struct {
	mu     sync.Mutex
	unseen map[heldKey]time.Time  // known keys, and since when scans have missed them
	bare   map[heldKey]time.Time  // new private keys without a public key, and when they were first seen
	stuck  map[heldKey]obstructed // keys that the token refused to wrap, although their attributes allow it
}

type heldKey struct{ slot, fingerprint string }

// An obstructed says why a token has refused to wrap a key, and until when the key is not tried again.
type obstructed struct {
	why   string
	until time.Time
}

const (
	// goneAfter is the delay before a missing key counts as removed. A program that changes the ID of the private
	// and then the public key leaves an unrecognizable key in between, and a removed key is not copied back automatically.
	// The worker already retries for objects that a module fails to show while others write.
	goneAfter = 60 * time.Millisecond

	// bareFor delays the report of a new private key without a public key. Programs create the two in turn,
	// and without the second the key would briefly have another fingerprint.
	bareFor = time.Second

	// stuckFor is the delay before a key that its token refused to wrap is tried again, unless the module is restarted.
	stuckFor = 10 * time.Minute
)

func newScanHistory() scanHistory {
	return scanHistory{unseen: map[heldKey]time.Time{}, bare: map[heldKey]time.Time{}, stuck: map[heldKey]obstructed{}}
}

// removed returns the missing keys that now count as gone, and when to scan again for the others.
func (d *scanHistory) removed(slot string, missing []string, shown func(fp string) bool, now time.Time) (gone []string, again time.Time) {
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
			d.unseen[k] = now
			again = now.Add(goneAfter)
		case now.Sub(since) < goneAfter:
			again = since.Add(goneAfter)
		default:
			gone = append(gone, fp)
			delete(d.unseen, k)
		}
	}

	return gone, again
}

// destroyed lets the next scan that lacks a key count it as gone.
func (d *scanHistory) destroyed(slot, fingerprint string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unseen[heldKey{slot, fingerprint}] = time.Now().Add(-goneAfter)
}

// early returns the new keys that are not reported yet, because their public keys may still come, and when to scan again.
func (d *scanHistory) early(slot string, held, known map[string]model.Held, now time.Time) (early map[string]bool, again time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	early = map[string]bool{}
	for k := range d.bare {
		if _, there := held[k.fingerprint]; k.slot == slot && !there {
			delete(d.bare, k)
		}
	}

	for fp, h := range held {
		if _, reported := known[fp]; reported || h.Obstacle != coverage.ObstaclePublic {
			continue
		}
		k := heldKey{slot, fp}
		since, seen := d.bare[k]
		if !seen {
			since = now
			d.bare[k] = now
		}
		if ripe := since.Add(bareFor); now.Before(ripe) {
			early[fp] = true
			again = retry.Soonest(again, ripe)
		}
	}

	return early, again
}

// successors returns the new keys that have the ID or label of a missing key which does not count as gone yet. They are not reported
// yet: if the cluster listed both keys, other nodes would see no conflict, and import the new one beside the old one.
func (d *scanHistory) successors(slot string, held, known map[string]model.Held) map[string]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	ids := map[string]bool{}
	labels := map[string]bool{}
	found := map[string]bool{}

	for k := range d.unseen {
		if old, listed := known[k.fingerprint]; k.slot == slot && listed {
			ids[old.ID] = old.ID != ""
			labels[old.Label] = old.Label != ""
		}
	}

	if len(ids) == 0 {
		return nil
	}

	for fp, h := range held {
		if _, listed := known[fp]; !listed && (ids[h.ID] || labels[h.Label]) {
			found[fp] = true
		}
	}
	return found
}

// obstruct remembers that the token refused to wrap a key. It ignores a module that ended meanwhile, and an object that is
// gone: another program may be changing it, and the next scan will show that.
func (d *scanHistory) obstruct(slot, fp string, why error, now time.Time) {
	if tokens.Interrupted(why) || errors.Is(why, hsm.NoKey) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stuck[heldKey{slot, fp}] = obstructed{acts.Line(coverage.ObstacleWithheld + ": " + why.Error()), now.Add(stuckFor)}
}

// released forgets the keys that a slot's token refused to wrap, because its policy may have changed.
func (d *scanHistory) released(slot string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.stuck, func(k heldKey, _ obstructed) bool { return k.slot == slot })
}

// held returns h with the reason why its token has recently refused to wrap it, if it has.
func (d *scanHistory) held(slot string, h model.Held, now time.Time) model.Held {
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
