// Package cards uses smart cards in the readers of a node for users of the console. It decides who may enter a PIN for which card, and
// records each attempt before it is made: wrong PINs use up a card's tries, and the user need not be near the reader.
package cards

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/cardworker"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// Readers gives access to the card readers of a node; see cardworker.Readers.
type Readers interface {
	Cards(ctx context.Context) ([]reader.Card, error)
	Answer(ctx context.Context, point, pin []byte, request card.Asked) (string, error)
	ChangePIN(ctx context.Context, id, old, next []byte) error
}

// Cards are the cards in the readers of a node.
type Cards struct {
	h       *acts.Host
	readers Readers
}

// New returns the cards of a node.
func New(h *acts.Host, readers Readers) *Cards { return &Cards{h, readers} }

// An Inserted card is in a reader now.
type Inserted struct {
	reader.Card
	ID      []byte       // selects it: the key that would answer, or for a change of the PIN its cardworker.ID
	Known   custody.Card // of the key that would be used; without a Point if there is none
	Refusal error        // why no PIN would be tried on it
	Touch   bool         // the holder has to touch it to answer the request
}

// Number returns the serial number that its holder knows.
func (in Inserted) Number() string { return cmp.Or(in.YubiKey, in.Serial) }

// Inserted lists the cards, and whether the actor can use each for a request. Without a request, it is for a change of the PIN.
func (c *Cards) Inserted(ctx context.Context, actor model.Actor, asked *card.Asked) ([]Inserted, error) {
	cards, err := c.readers.Cards(ctx)
	if err != nil {
		return nil, acts.Refusing(err)
	}

	s := c.h.State()
	list := make([]Inserted, len(cards))
	for i, k := range cards {
		in := Inserted{Card: k}
		if in.Known, in.Refusal = keyOf(s, k, asked); asked == nil { // needs no key
			in.ID = cardworker.ID(k)
			in.Refusal = c.mayChangePIN(s, actor, in)
		} else if in.Refusal == nil {
			in.Refusal = c.mayUse(s, actor, in.Known, asked)
			in.ID = in.Known.Point
		}

		if key, found := k.Key(in.Known.Point); found && asked != nil {
			if err := k.CheckFor(key, *asked); err != nil && in.Refusal == nil {
				in.Refusal = acts.Refusing(err)
			}
			in.Touch = key.Touch
		}

		if k.State != "" {
			in.Refusal = acts.Refuse("%s", k.State)
		}
		list[i] = in
	}

	return list, nil
}

// keyOf chooses among the keys of a card: one that the request names, else one that the cluster knows, else the one for key agreement.
func keyOf(s *state.State, k reader.Card, asked *card.Asked) (custody.Card, error) {
	var known []custody.Card
	for _, key := range k.Keys {
		if c := custody.KnownCard(s, key.Point); c.Known() {
			known = append(known, c)
		} else if asked != nil && asked.Names(key.Point) {
			known = append(known, c) // it opens an older backup
		}
	}

	if i := slices.IndexFunc(known, func(c custody.Card) bool { return asked != nil && asked.Names(c.Point) }); i >= 0 {
		return known[i], nil
	}
	if len(known) > 0 {
		return known[0], nil
	}

	key, err := k.ForBackups()
	switch {
	case err == nil:
	case len(k.Keys) == 0:
		return custody.Card{}, acts.Refuse("it shows no EC key: %s", k.NoKeyAdvice())
	case asked != nil && asked.Do == card.Register && !asked.HandsOver():
		return custody.Card{}, acts.Refuse("it has %d EC keys: answer at a desk, and choose one with \"keyferry card answer --key\"", len(k.Keys))
	default:
		key = k.Keys[0] // any of them identifies the card
	}

	return custody.KnownCard(s, key.Point), nil
}

