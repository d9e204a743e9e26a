package proc

import (
	"fmt"
	"runtime/debug"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ProtectMemory keeps the memory of this process out of core files and the debuggers of other processes.
func ProtectMemory() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl: %w", err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("setrlimit: %w", err)
	}
	return nil
}

// Harden is ProtectMemory for a child that loads a PKCS#11 module. It also keeps crash reports out of the log.
func Harden() error {
	if err := ProtectMemory(); err != nil {
		return err
	}
	debug.SetTraceback("none") // a trace could show arguments
	return dieQuietly()
}

// dieQuietly has a crash inside the module end this process as it ends any other. Go would write the registers to the log
// first, whatever SetTraceback says, and they may hold part of a key.
func dieQuietly() error {
	for _, signal := range []unix.Signal{unix.SIGSEGV, unix.SIGBUS, unix.SIGFPE, unix.SIGILL, unix.SIGABRT, unix.SIGTRAP, unix.SIGQUIT} {
		var action [4]uint64 // struct sigaction of the kernel: all zero is SIG_DFL
		if _, _, errno := unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(signal), uintptr(unsafe.Pointer(&action)), 0, 8, 0, 0); errno != 0 {
			return fmt.Errorf("sigaction: %w", errno)
		}
	}
	return nil
}
