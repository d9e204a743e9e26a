package custody

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// registerLife is the lifetime of a request to register a card.
const registerLife = time.Hour

// Cards registers the smart cards of custodians, and hands cards over. Each step is a request that a card answers.
type Cards struct {
	c        *Custody
	requests card.Desk
}

// Request returns the open request of an actor with an ID.
func (k *Cards) Request(actor model.Actor, id string) (card.Asked, error) {
	a, err := k.requests.Find(id, actor.String(), k.c.h.Now())
	if err != nil {
		return a, acts.Refusing(&model.Error{Code: model.NotFound, Message: err.Error()})
	}
	return a, nil
}

func (k *Cards) request(actor model.Actor, custodian string, life time.Duration) card.Request {
	h := k.c.h
	return card.Request{Cluster: h.State().Cluster.Name, Node: h.Name(), By: actor.String(), Until: h.Now().UTC().Add(life), Custodian: custodian}
}

// requestShares creates a request for shares, and records its number in the audit log.
func (k *Cards) requestShares(ctx context.Context, caller callers.Caller, r card.Request, p model.Permission, object, purpose string) (card.Asked, error) {
	a, err := k.requests.Give(r, k.c.h.Now())
	if err != nil {
		return a, err
	}

	var slots []string
	for _, w := range r.Wanted {
		slots = append(slots, w.Slot)
	}

	act := acts.Act{Caller: caller, Permission: p, Name: "custody.ask-card", Object: object, Scope: model.NewScope(slots),
		Detail: fmt.Sprintf("request number %s to a card of %s, %s", a.Number(), r.Custodian, purpose)}
	if err := k.c.h.Acts.DoLocally(ctx, act, func() error { return nil }); err != nil {
		return card.Asked{}, err
	}
	return a, nil
}

// takeAnswer verifies the answer to a request about an account's cards, and records a refusal. The caller wipes the result.
func (k *Cards) takeAnswer(ctx context.Context, actor model.Actor, account string, answer []byte, expected func(card.Asked) bool) (card.Taken, error) {
	h := k.c.h
	t, err := k.requests.Take(answer, actor.String(), h.Now(), func(a card.Asked) bool { return a.Custodian == account && expected(a) })
	if err == nil && t.Do == card.Give && h.State().CardCustodian(t.Point) != account {
		err = fmt.Errorf("the card %s is no longer registered for %s", card.Check(t.Point), account)
	}
	if err != nil {
		t.Wipe()
		h.Acts.Note(ctx, actor, model.NoteShareRefused, "account/"+account, model.Refused, "answer of a card: "+err.Error())
		return card.Taken{}, acts.Refusing(err)
	}

	if t.Do == card.Give { // after a loss, the log must show whether this card was used
		detail := "the card of " + account + " has answered request number " + t.Number()
		h.Acts.Note(ctx, actor, model.NoteShareEntered, "card/"+card.Check(t.Point), model.Done, detail)
	}
	return t, nil
}

// Register asks a card to register for the actor, whose password the caller has checked. A first card takes the place of a
// passphrase in new splits, so it needs that passphrase, which is wiped.
func (k *Cards) Register(ctx context.Context, caller callers.Caller, passphrase []byte) (card.Asked, error) {
	defer clear(passphrase)
	if err := k.c.checkPerson(caller.Actor); err != nil {
		return card.Asked{}, err
	}

	s := k.c.h.State()
	if err := s.MayAddCard(caller.Name, nil); err != nil {
		return card.Asked{}, err
	}

	if NeedsPassphrase(s.Custodians[caller.Name]) {
		keys, _, err := k.c.open(ctx, caller, "", passphrase, false)
		if err != nil {
			return card.Asked{}, err
		}
		keys.wipe()
	}

	r := k.request(caller.Actor, caller.Name, registerLife)
	r.Holder = caller.Name
	return k.requests.Register(r, k.c.h.Now())
}

