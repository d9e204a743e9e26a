// This file lets a card copy its shares to a spare, which then opens the same backups. See node/backups/spares.

package backups

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
)

// CheckCopy returns why a card cannot copy its shares to any spare on this node, or nil.
func (b *Backups) CheckCopy(original []byte) error {
	s := b.h.State()
	if !s.Backup.Cards.InUse(original) {
		return acts.Refuse("the card %s does not open new backups, or was reported lost, so it gets no spare: choose the cards again instead",
			model.CardCheck(original))
	}

	// Domains are relocked only for a lock that the node knows to be genuine.
	if !KnowsLock(b.h.Store, s.Backup) && slices.ContainsFunc(s.Labels(), func(label string) bool { return s.Labeled(label).Domain.ID != "" }) {
		return acts.Refuse("node %s cannot verify the backup key, so it could not relock the key domains afterwards: "+
			"register the spare on the node on which the cards were last changed, or first choose the cards again here", b.h.Name())
	}
	return nil
}

// checkPair returns why a card cannot become the spare of another, or nil.
func (b *Backups) checkPair(s *state.State, original, spare model.BackupCard) error {
	switch {
	case original.Check() == spare.Check():
		return acts.Refuse("a card cannot be its own spare: name another card")
	case spare.Holder != original.Holder:
		return acts.Refuse("the card %s is registered for %s: a spare must be registered for %s, as its original is", spare.Check(), spare.Holder, original.Holder)
	case spare.Lost:
		return acts.Refuse("the card %s was reported lost: register it again first", spare.Check())
	}

	for _, e := range s.Backup.Earlier {
		then := cardsByCheck(e.Cards)
		if had := then[spare.Check()]; had.Share > 0 && had.Holder != original.Holder && had.Share != then[original.Check()].Share {
			return acts.Refuse("the card %s has opened backups for %s, and would count as two people for those: use another card", spare.Check(), had.Holder)
		}
	}

	if err := checkOwnShares(s.Backup.Cards.Known); err != nil {
		return err
	}
	return b.CheckCopy(original.Point)
}

func cardsByCheck(cards []model.BackupCard) map[string]model.BackupCard {
	byCheck := map[string]model.BackupCard{}
	for _, k := range cards {
		byCheck[k.Check()] = k
	}
	return byCheck
}

// checkOwnShares refuses cards whose shares do not correspond to their holders, because the cluster numbers the shares by holder.
func checkOwnShares(cards []model.BackupCard) error {
	for _, k := range cards {
		for _, other := range cards {
			switch {
			case k.Share == 0 || other.Share == 0:
			case k.Share == other.Share && k.Holder != other.Holder:
				return errSharedShare(k)
			case k.Share != other.Share && k.Holder == other.Holder:
				return acts.Refuse("since a hand-over, %s has two shares: choose the cards again first", k.Holder)
			}
		}
	}
	return nil
}

// AskCopy creates a request to a card to copy its shares to a spare, which is registered for the same person. The request covers the
// backup keys of the state, of this node's destinations, and of locks, which are from the manifests of further backups.
func (b *Backups) AskCopy(ctx context.Context, caller callers.Caller, original, spare model.BackupCard, locks ...[]byte) (CardRequest, error) {
	s := b.h.State()
	if err := state.Authorize(s, caller.Actor, b.h.Name(), model.MayManageBackups, ""); err != nil {
		return CardRequest{}, err
	}
	if err := b.checkPair(s, original, spare); err != nil {
		return CardRequest{}, err
	}
	if b.MustChooseFirst(caller.Actor, original, spare) {
		return CardRequest{}, errChooseFirst(spare)
	}

	for i, lock := range locks {
		if model.BackupOpens("", lock) != model.BackupOpens("", s.Backup.Cards.Lock) && !isEarlierLock(s, lock) {
			return CardRequest{}, acts.Refuse("backup %d is not for a backup key that this cluster remembers: leave it out", i+1)
		}
	}

	originals, err := sharesToCopy(s, slices.Concat(b.knownCardLocks(ctx, s), locks), original, spare)
	if err != nil {
		return CardRequest{}, err
	}

	now := b.h.Now().UTC()
	a, err := b.cardRequests.Copy(card.Request{Cluster: s.Cluster.Name, Node: b.h.Name(), By: caller.String(), Until: now.Add(cardRequestLife),
		Holder: original.Holder, Cards: [][]byte{original.Point}, Spare: spare.Point, Originals: originals}, now)
	if err != nil {
		return CardRequest{}, err
	}

	// Holders look the number up, to verify that the request comes from a node.
	act := acts.Act{Caller: caller, Permission: model.MayManageBackups, Name: "backup.ask-cards", Object: "backup/card/" + original.Check(),
		Detail: fmt.Sprintf("request number %s, to copy its shares of %s to the spare card %s", a.Number(), acts.Plural(len(originals), "backup key"), spare.Check())}
	if err := b.h.Acts.DoLocally(ctx, act, func() error { return nil }); err != nil {
		return CardRequest{}, err
	}
	return CardRequest{a.Text(), a.Number(), a.Until}, nil
}

