package hsm

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// LockMemory keeps the memory of this process, which holds codes, out of swap.
func LockMemory() error {
	unlimited := liftLimit()
	if !unlimited && !mayIgnoreLimit() {
		return errors.New("it may lock only a part of its memory: " + liftAdvice)
	}
	// Pages are locked as they come into use: Go reserves far more than it needs.
	if err := unix.Mlockall(unix.MCL_CURRENT | unix.MCL_FUTURE | unix.MCL_ONFAULT); err != nil {
		return fmt.Errorf("mlockall: %w", err)
	}
	if !unlimited && os.Geteuid() != 0 {
		return errors.New("its HSM workers do not inherit CAP_IPC_LOCK: " + liftAdvice)
	}
	return nil
}

const liftAdvice = `set LimitMEMLOCK=infinity in its systemd unit, or "ulimit -l unlimited" before it is started`

// liftLimit reports whether all current and future memory can be locked. Under a limit, the process would end on reaching it.
func liftLimit() bool {
	var lim unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_MEMLOCK, &lim); err != nil {
		return false
	}
	if lim.Cur == unix.RLIM_INFINITY {
		return true
	}
	lim.Cur = lim.Max
	return lim.Max == unix.RLIM_INFINITY && unix.Setrlimit(unix.RLIMIT_MEMLOCK, &lim) == nil
}

// mayIgnoreLimit reports whether this process has CAP_IPC_LOCK.
func mayIgnoreLimit() bool {
	head := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	data := [2]unix.CapUserData{}
	return unix.Capget(&head, &data[0]) == nil && data[0].Effective&(1<<unix.CAP_IPC_LOCK) != 0
}

// Swaps reports whether this machine has swap.
func Swaps() bool {
	b, err := os.ReadFile("/proc/swaps")
	return err != nil || strings.Count(string(b), "\n") > 1 // the first line is a header
}
