package p11

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

func TestModuleGetsExactTimers(t *testing.T) {
	runtime.LockOSThread() // the thread ends with the test
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1_000_000, 0, 0, 0); err != nil {
		t.Fatal(err)
	}

	loadLibrary("/no/such/module.so")
	if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || slack != 50_000 {
		t.Errorf("the slack is %d ns, %v", slack, err)
	}
}
