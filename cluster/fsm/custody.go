package fsm

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Custodian is an account that can hold shares of codes. They are encrypted for its smart cards, or else for its key, whose
// private half is sealed under a passphrase that only the person has.
type Custodian struct {
	Key     string    `json:"key"`    // id of the key pair; a new pair has a new one
	Public  []byte    `json:"public"` // HPKE key, MLKEM1024-P384
	Sealed  string    `json:"sealed"` // private half: argon2id parameters, salt and AES-256-GCM, in text
	Created time.Time `json:"created"`
	Changed time.Time `json:"changed"` // when the passphrase was

	Cards []CustodianCard `json:"cards,omitempty"` // in the order in which they were registered

	Carried map[string]CarriedKey `json:"carried,omitempty"` // by ID
}

// HasPassphrase reports whether the custodian has a key under a passphrase.
func (c Custodian) HasPassphrase() bool { return c.Key != "" }

// A Split is the secret of a generation of authentication codes, in shares: Threshold of its holders together
// rebuild it, and each node derives the code of its token from it. Nobody else ever has it.
type Split struct {
	ID         string    `json:"id"` // of this splitting; other holders of the same secret make another
	Generation int       `json:"generation"`
	Threshold  int       `json:"threshold"`
	Shares     []Share   `json:"shares"` // the shares, by account
	Check      string    `json:"check"`  // hash of the secret, which tells a wrong combination from the right one
	Nodes      []string  `json:"nodes"`  // the nodes whose tokens are to take their code from it, sorted
	Created    time.Time `json:"created"`
	By         string    `json:"by"`

	Cards bool     `json:"cards,omitempty"` // every custodian needs a smart card: no share of this secret was ever under a passphrase
	Stray []string `json:"stray,omitempty"` // check values of lost cards that have shares in earlier splits of this secret

	SealedAs int `json:"sealed_as,omitempty"` // the generation that its shares and codes are bound to, if a rejoin has renumbered it
}

// A Share is one custodian's part of a shared code; see Split.
type Share struct {
	Account string `json:"account"`
	Index   int    `json:"index"`
	Key     string `json:"key"`    // the custodian's key for which it is encrypted
	Sealed  []byte `json:"sealed"` // the share, encrypted with HPKE
	Check   string `json:"check"`  // hash of the share, which tells a wrong one before it is combined

	Cards []CardShare `json:"cards,omitempty"` // instead of Key and Sealed: the share, encrypted for each of the custodian's cards
}

// Holders are the accounts that have a share, in order.
func (p Split) Holders() []string {
	names := make([]string, len(p.Shares))
	for i, share := range p.Shares {
		names[i] = share.Account
	}
	return names
}

// SameSecret reports whether two splits give the same codes.
func (p Split) SameSecret(other Split) bool { return p.Check == other.Check }

// Share finds what an account has of p.
func (p Split) Share(account string) (Share, bool) {
	for _, share := range p.Shares {
		if share.Account == account {
			return share, true
		}
	}
	return Share{}, false
}

// Newest is the split of the newest generation.
func (s Slot) Newest() (Split, bool) {
	if len(s.Custody) == 0 {
		return Split{}, false
	}
	return s.Custody[len(s.Custody)-1], true
}

// Generation is the split of a generation.
func (s Slot) Generation(n int) (Split, bool) {
	for _, p := range s.Custody {
		if p.Generation == n {
			return p, true
		}
	}
	return Split{}, false
}

// NextGeneration returns the number of a new shared code.
func (s Slot) NextGeneration() int {
	last := 0
	for _, p := range s.Custody {
		last = max(last, p.Generation)
	}
	return last + 1
}

// Due tells whether a node's token is to take its code from the newest split, and has not yet.
func (s Slot) Due(node string) bool {
	p, ok := s.Newest()
	seat, here := s.Seats[node]
	return ok && here && slices.Contains(p.Nodes, node) && (seat.Mode != Shared || seat.Generation != p.Generation)
}

// Live is how many holders of p can still give their share: they have their account, the right to open
// the slot, and a key or card that the share is encrypted for.
func (s *State) Live(slot string, p Split) (n int) {
	for _, share := range p.Shares {
		if s.holds(slot, share) == nil {
			n++
		}
	}
	return n
}

