package custody

import (
	"bytes"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// The holder of a card for backups has no account, and the state machine counts equal names as one person. So each name that somebody
// enters gets the spelling that is registered for that person. The state machine cannot do that: Unicode changes between versions.

// foldName removes what does not tell people apart: case, spacing, invisible characters, and the encoding of accents.
func foldName(name string) string {
	visible := strings.Map(func(r rune) rune {
		if unicode.In(r, unicode.Cf, unicode.Variation_Selector) {
			return -1
		}
		return r
	}, name)

	folded := norm.NFKC.String(cases.Fold().String(norm.NFKC.String(visible)))
	return strings.Join(strings.Fields(folded), " ")
}

// SameHolder reports whether two names of holders differ at most in their spelling.
func SameHolder(a, b string) bool { return foldName(a) == foldName(b) }

// HasCheck reports whether a text is the check value of a card, with or without spaces.
func HasCheck(k model.BackupCard, text string) bool {
	return strings.EqualFold(strings.ReplaceAll(k.Check(), " ", ""), strings.Join(strings.Fields(text), ""))
}

// A Holder is a person who gets a card for backups.
type Holder struct {
	Name  string   // as it is registered, if the person has cards
	Cards []string // the check values of those cards
}

// FindHolder returns the person who is meant by the name that was entered for a card. point is nil for a new card. A registered card does
// not count as the person's, so that a hand-over can correct the spelling of its holder.
func FindHolder(cards model.BackupCards, name string, point []byte) (Holder, error) {
	if foldName(name) == "" {
		return Holder{}, acts.Refuse("name the person who has the card")
	}

	name = strings.TrimSpace(name)
	h := Holder{Name: strings.Join(strings.Fields(name), " ")}
	exact := false // stored data can have several spellings
	for _, k := range cards.Known {
		if HasCheck(k, name) {
			return Holder{}, acts.Refuse("%s is the check value of a card: name the person who has the card", k.Check())
		}
		if bytes.Equal(k.Point, point) || !SameHolder(k.Holder, name) {
			continue
		}

		h.Cards = append(h.Cards, k.Check())
		if !exact {
			h.Name = k.Holder
			exact = k.Holder == name
		}
	}
	return h, nil
}

// CheckShown refuses the answer to a request that has not shown its card as a further one of this person, who got a card meanwhile.
func (h Holder) CheckShown(r card.Request) error {
	if len(h.Cards) > 0 && (len(r.Beside) == 0 || h.Name != r.Holder) {
		return acts.Refuse("the card %s was registered for %s in the meantime: begin again, with a different name if this is another person",
			h.Cards[0], h.Name)
	}
	return nil
}
