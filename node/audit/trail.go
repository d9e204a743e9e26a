package audit

import (
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Trail checks and signs the audit log on this node. It stores its last signature outside the replicated state, so that
// it detects a replaced log, even one that is consistent in itself.
type Trail struct {
	// Archive, if set, is part of exports and of the status.
	Archive *Archive

	h      *acts.Host
	keys   Keys
	syslog *Syslog

	began time.Time

	mu       sync.Mutex
	checked  model.Entry // the last verified entry
	base     uint64      // the first verified entry
	damage   string      // what is wrong with the trail; empty: nothing
	waiting  time.Time   // when the oldest entry without this node's signature was first seen
	signErr  error       // why the last attempt to sign did not work
	verified map[string]error
}

const (
	// signEvery and signAfter set when a node signs; a forger can change only later entries unnoticed.
	// An HSM signs in milliseconds, and each signature is one flush to disk on each node.
	signEvery = 10 * time.Minute
	signAfter = 500 // entries
	signRetry = time.Minute

	// A young log is signed each time its age doubles, starting at signFirst. So a new cluster is signed before
	// it is first audited, its creation takes one signature, and few follow.
	signFirst = 5 * time.Second

	// catchUpTime is the time after a start in which the newest entries may still be missing.
	catchUpTime = 5 * time.Minute
)

// ownCheckpoint is the last signature of this node.
type ownCheckpoint struct {
	Seq       uint64
	Hash      string
	Statement string
}

// Keys gives access to the keys and certificates with which a node signs.
type Keys interface {
	Open() bool                     // whether they can be used
	Signer() (crypto.Signer, error) // the identity key
	NodeCertificate() []byte        // of the identity key

	// Registered returns the hash of this node's certificate in the state, if it is for that key.
	Registered(*state.State, crypto.Signer) (string, error)
	// OwnersEver returns the owners that may have certified a signer of the log.
	OwnersEver(*state.State) []*x509.Certificate
}

// NewTrail returns the Trail of a node. Its Status includes that of y.
func NewTrail(h *acts.Host, keys Keys, y *Syslog) *Trail {
	return &Trail{h: h, keys: keys, syslog: y, began: time.Now(), verified: map[string]error{}}
}

// Watch checks every new entry and signs the trail at intervals.
func (t *Trail) Watch(ctx context.Context) {
	var retry time.Time
	for {
		s, changed := t.h.Cluster.Watch()
		t.Scan(ctx, s)
		t.reportForged(ctx)
		wait := signEvery
		if due, ok := t.due(s, time.Now()); ok {
			if wait = max(time.Until(due), time.Until(retry)); wait <= 0 {
				if err := t.Sign(ctx, s); err != nil {
					t.h.Log.Warn("the audit log was not signed; another try follows", "error", err)
					retry = time.Now().Add(signRetry)
					wait = signRetry
				}
			}
		}
		select {
		case <-changed:
		case <-time.After(max(wait, time.Second)):
		case <-ctx.Done():
			return
		}
	}
}

// Scan verifies the chain of new entries, compares the log with this node's last signature, and raises an alert once.
func (t *Trail) Scan(ctx context.Context, s *state.State) {
	t.mu.Lock()
	before := t.damage
	err := t.check(s)
	if err == nil {
		err = t.compare(s)
	}
	if err != nil {
		t.damage = err.Error()
	}
	alarm := err != nil && before == ""
	t.mu.Unlock()
	if !alarm {
		return
	}
	t.h.Log.Error("the audit log is not what it was", "error", err)
	if err := t.h.Acts.Note(ctx, t.h.Self().Actor, model.NoteAuditDiffers, "cluster/"+s.Cluster.ID, model.Failed, err.Error()); err != nil {
		t.h.Log.Error("that could not be recorded", "error", err)
	}
}

// check verifies the chain from the last verified entry, or from the oldest if that one is no longer in the log.
func (t *Trail) check(s *state.State) error {
	if len(s.Audit) == 0 {
		return nil
	}
	prev, from := s.AuditBase, 0
	if e, ok := s.EntryAt(t.checked.Seq); ok && e == t.checked {
		prev, from = e.Hash, int(e.Seq-s.Audit[0].Seq)+1
	} else {
		t.base = s.Audit[0].Seq
		if t.base == 1 && prev != model.ChainStart(s.Cluster.ID) {
			return errors.New("the audit log begins as that of another cluster")
		}
	}
	for _, e := range s.Audit[from:] {
		if e.Chained(prev) != e.Hash {
			return fmt.Errorf("entry %d of the audit log does not fit its hash: it, or what was before it, was changed", e.Seq)
		}
		prev, t.checked = e.Hash, e
	}
	return nil
}

// compare checks the log against this node's last signature. Shortly after a start, the signed entry may not have arrived yet.
func (t *Trail) compare(s *state.State) error {
	own, err := store.Get[ownCheckpoint](t.h.Store, store.Trail, store.Single)
	if errors.Is(err, store.ErrAbsent) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("this node's last signature under the audit log cannot be read: %w", err)
	}
	if own.Seq > lastEntry(s).Seq && time.Since(t.began) > catchUpTime && t.h.Cluster.Status().Quorum {
		return fmt.Errorf("the audit log ends before entry %d, which this node signed", own.Seq)
	}
	if e, ok := s.EntryAt(own.Seq); ok && e.Hash != own.Hash {
		return fmt.Errorf("the audit log is not the one that this node signed: they differ at entry %d, or before", own.Seq)
	}
	return nil
}

// lastEntry returns the newest entry, or the zero Entry.
func lastEntry(s *state.State) (e model.Entry) {
	if n := len(s.Audit); n > 0 {
		e = s.Audit[n-1]
	}
	return e
}