// holds tells why the owner of a share cannot give it, nil when they can.
func (s *State) holds(slot string, share Share) error {
	if len(share.Cards) > 0 && len(s.CardsOf(share)) == 0 {
		if _, exists := s.Accounts[share.Account]; !exists {
			return refuse("no-account", share.Account)
		}
		return refuse("share-of-old-card", share.Account, slot)
	}
	if err := s.mayHold(slot, share.Account); err != nil {
		return err
	}
	if len(share.Cards) == 0 && !s.Custodians[share.Account].opens(share) {
		return refuse("share-of-old-key", share.Account)
	}
	return nil
}

func (s *State) mayHold(slot, account string) error {
	if _, ok := s.Custodians[account]; !ok {
		return refuse("no-custodian-key", account)
	}
	for _, node := range sorted(s.Nodes) { // any member will do: roles are the same on all
		return Authorize(s, Actor{Kind: ByAccount, Name: account}, node, MayActivate, slot)
	}
	return nil
}

// Holds tells why an account cannot give its share of p, nil when it can.
func (s *State) Holds(slot, account string, p Split) error {
	share, ok := p.Share(account)
	if !ok {
		return Errorf(Denied, "%q holds no share of slot %q", account, slot)
	}
	if s.Slots[slot].hasReplaced(account, p) {
		return refuse("custodian-replaced", account, slot)
	}
	return s.holds(slot, share)
}

var sealedPattern = regexp.MustCompile(`^\$argon2id\$v=19\$m=[0-9]{1,9},t=[0-9]{1,3},p=[0-9]{1,3}\$[A-Za-z0-9+/]+\$[A-Za-z0-9+/]+$`)

// PutCustodian gives the acting account a custodian key (New, or another one), or another passphrase for
// the key that it has. Nobody can do that for somebody else.
type PutCustodian struct {
	Account string `json:"account"`
	Key     string `json:"key"`
	Public  []byte `json:"public,omitempty"` // of a new key; empty: the key stays, and is sealed anew
	Sealed  string `json:"sealed"`
}

func (c *PutCustodian) Kind() string { return "custodian.put" }

func (c *PutCustodian) rules() rules { // no custodian alone destroys what others guard with them
	return personal(noScope, effects{loss: lossRules{refused: true}})
}

func (c *PutCustodian) describe() (string, string) {
	if len(c.Public) > 0 {
		return "account/" + c.Account, "a new custodian key"
	}
	return "account/" + c.Account, "another custodian passphrase"
}

func (c *PutCustodian) validate() error {
	if len(c.Sealed) > maxSealedKey || !sealedPattern.MatchString(c.Sealed) { // it may be anything: not for a message
		return Errorf(Invalid, "the custodian key of %q is not encrypted in a known format", clip(c.Account))
	}
	if len(c.Public) > maxCustodianKey {
		return Errorf(Invalid, "the public custodian key is too long: %d bytes, at most %d are allowed", len(c.Public), maxCustodianKey)
	}
	return check(checkAccountName(c.Account), checkToken("key id", c.Key))
}

func (c *PutCustodian) apply(s *State, m Meta) error {
	if _, err := s.personal(c.Account, m); err != nil {
		return err
	}
	old, exists := s.Custodians[c.Account]
	switch {
	case len(c.Public) > 0 && exists && old.Key == c.Key:
		return refuse("custodian-key-same")
	case len(c.Public) > 0:
		old = Custodian{Key: c.Key, Public: c.Public, Created: m.Time, Cards: old.Cards}
	case !exists || old.Key != c.Key:
		return refuse("custodian-key-replaced")
	}
	old.Sealed, old.Changed = c.Sealed, m.Time
	before := *s
	s.Custodians = with(s.Custodians, c.Account, old)
	return s.keepsCustodians(&before, c.Account)
}

// PutSplit publishes a split: of a new secret (the next generation), or of the same secret to other
// holders (the same generation). Base names the newest split that it was made for, so that of two people
// who change at once one is refused.
type PutSplit struct {
	Slot  string `json:"slot"`
	Base  string `json:"base,omitempty"` // empty: there is none yet
	Split Split  `json:"split"`          // Created, By and Stray are set by apply
}

