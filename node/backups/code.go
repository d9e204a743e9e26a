// This file creates and confirms the recovery code, which opens backups. The code is created on a node, shown once, and typed back
// from paper. Until then it is in this node's memory; afterwards only on paper.

package backups

import (
	"context"
	"sync"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// confirmTimeout is the time that a user has to write the recovery code down.
const confirmTimeout = 30 * time.Minute

// pendingCodes holds the recovery codes that were shown and not yet confirmed, by user.
type pendingCodes struct {
	mu    sync.Mutex
	shown map[model.Actor]shownCode
}

type shownCode struct {
	code     *backup.Code
	end      *time.Timer
	replaces string // the digest of the recovery code that this one is to replace
}

func (n *pendingCodes) put(actor model.Actor, c *backup.Code, over string) {
	n.forget(actor)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shown == nil {
		n.shown = map[model.Actor]shownCode{}
	}
	n.shown[actor] = shownCode{c, time.AfterFunc(confirmTimeout, func() { n.forget(actor) }), over}
}

func (n *pendingCodes) forget(actor model.Actor) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if s, ok := n.shown[actor]; ok {
		s.end.Stop()
		s.code.Clear()
		delete(n.shown, actor)
	}
}

func (n *pendingCodes) has(actor model.Actor) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, shown := n.shown[actor]
	return shown
}

// differs compares a typed code with the one that was shown to the actor, and returns the group that differs: see backup.Code. current
// is the digest of the cluster's code. A shown code no longer counts if it was to replace another one than that.
func (n *pendingCodes) differs(actor model.Actor, typed *backup.Code, current string) (group int, shown bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s, ok := n.shown[actor]
	if !ok || s.replaces != current {
		return 0, false
	}
	return typed.Differs(s.code), true
}

// NewCode creates a recovery code for a user to write down. Nothing changes before ConfirmCode. The caller clears the result.
func (b *Backups) NewCode(actor model.Actor, replace bool) ([]byte, error) {
	s := b.h.State()
	if err := state.Authorize(s, actor, b.h.Name(), model.MayManageBackups, ""); err != nil {
		return nil, err
	}
	if err := actor.InPerson(); err != nil {
		return nil, err
	}

	if s.Backup.Code.Digest() != "" && !replace {
		return nil, acts.Refuse("this cluster has a recovery code already, from %s: "+
			"to replace it, use the page Backups or \"keyferry backup code --replace\"",
			s.Backup.Code.Set.UTC().Format("2006-01-02"))
	}

	c := backup.NewCode()
	text := c.Text()
	b.codes.put(actor, c, s.Backup.Code.Digest())
	return text, nil
}

// SpareOf returns the spare code that comes with a new recovery code. It is nil if smart cards open the backup key, because a code must
// not stand in for them. The caller clears the result.
func (b *Backups) SpareOf(shown []byte) ([]byte, error) {
	if b.h.State().Backup.Cards.Need > 0 {
		return nil, nil
	}

	code, err := backup.ParseCode(shown)
	if err != nil {
		return nil, err
	}
	defer code.Clear()

	spare, err := code.Spare()
	if err != nil {
		return nil, err
	}
	defer spare.Clear()
	return spare.Text(), nil
}

// AsksCurrentCode reports whether a new recovery code needs either the current one, or the approval of another security officer.
func (b *Backups) AsksCurrentCode() bool {
	s := b.h.State()
	return s.Backup.Code.Digest() != "" && s.HasSecondOfficer()
}

// IsReplacing is AsksCurrentCode for an actor who was shown a new code. It is false for one who only enters the current code.
func (b *Backups) IsReplacing(actor model.Actor) bool {
	return b.codes.has(actor) && b.AsksCurrentCode()
}

// ReviewNewCode shows the review of replacing the recovery code, before a person writes a new one down.
func (b *Backups) ReviewNewCode(ctx context.Context, caller callers.Caller) error {
	c := backup.NewCode()
	defer c.Clear()

	public, err := c.Public()
	if err != nil {
		return err
	}

	s := b.h.State()
	cmd := &commands.SetRecoveryCode{Public: public, Owner: model.CertificateHash(s.Cluster.Owner), Replaces: s.Backup.Code.Digest()}
	cmd.Proved = b.AsksCurrentCode() // the person is asked for the current code later
	if s.Backup.Cards.Need == 0 {
		cmd.Lock = []byte(futureLock)
	}
	return caller.Review(ctx, s, cmd)
}

// DiscardCode forgets the actor's unconfirmed recovery code.
func (b *Backups) DiscardCode(actor model.Actor) { b.codes.forget(actor) }

// ConfirmCode accepts a recovery code that a user has typed. A new code takes effect; the current code confirms the cluster's
// current owner.
func (b *Backups) ConfirmCode(ctx context.Context, caller callers.Caller, typed []byte) error {
	return b.confirmCode(ctx, caller, typed, nil, false)
}

// ReplaceCode is ConfirmCode for a user who may have typed the current code too, which spares the approval of another security officer.
func (b *Backups) ReplaceCode(ctx context.Context, caller callers.Caller, typed, current []byte) error {
	return b.confirmCode(ctx, caller, typed, current, false)
}

// ConfirmCurrentCode is ConfirmCode for a user who keeps the current code, although a new one may have been shown.
func (b *Backups) ConfirmCurrentCode(ctx context.Context, caller callers.Caller, typed []byte) error {
	return b.confirmCode(ctx, caller, typed, nil, true)
}

