// This file tells deleted keys from lost ones. If other nodes follow deletions, this node must distinguish a key that a program has
// deleted from one that is gone with its token: reinitialized, replaced, or restored from an old copy. So after each new key it writes
// a new random mark into the label of Keyferry's own key. A token that shows the mark but not the key has had the key, and lost it
// since.

package inventory

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// A mark records a label on a token, and the keys that were there with it.
type mark struct {
	Slot   string   `json:"slot"`
	Serial string   `json:"serial"` // of the token
	Text   string   `json:"text"`
	Next   string   `json:"next,omitempty"` // the label that is being written, and may be on the token already
	Keys   []string `json:"keys"`           // the keys that were seen with it: see markDigests
	Due    bool     `json:"due,omitempty"`  // the token needs a new mark: see markLate

	Unraised bool `json:"unraised,omitempty"` // a change was reported without a new revision, so one must follow, with its mark
	order
}

// on reports whether a token still has this mark. own is Keyferry's own key on that token.
func (m mark) on(token *hsm.Token, own hsm.Key) bool {
	return m.Serial == token.Serial && own.Label != "" && (own.Label == m.Text || own.Label == m.Next)
}

// markDigests returns the digests that a mark stores for a key: one of the key, and one of the key with its certificates.
func markDigests(h model.Held) []string {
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

// marks holds the marks of a node's tokens, by slot.
type marks struct {
	h *acts.Host

	mu       sync.Mutex
	known    map[string]*markedSlot
	removals map[string]int // by slot: running removals by a user, which are not deletions by a program
}

// A markedSlot is a mark in memory. It is guarded by slotScan.scanMu.
type markedSlot struct {
	mark
	covered map[string]bool
	seen    model.KeyList // the node's keys in the replicated state when renewMark last had nothing left to do
	pace    markPace      // of renewMark
}

func newMarks(h *acts.Host) *marks {
	return &marks{h: h, known: map[string]*markedSlot{}, removals: map[string]int{}}
}

// of returns the mark of a slot, which it reads from the store on first use.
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
	k.mark = m
	k.covered = make(map[string]bool, len(m.Keys))
	k.seen = model.KeyList{}
	for _, c := range m.Keys {
		k.covered[c] = true
	}
}

// saw reports whether known is the same list of keys that renewMark has already dealt with.
func (k *markedSlot) saw(known model.KeyList) bool {
	return known.Same(k.seen)
}

// covers reports whether a key was on the token with this mark, and with its current certificates.
func (k *markedSlot) covers(h model.Held) bool {
	for _, c := range markDigests(h) {
		if !k.covered[c] {
			return false
		}
	}
	return true
}

// removing forgets the keys of a slot's mark until done is called, so that a user's removal is not taken for a program's deletion,
// even if the node stops in between.
func (k *Keys) removing(slot string) (done func(), err error) {
	s := k.lockScan(slot) // waits for a mark that is being written
	defer s.scanMu.Unlock()
	m := k.marks
	last, err := m.of(slot)
	if err == nil {
		err = m.forget(last, nil)
	}
	if err != nil {
		return nil, err
	}
	last.pace.skipPause() // no deletion can be followed until the next mark, so that does not wait

	m.mu.Lock()
	defer m.mu.Unlock()
	m.removals[slot]++

	return func() {
		m.mu.Lock()
		m.removals[slot]--
		m.mu.Unlock()
		k.Nudge() // for the next mark
	}, nil
}

func (m *marks) removing(slot string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.removals[slot] > 0
}

// ownKey returns the key on a slot's token whose label has the mark.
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

// follows reports whether other nodes follow the deletions on this node's token. If several nodes see the same token, it is true only
// for the first, which writes the marks.
func (m *marks) follows(s *state.State, label string) bool {
	slot := s.Slots[label]
	me := m.h.Name()
	same := coverage.SameTokens(slot)[me]
	return slot.Sync.Deletions > 0 && slot.Takes(me) && (len(same) == 0 || same[0] == me)
}

