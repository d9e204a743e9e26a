package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/term"
)

// secrets asks for codes: on a terminal without showing them, otherwise one to a line of standard input.
// They are never arguments, because those are visible to every user of the machine.
func (a *app) secrets(prompts ...string) ([][]byte, error) {
	var all [][]byte
	for _, prompt := range prompts {
		secret, err := a.once(prompt, a.readSecret)
		if err != nil {
			return nil, err
		}
		all = append(all, secret)
	}
	return all, nil
}

// once asks for a secret, unless it was entered for another node of the same command.
func (a *app) once(prompt string, ask func(prompt string) ([]byte, error)) ([]byte, error) {
	if secret, ok := a.entered[prompt]; ok {
		return bytes.Clone(secret), nil
	}
	secret, err := ask(prompt)
	if err == nil && a.entered != nil {
		a.entered[prompt] = bytes.Clone(secret)
	}
	return secret, err
}

func (a *app) readSecret(prompt string) ([]byte, error) {
	if f := terminalOf(a.in); f != nil {
		defer a.progress.pause()()
		fmt.Fprintf(a.err, "%s: ", prompt)
		defer fmt.Fprintln(a.err)
		return term.ReadPassword(int(f.Fd()))
	}
	r := bufio.NewReader(a.in)
	a.in = r
	line, err := r.ReadBytes('\n')
	if err != nil && !(errors.Is(err, io.EOF) && len(line) > 0) {
		return nil, fmt.Errorf("%s: nothing to read on standard input: %w", prompt, err)
	}
	return bytes.TrimRight(line, "\r\n"), nil
}

// isTerminal reports whether the command can prompt a user.
func (a *app) isTerminal() bool { return terminalOf(a.in) != nil }

// ask prompts at the terminal, and returns the answer without its line break. It does not read ahead, so later prompts get the rest.
func (a *app) ask(prompt string) (string, error) {
	defer a.progress.pause()()
	fmt.Fprint(a.err, prompt)
	var line []byte
	for one := make([]byte, 1); ; line = append(line, one[0]) {
		if _, err := io.ReadFull(a.in, one); err != nil || one[0] == '\n' {
			return string(line), err
		}
	}
}

// newSecret asks for a code that is being chosen: twice on a terminal, where a slip would not be seen.
func (a *app) newSecret(prompt string) ([]byte, error) {
	return a.once(prompt, func(prompt string) ([]byte, error) {
		secret, err := a.readSecret(prompt)
		if err != nil || !a.isTerminal() {
			return secret, err
		}
		again, err := a.readSecret("Repeat it")
		defer clear(again)
		if err == nil && !bytes.Equal(secret, again) {
			return nil, errors.New("the two entries differ")
		}
		return secret, err
	})
}

// confirm asks before something is overwritten or believed. Where nobody can be asked, only --yes goes on.
func (a *app) confirm(yes bool, question string) error {
	if yes {
		return nil
	}
	return a.agree(question, "--yes")
}

// agree asks whether to go on. flags say so beforehand.
func (a *app) agree(question, flags string) error {
	if a.review.ask { // the next call that changes something asks
		a.review.question = strings.TrimSpace(a.review.question + "\n" + question)
		return nil
	}
	return a.askToGoOn(question, flags)
}

func (a *app) askToGoOn(question, flags string) error {
	if !a.isTerminal() {
		return fmt.Errorf("%s Nothing was changed, because there is no terminal to ask on. To confirm, add %s", question, flags)
	}
	if !strings.HasSuffix(question, "?") {
		question += " Continue?"
	}
	line, err := a.ask(question + " [y/N] ")
	if answer := strings.ToLower(strings.TrimSpace(line)); err == nil && (answer == "y" || answer == "yes") {
		return nil
	}
	return errors.New("nothing was changed")
}

// offer asks at the terminal whether to take a precaution. An empty answer is yes.
func (a *app) offer(question string) (bool, error) {
	for {
		line, err := a.ask(question + " [Y/n] ")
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
