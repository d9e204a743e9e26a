package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"unicode"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

const maxSecret = 4096

// readSecret prompts at a terminal without echo, or else reads all of standard input.
func readSecret(c *cobra.Command, prompt string) (string, error) {
	f, ok := c.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		text, err := io.ReadAll(io.LimitReader(c.InOrStdin(), maxSecret))
		return string(text), err
	}
	fd := int(f.Fd())
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	defer term.Restore(fd, state) // also after Ctrl-C
	ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Fprint(c.ErrOrStderr(), prompt+": ")
	defer fmt.Fprintln(c.ErrOrStderr())
	var text []byte
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = term.ReadPassword(fd)
		done <- err
	}()
	select {
	case err := <-done:
		return string(text), err
	case <-ctx.Done():
		return "", errors.New("interrupted")
	}
}

// readPIN reads a PIN from a file, or from standard input for "-". It ignores characters that editors add.
func readPIN(c *cobra.Command, path string) (string, error) {
	text, err := readSecretFile(c, path)
	if err != nil {
		return "", fmt.Errorf("the PIN cannot be read: %w", err)
	}
	pin := strings.TrimRight(strings.TrimPrefix(text, "\ufeff"), "\r\n")
	if pin == "" || strings.ContainsFunc(pin, unicode.IsControl) {
		return "", errors.New("the PIN must be one line of text in UTF-8")
	}
	return pin, nil
}

func readSecretFile(c *cobra.Command, path string) (string, error) {
	if path == "-" {
		return readSecret(c, "PIN")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxSecret))
	return string(text), err
}
