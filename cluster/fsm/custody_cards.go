package fsm

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"
)

// Custodians can keep their shares on smart cards. A card counts while it is registered for the account that has the share. Removing a card
// leaves the shares that are encrypted for it in the State. So a card that is found again still works, and the State can tell that a lost
// card opens a share.
//
// A spare is a further card of the same custodian, with copies of the same shares. A card is identified by its public key, the "point".

// A CustodianCard is a smart card of a custodian. It is identified by its public key.
type CustodianCard struct {
	Point []byte    `json:"point"` // uncompressed, on P-256, P-384 or P-521
	Added time.Time `json:"added"`

	Software bool `json:"software,omitempty"` // the program that read it reported that it is a file
}

// Check returns the check value of the card.
func (c CustodianCard) Check() string { return CardCheck(c.Point) }

// A CardShare is a share, encrypted for one smart card with HPKE.
type CardShare struct {
	Point  []byte `json:"point"`
	Sealed []byte `json:"sealed"`
}

const (
	// MaxCustodianCards bounds the smart cards of one account.
	MaxCustodianCards = 3

	maxCardsOfShare = 10  // including those that were removed since the code was set
	maxCardShare    = 256 // a point of up to 133 bytes, and 82 more bytes
)

func checkCardShares(list []CardShare) error {
	for i, c := range list {
		if err := check(checkPoint(c.Point), checkRange("length of a share for a card", len(c.Sealed), 1, maxCardShare)); err != nil {
			return err
		}
		if (Share{Cards: list[:i]}).On(c.Point) {
			return Errorf(Invalid, "a share is encrypted twice for the card %s", CardCheck(c.Point))
		}
	}
	return checkRange("number of cards for a share", len(list), 1, MaxCustodianCards)
}

// On reports whether the share is encrypted for the card with this public key.
func (share Share) On(point []byte) bool {
	return slices.ContainsFunc(share.Cards, func(c CardShare) bool { return bytes.Equal(c.Point, point) })
}

// card returns the index in c.Cards of the card with this public key, or -1.
func (c Custodian) card(point []byte) int {
	return slices.IndexFunc(c.Cards, func(k CustodianCard) bool { return bytes.Equal(k.Point, point) })
}

// CardsOf returns the copies of a share whose cards are registered for its holder.
func (s *State) CardsOf(share Share) []CardShare {
	return slices.DeleteFunc(slices.Clone(share.Cards), func(c CardShare) bool { return s.Custodians[share.Account].card(c.Point) < 0 })
}

// CardCustodian returns the account for which a card is registered, or "".
func (s *State) CardCustodian(point []byte) string {
	for _, name := range sorted(s.Custodians) {
		if s.Custodians[name].card(point) >= 0 {
			return name
		}
	}
	return ""
}

// StrayCards returns the check values of the cards that have a share of a split's secret, and are not registered for its holder.
// Only a new code makes them useless.
func (s *State) StrayCards(p Split) []string {
	stray := slices.Clone(p.Stray)
	for _, share := range p.Shares {
		for _, c := range share.Cards {
			if s.Custodians[share.Account].card(c.Point) < 0 {
				stray = append(stray, CardCheck(c.Point))
			}
		}
	}
	slices.Sort(stray)
	return slices.Compact(stray)
}

// RequiresCards reports whether only smart cards open the code that a token has. The newest split says nothing about a token that has
// not taken its code yet.
func (s Slot) RequiresCards(seat Seat) bool {
	p, _ := s.Generation(seat.Generation)
	next, changing := s.Generation(seat.Next)
	return seat.Mode == Shared && p.Cards && (!changing || next.Cards)
}

// A SlotShare is a share with its slot and split.
type SlotShare struct {
	Slot  string
	Split Split
	Share
}

// Shares returns the shares that satisfy is, ordered by slot and generation.
func (s *State) Shares(is func(Share) bool) (list []SlotShare) {
	for _, label := range sorted(s.Slots) {
		for _, p := range s.Slots[label].Custody {
			for _, share := range p.Shares {
				if is(share) {
					list = append(list, SlotShare{label, p, share})
				}
			}
		}
	}
	return list
}

// SharesOn returns the shares that are encrypted for a card.
func (s *State) SharesOn(point []byte) []SlotShare {
	return s.Shares(func(share Share) bool { return share.On(point) })
}

// putShare replaces the share with the same index.
func (s *State) putShare(label, split string, share Share) {
	slot := s.Slots[label]
	slot.Custody = slices.Clone(slot.Custody)
	p := &slot.Custody[slices.IndexFunc(slot.Custody, func(p Split) bool { return p.ID == split })]
	p.Shares = append(slices.DeleteFunc(slices.Clone(p.Shares), func(old Share) bool { return old.Index == share.Index }), share)
	slices.SortFunc(p.Shares, func(a, b Share) int { return strings.Compare(a.Account, b.Account) })
	s.Slots = with(s.Slots, label, slot)
}