// lastCheckpoint returns the newest signature of a node.
func lastCheckpoint(s *state.State, node string) (c model.Checkpoint) {
	for _, other := range s.Checkpoints {
		if other.Node == node && other.Seq > c.Seq {
			c = other
		}
	}
	return c
}

// due returns when the node should sign next, and whether there is anything to sign.
func (t *Trail) due(s *state.State, now time.Time) (time.Time, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last := lastEntry(s).Seq
	signed := lastCheckpoint(s, t.h.Name()).Seq
	if last <= signed {
		t.waiting = time.Time{}
		return time.Time{}, false
	}
	if t.waiting.IsZero() {
		t.waiting = now
	}
	if last-signed >= signAfter {
		return now, true
	}
	age := t.waiting.Sub(s.Audit[0].Time)
	return t.waiting.Add(min(signEvery, max(signFirst, age))), true
}

// Sign signs the log up to its last entry. It stores the signature before it replicates it: from then on this node
// requires the cluster's log to match.
func (t *Trail) Sign(ctx context.Context, s *state.State) (err error) {
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.signErr = err
		if err == nil {
			t.waiting = time.Time{}
		}
	}()
	if damage := t.Damage(); damage != "" {
		return errors.New(damage)
	}
	e := lastEntry(s)
	if e.Seq == 0 {
		return nil
	}
	pik, err := t.keys.Signer()
	if err != nil {
		return err
	}
	signer, err := t.keys.Registered(s, pik)
	if err != nil {
		return err
	}
	jws, err := syncpkg.SignAuditCheckpoint(syncpkg.AuditCheckpoint{
		Cluster: s.Cluster.ID, Node: t.h.Name(), Seq: e.Seq, Hash: e.Hash, Time: time.Now(),
	}, pik)
	if err != nil {
		return err
	}
	if err := t.h.Store.Put(store.Trail, store.Single, ownCheckpoint{e.Seq, e.Hash, jws}); err != nil {
		return err
	}
	return t.h.Apply(ctx, &commands.SignAudit{Seq: e.Seq, Hash: e.Hash, Signer: signer, Statement: jws}, t.h.Self())
}

// finalSignTimeout limits the signing of new entries when a node stops: a busy disk may need some seconds.
const finalSignTimeout = 5 * time.Second

// SignLast signs the new entries when the node stops, if there is a quorum.
func (t *Trail) SignLast() {
	s := t.h.State()
	if _, some := t.due(s, time.Now()); !some || !t.keys.Open() || !t.h.Cluster.Status().Quorum {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), finalSignTimeout)
	defer cancel()
	if err := t.Sign(ctx, s); err != nil {
		t.h.Log.Info("the newest audit entries are not signed by this node yet", "error", err)
	}
}

// Damage describes what is wrong with the log, or returns "" if this node has found nothing.
func (t *Trail) Damage() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.damage
}

// Checked returns the range of entries that this node has verified since it started.
func (t *Trail) Checked() (first, last uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.base, t.checked.Seq
}

// SignError returns the error of the last attempt to sign.
func (t *Trail) SignError() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.signErr
}

// Covering finds the first signature of entry seq or a later one, and verifies it against this node's owner
// certificate. ok is false when no node has signed that far.
func (t *Trail) Covering(s *state.State, seq uint64) (c model.Checkpoint, ok bool, err error) {
	for _, other := range s.Checkpoints {
		if other.Seq >= seq && (!ok || other.Seq < c.Seq) {
			c, ok = other, true
		}
	}
	if ok {
		err = t.Verify(s, c)
	}
	return c, ok, err
}

// Verify checks a signature: that it fits the trail, and that a member of this cluster made it.
func (t *Trail) Verify(s *state.State, c model.Checkpoint) error {
	if e, ok := s.EntryAt(c.Seq); !ok || e.Hash != c.Hash {
		return fmt.Errorf("entry %d is not the one that %s signed", c.Seq, c.Node)
	}
	t.mu.Lock()
	err, known := t.verified[c.Statement]
	t.mu.Unlock()
	if known {
		return err
	}
	err = VerifyCheckpoint(s, c, t.keys.OwnersEver(s))
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.verified) > 2*maxVerified {
		clear(t.verified)
	}
	t.verified[c.Statement] = err
	return err
}

// maxVerified is roughly the number of signatures that a cluster keeps. A verification takes a millisecond.
const maxVerified = 2000

// reportForged raises an alert for what only a leader can have forged: commands in this node's name, and changes without an audit entry.
func (t *Trail) reportForged(ctx context.Context) {
	for _, f := range t.h.Cluster.Forged() {
		suspect := "a node that led the cluster may be compromised"
		if f.Leader != "" {
			suspect = f.Leader + " led the cluster at that time, and may be compromised"
		}

		detail := fmt.Sprintf("%s of %s at %s was recorded in the name of %s, which did not send it: %s",
			f.Kind, f.Actor, f.Time.UTC().Format(time.RFC3339), t.h.Name(), suspect)
		if f.Changed != nil { // the list is last, because a long detail is cut
			detail = fmt.Sprintf("%s: %s received a copy of the cluster's data with a change that the audit log does not contain: %s",
				suspect, t.h.Name(), strings.Join(f.Changed, ", "))
		}

		t.h.Log.Error("the cluster's log or state was made up", "index", f.Index, "what", detail)
		err := t.h.Acts.Note(ctx, t.h.Self().Actor, model.NoteForged, "node/"+t.h.Name(), model.Failed, detail)
		if err == nil {
			continue
		}
		t.h.Log.Error("that could not be recorded", "error", err)
		t.mu.Lock()
		t.damage = detail
		t.mu.Unlock()
	}
}