func (c *PutSplit) Kind() string { return "custody.put" }
func (c *PutSplit) rules() rules {
	return scriptable(naming(c.Slot).on(c.Split.Nodes...), effects{renews: c.Slot})
}

func (c *PutSplit) describe() (string, string) {
	p := c.Split
	holders := p.Holders()
	for i, share := range p.Shares {
		for _, card := range share.Cards {
			holders[i] += " [card " + CardCheck(card.Point) + "]"
		}
	}
	detail := "generation " + strconv.Itoa(p.Generation) + ", " + strconv.Itoa(p.Threshold) + " of " + strings.Join(holders, ", ")
	if p.Cards {
		detail += "; smart cards are required"
	}
	return "slot/" + c.Slot, detail
}

func (c *PutSplit) validate() error {
	p := &c.Split
	least := FewestCustodians(p.Cards)
	if n := len(p.Shares); n < least || n > maxHolders {
		return Errorf(Invalid, "%s: a code is shared by %d to %d people", plural(n, "custodian"), least, maxHolders)
	}
	if p.Cards && (p.Threshold < 1 || slices.ContainsFunc(p.Shares, func(s Share) bool { return len(s.Cards) == 0 })) {
		return Errorf(Invalid, "a slot that requires smart cards needs at least one custodian, and a card for each")
	}
	if p.Threshold < least {
		return Errorf(Invalid, "with a threshold of %d, one person alone could activate the slot: choose at least 2, or use manual mode", p.Threshold)
	}
	if p.Threshold > len(p.Shares) {
		return Errorf(Invalid, "%d of %d custodians cannot be required: choose a threshold that is not larger than the number of custodians", p.Threshold, len(p.Shares))
	}
	if err := check(checkLabel(c.Slot), checkToken("split id", p.ID), checkRange("generation", p.Generation, 1, maxGeneration), checkHash("check value", p.Check)); err != nil {
		return err
	}
	if err := optional(c.Base, checkToken("split id", c.Base)); err != nil {
		return err
	}
	if len(p.Nodes) == 0 || !slices.IsSorted(p.Nodes) {
		return Errorf(Invalid, "the nodes whose tokens take the shared code are missing or not in order")
	}
	return check(checkNames("shared code", p.Nodes, maxNodes), checkShares(p.Shares))
}

// FewestCustodians is the lowest threshold. One person may be enough with a smart card; with a passphrase, that is manual mode.
func FewestCustodians(cards bool) int {
	if cards {
		return 1
	}
	return 2
}

func checkShares(shares []Share) error {
	taken := map[int]bool{}
	for i, share := range shares {
		if err := check(checkAccountName(share.Account), checkRange("index of a share", share.Index, 1, maxHolders),
			share.checkSealed(), checkHash("check value", share.Check)); err != nil {
			return err
		}
		switch {
		case i > 0 && shares[i-1].Account == share.Account:
			return Errorf(Invalid, "%q is named twice: each custodian has one share", share.Account)
		case i > 0 && shares[i-1].Account > share.Account:
			return Errorf(Invalid, "the shares are not in the order of their holders")
		case taken[share.Index]:
			return Errorf(Invalid, "two shares have the index %d", share.Index)
		}
		taken[share.Index] = true
	}
	return nil
}

// checkSealed requires a share to be encrypted either for a custodian key or for cards.
func (share Share) checkSealed() error {
	if len(share.Cards) > 0 {
		if share.Key != "" || len(share.Sealed) > 0 {
			return Errorf(Invalid, "the share of %q is encrypted both for cards and for a passphrase", clip(share.Account))
		}
		return checkCardShares(share.Cards)
	}
	if len(share.Sealed) == 0 || len(share.Sealed) > maxSealedShare {
		return Errorf(Invalid, "the encrypted share of %q has %d bytes; it must have 1 to %d", clip(share.Account), len(share.Sealed), maxSealedShare)
	}
	return checkToken("key id", share.Key)
}

func (c *PutSplit) allowed(s *State, _ Meta) error { return s.checkDisclosure(c.Slot) }

