package p11

/*
#include <stdlib.h>
#include "fatal.h"
*/
import "C"

import (
	"fmt"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// reportFatalCalls has the process write the call in which it ends to a file. See fatal.c.
func reportFatalCalls(path string) error {
	fd, err := unix.Open(path, unix.O_WRONLY|unix.O_APPEND|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("opening the file for the report of a crash: %w", err)
	}
	if result, err := C.fatal_watch(C.int(fd)); result != 0 {
		return fmt.Errorf("watching for crashes: %w", err)
	}
	return nil
}

// BeginStep names the step of a test or probe that this goroutine runs until it calls end. If one of its calls is fatal, the
// daemon gets that name.
func BeginStep(name string) (end func()) {
	runtime.LockOSThread()
	setStep(name)

	return func() {
		setStep("")
		runtime.UnlockOSThread()
	}
}

func setStep(name string) {
	text := C.CString(name)
	defer C.free(unsafe.Pointer(text))
	C.fatal_step(text)
}
