// This file keeps the records of tokens that have left their slots. When a slot is removed from this node, the node keeps any code
// that only it knows, so that the keys on the token are not lost. Creating the slot again takes the token back.

package slots

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
	"go.etcd.io/bbolt"
)

// removedBucket names the bucket of removed tokens (token -> seatRecord) inside store.Seats. Its name is not a valid label, so it
// cannot collide with the record of a slot.
var removedBucket = []byte("\x00left")

// token returns the key that identifies the record's token on this node.
func (r *seatRecord) token() string { return r.Module + "/" + r.Serial }

// hasOnlyCode reports whether only this node has the code of the token. A refused code counts: a locked token refuses the right one, too.
func (r *seatRecord) hasOnlyCode() bool {
	return !r.isKept() && (r.Code != nil || r.Pending != nil)
}

// comesBackFor reports whether a request for a token takes this one back with the stored code. An empty serial asks for any token. A
// person who names a token that has refused the stored code is asked for its current one instead.
func (r *seatRecord) comesBackFor(serial string) bool {
	return r.hasOnlyCode() && (serial == "" || (serial == r.Serial && !r.Refused))
}

// readLeft reads the records of all removed tokens, by seatRecord.token.
func readLeft(s *store.Store) (map[string]seatRecord, error) {
	left := map[string]seatRecord{}
	return left, s.View(func(tx *bbolt.Tx) error {
		records := tx.Bucket(store.Seats).Bucket(removedBucket)
		if records == nil {
			return nil
		}
		return records.ForEach(func(_, b []byte) error {
			var r seatRecord
			err := json.Unmarshal(b, &r)
			left[r.token()] = r
			return err
		})
	})
}

// writeLeft changes the records of seats and of removed tokens in one durable transaction.
func writeLeft(s *store.Store, change func(seats, left *bbolt.Bucket) error) error {
	return s.Update(store.Seats, func(seats *bbolt.Bucket) error {
		left, err := seats.CreateBucketIfNotExists(removedBucket)
		if err != nil {
			return err
		}
		return change(seats, left)
	})
}

// storeLeft moves the record of a seat to the removed tokens. From then on, save refuses to store that record.
func (s *recordStore) storeLeft(r seatRecord) error {
	s.storing.Lock()
	defer s.storing.Unlock()
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}

	if err := writeLeft(s.h.Store, func(seats, left *bbolt.Bucket) error {
		var current seatRecord
		// The slot has another token by now, whose record must stay.
		if json.Unmarshal(seats.Get([]byte(r.Slot)), &current) == nil && current.token() != r.token() {
			return left.Put([]byte(r.token()), b)
		}
		return errors.Join(left.Put([]byte(r.token()), b), seats.Delete([]byte(r.Slot)))
	}); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.left[r.token()] = r
	return nil
}

// storeSeat stores a new seat, and drops any record of its token as removed.
func (s *recordStore) storeSeat(r seatRecord) error {
	s.storing.Lock()
	defer s.storing.Unlock()
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}

	if err := writeLeft(s.h.Store, func(seats, left *bbolt.Bucket) error {
		return errors.Join(seats.Put([]byte(r.Slot), b), left.Delete([]byte(r.token())))
	}); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.left, r.token())
	return nil
}

// noteReported records that the cluster knows of a token's removal. During the report, the code may have been encrypted again, or the
// token may have returned to a slot, so it reads the record again.
func (s *recordStore) noteReported(token string) error {
	s.storing.Lock()
	defer s.storing.Unlock()
	s.mu.Lock()
	r, removed := s.left[token]
	s.mu.Unlock()

	switch {
	case !removed:
		return nil
	case r.hasOnlyCode():
		r.Told = true
		return s.replaceLeft(r)
	}
	return s.forgetLeft(r)
}

// forgetLeft deletes the record of a removed token, with any code in it. The caller holds storing.
func (s *recordStore) forgetLeft(r seatRecord) error {
	if err := writeLeft(s.h.Store, func(_, left *bbolt.Bucket) error { return left.Delete([]byte(r.token())) }); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.left, r.token())
	return nil
}

