package commands

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// PutBackupCard registers a card, or changes its holder.
type PutBackupCard struct {
	Point  []byte `json:"point"`
	Holder string `json:"holder"`
}

func (c *PutBackupCard) Kind() string { return "backup.card" }

func (c *PutBackupCard) Describe() (string, string) {
	return "backup/card/" + model.CardCheck(c.Point), "for " + c.Holder
}

func (c *PutBackupCard) Validate() error {
	if strings.TrimSpace(c.Holder) == "" {
		return model.Errorf(model.Invalid, "name the person who has the card")
	}
	return model.Check(model.CheckPoint(c.Point), model.CheckText("the name of the person who has the card", c.Holder, model.MaxHolderName))
}

// RemoveBackupCard forgets a card.
type RemoveBackupCard struct {
	Point []byte `json:"point"`
}

func (c *RemoveBackupCard) Kind() string { return "backup.card-gone" }

func (c *RemoveBackupCard) Describe() (string, string) {
	return "backup/card/" + model.CardCheck(c.Point), ""
}

func (c *RemoveBackupCard) Validate() error { return model.CheckPoint(c.Point) }

// ProtectBackups sets the cards that open the keys in backups from now on.
type ProtectBackups struct {
	Need  int      `json:"need"`
	Cards [][]byte `json:"cards"` // points; several of one person open the same share
	Lock  []byte   `json:"lock"`  // of the new backup key

	Replaces string `json:"replaces,omitempty"` // digest of the lock that its author saw; "": there was none

	// Holders has the holder of each card. The lock has one share for each of them, so it is wrong once a card changes hands.
	Holders []string `json:"holders,omitempty"`
}

func (c *ProtectBackups) Kind() string { return model.ActBackupCards }

func (c *ProtectBackups) Describe() (string, string) {
	var checks []string
	for i, p := range c.Cards {
		checks = append(checks, model.CardCheck(p))
		if i < len(c.Holders) {
			checks[i] += fmt.Sprintf(" of %q", c.Holders[i])
		}
	}
	return "backup/cards", fmt.Sprintf("%d of %s: %s", c.Need, model.Plural(len(c.Cards), "card"), strings.Join(checks, ", "))
}

func (c *ProtectBackups) Validate() error {
	if n := len(c.Cards); n > model.MaxBackupCards || c.Need < 1 || c.Need > n {
		return model.Errorf(model.Invalid, "%d of %d cards cannot open the keys in backups", c.Need, len(c.Cards))
	}
	if len(c.Lock) == 0 || len(c.Lock) > model.MaxKeyLock {
		return model.Errorf(model.Invalid, "the lock of the backup key has %d bytes; at most %d are allowed", len(c.Lock), model.MaxKeyLock)
	}
	if n := len(c.Holders); n > 0 && n != len(c.Cards) {
		return model.Errorf(model.Invalid, "%s are named for %s", model.Plural(n, "holder"), model.Plural(len(c.Cards), "card"))
	}

	for _, holder := range c.Holders {
		if err := model.CheckText("the name of the person who has the card", holder, model.MaxHolderName); err != nil {
			return err
		}
	}
	return model.CheckEach(c.Cards, model.CheckPoint)
}
