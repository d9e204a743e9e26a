package model

import (
	"slices"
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

// FewestCustodians is the lowest threshold. One person may be enough with a smart card; with a passphrase, that is manual mode.
func FewestCustodians(cards bool) int {
	if cards {
		return 1
	}
	return 2
}

// CheckSealed requires a share to be encrypted either for a custodian key or for cards.
func (share Share) CheckSealed() error {
	if len(share.Cards) > 0 {
		if share.Key != "" || len(share.Sealed) > 0 {
			return Errorf(Invalid, "the share of %q is encrypted both for cards and for a passphrase", Clip(share.Account))
		}
		return CheckCardShares(share.Cards)
	}
	if len(share.Sealed) == 0 || len(share.Sealed) > MaxSealedShare {
		return Errorf(Invalid, "the encrypted share of %q has %d bytes; it must have 1 to %d", Clip(share.Account), len(share.Sealed), MaxSealedShare)
	}
	return CheckToken("key id", share.Key)
}

// Forget drops the generations that no token has any more, and all of them when no node wants the newest.
// It makes a new list.
func (s *Slot) Forget() {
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

// Leaves takes a node out of the newest split: its token has a code of its own again.
func (s *Slot) Leaves(node string) {
	p, ok := s.Newest()
	if !ok || !slices.Contains(p.Nodes, node) {
		return
	}
	p.Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(n string) bool { return n == node })
	s.Custody = append(slices.Clone(s.Custody[:len(s.Custody)-1]), p)
}