// NeedsPassphrase reports whether Register asks a custodian for the passphrase.
func NeedsPassphrase(c model.Custodian) bool { return c.HasPassphrase() && len(c.Cards) == 0 }

// Added is the result of an answer to Register.
type Added struct {
	Card string      // check value of the new card
	Next *card.Asked // if set, the card is a spare, and is registered once another card of the account has answered this
}

// Add takes the answer to Register, or to Added.Next.
func (k *Cards) Add(ctx context.Context, caller callers.Caller, answer []byte) (Added, error) {
	if err := k.c.checkPerson(caller.Actor); err != nil {
		return Added{}, err
	}

	t, err := k.takeAnswer(ctx, caller.Actor, caller.Name, answer, func(a card.Asked) bool {
		return (a.Do == card.Register && !a.HandsOver()) || a.Spare != nil
	})
	if err != nil {
		return Added{}, err
	}
	defer t.Wipe()

	cmd := &commands.AddCustodianCard{Account: caller.Name, Point: t.Point, Software: t.File}
	s := k.c.h.State()
	switch {
	// The second step for a spare: a registered card (t.Point) has answered, and its shares are copied for the spare.
	case t.Spare != nil:
		cmd.Point, cmd.Software, cmd.Beside = t.Spare, t.Software, t.Point
		if cmd.Copies, err = k.copies(s, t); err != nil {
			return Added{}, err
		}
	// The first step for a spare: the new card has answered, and one of the registered cards must answer next.
	case len(s.Custodians[caller.Name].Cards) > 0:
		next, err := k.askForSpare(ctx, s, caller, t.Point, t.File)
		return Added{card.Check(t.Point), &next}, err
	}

	return Added{Card: card.Check(cmd.Point)}, k.c.h.Apply(ctx, cmd, caller)
}

// askForSpare asks the registered cards of the actor for the shares that a spare lacks.
func (k *Cards) askForSpare(ctx context.Context, s *state.State, caller callers.Caller, spare []byte, software bool) (card.Asked, error) {
	if err := s.MayAddCard(caller.Name, spare); err != nil {
		return card.Asked{}, err
	}

	r := k.request(caller.Actor, caller.Name, registerLife)
	r.Spare = spare
	r.Software = software
	for _, c := range s.Custodians[caller.Name].Cards {
		r.Cards = append(r.Cards, c.Point)
	}

	for _, share := range s.Shares(func(share model.Share) bool {
		return share.Account == caller.Name && len(s.CardsOf(share)) > 0 && !share.On(spare)
	}) {
		r.Wanted = append(r.Wanted, k.c.shareRequest(s, share))
	}
	return k.requestShares(ctx, caller, r, model.MayKeepAccount, "account/"+caller.Name, "for the spare card "+card.Check(spare))
}

// copies verifies the shares that a card has given, and encrypts them for its spare.
func (k *Cards) copies(s *state.State, t card.Taken) (list []model.CopiedShare, err error) {
	for i, w := range t.Wanted {
		if t.Shares[i] == nil {
			continue
		}
		p := splitOf(s.Slots[w.Slot], w.Split)
		if err := k.c.nameOf(w.Slot, p).verifyShare(p, t.Custodian, t.Shares[i]); err != nil {
			return nil, acts.Refuse("slot %q: %w", w.Slot, err)
		}
		copied, err := w.Seal(t.Spare, t.Shares[i])
		if err != nil {
			return nil, err
		}
		list = append(list, model.CopiedShare{Slot: w.Slot, Split: w.Split, Sealed: copied.Sealed})
	}

	return list, nil
}

