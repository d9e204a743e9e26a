package base

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/node/status/words"
)

// Secrets asks for codes: on a terminal without showing them, otherwise one to a line of standard input.
// They are never arguments, because those are visible to every user of the machine.
func (a *App) Secrets(prompts ...string) ([][]byte, error) {
	var all [][]byte
	for _, prompt := range prompts {
		secret, err := a.once(prompt, a.ReadSecret)
		if err != nil {
			return nil, err
		}
		all = append(all, secret)
	}
	return all, nil
}

// once asks for a secret, unless it was entered for another node of the same command.
func (a *App) once(prompt string, ask func(prompt string) ([]byte, error)) ([]byte, error) {
	if secret, ok := a.entered[prompt]; ok {
		return bytes.Clone(secret), nil
	}
	secret, err := ask(prompt)
	if err == nil && a.entered != nil {
		a.entered[prompt] = bytes.Clone(secret)
	}
	return secret, err
}

// ReadSecret asks for one secret. Unlike Secrets, it asks again for each node of a command.
func (a *App) ReadSecret(prompt string) ([]byte, error) {
	defer a.pauseForPrompt()()

	in := a.Input()
	if _, taken := a.In.(fileOnInput); taken {
		terminal, err := os.Open("/dev/tty")
		if err != nil {
			return nil, fmt.Errorf("%s: %w", prompt, errFileOnInput)
		}
		defer terminal.Close()
		in = secrets.NewReader(terminal)
	}

	secret, err := in.Secret(a.Err, prompt)
	switch {
	case errors.Is(err, io.EOF):
		return nil, fmt.Errorf("%s: nothing to read on standard input: %w", prompt, err)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", prompt, err)
	}

	a.padded = a.padded || words.IsPadded(secret)
	return secret, nil
}

// pauseForPrompt lets a person see a prompt: no progress covers it, and it does not wait for the output of other nodes.
func (a *App) pauseForPrompt() (resume func()) {
	if a.IsTerminal() {
		a.output.show()
	}
	return a.Progress.Pause()
}

// IsTerminal reports whether the command can prompt a user.
func (a *App) IsTerminal() bool { return TerminalOf(a.In) != nil }

// Ask prompts at the terminal, and returns the answer without its line break. It does not read ahead, so later prompts get the rest.
func (a *App) Ask(prompt string) (string, error) {
	defer a.pauseForPrompt()()
	fmt.Fprint(a.Err, prompt)
	line, err := a.Input().Line()
	return string(line), err
}

// ErrEntriesDiffer is the error of NewSecret for a slip.
var ErrEntriesDiffer = errors.New("the two entries differ")

// NewSecret asks for a secret that is being chosen: twice on a terminal, where a slip would not be seen.
func (a *App) NewSecret(prompt string) ([]byte, error) {
	return a.NewCheckedSecret(prompt, func([]byte) error { return nil })
}

// NewCheckedSecret is NewSecret that refuses an unfit secret before it is repeated.
func (a *App) NewCheckedSecret(prompt string, check func([]byte) error) ([]byte, error) {
	return a.once(prompt, func(prompt string) ([]byte, error) { return a.readNewSecret(prompt, check) })
}

func (a *App) readNewSecret(prompt string, check func([]byte) error) ([]byte, error) {
	secret, err := a.ReadSecret(prompt)
	if err != nil {
		return nil, err
	}
	if err := check(secret); err != nil {
		clear(secret)
		return nil, err
	}
	if !a.IsTerminal() {
		return secret, nil
	}

	again, err := a.ReadSecret("Repeat it")
	defer clear(again)
	if err == nil && !bytes.Equal(secret, again) {
		return nil, ErrEntriesDiffer
	}
	return secret, err
}

// Confirm asks before something is overwritten or believed. Where nobody can be asked, only --yes goes on.
func (a *App) Confirm(yes bool, question string) error {
	if yes {
		return nil
	}
	return a.Agree(question, "--yes")
}

// Agree asks whether to go on. flags say so beforehand.
func (a *App) Agree(question, flags string) error {
	if !a.IsTerminal() {
		return fmt.Errorf("%s Nothing was changed, because there is no terminal to ask on. To confirm, add %s", question, flags)
	}
	if !strings.HasSuffix(question, "?") {
		question += " Continue?"
	}
	line, err := a.Ask(question + " [y/N] ")
	if answer := strings.ToLower(strings.TrimSpace(line)); err == nil && (answer == "y" || answer == "yes") {
		return nil
	}
	return errors.New("nothing was changed")
}

// Offer asks at the terminal whether to take a precaution. An empty answer is yes.
func (a *App) Offer(question string) (bool, error) {
	for {
		line, err := a.Ask(question + " [Y/n] ")
		if err != nil {
			return false, errors.New("nothing was changed")
		}
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "", "y", "yes":
			return true, nil
		case "n", "no":
			return false, nil
		}
	}
}

// IsWatched reports whether a person both types and reads. A script that captures the output may still have a terminal as its input.
func (a *App) IsWatched() bool {
	return a.IsTerminal() && a.writesToTerminal() && a.Format != FormatJSON
}

func (a *App) writesToTerminal() bool {
	out := a.Stdout
	if p, ok := out.(progressWriter); ok {
		out = p.to
	}
	return TerminalOf(out) != nil
}

// AskManagementKey asks for the management key of a YubiKey.
func (a *App) AskManagementKey() (string, error) {
	key, err := a.Secrets("Management key of the YubiKey")
	if err != nil {
		return "", err
	}
	defer clear(key[0])
	return string(key[0]), nil
}

// AskSentence has somebody type what they are about to do.
func (a *App) AskSentence(want string) (string, error) {
	prompt := ""
	if a.IsTerminal() {
		prompt = "This cannot be undone. Type this sentence:\n" + want + "\n"
	}
	line, err := a.Ask(prompt)
	if err != nil {
		return "", fmt.Errorf("nothing was changed. To confirm, give this sentence on standard input: %q", want)
	}
	return strings.TrimSpace(line), nil
}

// SendConfirmed sends a request. If it needs confirmation, it prompts the user and sends it again. fields are the confirmation fields of
// the request. flag is the flag that confirms them; if it is empty, each field has its own.
func SendConfirmed[T any](a *App, fields map[string]*bool, flag string, send func() (T, error)) (T, error) {
	for {
		v, err := send()
		refused, ok := errors.AsType[*api.Error](err)
		if !ok || len(refused.Confirm) == 0 || slices.ContainsFunc(refused.Confirm, func(name string) bool { return fields[name] == nil || *fields[name] }) {
			return v, err
		}
		var flags []string
		for _, name := range refused.Confirm {
			flags = append(flags, "--"+strings.ReplaceAll(name, "_", "-"))
		}
		if flag != "" {
			flags = []string{flag}
		}
		if err := a.Agree(refused.Message+".", strings.Join(flags, " ")); err != nil {
			return v, err
		}
		for _, name := range refused.Confirm {
			*fields[name] = true
		}
	}
}
