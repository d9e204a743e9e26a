// The daemon starts a worker with lax timers, for Go's monitor thread: see proc.StartLax. A module may poll its device in short
// pauses, so each thread gets exact timers before it enters the module, and passes them on to the threads that the module starts.

package p11

/*
#include <sys/prctl.h>

enum { USUAL_SLACK = 50000 }; // nanoseconds, as Linux has it

void use_exact_timers(void) {
	static _Thread_local int done;
	if (!done) prctl(PR_SET_TIMERSLACK, USUAL_SLACK, 0, 0, 0);
	done = 1;
}
*/
import "C"

import (
	"runtime"

	"github.com/miekg/pkcs11"
)

// loadLibrary is pkcs11.New on a thread with exact timers.
func loadLibrary(path string) *pkcs11.Ctx {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	C.use_exact_timers()
	return pkcs11.New(path)
}