func (b *Backups) confirmCode(ctx context.Context, caller callers.Caller, typed, current []byte, keeps bool) error {
	defer clear(typed)
	defer clear(current)
	if err := caller.InPerson(); err != nil {
		return err
	}

	c, err := backup.ParseCode(typed)
	if err != nil {
		b.recordWrongCode(caller.Actor, "malformed recovery code")
		return acts.Refusing(err)
	}
	defer c.Clear()

	public, err := c.Public()
	if err != nil {
		return err
	}

	s := b.h.State()
	old := s.Backup.Code.Digest()
	cmd := &commands.SetRecoveryCode{Public: public, Owner: model.CertificateHash(s.Cluster.Owner)}
	group, shown := b.codes.differs(caller.Actor, c, old)
	shown = shown && !keeps
	if old == backup.Digest(public) && shown { // otherwise the person would believe that the code was replaced
		return acts.Refuse(`that is the current recovery code: to replace it, type the new one. To keep it, run "keyferry backup code --again"`)
	}

	if IsSpare(typed, s.Backup.Code.Lock) {
		return acts.Refuse("that is the spare code, and it is correct, but only the recovery code counts here")
	}

	if old != backup.Digest(public) {
		if err := b.checkNewCode(s, caller.Actor, group, shown); err != nil {
			return err
		}
		cmd.Replaces = old
	}

	if cmd.Replaces != "" && len(current) > 0 {
		if err := b.checkCurrentCode(s, caller.Actor, current); err != nil {
			return err
		}
		cmd.Proved = true
		s.Spare(cmd)
	}

	if s.Backup.Cards.Need == 0 && (cmd.Replaces != "" || len(s.Backup.Code.Lock) == 0 || LacksLock(b.h.Store, s)) { // a new code needs a new backup key
		cmd.Lock = []byte(futureLock)
		if err := caller.Review(ctx, s, cmd); err != nil {
			return err
		}
		if cmd.Lock, err = b.makeRecoveryLock(ctx, c, s.Backup.Code); err == nil {
			err = RememberLock(b.h.Store, cmd.Lock, backup.Digest(public), false)
		}
		if err != nil {
			return err
		}
	}

	if cmd.Vouch, err = c.Vouch(s.Cluster.ID, s.Cluster.Owner); err != nil {
		return err
	}

	if _, err := b.h.Cluster.Apply(ctx, cmd, caller); err != nil {
		return err
	}
	b.codes.forget(caller.Actor)

	if old == backup.Digest(public) {
		b.ReadLost(ctx, c)
	} else if replaced, err := backup.ParseCode(current); err == nil { // a new code opens no stored backup, but the one before may
		defer replaced.Clear()
		b.ReadLost(ctx, replaced)
	}
	return nil
}

// checkNewCode refuses a typed code that is not the cluster's, unless it is the new one that was shown to the actor. group and shown are
// the results of pendingCodes.differs.
func (b *Backups) checkNewCode(s *state.State, actor model.Actor, group int, shown bool) error {
	switch {
	case !shown && s.Backup.Code.Digest() == "":
		return acts.Refuse("no new recovery code waits to be confirmed by you on node %s: create one first", b.h.Name())
	case !shown && s.Backup.Recheck.Asks(model.ItemCode):
		b.recordWrongCode(actor, "wrong recovery code")
		return acts.Refuse("that is not the recovery code of this cluster, which may have returned to an earlier one: " +
			`keep this paper for its backups, and create a new code with "keyferry backup code --replace"`)
	case !shown:
		b.recordWrongCode(actor, "wrong recovery code")
		return acts.Refuse("that is not the recovery code of this cluster")
	case group > 0:
		b.recordWrongCode(actor, "the recovery code differs from the new one that was shown")
		return acts.Refuse("group %d differs from the code that was shown: compare it with your paper. If the paper is wrong, create another code", group)
	}
	return nil
}

// WrongCurrent marks an error about the current recovery code, which was entered to replace it.
type WrongCurrent struct{ error }

func (w WrongCurrent) Unwrap() error { return w.error }

// checkCurrentCode refuses a typed code that is not the cluster's.
func (b *Backups) checkCurrentCode(s *state.State, actor model.Actor, typed []byte) error {
	code, err := backup.ParseCodeAs(typed, "current recovery code")
	if err != nil {
		b.recordWrongCode(actor, "malformed recovery code")
		return WrongCurrent{acts.Refusing(err)}
	}
	defer code.Clear()

	public, err := code.Public()
	if err != nil {
		return err
	}
	if backup.Digest(public) != s.Backup.Code.Digest() {
		b.recordWrongCode(actor, "wrong recovery code")
		return WrongCurrent{acts.Refuse("that is not the current recovery code, which has the check value %s. "+
			"If it is lost, leave it out: another security officer then has to approve", model.CheckValue(s.Backup.Code.Digest()))}
	}
	return nil
}

// recordWrongCode records that the actor has typed a wrong recovery code to confirm it.
func (b *Backups) recordWrongCode(actor model.Actor, detail string) {
	b.h.Acts.RecordWrongSecret(acts.WrongSecret{Actor: actor, Act: model.NoteWrongToConfirm, Object: "node/" + b.h.Name(), Detail: detail})
}