// refuseLeft records that a removed token has refused the stored code. It does nothing if the token is back in a slot by now.
func (s *recordStore) refuseLeft(token string) error {
	s.storing.Lock()
	defer s.storing.Unlock()
	s.mu.Lock()
	r, removed := s.left[token]
	s.mu.Unlock()
	if !removed {
		return nil
	}

	r.Refused = true
	return s.replaceLeft(r)
}

// replaceLeft stores the changed record of a removed token. The caller holds s.storing.
func (s *recordStore) replaceLeft(r seatRecord) error {
	b, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := writeLeft(s.h.Store, func(_, left *bbolt.Bucket) error { return left.Put([]byte(r.token()), b) }); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.left[r.token()] = r
	return nil
}

// leftIn returns the tokens that this node has removed from a slot, in a stable order.
func (s *recordStore) leftIn(label string) (list []seatRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, token := range slices.Sorted(maps.Keys(s.left)) {
		if r := s.left[token]; r.Slot == label {
			list = append(list, r)
		}
	}
	return list
}

// leftToken returns the record of a removed token, or the zero record if there is none.
func (s *recordStore) leftToken(module, serial string) seatRecord {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.left[(&seatRecord{Module: module, Serial: serial}).token()]
}

// unreportedRemovals returns the removed tokens that the cluster has not recorded yet.
func (s *recordStore) unreportedRemovals() (list []seatRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.left {
		if !r.Told {
			list = append(list, r)
		}
	}
	return list
}

// reportRemovals reports the slots that this node has left and the cluster has not recorded yet.
func (s *reporter) reportRemovals(ctx context.Context) {
	s.reportingRemovals.Lock() // otherwise a duplicate report could arrive after the slot was created again
	defer s.reportingRemovals.Unlock()
	for _, r := range s.unreportedRemovals() {
		if s.h.Member() != nil {
			return
		}

		_, err := s.h.Cluster.Apply(ctx, &commands.LeaveSlot{Slot: r.Slot, Serial: r.Serial}, s.h.Self())
		if err == nil || errors.Is(err, model.Behind) || errors.Is(err, model.NotFound) { // the cluster may never have known the seat
			err = s.noteReported(r.token())
		}
		if err != nil {
			s.h.Log.Warn("the cluster does not know yet that a slot was removed from this node", "slot", r.Slot, "error", err)
		}
	}
}

// noticeDeleted restarts a module that still shows a token with the label of a new slot, although the HSM's own tool has deleted that
// token.
func (s *Slots) noticeDeleted(ctx context.Context, mod *hsm.Module, caller callers.Caller, label string) error {
	shows := func(info hsm.Info) bool {
		return slices.ContainsFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.Initialized && t.Label == label })
	}
	info, err := mod.Info(ctx)
	if err != nil || !shows(info) {
		return err
	}
	if now, err := mod.FreshNow(ctx); err != nil || shows(now) {
		return err
	}
	reload := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.reload", Object: "slot/" + label,
		Detail: "module " + mod.Name() + ", to notice that the token was deleted"}
	return s.h.Acts.DoLocally(ctx, reload, func() error { return mod.Restart(ctx) })
}

// keptToken finds the token of a removed slot whose code this node still keeps.
func (s *Slots) keptToken(ctx context.Context, mod *hsm.Module, n NewSlot) (kept seatRecord, found bool, err error) {
	if n.Serial != "" && len(n.Code) > 0 { // the user has another code
		return kept, false, nil
	}

	for _, r := range s.leftIn(n.Label) {
		if r.Module != mod.Name() || !r.comesBackFor(n.Serial) {
			continue
		}
		info, err := mod.Info(ctx)
		if err != nil {
			return kept, false, err
		}
		switch _, err := info.Find(r.Serial, cmp.Or(r.Label, r.Slot)); {
		case err == nil:
			return r, true, nil
		case !errors.Is(err, hsm.NoToken):
			return kept, false, acts.Refusing(fmt.Errorf("module %s: %w", mod.Name(), err))
		}
	}

	return kept, false, nil
}