func (s *State) addCard(account string, card CustodianCard) {
	c := s.Custodians[account]
	if c.Created.IsZero() {
		c.Created = card.Added
	}
	c.Cards = append(slices.Clip(c.Cards), card)
	s.Custodians = with(s.Custodians, account, c)
}

// removeCard unregisters a card, and drops the custodian's record if it has neither a card nor a passphrase left.
func (s *State) removeCard(account string, point []byte) {
	c := s.Custodians[account]
	c.Cards = slices.DeleteFunc(slices.Clone(c.Cards), func(k CustodianCard) bool { return bytes.Equal(k.Point, point) })
	if len(c.Cards) == 0 {
		c.Cards = nil
	}
	s.Custodians = with(s.Custodians, account, c)
	if c.Cards == nil && !c.HasPassphrase() {
		delete(s.Custodians, account) // with has copied the map
	}
}

// AddCustodianCard registers a smart card for the acting account.
type AddCustodianCard struct {
	Account  string `json:"account"`
	Point    []byte `json:"point"`
	Software bool   `json:"software,omitempty"`

	// Beside is the registered card that has authorized a spare. Without it, anyone with the password alone could add a card
	// unnoticed, and get a share of the next code.
	Beside []byte        `json:"beside,omitempty"`
	Copies []CopiedShare `json:"copies,omitempty"` // of the shares of that card
}

// A CopiedShare is the account's share of a split, encrypted for a spare card.
type CopiedShare struct {
	Slot   string `json:"slot"`
	Split  string `json:"split"`
	Sealed []byte `json:"sealed"`
}

func (c *AddCustodianCard) Kind() string { return "custodian.card" }
func (c *AddCustodianCard) rules() rules { return personal(noScope, noEffects) }
func (c *AddCustodianCard) describe() (string, string) {
	detail := "card " + CardCheck(c.Point)
	if len(c.Beside) > 0 {
		detail += ", a spare of " + CardCheck(c.Beside) + " with " + plural(len(c.Copies), "share")
	}
	return "account/" + c.Account, detail
}

func (c *AddCustodianCard) validate() error {
	if len(c.Beside) > 0 || len(c.Copies) > 0 {
		if err := checkPoint(c.Beside); err != nil {
			return err
		}
	}
	for _, copied := range c.Copies {
		if err := check(checkLabel(copied.Slot), checkToken("split id", copied.Split), checkCardShares([]CardShare{{c.Point, copied.Sealed}})); err != nil {
			return err
		}
	}
	return check(checkAccountName(c.Account), checkPoint(c.Point))
}

// MayAddCard returns why a card cannot be registered for an account, or nil.
func (s *State) MayAddCard(account string, point []byte) error {
	if other := s.CardCustodian(point); other != "" {
		return refuse("card-registered", CardCheck(point), other)
	}
	for _, share := range s.SharesOn(point) {
		if share.Account != account {
			return refuse("card-of-another", CardCheck(point), share.Account, share.Slot)
		}
	}
	if len(s.Custodians[account].Cards) >= MaxCustodianCards {
		return refuse("custodian-cards-full", account, MaxCustodianCards)
	}
	return nil
}

func (c *AddCustodianCard) apply(s *State, m Meta) error {
	if _, err := s.personal(c.Account, m); err != nil {
		return err
	}
	if err := s.MayAddCard(c.Account, c.Point); err != nil {
		return err
	}
	// Every card but the first must be authorized by a card that is registered for the account now, which Beside names.
	if k := s.Custodians[c.Account]; (len(k.Cards) > 0 || len(c.Beside) > 0) && k.card(c.Beside) < 0 {
		return refuse("custodian-cards-changed", c.Account)
	}

	copied := 0
	for _, share := range s.SharesOn(c.Beside) {
		i := slices.IndexFunc(c.Copies, func(k CopiedShare) bool { return k.Slot == share.Slot && k.Split == share.Split.ID })
		switch {
		case share.Account != c.Account || share.On(c.Point):
			continue
		case i < 0: // a spare gets all shares of the other card
			return refuse("custodian-cards-changed", c.Account)
		case len(share.Cards) >= maxCardsOfShare:
			return refuse("share-cards-full", share.Slot, maxCardsOfShare)
		}
		share.Cards = append(slices.Clip(share.Cards), CardShare{c.Point, c.Copies[i].Sealed})
		s.putShare(share.Slot, share.Split.ID, share.Share)
		copied++
	}

	if copied != len(c.Copies) {
		return refuse("custodian-cards-changed", c.Account)
	}

	s.addCard(c.Account, CustodianCard{c.Point, m.Time, c.Software})
	s.markLost(c.Point, false)
	return nil
}

// RemoveCustodianCard unregisters a card. Its holder or a security officer may send it. It is never refused for leaving too few
// custodians: a stolen card must not count, and registering the card again undoes it.
type RemoveCustodianCard struct {
	Account string `json:"account"`
	Point   []byte `json:"point"`
}

