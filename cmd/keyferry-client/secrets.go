package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/sys/files"
	"github.com/spf13/cobra"
)

const maxSecret = 4096

// readCode reads an enrollment code from the terminal, or else all of standard input.
func readCode(c *cobra.Command) (p11client.EnrollmentCode, error) {
	t, err := openTerminal(c)
	if err != nil {
		return p11client.EnrollmentCode{}, err
	} else if t != nil {
		defer t.close()
		return askCode(t.ask)
	}
	text, err := io.ReadAll(io.LimitReader(c.InOrStdin(), maxSecret))
	if err != nil {
		return p11client.EnrollmentCode{}, err
	}
	return p11client.ParseEnrollmentCode(string(text))
}

// askCode joins lines until the checksum fits, because mail programs wrap the code. It ignores the lines before and after it.
func askCode(ask func(prompt string) (string, error)) (p11client.EnrollmentCode, error) {
	var text string
	for prompt := "Enrollment code (not shown)"; ; prompt = "The enrollment code is incomplete or was changed. Paste the rest, or press Enter to stop" {
		pasted, err := ask(prompt)
		if err != nil {
			return p11client.EnrollmentCode{}, err
		}

		for line := range strings.Lines(pasted) {
			if begin := codePattern.FindStringIndex(line); begin != nil {
				text = ""
				line = line[begin[0]:]
			}
			text += line
			if code, err := p11client.ParseEnrollmentCode(text); err == nil {
				return code, nil
			}
		}

		if strings.TrimSpace(pasted) == "" || !codePattern.MatchString(text) {
			return p11client.ParseEnrollmentCode(text)
		}
	}
}

// readPIN reads a PIN from a file, or from standard input for "-". It ignores what editors add. padded has the spaces around the
// PIN, which earlier versions took for a part of it.
func readPIN(c *cobra.Command, path string) (pin, padded string, err error) {
	text, err := readPINFile(c, path)
	if err == nil {
		text, err = files.Text(text)
	}
	if err != nil {
		return "", "", fmt.Errorf("the PIN cannot be read: %w", err)
	}

	pin = strings.TrimSpace(string(text))
	if pin == "" || strings.ContainsFunc(pin, unicode.IsControl) {
		return "", "", errors.New("the PIN must be one line of text")
	}
	if padded = strings.TrimRight(string(text), "\n"); strings.ContainsFunc(padded, unicode.IsControl) {
		padded = pin
	}
	return pin, padded, nil
}

func readPINFile(c *cobra.Command, path string) ([]byte, error) {
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		return io.ReadAll(io.LimitReader(f, maxSecret))
	}

	t, err := openTerminal(c)
	if err != nil {
		return nil, err
	} else if t == nil {
		return io.ReadAll(io.LimitReader(c.InOrStdin(), maxSecret))
	}
	defer t.close()
	text, err := t.ask("PIN")
	return []byte(text), err
}
