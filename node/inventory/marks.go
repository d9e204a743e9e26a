package inventory

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/journal"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/node/store"
	"github.com/keyferry/keyferry/node/tokens"
)

// Where other nodes follow deletions, this node must tell a key that a program has deleted from one that is gone with its token:
// initialized again, exchanged, or restored from an old copy. So it writes a new mark on the token after each new key, in the
// label of Keyferry's own key there. A token that shows the mark and not the key has had the key, and lost it since.

// A mark is what this node knows to be on a token together with some keys.
type mark struct {
	Slot   string   `json:"slot"`
	Serial string   `json:"serial"` // of the token
	Text   string   `json:"text"`
	Next   string   `json:"next,omitempty"` // that is just being written, and may be there already
	Keys   []string `json:"keys"`           // what was seen beside it: see covering
}

func (m mark) on(token *hsm.Token, own hsm.Key) bool {
	return m.Serial == token.Serial && own.Label != "" && (own.Label == m.Text || own.Label == m.Next)
}

// covering names a key as it is on a token, and the key with its certificates.
func covering(h cluster.Held) []string {
	brief := func(s string) string {
		sum := sha256.Sum256([]byte(s))
		return hex.EncodeToString(sum[:8])
	}
	list := []string{brief(h.Fingerprint)}
	if h.Certs != "" {
		list = append(list, brief(h.Fingerprint+" "+string(h.Certs)))
	}
	return list
}

// marks are those of a node, by slot.
type marks struct {
	h *acts.Host

	mu     sync.Mutex
	known  map[string]*markedSlot
	taking map[string]int // by slot: removals by order of a person, which are no deletions by a program
}

// A markedSlot is a mark in memory. It belongs to who holds scan.looking.
type markedSlot struct {
	mark
	covered map[string]bool
	seen    map[string]cluster.Held // keys of the replicated state for which nothing is left to do
	next    time.Time               // no new mark before
}

func newMarks(h *acts.Host) *marks {
	return &marks{h: h, known: map[string]*markedSlot{}, taking: map[string]int{}}
}

// markPause is the shortest time between two marks on a token.
const markPause = time.Second

func (m *marks) of(slot string) (*markedSlot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if k := m.known[slot]; k != nil {
		return k, nil
	}
	rec, err := store.Get[mark](m.h.Store, store.Marks, slot)
	if err != nil && !errors.Is(err, store.ErrAbsent) {
		return nil, err
	}
	k := &markedSlot{}
	k.set(rec)
	m.known[slot] = k
	return k, nil
}

func (k *markedSlot) set(m mark) {
	k.mark, k.covered, k.seen = m, make(map[string]bool, len(m.Keys)), nil
	for _, c := range m.Keys {
		k.covered[c] = true
	}
}

// saw reports whether keys are those for which nothing is left to do.
func (k *markedSlot) saw(known map[string]cluster.Held) bool {
	return reflect.ValueOf(known).Pointer() == reflect.ValueOf(k.seen).Pointer()
}

func (k *markedSlot) covers(h cluster.Held) bool {
	for _, c := range covering(h) {
		if !k.covered[c] {
			return false
		}
	}
	return true
}

// removing forgets the mark of a slot until the returned function is called: what a person has removed from the token was not
// deleted by another program. Nothing says so either if the node stops in between.
func (k *Keys) removing(slot string) (done func(), err error) {
	k.mu.Lock()
	s := k.scan(slot)
	k.mu.Unlock()
	s.looking.Lock() // a mark that is just being written is remembered
	defer s.looking.Unlock()
	m := k.marks
	if err := m.h.Store.Drop(store.Marks, slot); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.known, slot)
	m.taking[slot]++
	return func() {
		m.mu.Lock()
		m.taking[slot]--
		m.mu.Unlock()
		k.Nudge() // for the next mark
	}, nil
}

func (m *marks) taken(slot string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.taking[slot] > 0
}