// checkTakeBack checks the request to take back a token that only this node can open. The cluster decides who may do that in another mode.
func (s *Slots) checkTakeBack(kept seatRecord, n NewSlot) error {
	me := s.h.Name()
	switch {
	case n.Mode == model.Generated:
		return nil
	case n.Serial != "":
		return acts.Refuse("only node %s knows the authentication code of token %s, from its earlier slot: "+
			"leave out the serial number, or choose generated mode", me, n.Serial)
	case n.Mode == Kept:
		return acts.Refuse("node %s still has its earlier token %s of slot %q, which cannot come back in stored mode: "+
			"choose generated or manual mode, or delete that token with the HSM's own tool if no program needs its keys", me, kept.Serial, n.Label)
	}

	return tokens.CheckCode(n.Code, kept.MinCode, kept.MaxCode)
}

// showRefusedCode adds to the review that taking a token back tries a code which it has refused.
func showRefusedCode(caller callers.Caller, kept seatRecord) {
	if !kept.Refused {
		return
	}
	local.Show(caller, local.Consequence{Kind: local.Keys, Subject: "Token " + kept.Serial,
		Text: "It has refused the stored code, which is now tried once more: a wrong code uses up an attempt, and can lock the token. " +
			"If it was locked, unlock it first. If another program has changed the code, choose the token by its serial number instead"})
}

// refusedCodeHint explains how to try the code that a removed token has refused. It returns "" if the node stores no such code.
func (s *Slots) refusedCodeHint(module, serial string) string {
	r := s.leftToken(module, serial)
	if !r.Refused || !r.hasOnlyCode() {
		return ""
	}
	return fmt.Sprintf("Node %s still stores a code that the token has refused. If the token was only locked, unlock it, "+
		"and create slot %s without choosing a token: that tries the stored code once", s.h.Name(), r.Slot)
}

// takeBack returns a removed token to its slot, with the code that the node has kept.
func (s *Slots) takeBack(ctx context.Context, mod *hsm.Module, kept, rec seatRecord, n NewSlot) error {
	token := mod.Token(kept.Serial)
	code, sealed, err := s.openKept(ctx, token, kept)
	if err != nil {
		return err
	}
	defer clear(code)

	rec.Label = kept.Label
	rec.Mode = model.Generated
	rec.Code = sealed
	rec.CodeSince = kept.CodeSince
	rec.Officer = kept.Officer // if the cluster has refused the seat, only this record has the SO PIN
	rec.bringIntoRange()

	if kept.Returns {
		rec.Returns = true
		rec.Forked = kept.Forked
		rec.Carried = kept.Carried
		rec.Restrictions = kept.Restrictions
		rec.Purposes = kept.Purposes
	}

	if err := s.inspectKeys(ctx, token, &rec, n); err != nil {
		return err
	}
	if n.Mode == model.Generated {
		return s.begin(ctx, rec, code, nil)
	}
	return s.begin(ctx, rec, code, func(t *seat) error { return s.toManual(ctx, t, nil, n.Code) })
}

// openKept opens a token with the kept code. After an interrupted change it tries both codes. A refused code stays stored,
// and is tried again only when a person repeats the request.
func (s *Slots) openKept(ctx context.Context, token *hsm.Token, kept seatRecord) (code, sealed []byte, err error) {
	for _, sealed := range [][]byte{kept.Pending, kept.Code} {
		if sealed == nil {
			continue
		}
		if code, err = s.unsealCode(&kept, sealed); err != nil {
			return nil, nil, err
		}
		if err = token.Login(ctx, code, kept.Refused); err == nil { // a module may have cached the state in which it refused
			return code, sealed, nil
		}
		clear(code)
		if !tokens.Refused(err) || errors.Is(err, hsm.CodeLocked) { // a locked token refuses the right code, too
			return nil, nil, codeError(kept.Slot, err)
		}
	}

	text := fmt.Sprintf("the token %q (serial %s) still exists, but refuses the authentication code that node %s has stored. "+
		"If another program has changed the code, use the token with its serial number and its current code. "+
		"If the token is locked, unlock it and try again: the node keeps the code", kept.Slot, kept.Serial, s.h.Name())
	refused := acts.Refusing(errs.Explain(err, "%s", text))
	return nil, nil, errors.Join(refused, s.refuseLeft(kept.token()))
}

// KeepsCode reports whether a token that was removed from a slot comes back with a code that only this node knows. An empty serial
// matches any token. A token that has refused its code matches only then.
func (s *recordStore) KeepsCode(label, serial string) bool {
	return slices.ContainsFunc(s.leftIn(label), func(r seatRecord) bool { return r.comesBackFor(serial) })
}