// sharesToCopy returns the shares that the original has and the spare lacks, one for each backup key.
func sharesToCopy(s *state.State, locks [][]byte, original, spare model.BackupCard) (list []hsm.Ask, err error) {
	copied := spares.Usable(s.Backup)
	for _, encoded := range locks {
		lock, err := ReadLock(encoded)
		if err != nil {
			return nil, fmt.Errorf("reading a backup key of this cluster: %w", err)
		}

		lock = spares.Extend(lock, copied)
		n, has := spares.Held(lock, original.Point)
		_, done := spares.Held(lock, spare.Point)
		if !has || done || slices.ContainsFunc(list, func(a hsm.Ask) bool { return bytes.Equal(a.Public, lock.Public) }) {
			continue
		}
		if len(lock.Shares[n].Holders) > spares.MaxCards {
			return nil, acts.Refuse("%s has %d spare cards already: choose the cards again, without those that are not needed", original.Holder, spares.MaxCards)
		}
		list = append(list, hsm.Ask{Public: lock.Public, Share: n, Check: lock.Shares[n].Check, Holders: lock.Shares[n].Holders})
	}

	if len(list) == 0 {
		return nil, acts.Refuse("the card %s already opens all backups that this node finds for the card %s", spare.Check(), original.Check())
	}
	return list, nil
}

func isEarlierLock(s *state.State, lock []byte) bool {
	return slices.ContainsFunc(s.Backup.Earlier, func(e model.EarlierKey) bool { return e.Need > 0 && e.Opens == model.BackupOpens(e.Code, lock) })
}

// knownCardLocks returns the current lock, those of key domains, and the earlier ones that stored backups have.
func (b *Backups) knownCardLocks(ctx context.Context, s *state.State) [][]byte {
	locks := [][]byte{s.Backup.Cards.Lock}
	for _, label := range s.Labels() {
		if sealed := s.Labeled(label).Domain.Sealed; sealed.Cards {
			locks = append(locks, sealed.Lock)
		}
	}

	for _, e := range s.Backup.Earlier {
		if e.Need > 0 {
			return append(locks, b.storedLocks(ctx, s)...)
		}
	}
	return locks
}

