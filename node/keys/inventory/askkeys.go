// This file answers questions about the keys of all nodes: which node has which, their details, and whether a key is on enough nodes
// to be used. It also records what people decide about a key.

package inventory

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// Coverage compares what all nodes hold, slot by slot, as this node knows it.
func (k *Keys) Coverage() []coverage.KeyCoverage {
	return coverage.Of(k.h.State(), k.seen, k.h.Now())
}

// Conflict compares two keys of a slot. It is no error if they no longer conflict.
func (k *Keys) Conflict(ctx context.Context, slot, one, other string) (coverage.KeyConflict, error) {
	if one == other {
		return coverage.KeyConflict{}, acts.Refuse("name two different keys")
	}
	a, err := k.Details(ctx, slot, one)
	if err != nil {
		return coverage.KeyConflict{}, err
	}
	b, err := k.Details(ctx, slot, other)
	if err != nil {
		return coverage.KeyConflict{}, err
	}
	return coverage.CompareKeys(a, b), nil
}

// Details describes the key with a fingerprint. The certificates are read from this node's token, if the slot is
// open; the others are described as the nodes have reported them.
func (k *Keys) Details(ctx context.Context, slot, fingerprint string) (coverage.KeyDetails, error) {
	s := k.h.State()
	if _, err := coverage.HeldIn(s, slot, fingerprint); err != nil {
		return coverage.KeyDetails{}, err
	}

	d := coverage.KeyDetails{KeyCoverage: coverage.OneKey(s, s.Slots[slot], fingerprint, k.seen, k.h.Now()), Beside: []coverage.KeyCert{}}
	d.Escrowed = coverage.InEscrowSince(s, fingerprint)
	d.EscrowCopy = coverage.EscrowCopyOf(s, fingerprint)
	d.Protection = coverage.ProtectionOf(s, slot, fingerprint)
	for _, node := range d.Holders {
		h := s.Keys[slot][node].List().Get(fingerprint)
		d.Copies = append(d.Copies, coverage.KeyCopy{Node: node, Held: coverage.InWords(h)})
	}

	d.Unlike = coverage.Differences(d.Copies)
	var key hsm.Key
	var certs []hsm.Certificate
	var err error
	if !slices.Contains(d.Holders, k.h.Name()) {
		d.Problem = fmt.Sprintf("%s does not have the key, so it shows the certificates as other nodes have reported them", k.h.Name())
	} else if key, certs, err = k.onToken(ctx, slot, fingerprint); err != nil {
		d.Problem = err.Error()
	}

	// Beside is the list of the certificates that are stored with the key. Spread adds those that only other nodes have.
	for _, c := range certs[:min(len(certs), coverage.MostCertificates)] {
		d.Beside = append(d.Beside, coverage.Describe(c, key))
	}

	d.OwnLabel = key.Label
	d.Spread(k.h.Name())
	return d, nil
}

// Find gives the fingerprint of the one key in a slot that has a name: its label, its ID, or at least 8 characters
// of the beginning of its fingerprint.
func (k *Keys) Find(slot, name string) (string, error) {
	return coverage.FindKey(k.h.State(), slot, name)
}

// A listing is the content of a token, with the index of its certificates.
type listing struct {
	serial string
	hsm.Objects
	certificateIndex *keyforms.CertificateIndex
}

// LastCertificateIndex returns the certificates that the last scan of a slot has parsed, for keyforms.CertificateIndex.Next. It may be nil.
func (k *Keys) LastCertificateIndex(slot string) *keyforms.CertificateIndex {
	k.mu.Lock()
	defer k.mu.Unlock()
	if last := k.scanOf(slot).listed.Load(); last != nil {
		return last.certificateIndex
	}
	return nil
}

// listNow lists the token of a slot. If the token confirms the last scan, its thousands of objects are not sent and parsed again.
func (k *Keys) listNow(ctx context.Context, slot string) (*listing, error) {
	token, err := k.slots.Token(slot)
	if err != nil {
		return nil, err
	}

	k.mu.Lock()
	last := k.scanOf(slot).listed.Load()
	k.mu.Unlock()

	if last == nil || last.serial != token.Serial {
		last = &listing{}
	}

	// The token reports Unchanged if its objects are still those of last.Generation, so the last listing is still right.
	o, err := token.Objects(ctx, last.Generation, false)
	if err != nil || o.Unchanged {
		return last, err
	}
	return &listing{token.Serial, o, last.certificateIndex.Next(o)}, nil
}

// onToken reads a key and its certificates from this node's token.
func (k *Keys) onToken(ctx context.Context, slot, print string) (hsm.Key, []hsm.Certificate, error) {
	o, err := k.listNow(ctx, slot)
	if err != nil {
		return hsm.Key{}, nil, err
	}

	i := slices.IndexFunc(o.Keys, func(key hsm.Key) bool { return keyforms.Fingerprint(key) == print })
	if i < 0 {
		return hsm.Key{}, nil, acts.Refuse("the key is no longer on the token of %s", k.h.Name())
	}

	if o.Keys[i].Class == hsm.SecretKey { // no program pairs it with a certificate that has its ID
		return o.Keys[i], nil, nil
	}

	var certs []hsm.Certificate
	for _, c := range o.Certificates {
		if bytes.Equal(c.ID, o.Keys[i].ID) {
			certs = append(certs, c)
		}
	}

	for _, c := range o.certificateIndex.Of(o.Keys[i]) {
		if !bytes.Equal(c.ID, o.Keys[i].ID) { // an issuer
			certs = append(certs, c)
		}
	}
	return o.Keys[i], certs, nil
}

