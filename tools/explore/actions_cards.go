package explore

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Cards are tokens of another SoftHSM, which commands use as their reader.
const cardPIN = "123456"

var cardActions = []action{
	{name: "use-card", weight: 1, takes: aNode, ops: "CreateCardRequest AddCard UseCards RemoveCard AnswerBackupCard AnswerDrillCard",
		when: func(w *world, _ target) bool { return w.program.domains }, run: func(w *world, t target) error { return w.useCard(t.m) }},
}

func (w *world) readerEnvironment() []string {
	return append(os.Environ(), "SOFTHSM2_CONF="+filepath.Join(w.dir, "softhsm2.conf"), "KEYFERRY_CARD_MODULE="+softHSM)
}

// insertCard creates a card, unless the reader has it.
func (w *world) insertCard(m *machine, label string) error {
	if findToken(filepath.Join(w.dir, "tokens"), label) != "" {
		return nil
	}
	cmd := exec.Command("softhsm2-util", "--init-token", "--free", "--label", label, "--pin", cardPIN, "--so-pin", cardPIN)
	cmd.Env = w.readerEnvironment()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("creating a card: %w: %s", err, out)
	}
	_, err := w.typed(m, cardPIN, "card", "prepare", "--card", label)
	return err
}

var opensKeys = regexp.MustCompile(`^(backup drill|backup change finish|keys restore|cluster restore|domains |backup restore .* --(all-slots|slot))`)

// withReader adds the cards to a command that opens the keys of a backup or a domain.
func (w *world) withReader(input string, args []string) (string, []string) {
	if len(w.cards) == 0 || !opensKeys.MatchString(strings.Join(args, " ")) {
		return input, args
	}
	return input + strings.Repeat(cardPIN+"\n", 12), append(slices.Clone(args), "--reader")
}

// useCard lets a new card open the keys in backups, in the place of the earlier one.
func (w *world) useCard(m *machine) error {
	card := fmt.Sprintf("card%d", len(w.transcript))
	previous := w.card
	if err := w.insertCard(m, card); err != nil {
		return err
	}
	if _, err := w.change(m, "", cardPIN, "backup", "cards", "add", card, "--reader", "--card", card); err != nil {
		return err
	}
	if _, err := w.change(m, "", "", "backup", "cards", "use", card, "--need", "1", "--yes"); err != nil {
		return err
	}

	w.card = card
	w.cards = append([]string{card}, w.cards...)
	if err := w.afterNewLock(m, w.code); err != nil || previous == "" {
		return err
	}
	_, err := w.change(m, "", "", "backup", "cards", "remove", previous)
	return err
}

// moveReplacedCards takes the cards that were replaced out of the reader, or puts them back.
func (w *world) moveReplacedCards(from, to string) (err error) {
	for _, card := range w.cards {
		if card != w.card {
			err = errors.Join(err, moveToken(w.dir, from, to, card))
		}
	}
	return err
}