// storedLocks returns the earlier locks for cards in the backups at this node's destinations. One that fails is passed over, because
// the copy can be repeated.
func (b *Backups) storedLocks(ctx context.Context, s *state.State) (locks [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()

	wanted := map[string]bool{}
	for _, e := range s.Backup.Earlier {
		wanted[e.Opens] = e.Need > 0
	}

	take := func(m backup.Manifest) {
		if opens := model.BackupOpens(m.Domain, m.Lock); wanted[opens] {
			wanted[opens] = false
			locks = append(locks, m.Lock)
		}
	}

	for _, t := range b.all() {
		files, err := t.list(ctx)
		for _, f := range files { // a directory lists the manifests, also those of other nodes
			take(f.Manifest)
		}

		for _, r := range b.catalog.get().At(t.Name) {
			if err == nil && wanted[r.Opens] && !r.Absent {
				if f, _ := b.read(ctx, t, r.File); f != nil {
					take(f.Manifest)
				}
			}
		}

		if err != nil {
			b.h.Log.Warn("a spare card may not open the earlier backups in a destination", "destination", t.Name, "error", err)
		}
	}

	return locks
}

// CopyCard accepts the original's answer to AskCopy, and returns the spare. The backup key stays.
func (b *Backups) CopyCard(ctx context.Context, caller callers.Caller, answer []byte) (model.BackupCard, error) {
	t, err := b.cardRequests.Take(answer, caller.String(), b.h.Now(), card.Asked.CopiesShares)
	if err != nil {
		return model.BackupCard{}, b.h.Acts.RefuseCardAnswer(caller.Actor, err)
	}

	s := b.h.State()
	known := cardsByCheck(s.Backup.Cards.Known)
	original := known[model.CardCheck(t.Point)]
	spare := known[model.CardCheck(t.Spare)]
	if original.Holder != t.Holder || spare.Holder != t.Holder {
		return spare, errCardsChanged()
	}
	if err := b.checkPair(s, original, spare); err != nil {
		return spare, err
	}
	if b.MustChooseFirst(caller.Actor, original, spare) {
		return spare, errChooseFirst(spare)
	}

	cmd := withSpare(s, original, spare)
	if cmd.Lock, err = lockWithCopies(s.Backup.Cards.Lock, t); err != nil {
		return spare, err
	}

	if KnowsLock(b.h.Store, s.Backup) {
		if err := RememberLock(b.h.Store, cmd.Lock, "", true); err != nil {
			return spare, err
		}
	}

	return spare, b.h.Apply(ctx, cmd, caller)
}

// withSpare returns the command that chooses the current cards and a registered spare. It has no lock yet.
func withSpare(s *state.State, original, spare model.BackupCard) *commands.ProtectBackups {
	cmd := &commands.ProtectBackups{Need: s.Backup.Cards.Need, Replaces: s.Backup.Cards.Digest()}
	for share := 1; share <= hsm.MaxShares; share++ { // the cluster numbers the shares in the order of the cards
		for _, k := range s.Backup.Cards.Known {
			if k.Check() == spare.Check() {
				k.Share = original.Share
			}
			if k.Share == share {
				cmd.Cards = append(cmd.Cards, k.Point)
				cmd.Holders = append(cmd.Holders, k.Holder)
			}
		}
	}
	return cmd
}

// MustChooseFirst reports whether a policy has to approve a spare before it gets copies. A request for approval shows its command, so the
// spare would otherwise have its shares even if the request is rejected.
func (b *Backups) MustChooseFirst(actor model.Actor, original, spare model.BackupCard) bool {
	if spare.Share > 0 {
		return false
	}

	s := b.h.State()
	cmd := withSpare(s, original, spare)
	cmd.Lock = []byte(futureLock)
	p, _ := fsm.PreviewOf(s, cmd, actor, []string{b.h.Name()}, nil, b.h.Now()) // the real command reports a refusal
	return p.Waits || p.Approved
}

// ChooseSpare adds a registered spare to the cards that open new backups. That creates a new backup key.
func (b *Backups) ChooseSpare(ctx context.Context, caller callers.Caller, original, spare model.BackupCard) error {
	cmd := withSpare(b.h.State(), original, spare)
	var checks []string
	for _, point := range cmd.Cards {
		checks = append(checks, model.CardCheck(point))
	}
	return b.Protect(ctx, caller, cmd.Need, checks)
}

func errChooseFirst(spare model.BackupCard) error {
	return acts.Refuse(`a policy requires approval of the spare card %s: first choose it together with the current cards ("keyferry backup cards use"), `+
		"and then copy the shares", spare.Check())
}

func errCardsChanged() error {
	return acts.Refuse("the cards have changed since the request was created: begin again")
}

// lockWithCopies returns the current lock with the spare as a holder, and with all copies that an answer has.
func lockWithCopies(current []byte, t card.Taken) ([]byte, error) {
	lock, err := ReadLock(current)
	if err != nil {
		return nil, fmt.Errorf("reading the backup key of this cluster: %w", err)
	}

	var copies []spares.Share
	for i, original := range t.Originals {
		copies = append(copies, spares.NewShare(original.Public, original.Share, t.Copies[i]))
		if !copies[i].Valid() {
			return nil, acts.Refuse("the answer has a damaged share: begin again")
		}
	}

	lock = spares.Extend(lock, copies)
	if _, held := spares.Held(lock, t.Spare); !held {
		return nil, errCardsChanged()
	}

	// Two open requests can copy the same share.
	before := slices.DeleteFunc(spares.In(current), func(old spares.Share) bool {
		return slices.ContainsFunc(copies, func(c spares.Share) bool { return bytes.Equal(c.Key, old.Key) && bytes.Equal(c.Point, old.Point) })
	})
	return spares.Encode(lock, append(copies, before...))
}

// SpareFile returns the name and content of the file that is kept with a spare card.
func (b *Backups) SpareFile(actor model.Actor, name string) (file string, content []byte, err error) {
	s := b.h.State()
	if err := state.Authorize(s, actor, b.h.Name(), model.MayManageBackups, ""); err != nil {
		return "", nil, err
	}

	k, err := FindCard(s, name)
	if err != nil {
		return "", nil, err
	}

	f, exists := spares.FileOf(s, k)
	if !exists {
		return "", nil, acts.Refuse("the card %s has no file: only a spare in use has one, after its original has copied its shares to it", k.Check())
	}
	content, err = f.Encode()
	return f.Name(), content, err
}
