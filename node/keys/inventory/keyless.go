// This file reports the certificates on a token that belong to no key, so that other nodes can copy them. Those that a key of the slot
// has left behind are reported, but not copied.

package inventory

import (
	"context"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// keylessFor delays the report of a certificate without a key. Programs store and rename a key and its
// certificates one after the other.
const keylessFor = 2 * time.Second

// leftBehind is the obstacle of a certificate that belongs, or belonged, to a key of the slot.
const leftBehind = "it is from a key of this slot, and was left behind by a renewal, a deletion or a change of its ID: " +
	"delete it, or add it on each node that needs it"

// keyless are the certificates on a token that belong to no key.
type keyless struct {
	found map[string]hsm.Certificate // by digest
	since map[string]time.Time       // when each unreported one was first seen
}

// reportKeyless reports changes to certificates without a key, and returns when to scan again.
func (k *Keys) reportKeyless(ctx context.Context, label string, s *slotScan) (again time.Time, err error) {
	state := k.h.State()
	me := k.h.Name()
	slot := state.Slots[label]
	if _, seated := slot.Seats[me]; !seated || !slot.Takes(me) {
		return again, nil
	}
	held, again := s.keyless.held(state, label, me, time.Now())
	mine := state.Keys[label][me]
	if c := s.gaps.withoutRemovals(keyforms.CertificateReport(held, mine), mine.Keyless); c != nil {
		c.Slot = label
		_, err = k.h.Cluster.Apply(ctx, c, k.h.Self())
	}
	return again, err
}

// held describes the certificates that can be reported now, and returns when the next one can. Whether one was left behind is
// decided once, because the cluster forgets old keys.
func (l *keyless) held(s *state.State, slot, me string, now time.Time) (held map[string]model.Datum, again time.Time) {
	held = make(map[string]model.Datum, len(l.found))
	first := l.since
	l.since = map[string]time.Time{}
	var past *keyHistory
	for digest, c := range l.found {
		known, listed := s.Keys[slot][me].Keyless.Held[digest]
		left := known.Obstacle == leftBehind
		if !listed {
			l.since[digest] = first[digest]
			if first[digest].IsZero() {
				l.since[digest] = now
			}
			if ripe := l.since[digest].Add(keylessFor); now.Before(ripe) && !listedElsewhere(s.Keys[slot], digest) {
				again = retry.Soonest(again, ripe)
				continue
			}
			if past == nil {
				past = historyOf(s, slot, me)
			}
			if past.here[digest[:model.CertDigestLength]] { // a key here has a second copy of the certificate, or is about to be reported as gone
				continue
			}
			left = past.covers(digest, c)
		}

		d := keyforms.HeldCertificate(c)
		if left {
			d.Digest = ""
			d.Obstacle = leftBehind
		}
		held[digest] = d
	}

	return held, again
}

// listedElsewhere reports whether another node has reported a certificate. The one on this token may then be a copy, which must be
// reported at once, or it would be copied again.
func listedElsewhere(held map[string]model.Inventory, digest string) bool {
	for _, inv := range held {
		if _, listed := inv.Keyless.Held[digest]; listed {
			return true
		}
	}
	return false
}

// A keyHistory indexes the current and former keys and certificates of a slot.
type keyHistory struct {
	keys   map[string]bool // fingerprints of keys that are there or were
	former map[string]bool // certificates that were removed from a key, or whose key was removed
	here   map[string]bool // certificates of the keys of this node
}

func historyOf(s *state.State, slot, me string) *keyHistory {
	p := &keyHistory{keys: map[string]bool{}, former: map[string]bool{}, here: map[string]bool{}}
	add := func(to map[string]bool, certs model.Certs) {
		for digest := range strings.FieldsSeq(string(certs)) {
			to[digest] = true
		}
	}

	removed := func(h model.Held) {
		p.keys[h.Fingerprint] = true
		add(p.former, h.Certs)
		add(p.former, h.CertsGone)
	}

	for node, inv := range s.Keys[slot] {
		for fp, h := range inv.List().All() {
			p.keys[fp] = true
			add(p.former, h.CertsGone)
			if node == me {
				add(p.here, h.Certs)
			}
		}
		for _, g := range inv.Gone {
			removed(g.Key)
		}
	}

	for _, d := range s.Destroyed {
		if d.Slot == slot {
			removed(d.Key)
		}
	}
	return p
}

// covers reports whether a certificate has belonged to a key of the slot, or certifies one.
func (p *keyHistory) covers(digest string, c hsm.Certificate) bool {
	return p.former[digest[:model.CertDigestLength]] || p.keys[keyforms.Certified(c)]
}
