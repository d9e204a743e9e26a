package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The keys in backups can be protected by smart cards, so that it takes several people to open them. This file registers the cards, and
// sets which of them open the backup key.

// BackupCards holds the smart cards for backups. Once cards protect the keys in backups, those keys are never again written
// for the recovery code alone: if a card is lost, the remaining cards get a new backup key.
type BackupCards struct {
	Known []BackupCard `json:"known,omitempty"` // in the order in which they were registered
	Need  int          `json:"need,omitempty"`  // how many of those with a share open the keys; 0: the recovery code alone does
	Lock  []byte       `json:"lock,omitempty"`  // of the backup key
	Set   time.Time    `json:"set,omitzero"`
	By    string       `json:"by,omitempty"`
}

// A BackupCard is identified by its public key, because programs read different serial numbers from the same card.
type BackupCard struct {
	Point  []byte    `json:"point"` // uncompressed, on P-256, P-384 or P-521
	Holder string    `json:"holder"`
	Added  time.Time `json:"added"`
	By     string    `json:"by"`
	Share  int       `json:"share,omitempty"` // the number of the share that it opens, from 1; 0: none

	Lost bool `json:"lost,omitempty"` // a custodian who also used it has removed it as lost
}

// IsZero reports whether no card is known.
func (c BackupCards) IsZero() bool { return len(c.Known) == 0 && c.Need == 0 }

// Check returns the check value by which users tell cards apart.
func (c BackupCard) Check() string { return CardCheck(c.Point) }

// CardCheck returns the check value of the card with this public key.
func CardCheck(point []byte) string {
	sum := sha256.Sum256(point)
	return CheckValue(hex.EncodeToString(sum[:]))
}

// find returns the index in c.Known of the card with this public key, or -1.
func (c BackupCards) find(point []byte) int {
	return slices.IndexFunc(c.Known, func(k BackupCard) bool { return bytes.Equal(k.Point, point) })
}

const (
	backupCards    = "backup.cards"
	maxBackupCards = 100
	maxCardShares  = 9
	maxHolder      = 100
)

// PutBackupCard registers a card, or changes its holder.
type PutBackupCard struct {
	Point  []byte `json:"point"`
	Holder string `json:"holder"`
}

func (c *PutBackupCard) Kind() string { return "backup.card" }
func (c *PutBackupCard) rules() rules { return personal(noScope, noEffects) }
func (c *PutBackupCard) describe() (string, string) {
	return "backup/card/" + CardCheck(c.Point), "for " + c.Holder
}

func (c *PutBackupCard) validate() error {
	if strings.TrimSpace(c.Holder) == "" {
		return Errorf(Invalid, "name the person who has the card")
	}
	return check(checkPoint(c.Point), checkText("the name of the person who has the card", c.Holder, maxHolder))
}

func checkPoint(p []byte) error {
	if n := len(p); (n != 65 && n != 97 && n != 133) || p[0] != 4 {
		return Errorf(Invalid, "the public key of a card is a point on P-256, P-384 or P-521")
	}
	return nil
}

func (c *PutBackupCard) apply(s *State, m Meta) error {
	known := slices.Clone(s.Backup.Cards.Known)
	if i := s.Backup.Cards.find(c.Point); i >= 0 {
		// A card with a share must not pass to a person who has another share: fewer people could then open the keys.
		another := func(k BackupCard) bool { return k.Holder == c.Holder && k.Share > 0 && k.Share != known[i].Share }
		if !s.replays(secondShareAllowed) {
			if known[i].Share > 0 && slices.ContainsFunc(known, another) {
				return refuse("card-second-share", c.Holder)
			}
		}
		known[i].Holder = c.Holder
		known[i].Lost = false
	} else if len(known) >= maxBackupCards {
		return refuse("cards-full", fmt.Sprint(maxBackupCards))
	} else {
		known = append(known, BackupCard{Point: c.Point, Holder: c.Holder, Added: m.Time, By: m.Actor.String()})
	}

	s.Backup.Cards.Known = known
	return nil
}

// RemoveBackupCard forgets a card.
type RemoveBackupCard struct {
	Point []byte `json:"point"`
}

func (c *RemoveBackupCard) Kind() string { return "backup.card-gone" }
func (c *RemoveBackupCard) rules() rules { return personal(noScope, noEffects) }
func (c *RemoveBackupCard) describe() (string, string) {
	return "backup/card/" + CardCheck(c.Point), ""
}
func (c *RemoveBackupCard) validate() error { return checkPoint(c.Point) }