// peersPause is the interval of health checks between nodes.
const peersPause = 2 * time.Second

// Ready reports whether a key can be used on enough nodes. It answers as soon as that is so, and after wait in
// any case; a key of that name may be made meanwhile. A name that several keys have is refused.
func (k *Keys) Ready(ctx context.Context, w coverage.Wanted, wait time.Duration) (coverage.Readiness, error) {
	all, err := k.AllReady(ctx, []coverage.Wanted{w}, wait)
	if len(all.Keys) == 0 {
		return coverage.Readiness{}, err
	}
	return all.Keys[0], err
}

// backedUp is a coverage.BackupTest.
func backedUp(s *state.State, slot, fingerprint string) bool {
	return catalog.OfKey(s, slot, fingerprint).Status == catalog.Good
}

// namesOf returns the labels and IDs of wanted keys.
func namesOf(keys []coverage.Wanted) (names hsm.Names) {
	for _, k := range keys {
		if k.Label != "" {
			names.Labels = append(names.Labels, k.Label)
		}
		if id, err := hex.DecodeString(k.ID); err == nil && len(id) > 0 {
			names.IDs = append(names.IDs, id)
		}
	}
	return names
}

// AllReady is Ready for several keys of one slot.
func (k *Keys) AllReady(ctx context.Context, keys []coverage.Wanted, wait time.Duration) (coverage.Readinesses, error) {
	w, err := coverage.AllReady(k.h.State(), keys, k.seen, backedUp, k.h.Now())
	if err != nil {
		return w, err
	}

	if k.waiters.Add(1) > coverage.MaxWaiters {
		k.waiters.Add(-1)
		return coverage.Readinesses{}, acts.Refuse("%d requests are already waiting for keys on %s, which is the maximum: try again in a moment",
			coverage.MaxWaiters, k.h.Name())
	}
	defer k.waiters.Add(-1)

	// A program may have created the keys a moment ago. If the slot is open here, scan its token now instead of waiting for the next round.
	if k.h.State().Slots[w.Slot].Seats[k.h.Name()].State == model.Active {
		if err := k.lookAfter(ctx, w.Slot, func(t *hsm.Token) (hsm.Objects, error) { return t.Named(ctx, namesOf(keys)) }); err != nil {
			k.h.Log.Warn("the keys of a slot cannot be listed", "slot", w.Slot, "error", err)
		}
	}

	limit, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var rest retry.Rest
	for {
		over := limit.Err() != nil
		state, changed := k.h.Cluster.Watch()
		began := time.Now()

		r, err := coverage.AllReady(state, keys, k.seen, backedUp, k.h.Now())
		switch {
		case err != nil || r.Ready:
			return r, err
		case over:
			return r, ctx.Err()
		}

		pause := time.After(rest.After(time.Since(began), coverage.WaitShare))
		select {
		case <-changed:
			k.rest(limit, pause, state, r)
		case <-time.After(peersPause): // the replicated state does not change when a node goes offline or comes back
		case <-limit.Done():
		}
	}
}

// rest waits between two checks of AllReady, until pause fires or ctx ends. r is the result of the last check, which used the state before. If
// a key had too few copies then, rest also returns as soon as all keys have enough: in a slot with many keys, the pause is longer than a copy
// takes.
func (k *Keys) rest(ctx context.Context, pause <-chan time.Time, before *state.State, r coverage.Readinesses) {
	lacking := func(s *state.State) bool {
		return slices.ContainsFunc(r.Keys, func(key coverage.Readiness) bool {
			copies := 0
			for _, inv := range s.Keys[r.Slot] {
				if inv.List().Has(key.Key.Fingerprint) {
					copies++
				}
			}
			return copies < key.Wanted
		})
	}

	for lacked := lacking(before); ; {
		state, changed := k.h.Cluster.Watch()
		if lacked && !lacking(state) {
			return
		}
		select {
		case <-changed:
		case <-pause:
			return
		case <-ctx.Done():
			return
		}
	}
}

// Accept records that a key which cannot be copied stays where it is on purpose.
func (k *Keys) Accept(ctx context.Context, caller callers.Caller, slot, fingerprint, reason string) error {
	h, err := coverage.HeldIn(k.h.State(), slot, fingerprint)
	if err != nil {
		return err
	}
	s := k.h.State()
	backup := catalog.OfKey(s, slot, fingerprint).BackupState()
	accept := &commands.AcceptKey{Slot: slot, Key: fingerprint, Label: h.Label, Reason: strings.TrimSpace(reason),
		NoBackup: backup == model.BackupNone, Backup: backup}
	return k.h.Apply(ctx, accept, caller)
}

// SetPurpose changes what a key is for. kind is one of model.KeyKinds.
func (k *Keys) SetPurpose(ctx context.Context, caller callers.Caller, slot, fingerprint, kind string) error {
	h, err := coverage.HeldIn(k.h.State(), slot, fingerprint)
	if err == nil {
		_, err = k.h.Cluster.Apply(ctx, &commands.SetPurpose{Slot: slot, Key: fingerprint, Label: h.Label, Use: kind}, caller)
	}
	return err
}

// ReportAgain reverts an Accept.
func (k *Keys) ReportAgain(ctx context.Context, caller callers.Caller, slot, fingerprint string) error {
	return k.h.Apply(ctx, &commands.ReportKeyAgain{Slot: slot, Key: fingerprint}, caller)
}