// mayUse returns why an actor may not enter the PIN of a card, or nil. asked is the actor's own request, which was authorized when it was
// made. It is nil for a change of the PIN.
func (c *Cards) mayUse(s *state.State, actor model.Actor, k custody.Card, asked *card.Asked) error {
	may := func(p model.Permission) bool {
		return state.Authorize(s, actor, c.h.Name(), p, model.AnySlot) == nil
	}

	officer := may(model.MayManageBackups)
	switch {
	case asked != nil && !asked.Accepts(k.Point):
		return acts.Refuse("it is not a card that this request is for")
	case asked != nil && asked.Names(k.Point):
		return nil
	case asked != nil && asked.Custodian != "": // a new card is being registered for a custodian
		if k.Holder != "" && k.Custodian == "" && !officer {
			return acts.Refuse("it is registered for backups, and may be somebody else's: if it is yours, use a reader at your desk")
		}
		if err := s.MayAddCard(asked.Custodian, k.Point); err != nil {
			return acts.Refusing(err)
		}
	case officer, actor.Kind == model.ByAccount && k.Custodian == actor.Name:
		return nil
	case k.Known():
		return acts.Refuse("it is not your card: only a security officer can change its PIN here")
	}

	if !officer && !may(model.MayActivate) {
		return acts.Refuse("only officers and crypto users can use the reader of a node for a card that is not theirs yet")
	}
	return nil
}

// Answer answers the actor's request with the card that has a public key. It clears the PIN, which is empty for a PIN pad.
func (c *Cards) Answer(ctx context.Context, caller callers.Caller, asked card.Asked, point, pin []byte) (answer string, err error) {
	defer clear(pin)
	err = c.do(ctx, acts.Act{Caller: caller, Name: "card.answer", Detail: "; request number " + asked.Number()}, point, &asked, func(string) error {
		answer, err = c.readers.Answer(ctx, point, pin, asked)
		return err
	})
	return answer, err
}

// ChangePIN gives the card with an ID or a public key another PIN, and returns its check value or serial number. It clears both PINs,
// which are empty for a PIN pad.
func (c *Cards) ChangePIN(ctx context.Context, caller callers.Caller, id, old, next []byte) (changed string, err error) {
	defer clear(old)
	defer clear(next)
	err = c.do(ctx, acts.Act{Caller: caller, Name: "card.pin"}, id, nil, func(name string) error {
		changed = name
		return c.readers.ChangePIN(ctx, id, old, next)
	})
	return changed, err
}

// do authorizes and records an operation, also without a majority. Card errors are shown to the actor.
func (c *Cards) do(ctx context.Context, act acts.Act, id []byte, asked *card.Asked, f func(name string) error) error {
	// The card is checked as a whole, so that another of its keys gives no access to its PIN.
	cards, err := c.Inserted(ctx, act.Caller.Actor, asked)
	if err != nil {
		return err
	}

	i := slices.IndexFunc(cards, func(in Inserted) bool { return slices.Equal(in.ID, id) || slices.Equal(in.Known.Point, id) })
	if i < 0 || len(id) == 0 {
		return acts.Refuse("no PIN was tried: the card is no longer in a reader of node %s", c.h.Name())
	}

	in := cards[i]
	name := cmp.Or(in.Known.Check, in.Number())
	act.Permission = model.MayKeepAccount

	act.Object = "card/" + name
	act.Detail = in.Known.Owner() + ", in a reader of node " + c.h.Name() + act.Detail
	err = c.h.Acts.DoLocally(ctx, act, func() error {
		if in.Refusal != nil {
			return acts.Refuse("no PIN was tried on the card %s: %w", name, in.Refusal)
		}
		err := f(name)
		if code := reader.CodeOf(err); code == "" || code == reader.Uncertain || code == reader.Failed || code == reader.Hangs {
			return err
		}
		return acts.Refusing(err)
	})

	if _, ofCard := errors.AsType[*reader.Error](err); ofCard {
		return acts.Refusing(err)
	}
	return err
}