// ownKey is the key on a slot's token whose label has the mark.
func ownKey(o hsm.Objects) (hsm.Key, bool) {
	list, err := tokens.TransportKeysIn(o)
	if err != nil || len(list) == 0 {
		return hsm.Key{}, false
	}
	for _, k := range o.Keys {
		if k.Ref == list[0].Ref {
			return k, true
		}
	}
	return hsm.Key{}, false
}

// follows reports whether deletions on this node's token are followed by others. Of nodes that see the same token, the first
// marks it.
func (m *marks) follows(s *cluster.State, label string) bool {
	slot, me := s.Slots[label], m.h.Name()
	same := coverage.SameTokens(slot)[me]
	return slot.Sync.Deletions > 0 && slot.Takes(me) && (len(same) == 0 || same[0] == me)
}

// renewMark writes a new mark on a token that has keys which the present one does not cover, and returns when to look again. The
// caller holds scan.looking.
func (m *marks) renewMark(ctx context.Context, label string, token *hsm.Token) (again time.Time, err error) {
	s := m.h.State()
	if m.taken(label) {
		return again, nil
	}
	k, err := m.of(label)
	if err != nil {
		return again, err
	}
	if !m.follows(s, label) { // and what comes and goes meanwhile is not known later
		return again, m.forgetAll(k)
	}
	known := s.Keys[label][m.h.Name()].Keys
	if k.saw(known) && k.Serial == token.Serial {
		return again, nil
	}
	covered, there := k.Serial == token.Serial, make(map[string]bool, len(k.Keys))
	for _, h := range known {
		for _, c := range covering(h) {
			there[c] = true
			covered = covered && k.covered[c]
		}
	}
	if err := m.forget(k, there); err != nil {
		return again, err
	}
	if covered {
		k.seen = known
		return again, nil
	}
	if importing, err := journal.Importing(m.h.Store, label); err != nil || importing { // it looks again when it ends
		return again, err
	}
	began := time.Now()
	if began.Before(k.next) {
		return k.next, nil
	}
	written, err := m.write(ctx, label, token, k, known)
	k.next = time.Now().Add(max(markPause, 20*time.Since(began)))
	if err != nil {
		k.next = time.Now().Add(time.Minute)
		return k.next, err
	}
	if !written {
		return k.next, nil
	}
	k.seen = known
	return again, nil
}

// forget drops from a mark what is gone by now. If it comes back, it needs a new mark: the token may be restored from a copy that
// was made in between.
func (m *marks) forget(k *markedSlot, there map[string]bool) error {
	left := k.mark
	left.Keys = slices.DeleteFunc(slices.Clone(k.Keys), func(c string) bool { return !there[c] })
	if len(left.Keys) == len(k.Keys) {
		return nil
	}
	if err := m.h.Store.Put(store.Marks, k.Slot, left); err != nil {
		return err
	}
	k.set(left)
	return nil
}

func (m *marks) forgetAll(k *markedSlot) error {
	if k.Slot == "" {
		return nil
	}
	if err := m.h.Store.Drop(store.Marks, k.Slot); err != nil {
		return err
	}
	k.set(mark{})
	return nil
}