func (c *RemoveCustodianCard) Kind() string { return "custodian.card-gone" }

func (c *RemoveCustodianCard) rules() rules {
	return personal(noScope, effects{loss: lossRules{names: anyLoss.names, confirmed: true}})
}

func (c *RemoveCustodianCard) describe() (string, string) {
	return "account/" + c.Account, "card " + CardCheck(c.Point)
}
func (c *RemoveCustodianCard) validate() error {
	return check(checkAccountName(c.Account), checkPoint(c.Point))
}

func (c *RemoveCustodianCard) apply(s *State, m Meta) error {
	if _, err := s.ownFactors(c.Account, m); err != nil {
		return err
	}
	if s.Custodians[c.Account].card(c.Point) < 0 {
		return refuse("no-card", CardCheck(c.Point))
	}
	s.removeCard(c.Account, c.Point)
	s.markLost(c.Point, true)
	return nil
}

// markLost sets whether a card is lost, if it is also registered for backups. It stays registered there, because only security officers
// can replace it.
func (s *State) markLost(point []byte, lost bool) {
	if i := s.Backup.Cards.find(point); i >= 0 {
		s.Backup.Cards.Known = slices.Clone(s.Backup.Cards.Known)
		s.Backup.Cards.Known[i].Lost = lost
	}
}

// HandOverCard records that another person has a custodian's card, and with it the shares that it opens.
type HandOverCard struct {
	Point   []byte `json:"point"`
	From    string `json:"from,omitempty"` // the account for which it is registered, if there is one
	Account string `json:"account"`
	Holder  string `json:"holder,omitempty"` // the person's name, if the card is registered for backups, too

	Software bool `json:"software,omitempty"`
}

func (c *HandOverCard) Kind() string { return "custodian.hand-over" }
func (c *HandOverCard) rules() rules { return personal(noScope, noEffects) }
func (c *HandOverCard) describe() (string, string) {
	detail := "card " + CardCheck(c.Point) + " of " + cmp.Or(c.From, "no current custodian") + " with its shares"
	if c.Holder != "" {
		detail += "; for backups, its holder is " + c.Holder
	}
	return "account/" + c.Account, detail + "; both people have to change its PIN"
}

func (c *HandOverCard) validate() error {
	return check(checkPoint(c.Point), checkAccountName(c.Account), checkText("the former holder", c.From, maxHolder),
		checkText("the name of the person who has the card", c.Holder, maxHolder))
}

func (c *HandOverCard) apply(s *State, m Meta) error {
	from := s.CardCustodian(c.Point)
	shares := s.SharesOn(c.Point)
	switch _, exists := s.Accounts[c.Account]; {
	case !exists:
		return refuse("no-account", c.Account)
	case from == "" && len(shares) == 0:
		return refuse("no-card", CardCheck(c.Point))
	case from != c.From:
		return refuse("custodian-cards-changed", cmp.Or(from, c.From))
	// A hand-over needs approvals only for the access that it widens (access_widening.go). Without a share that changes hands it would
	// need none, although the card gets the account's next shares.
	case !slices.ContainsFunc(shares, func(share SlotShare) bool { return share.Account != c.Account }):
		return refuse("card-without-shares", CardCheck(c.Point))
	case len(s.Custodians[c.Account].Cards) > 0: // the first card must authorize a second: see AddCustodianCard
		return refuse("card-has-holder", c.Account)
	}

	for _, share := range shares {
		if own, has := share.Split.Share(c.Account); has && own.Index != share.Index {
			return refuse("card-two-shares", c.Account, share.Slot)
		}
		// The card was removed from the share's holder, who still has the share on another card.
		if share.Account != from && len(s.CardsOf(share.Share)) > 0 {
			return refuse("card-is-a-copy", CardCheck(c.Point), share.Slot, share.Account)
		}
	}

	if from != "" {
		s.removeCard(from, c.Point)
	}

	s.addCard(c.Account, CustodianCard{c.Point, m.Time, c.Software})
	for _, share := range shares {
		share.Account = c.Account
		if err := s.holds(share.Slot, share.Share); err != nil {
			return err
		}
		s.putShare(share.Slot, share.Split.ID, share.Share)
	}

	if s.Backup.Cards.find(c.Point) < 0 {
		return nil
	}
	if strings.TrimSpace(c.Holder) == "" {
		return refuse("card-for-backups", CardCheck(c.Point))
	}
	return (&PutBackupCard{Point: c.Point, Holder: c.Holder}).apply(s, m)
}

// Refuses returns why a command would be refused in this state, apart from policies, or nil. It is for commands that people
// must prepare, such as by presenting a card.
func (s *State) Refuses(cmd Command, actor Actor, node string) error {
	m := Meta{Time: s.lastTime(), Node: node, Actor: actor}
	if err := check(cmd.validate(), s.Follows(cmd), s.authorize(cmd, m)); err != nil {
		return err
	}
	return cmd.apply(s.scratchCopy(), m)
}