func (c *PutSplit) apply(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}
	newest, some := slot.Newest()
	p := c.Split
	switch {
	case newest.ID != c.Base:
		return refuse("custodians-changed", c.Slot)
	case some && p.ID == newest.ID:
		return refuse("split-same")
	case p.Generation == newest.Generation && p.Check != newest.Check:
		return refuse("split-of-another-code")
	case p.Generation == newest.Generation && !slices.Equal(p.Nodes, newest.Nodes):
		return refuse("split-of-other-nodes")
	case p.Generation == newest.Generation && p.Cards != newest.Cards:
		return refuse("cards-need-new-code", c.Slot)
	case p.Generation != newest.Generation && p.Generation != slot.NextGeneration():
		return refuse("split-out-of-turn", p.Generation, newest.Generation)
	}
	for _, node := range p.Nodes {
		if _, ok := slot.Seats[node]; !ok {
			return refuse("no-token", node, c.Slot)
		}
	}
	for _, share := range p.Shares {
		if err := s.holds(c.Slot, share); err != nil {
			return err
		}
		if n := len(share.Cards); n > 0 && (len(s.CardsOf(share)) != n || len(s.Custodians[share.Account].Cards) != n) {
			return refuse("custodian-cards-changed", share.Account)
		}
	}
	p.Created, p.By, p.Stray = m.Time, m.Actor.String(), nil
	slot.Custody = slices.Clone(slot.Custody)
	if some && p.Generation == newest.Generation {
		p.Stray = s.StrayCards(newest)
		p.Stray = p.Stray[:min(len(p.Stray), maxHolders)] // one is enough to ask for a new code
		slot.Custody = slot.Custody[:len(slot.Custody)-1]
	}
	slot.Custody = append(slot.Custody, p)
	if slot.forget(); len(slot.Custody) > maxSplits {
		return refuse("generations-full", c.Slot, len(slot.Custody)-1)
	}
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}

// forget drops the generations that no token has any more, and all of them when no node wants the newest.
// It makes a new list.
func (s *Slot) forget() {
	used := map[int]bool{}
	for _, seat := range s.Seats {
		used[seat.Generation], used[seat.Next] = true, true
	}
	if p, ok := s.Newest(); ok && len(p.Nodes) > 0 {
		used[p.Generation] = true
	}
	var kept []Split
	for _, p := range s.Custody {
		if used[p.Generation] {
			kept = append(kept, p)
		}
	}
	s.Custody = kept
}

// leaves takes a node out of the newest split: its token has a code of its own again.
func (s *Slot) leaves(node string) {
	p, ok := s.Newest()
	if !ok || !slices.Contains(p.Nodes, node) {
		return
	}
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(n string) bool { return n == node })
	s.Custody = append(slices.Clone(s.Custody[:len(s.Custody)-1]), p)
}

// keepsShared refuses to forget a node's token while its code is that of custodians: without the split
// nobody could ever rebuild it. giveUp says that its keys are given up.
func (s *State) keepsShared(label, node string, giveUp bool) error {
	seat, ok := s.Slots[label].Seats[node]
	if !ok || giveUp || seat.Mode != Shared && seat.Next == 0 {
		return nil
	}
	return refuse("code-with-custodians", node, label)
}

// givenUp is the detail of a removal with giveUp.
func givenUp(giveUp bool) string {
	if giveUp {
		return "codes that custodians share are given up"
	}
	return ""
}

// RemoveSplit takes back the newest split, as long as no token has taken its code from it.
type RemoveSplit struct {
	Slot  string `json:"slot"`
	Split string `json:"split"`
}

func (c *RemoveSplit) Kind() string               { return "custody.remove" }
func (c *RemoveSplit) rules() rules               { return scriptable(naming(c.Slot), noEffects) }
func (c *RemoveSplit) describe() (string, string) { return "slot/" + c.Slot, "split " + c.Split }
func (c *RemoveSplit) validate() error {
	return check(checkLabel(c.Slot), checkToken("split id", c.Split))
}

func (c *RemoveSplit) apply(s *State, m Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}
	p, ok := slot.Newest()
	if !ok || p.ID != c.Split {
		return refuse("custodians-gone", c.Slot)
	}
	for _, node := range sorted(slot.Seats) {
		if seat := slot.Seats[node]; seat.Generation == p.Generation || seat.Next == p.Generation {
			return refuse("code-of-custodians", node)
		}
	}
	slot.Custody = slices.Clone(slot.Custody[:len(slot.Custody)-1])
	slot.forget()
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}
