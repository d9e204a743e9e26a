// Package proc starts child processes without the capabilities of the daemon, and protects and limits the memory of a process.
package proc

import (
	"fmt"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// Start is cmd.Start, except that the program gets no ambient or inheritable capabilities. A child of root is still root.
// cmd must not set Pdeathsig, which follows the thread that started it.
func Start(cmd *exec.Cmd) error { return start(cmd, func() {}) }

// laxTimers is how late the timers of a program from StartLax may fire.
const laxTimers = time.Millisecond

// StartLax is Start for a Go program that spends its time in C and in blocking system calls. The runtime's monitor thread looks at such
// calls every 20 µs, and cannot be configured. But it inherits the slack of its timers, and then wakes far less often.
func StartLax(cmd *exec.Cmd) error {
	return start(cmd, func() {
		unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(laxTimers), 0, 0, 0) // the program is only slower if this fails
	})
}

// start calls prepare on the thread that forks.
func start(cmd *exec.Cmd, prepare func()) error {
	// Capabilities belong to threads, and a child gets those of the thread that forks. The daemon still needs its own,
	// so one thread gives them up. It stays locked, which makes the runtime discard it with the goroutine.
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		if err := disinherit(); err != nil {
			started <- fmt.Errorf("dropping capabilities: %w", err)
			return
		}
		prepare()
		started <- cmd.Start()
	}()
	return <-started
}

// disinherit empties the inheritable set of this thread. The kernel then empties the ambient set, too.
func disinherit() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	if sets[0].Inheritable == 0 && sets[1].Inheritable == 0 {
		return nil // a sandbox may forbid capset
	}
	sets[0].Inheritable = 0
	sets[1].Inheritable = 0
	return unix.Capset(&header, &sets[0])
}
