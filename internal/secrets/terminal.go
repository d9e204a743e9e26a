package secrets

import (
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pasteGap is the silence that ends a paste. Its lines follow each other faster, also over SSH.
const pasteGap = 200 * time.Millisecond

// Hide turns off the echo of a terminal until show is called, or a signal ends the program. It does nothing for other input.
func (r *Reader) Hide() (show func(), err error) {
	if !r.IsTerminal() {
		return func() {}, nil
	}

	fd := int(r.terminal.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}

	restore := func() { _ = unix.IoctlSetTermios(fd, unix.TCSETS, before) } // it fails only if the terminal is gone
	stop := beforeInterrupt(restore)
	hidden := *before
	hidden.Lflag = hidden.Lflag&^unix.ECHO | unix.ICANON | unix.ISIG
	hidden.Iflag |= unix.ICRNL
	if err := unix.IoctlSetTermios(fd, unix.TCSETS, &hidden); err != nil {
		stop()
		return nil, err
	}

	return func() {
		restore()
		stop()
	}, nil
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
