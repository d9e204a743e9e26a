package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// pasteGap is the silence that ends a paste. Its lines follow each other faster, also over SSH.
const pasteGap = 200 * time.Millisecond

// A terminal reads secrets. It shows nothing of them, and leaves nothing for the shell.
type terminal struct {
	fd     int
	before unix.Termios
	out    io.Writer
	ctx    context.Context // ends with Ctrl-C
	stop   context.CancelFunc
}

// openTerminal turns the echo off until close. It returns nil if standard input is not a terminal.
func openTerminal(c *cobra.Command) (*terminal, error) {
	f, ok := c.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return nil, nil
	}

	t := &terminal{fd: int(f.Fd()), out: c.ErrOrStderr()}
	mode, err := unix.IoctlGetTermios(t.fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}

	t.before = *mode
	t.ctx, t.stop = signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
	mode.Lflag = mode.Lflag&^unix.ECHO | unix.ICANON | unix.ISIG
	mode.Iflag |= unix.ICRNL
	if err := unix.IoctlSetTermios(t.fd, unix.TCSETS, mode); err != nil {
		t.stop()
		return nil, err
	}
	return t, nil
}

// close restores the terminal, and discards an unfinished line.
func (t *terminal) close() {
	_ = unix.IoctlSetTermios(t.fd, unix.TCSETSF, &t.before) // it fails only if the terminal is gone
	t.stop()
}

// ask returns one typed line, or all lines of a paste.
func (t *terminal) ask(prompt string) (string, error) {
	fmt.Fprint(t.out, prompt+": ")
	defer fmt.Fprintln(t.out)
	var text []byte
	line := make([]byte, maxSecret)
	for t.ctx.Err() == nil {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(t.fd), Events: unix.POLLIN}}, int(pasteGap.Milliseconds()))
		n := 0
		if ready > 0 {
			n, err = unix.Read(t.fd, line)
		}

		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return "", err
		case n > 0:
			text = append(text, line[:n]...)
		case ready > 0, len(text) > 0: // the end of the input, or of the paste
			return string(text), nil
		}
	}

	return "", errors.New("interrupted")
}