// renewMark writes a new mark on a token that has keys which the current one does not cover, and returns when to scan again. The
// caller holds slotScan.scanMu. For current, see write.
func (m *marks) renewMark(ctx context.Context, label string, token *hsm.Token, current bool) (again time.Time, err error) {
	s := m.h.State()
	if m.removing(label) {
		return again, nil
	}

	k, err := m.of(label)
	if err != nil {
		return again, err
	}
	if !m.follows(s, label) { // changes in the meantime are not tracked
		return again, m.forget(k, nil)
	}

	known := s.Keys[label][m.h.Name()].List()
	if k.saw(known) && k.Serial == token.Serial {
		return again, nil
	}

	covered := k.Serial == token.Serial
	there := make(map[string]bool, len(k.Keys))
	for h := range known.Values() {
		for _, c := range markDigests(h) {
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
	if importing, err := journal.Importing(m.h.Store, label); err != nil || importing { // the end of the import triggers a scan
		return again, err
	}

	began := time.Now()
	if began.Before(k.pace.next()) {
		return k.pace.next(), nil
	}

	written, err := m.write(ctx, label, token, k, known, current)
	k.pace.record(time.Since(began), err != nil)
	if err != nil {
		return k.pace.next(), fmt.Errorf("deletions on the token cannot be followed: %w", err)
	}
	if !written {
		return k.pace.next(), nil
	}
	k.seen = known
	return again, nil
}

// forget drops removed keys from a mark. A key that comes back needs a new mark: the token may be restored from a copy that
// was made in between.
func (m *marks) forget(k *markedSlot, there map[string]bool) error {
	left := k.mark
	left.Keys = slices.DeleteFunc(slices.Clone(k.Keys), func(c string) bool { return !there[c] })
	if len(left.Keys) == len(k.Keys) {
		return nil
	}
	return m.keep(k, left)
}

// write puts a new mark on a token, and records the keys that are there. Nothing is written while Keyferry's own key is being created.
// current says that the last scan has seen the last mark. If that is gone now, the next scan must find out: a new mark would hide an old copy.
func (m *marks) write(ctx context.Context, label string, token *hsm.Token, k *markedSlot, known model.KeyList, current bool) (written bool, err error) {
	before, err := k.list(ctx, token)
	if err != nil {
		return false, err
	}

	own, found := ownKey(before)
	if !found || (current && !k.on(token, own)) {
		return false, nil
	}

	next, err := m.begin(ctx, label, token, k, own, known)
	if err != nil {
		return false, err
	}

	after, err := k.list(ctx, token)
	if err != nil {
		return false, err
	}
	if own, found = ownKey(after); !found || own.Label != next.Next {
		return false, errKeepsNoMark
	}

	was := keyforms.Held(before)
	for fp, h := range keyforms.Held(after) {
		if _, there := was[fp]; !there {
			continue // the key may have been created after the mark
		}
		for _, c := range markDigests(h) {
			if !k.covered[c] {
				next.Keys = append(next.Keys, c)
			}
		}
	}

	err = m.finish(k, next)
	return err == nil, err
}

// replace puts a new mark on a token, and returns Keyferry's own key with it. The mark covers no further keys, so it need not wait for an
// import or a removal. For current, see write.
func (m *marks) replace(ctx context.Context, label string, token *hsm.Token, k *markedSlot, own hsm.Key, current bool) (hsm.Key, error) {
	own, err := rereadOwnKey(ctx, token, own)
	if err != nil {
		return own, err
	}
	if own.Label == "" || (current && !k.on(token, own)) {
		return own, errors.New("the token was replaced during the scan")
	}

	next, err := m.begin(ctx, label, token, k, own, m.h.State().Keys[label][m.h.Name()].List())
	if err != nil {
		return own, err
	}

	own, err = rereadOwnKey(ctx, token, own)
	if err != nil {
		return own, err
	}
	if own.Label != next.Next {
		return own, errKeepsNoMark
	}
	return own, m.finish(k, next)
}

// rereadOwnKey returns Keyferry's own key with its current label, or the zero Key if it is gone.
func rereadOwnKey(ctx context.Context, token *hsm.Token, own hsm.Key) (hsm.Key, error) {
	objects, err := token.Reread(ctx, []hsm.Ref{own.Ref})
	if err != nil {
		return hsm.Key{}, err
	}
	own, _ = ownKey(objects)
	return own, nil
}

var errKeepsNoMark = errors.New("the HSM does not keep a new label on Keyferry's own key there")

// begin journals a new mark, and writes it into the label of own. Until finish is called, the token may show either of the two. Only a label
// that is read back proves that the HSM keeps it.
func (m *marks) begin(ctx context.Context, label string, token *hsm.Token, k *markedSlot, own hsm.Key, known model.KeyList) (mark, error) {
	place := order{Count: max(k.Count, orderOf(own).Count) + 1, Revision: k.Revision}
	next := mark{Slot: label, Serial: token.Serial, Next: place.newLabel(own), Due: k.Due, Unraised: k.Unraised, order: place}
	if k.on(token, own) { // the new mark also covers the keys of the old one
		next.Text = own.Label
		for h := range known.Values() {
			for _, c := range markDigests(h) {
				if k.covered[c] {
					next.Keys = append(next.Keys, c)
				}
			}
		}
	}

	if err := m.keep(k, next); err != nil {
		return next, err
	}

	err := token.Rename(ctx, own, own.ID, next.Next)
	if err != nil && ctx.Err() == nil {
		return next, fmt.Errorf("%w: %w", errKeepsNoMark, err)
	}
	return next, err
}

// finish records that the token shows the new mark.
func (m *marks) finish(k *markedSlot, next mark) error {
	next.Text = next.Next
	next.Next = ""
	next.Due = false
	return m.keep(k, next)
}

// setDue records whether a slot's token still needs a new mark.
func (m *marks) setDue(label string, k *markedSlot, due bool) error {
	if k.Due == due {
		return nil
	}

	next := k.mark
	next.Slot = label
	next.Due = due
	return m.keep(k, next)
}

// keep stores a mark as the last one of its slot.
func (m *marks) keep(k *markedSlot, next mark) error {
	if err := m.h.Store.Put(store.Marks, next.Slot, next); err != nil {
		return err
	}
	k.set(next)
	return nil
}

// list returns the objects of a token for a new mark, with current readings of Keyferry's own key and of the keys that the mark will add.
// Where calls have a budget and the token still has this mark, it reads no other key again.
func (k *markedSlot) list(ctx context.Context, token *hsm.Token) (hsm.Objects, error) {
	if token.Module().CallBudget() == 0 {
		return token.Objects(ctx, 0, true)
	}

	objects, err := token.Objects(ctx, 0, false)
	if err != nil {
		return objects, err
	}

	held := keyforms.Held(objects)
	var refs []hsm.Ref
	for _, key := range objects.Keys {
		h, listed := held[keyforms.Fingerprint(key)]
		if identity.IsOwn(key.ID) || !listed || !k.covers(h) {
			refs = append(refs, key.Ref)
		}
	}

	if len(refs) > maxReread {
		return token.Objects(ctx, 0, true)
	}
	return k.reread(ctx, token, refs)
}

// maxReread limits the keys that a mark reads one by one. That locks the listing, which a reading of a whole large token does not.
const maxReread = 100

// reread reads some keys again, which must include Keyferry's own. If the token does not have this mark, it reads all objects.
func (k *markedSlot) reread(ctx context.Context, token *hsm.Token, keys []hsm.Ref) (hsm.Objects, error) {
	objects, err := token.Reread(ctx, keys)
	if own, found := ownKey(objects); err != nil || (found && k.on(token, own)) {
		return objects, err
	}
	return token.Objects(ctx, 0, true)
}

func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}

// deleted returns those of prints whose key or certificates another program has certainly deleted from the token. ours
// reports whether this node has removed the certificates itself. The caller holds slotScan.scanMu.
func (m *marks) deleted(ctx context.Context, s *state.State, label string, token *hsm.Token, prints []string,
	ours func(model.Held) bool) ([]string, error) {
	if len(prints) == 0 || !m.follows(s, label) || m.removing(label) {
		return nil, nil
	}

	k, err := m.of(label)
	if err != nil || (k.Text == "" && k.Next == "") {
		return nil, err
	}

	objects, err := token.Objects(ctx, 0, true)
	if err != nil {
		return nil, err
	}
	if objects.Incomplete {
		m.h.Log.Warn("keys are gone from a token whose listing is incomplete, so no other node follows", "slot", label, "keys", len(prints))
		return nil, nil
	}
	if own, found := ownKey(objects); !found || !k.on(token, own) || objects.Unread > 0 {
		m.h.Log.Warn("keys are gone from a token that is not as it was, so no other node follows", "slot", label, "keys", len(prints))
		return nil, nil
	}

	held := keyforms.Held(objects)
	known := s.Keys[label][m.h.Name()].List().Map()
	var list []string
	for _, fp := range prints {
		now, there := held[fp]
		was := known[fp]
		switch {
		case !coverage.Certain(was) || !k.covered[markDigests(was)[0]]:
		case there && (!k.covers(was) || now.Certs != "" || ours(now) || moved(was, now)):
		case !there && MayBe(known, fp, was, time.Now(), objects) != "":
		default:
			list = append(list, fp)
		}
	}

	return list, nil
}

// moved reports whether a certificate that a key had is still on the token, under another ID.
func moved(was, now model.Held) bool {
	return slices.ContainsFunc(now.Astray.List(), func(digest string) bool { return slices.Contains(was.Certs.List(), digest) })
}

// markDeleted marks the keys in reports that another program has deleted, or whose certificates it has deleted.
func (m *marks) markDeleted(ctx context.Context, s *state.State, label string, token *hsm.Token, reports []*commands.ReportKeys,
	ours func(model.Held) bool) error {
	known := s.Keys[label][m.h.Name()].List()
	var prints []string
	for _, r := range reports {
		prints = append(prints, r.Remove...)
		for _, h := range r.Put {
			if h.Certs == "" && known.Get(h.Fingerprint).Certs != "" {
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
