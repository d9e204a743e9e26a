package world

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Cards are tokens of another SoftHSM, which commands use as their reader.
const CardPIN = "123456"

func (w *World) ReaderEnvironment() []string {
	return append(os.Environ(), "SOFTHSM2_CONF="+filepath.Join(w.Dir, "softhsm2.conf"), "KEYFERRY_CARD_MODULE="+SoftHSM)
}

var opensKeys = regexp.MustCompile(`^(backup drill|backup change finish|keys restore|cluster restore|domains |backup restore .* --(all-slots|slot))`)

// withReader adds the cards to a command that opens the keys of a backup or a domain.
func (w *World) withReader(input string, args []string) (string, []string) {
	if len(w.Cards) == 0 || !opensKeys.MatchString(strings.Join(args, " ")) {
		return input, args
	}
	return input + strings.Repeat(CardPIN+"\n", 12), append(slices.Clone(args), "--reader")
}
