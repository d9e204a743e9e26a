// Package supervise runs a user's command for a program that must clean up after it.
package supervise

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Signals catches the signals that Run passes on. The caller ends that with signal.Stop.
func Signals() chan os.Signal {
	signals := make(chan os.Signal, 16)
	for _, s := range []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH} {
		if !signal.Ignored(s) { // the command inherits that, as under nohup
			signal.Notify(signals, s)
		}
	}
	return signals
}

// Status returns the exit status for a signal that comes before the command runs, or 0 if the signal ends no program.
func Status(s os.Signal) int {
	if s == unix.SIGWINCH {
		return 0
	}
	return 128 + int(s.(syscall.Signal))
}

// Run runs a command, and returns its exit status as a shell would.
func Run(cmd *exec.Cmd, signals <-chan os.Signal) (int, error) {
	for len(signals) > 0 { // those that came before
		if status := Status(<-signals); status != 0 {
			return status, nil
		}
	}

	runtime.LockOSThread() // Pdeathsig follows the thread
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: unix.SIGTERM}
	if err := cmd.Start(); errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return 127, fmt.Errorf("the command %q is not found: check its name and PATH", cmd.Args[0])
	} else if err != nil {
		return 126, fmt.Errorf("the command cannot be started: %w", err)
	}

	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-signals:
			if !fromTerminal(s) {
				cmd.Process.Signal(s) // it may have ended
			}
		case err := <-ended:
			if cmd.ProcessState == nil {
				return 1, err
			}
			if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signaled() {
				return 128 + int(status.Signal()), nil
			}
			return cmd.ProcessState.ExitCode(), nil
		}
	}
}

// fromTerminal reports whether a terminal has probably sent a signal. Then the command has it too, and many programs take a second
// Ctrl-C for an order to quit at once.
func fromTerminal(s os.Signal) bool {
	if s != unix.SIGINT && s != unix.SIGQUIT {
		return false
	}
	tty, err := os.Open("/dev/tty")
	if err != nil {
		return false
	}
	defer tty.Close()
	foreground, err := unix.IoctlGetUint32(int(tty.Fd()), unix.TIOCGPGRP)
	return err == nil && int(foreground) == unix.Getpgrp()
}
