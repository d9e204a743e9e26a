package explore

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var cardActions = []action{
	{name: "use-card", weight: 1, takes: aNode, ops: "CreateCardRequest AddCard UseCards RemoveCard AnswerBackupCard AnswerDrillCard",
		run: func(w *world.World, t world.Target) error { return useCard(w, t.M) }},
}

// insertCard creates a card, unless the reader has it.
func insertCard(w *world.World, m *world.Machine, label string) error {
	if findToken(filepath.Join(w.Dir, "tokens"), label) != "" {
		return nil
	}
	cmd := exec.Command("softhsm2-util", "--init-token", "--free", "--label", label, "--pin", world.CardPIN, "--so-pin", world.CardPIN)
	cmd.Env = w.ReaderEnvironment()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("creating a card: %w: %s", err, out)
	}
	_, err := w.Typed(m, world.CardPIN, "card", "prepare", "--card", label)
	return err
}

// useCard lets a new card open the keys in backups, in the place of the earlier one.
func useCard(w *world.World, m *world.Machine) error {
	card := fmt.Sprintf("card%d", len(w.Transcript))
	previous := w.Card
	if err := insertCard(w, m, card); err != nil {
		return err
	}
	if _, err := w.Change(m, "", world.CardPIN, "backup", "cards", "add", card, "--reader", "--card", card); err != nil {
		return err
	}
	if _, err := w.Change(m, "", "", "backup", "cards", "use", card, "--need", "1", "--yes"); err != nil {
		return err
	}

	w.Card = card
	w.Cards = append([]string{card}, w.Cards...)
	if err := afterNewLock(w, m, w.Code); err != nil || previous == "" {
		return err
	}
	_, err := w.Change(m, "", "", "backup", "cards", "remove", previous)
	return err
}

// moveReplacedCards takes the cards that were replaced out of the reader, or puts them back.
func moveReplacedCards(w *world.World, from, to string) (err error) {
	for _, card := range w.Cards {
		if card != w.Card {
			err = errors.Join(err, moveToken(w.Dir, from, to, card))
		}
	}
	return err
}
