package secrets

import (
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"
)

// pasteGap is the silence that ends a paste. Its lines follow each other faster, also over SSH.
const pasteGap = 200 * time.Millisecond

// HiddenLine reads a line at the terminal, and does not show it.
func (r *Reader) HiddenLine() ([]byte, error) {
	fd := int(r.terminal.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}

	// After Ctrl-C, ReadPassword leaves the echo off, and not every shell turns it on again.
	stop := beforeInterrupt(func() { _ = term.Restore(fd, before) }) // it fails only if the terminal is gone
	defer stop()

	typed, err := term.ReadPassword(fd)
	defer clear(typed)
	if err != nil {
		return nil, err
	}
	return r.text(typed)
}

// beforeInterrupt calls f if SIGINT or SIGTERM arrives before stop is called. The signal then has its usual effect, so that a shell's
// loop ends too.
func beforeInterrupt(f func()) (stop func()) {
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}

	go func() {
		if s, ok := <-signals; ok {
			f()
			signal.Stop(signals)
			_ = syscall.Kill(os.Getpid(), s.(syscall.Signal)) // a process may always signal itself
		}
	}()

	return func() {
		signal.Stop(signals)
		close(signals)
	}
}

// Pasting reports whether a further line follows at once on a terminal, as in a paste.
func (r *Reader) Pasting() bool { return r.IsTerminal() && hasInput(r.terminal, pasteGap) }

// DiscardPaste drops the rest of a paste on a terminal, which the next prompt or the shell would otherwise get.
func (r *Reader) DiscardPaste() {
	if !r.IsTerminal() {
		return
	}

	time.Sleep(pasteGap)                                                   // terminals deliver a long paste in parts
	_ = unix.IoctlSetInt(int(r.terminal.Fd()), unix.TCFLSH, unix.TCIFLUSH) // it fails only if the terminal is gone
}

// hasInput reports whether a file can be read within a time.
func hasInput(f *os.File, within time.Duration) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(f.Fd()), Events: unix.POLLIN}}, int(within.Milliseconds()))
		if !errors.Is(err, unix.EINTR) {
			return ready > 0
		}
	}
}