// write puts a new mark on a token, and remembers what is there with it. Nothing is written while Keyferry's own key is being created.
func (m *marks) write(ctx context.Context, label string, token *hsm.Token, k *markedSlot, known map[string]cluster.Held) (written bool, err error) {
	before, err := token.Objects(ctx, 0, true)
	if err != nil {
		return false, err
	}
	own, found := ownKey(before)
	if !found {
		return false, nil
	}
	next := mark{Slot: label, Serial: token.Serial, Next: string(own.ID) + " " + hex.EncodeToString(random(8))}
	if k.on(token, own) { // what was there with the mark before is covered by the next one, too
		next.Text = own.Label
		for _, h := range known {
			for _, c := range covering(h) {
				if k.covered[c] {
					next.Keys = append(next.Keys, c)
				}
			}
		}
	}
	if err := m.h.Store.Put(store.Marks, label, next); err != nil {
		return false, err
	}
	k.set(next)
	if err := token.Rename(ctx, own, own.ID, next.Next); err != nil {
		return false, fmt.Errorf("deletions on the token cannot be followed, because the HSM does not keep a new label on Keyferry's own key there: %w", err)
	}
	after, err := token.Objects(ctx, 0, true)
	if err != nil {
		return false, err
	}
	if own, found = ownKey(after); !found || own.Label != next.Next {
		return false, errors.New("deletions on the token cannot be followed, because the HSM does not keep a new label on Keyferry's own key there")
	}
	protocol := m.h.State().Protocol()
	was := keyforms.Held(before, protocol)
	for fp, h := range keyforms.Held(after, protocol) {
		if _, there := was[fp]; !there {
			continue // it may have come after the mark
		}
		for _, c := range covering(h) {
			if !k.covered[c] {
				next.Keys = append(next.Keys, c)
			}
		}
	}
	next.Text, next.Next = next.Next, ""
	if err := m.h.Store.Put(store.Marks, label, next); err != nil {
		return false, err
	}
	k.set(next)
	return true, nil
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// deleted are those of some keys that another program has surely deleted from the token, or whose certificates it has. ours
// reports whether this node has removed the certificates itself. The caller holds scan.looking.
func (m *marks) deleted(ctx context.Context, s *cluster.State, label string, token *hsm.Token, prints []string, ours func(cluster.Held) bool) ([]string, error) {
	if len(prints) == 0 || !m.follows(s, label) || m.taken(label) {
		return nil, nil
	}
	k, err := m.of(label)
	if err != nil || k.Text == "" && k.Next == "" {
		return nil, err
	}
	objects, err := token.Objects(ctx, 0, true)
	if err != nil {
		return nil, err
	}
	if own, found := ownKey(objects); !found || !k.on(token, own) || objects.Unread > 0 {
		m.h.Log.Warn("keys are gone from a token that is not as it was, so no other node follows", "slot", label, "keys", len(prints))
		return nil, nil
	}
	held, known := keyforms.Held(objects, s.Protocol()), s.Keys[label][m.h.Name()].Keys
	var list []string
	for _, fp := range prints {
		now, there := held[fp]
		was := known[fp]
		switch {
		case !coverage.Certain(was) || !k.covered[covering(was)[0]]:
		case there && (!k.covers(was) || now.Certs != "" || ours(now) || moved(was, now)):
		case !there && MayBe(known, fp, was, time.Now(), objects) != "":
		default:
			list = append(list, fp)
		}
	}
	return list, nil
}

// moved reports whether a certificate that a key had is still on the token, under another ID.
func moved(was, now cluster.Held) bool {
	return slices.ContainsFunc(now.Astray.List(), func(digest string) bool { return slices.Contains(was.Certs.List(), digest) })
}

// tellDeleted adds to reports which of their keys another program has deleted, or whose certificates.
func (m *marks) tellDeleted(ctx context.Context, s *cluster.State, label string, token *hsm.Token, reports []*cluster.ReportKeys, ours func(cluster.Held) bool) error {
	known := s.Keys[label][m.h.Name()].Keys
	var prints []string
	for _, r := range reports {
		prints = append(prints, r.Remove...)
		for _, h := range r.Put {
			if h.Certs == "" && known[h.Fingerprint].Certs != "" {
				prints = append(prints, h.Fingerprint)
			}
		}
	}
	deleted, err := m.deleted(ctx, s, label, token, prints, ours)
	if err != nil || len(deleted) == 0 {
		return err
	}
	surely := make(map[string]bool, len(deleted))
	for _, fp := range deleted {
		surely[fp] = true
	}
	for _, r := range reports {
		for _, fp := range r.Remove {
			if surely[fp] {
				r.Deleted = append(r.Deleted, fp)
			}
		}
		for _, h := range r.Put {
			if surely[h.Fingerprint] {
				r.Deleted = append(r.Deleted, h.Fingerprint)
			}
		}
	}
	return nil
}