// Remove ends the registration of a custodian's card.
func (k *Cards) Remove(ctx context.Context, caller callers.Caller, point []byte) error {
	account := k.c.h.State().CardCustodian(point)
	if account == "" {
		return acts.Refuse("the card %s is not registered for a custodian", card.Check(point))
	}

	// A stolen card must not count, so no loss stops a request without an ID. One with an ID is for the loss that a person has seen.
	remove := &commands.RemoveCustodianCard{Account: account, Point: point}
	if caller.HasLossID() {
		s := k.c.h.State()
		if err := caller.Review(ctx, s, remove); err != nil {
			return err
		}
		if _, err := fsm.CheckLoss(s, remove, caller, k.c.h.Name()); err != nil {
			return err
		}
	}
	return k.c.h.Apply(ctx, remove, caller)
}

// A HandOver says who gets a card.
type HandOver struct {
	Point   []byte
	Account string // for a custodian's card
	Holder  string // for a card that is registered for backups
}

// holder returns who gets the card for backups. It is zero for a card that is not registered for those, and without a name.
func (o HandOver) holder(s *state.State) (Holder, error) {
	if s.Backup.Cards.Find(o.Point) < 0 || strings.TrimSpace(o.Holder) == "" {
		return Holder{}, nil
	}
	return FindHolder(s.Backup.Cards, o.Holder, o.Point)
}

// command returns the command for a hand-over. A card that is only registered for backups just gets a new holder.
func (o HandOver) command(s *state.State, software bool) (commands.Command, error) {
	known := KnownCard(s, o.Point)
	if known.Holder == "" {
		o.Holder = ""
	}
	switch {
	case known.ForSlots() && o.Account == "":
		return nil, acts.Refuse("name the account of the person who gets the card")
	case known.ForSlots():
		return &commands.HandOverCard{Point: o.Point, From: known.Custodian, Account: o.Account, Holder: o.Holder, Software: software || known.Software}, nil
	case known.Holder == "":
		return nil, acts.Refuse("the card %s is not registered", known.Check)
	}
	return &commands.PutBackupCard{Point: o.Point, Holder: o.Holder}, nil
}

// AskHandOver asks a card to prove its presence. It first runs the checks of HandOver, so that no PIN is entered in vain.
func (k *Cards) AskHandOver(actor model.Actor, o HandOver) (card.Asked, error) {
	s := k.c.h.State()
	holder, err := o.holder(s)
	if err != nil {
		return card.Asked{}, err
	}

	o.Holder = holder.Name
	cmd, err := o.command(s, false)
	if err != nil {
		return card.Asked{}, err
	}
	if err := fsm.Refuses(s, cmd, actor, k.c.h.Name()); err != nil {
		return card.Asked{}, err
	}
	if _, forSlots := cmd.(*commands.HandOverCard); !forSlots {
		o.Account = ""
	}

	r := k.request(actor, o.Account, registerLife)
	r.Holder = o.Holder
	r.Beside = holder.Cards
	r.Cards = [][]byte{o.Point}
	return k.requests.Register(r, k.c.h.Now())
}

// NeedsApproval reports whether the hand-over in a request will wait for others.
func (k *Cards) NeedsApproval(actor model.Actor, a card.Asked) bool {
	s := k.c.h.State()
	cmd, err := HandOver{a.Cards[0], a.Custodian, a.Holder}.command(s, false)
	return err == nil && fsm.NeedsApproval(s, cmd, actor, k.c.h.Name(), k.c.h.Now())
}

// HandOver takes the answer to AskHandOver, and returns the public key of the card.
func (k *Cards) HandOver(ctx context.Context, caller callers.Caller, answer []byte) ([]byte, error) {
	t, err := k.requests.Take(answer, caller.String(), k.c.h.Now(), card.Asked.HandsOver)
	if err != nil {
		return nil, k.c.h.Acts.RefuseCardAnswer(caller.Actor, err)
	}

	s := k.c.h.State()
	o := HandOver{t.Point, t.Custodian, t.Holder}
	holder, err := o.holder(s)
	if err == nil {
		err = holder.CheckShown(t.Request)
	}
	if err != nil {
		return nil, err
	}

	cmd, err := o.command(s, t.File)
	if err != nil {
		return nil, err
	}
	return t.Point, k.c.h.Apply(ctx, cmd, caller)
}
