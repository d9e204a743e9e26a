package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/internal/secrets"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
)

// maxLines bounds the search for an enrollment code in a pipe, which may never end.
const maxLines = 1000

// readCode reads an enrollment code from the terminal or from standard input.
func readCode(c *cobra.Command) (p11client.EnrollmentCode, error) {
	in := secrets.NewReader(c.InOrStdin())
	if !in.IsTerminal() {
		return pipedCode(in)
	}

	defer in.DiscardPaste()
	return askCode(in, c.ErrOrStderr())
}

// wrappedCode joins lines until the checksum fits, because mail programs wrap the code. It ignores the lines before the code.
type wrappedCode struct{ joined string }

func (w *wrappedCode) add(line []byte) (p11client.EnrollmentCode, error) {
	if begin := codePattern.FindIndex(line); begin != nil {
		w.joined = ""
		line = line[begin[0]:]
	}
	w.joined += string(line)
	return w.parse()
}

func (w *wrappedCode) parse() (p11client.EnrollmentCode, error) {
	return p11client.ParseEnrollmentCode(w.joined)
}
func (w *wrappedCode) begun() bool { return codePattern.MatchString(w.joined) }

// pipedCode reads no further than the end of the first code.
func pipedCode(in *secrets.Reader) (p11client.EnrollmentCode, error) {
	var w wrappedCode
	for range maxLines {
		line, err := in.Line()
		if errors.Is(err, io.EOF) || (w.begun() && codePattern.Match(line)) { // the next code of a list must not stand in for a damaged one
			break
		} else if err != nil {
			return p11client.EnrollmentCode{}, fmt.Errorf("reading the enrollment code: %w", err)
		}

		if code, err := w.add(line); err == nil {
			return code, nil
		}
	}
	return w.parse()
}

// askCode asks until the code is complete, or the user stops.
func askCode(in *secrets.Reader, out io.Writer) (p11client.EnrollmentCode, error) {
	var w wrappedCode
	for prompt := "Enrollment code (not shown)"; ; prompt = "The enrollment code is incomplete or was changed. Paste the rest, or press Enter to stop" {
		fmt.Fprint(out, prompt+": ")
		lines, err := readPaste(in)
		fmt.Fprintln(out)
		if err != nil {
			return p11client.EnrollmentCode{}, err
		}

		for _, line := range lines {
			if code, err := w.add(line); err == nil {
				return code, nil
			}
		}

		if len(lines) == 0 || !w.begun() {
			return w.parse()
		}
	}
}

// readPaste returns one typed line, or all lines of a paste, except the empty ones.
func readPaste(in *secrets.Reader) (lines [][]byte, err error) {
	for {
		line, err := in.HiddenLine()
		if err != nil {
			return nil, err
		}

		if len(bytes.TrimSpace(line)) > 0 {
			lines = append(lines, line)
		}
		if !in.Pasting() {
			return lines, nil
		}
	}
}

// readPIN reads a PIN from a file, or from standard input for "-". padded has the spaces around the PIN, which earlier versions took
// for a part of it.
func readPIN(c *cobra.Command, path string) (pin, padded string, err error) {
	var line []byte
	if path == "-" {
		line, err = askPIN(c)
	} else {
		line, err = secrets.ReadFile(path)
	}

	padded = string(line)
	pin = strings.TrimSpace(padded)
	switch {
	case err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, secrets.ErrNotOneLine):
		return "", "", fmt.Errorf("the PIN cannot be read: %w", err)
	case pin == "" || strings.ContainsFunc(pin, unicode.IsControl):
		return "", "", errors.New("the PIN must be one line of text")
	case strings.ContainsFunc(padded, unicode.IsControl):
		return pin, pin, nil
	}
	return pin, padded, nil
}

// askPIN reads a line from the terminal, or the first line of a pipe that is not empty.
func askPIN(c *cobra.Command) ([]byte, error) {
	in := secrets.NewReader(c.InOrStdin())
	defer in.DiscardPaste()
	for {
		line, err := in.Secret(c.ErrOrStderr(), "PIN")
		if err != nil || in.IsTerminal() || len(bytes.TrimSpace(line)) > 0 {
			return line, err
		}
	}
}