func (c *RemoveBackupCard) apply(s *State, _ Meta) error {
	i := s.Backup.Cards.find(c.Point)
	if i < 0 {
		return refuse("no-card", CardCheck(c.Point))
	}
	if s.Backup.Cards.Known[i].Share > 0 {
		return refuse("card-in-use", s.Backup.Cards.Known[i].Holder)
	}
	s.Backup.Cards.Known = slices.Delete(slices.Clone(s.Backup.Cards.Known), i, i+1)
	return nil
}

// ProtectBackups sets the cards that open the keys in backups from now on.
type ProtectBackups struct {
	Need  int      `json:"need"`
	Cards [][]byte `json:"cards"` // points; several of one person open the same share
	Lock  []byte   `json:"lock"`  // of the new backup key

	Replaces string `json:"replaces,omitempty"` // digest of the lock that its author saw; "": there was none

	// Holders has the holder of each card. The lock has one share for each of them, so it is wrong once a card changes hands.
	Holders []string `json:"holders,omitempty"`
}

func (c *ProtectBackups) Kind() string { return backupCards }

func (c *ProtectBackups) rules() rules {
	if len(c.Holders) == 0 { // before protocol 4
		return personal(noScope, noEffects)
	}
	return personal(noScope, effects{renews: backupCards})
}
func (c *ProtectBackups) describe() (string, string) {
	var checks []string
	for i, p := range c.Cards {
		checks = append(checks, CardCheck(p))
		if i < len(c.Holders) {
			checks[i] += fmt.Sprintf(" of %q", c.Holders[i])
		}
	}
	return "backup/cards", fmt.Sprintf("%d of %s: %s", c.Need, plural(len(c.Cards), "card"), strings.Join(checks, ", "))
}

func (c *ProtectBackups) validate() error {
	if n := len(c.Cards); n > maxBackupCards || c.Need < 1 || c.Need > n {
		return Errorf(Invalid, "%d of %d cards cannot open the keys in backups", c.Need, len(c.Cards))
	}
	if len(c.Lock) == 0 || len(c.Lock) > maxKeyLock {
		return Errorf(Invalid, "the lock of the backup key has %d bytes; at most %d are allowed", len(c.Lock), maxKeyLock)
	}
	if n := len(c.Holders); n > 0 && n != len(c.Cards) {
		return Errorf(Invalid, "%s are named for %s", plural(n, "holder"), plural(len(c.Cards), "card"))
	}

	for _, holder := range c.Holders {
		if err := checkText("the name of the person who has the card", holder, maxHolder); err != nil {
			return err
		}
	}
	return checkEach(c.Cards, checkPoint)
}

func (c *ProtectBackups) apply(s *State, m Meta) error {
	old := s.Backup.Cards
	switch {
	case s.Backup.Code.Digest() == "":
		return refuse("cards-before-code")
	case c.Replaces != old.Digest():
		return refuse("cards-changed")
	case c.Need < old.Need:
		return refuse("cards-fewer", fmt.Sprint(old.Need))
	}

	// All cards of one holder open the same share.
	known := slices.Clone(old.Known)
	shares := map[string]int{}
	for i := range known {
		known[i].Share = 0
	}

	for n, p := range c.Cards {
		i := old.find(p)
		if i < 0 {
			return refuse("no-card", CardCheck(p))
		}
		if n < len(c.Holders) && c.Holders[n] != known[i].Holder {
			return refuse("card-handed-over", CardCheck(p), known[i].Holder)
		}
		if known[i].Share > 0 {
			return refuse("card-twice", known[i].Holder)
		}
		if shares[known[i].Holder] == 0 {
			shares[known[i].Holder] = len(shares) + 1
		}
		known[i].Share = shares[known[i].Holder]
	}

	if len(shares) > maxCardShares {
		return refuse("card-holders", fmt.Sprint(maxCardShares))
	}
	if c.Need > len(shares) {
		return refuse("cards-of-few", fmt.Sprint(c.Need), fmt.Sprint(len(shares)))
	}

	s.retireBackupKey()
	s.Backup.Cards = BackupCards{Known: known, Need: c.Need, Lock: c.Lock, Set: m.Time, By: m.Actor.String()}
	s.Backup.Code.Lock = nil // no backup is made for the code alone any more
	s.rechecked(ItemCards)
	return nil
}

// Digest identifies the backup key that cards open. It is "" if there is none.
func (c BackupCards) Digest() string {
	if len(c.Lock) == 0 {
		return ""
	}
	sum := sha256.Sum256(c.Lock)
	return hex.EncodeToString(sum[:])
}

// Lacking returns how many more people with a card that is not lost it would take to open the keys in backups.
func (c BackupCards) Lacking() int {
	shares := map[int]bool{}
	for _, k := range c.Known {
		if k.Share > 0 && !k.Lost {
			shares[k.Share] = true
		}
	}
	return max(0, c.Need-len(shares))
}
