// This file counts the calls into the module, for the daemon's budget and metrics. The C code wraps the module's function list, so no
// call is missed, whichever binding makes it. The wrapper also notes each call for fatal.c and refusals.c, and stands in for functions
// that are NULL.

package p11

/*
#include <stdatomic.h>
#include "fatal.h"

void use_exact_timers(void); // timers.go
#include "refusals.h"

// No function of PKCS#11 v2.40 has more than eight arguments, and each is passed as one word.
typedef unsigned long argument;
typedef argument (*any_function)(argument, argument, argument, argument, argument, argument, argument, argument);
typedef struct { unsigned char major, minor; any_function call[68]; } counted_list;

static counted_list *behind, counting;
static _Atomic argument in_process;
static _Thread_local argument in_thread;

#define EIGHT(X, n) X(n##0) X(n##1) X(n##2) X(n##3) X(n##4) X(n##5) X(n##6) X(n##7)
#define EVERY(X) EIGHT(X, 0) EIGHT(X, 01) EIGHT(X, 02) EIGHT(X, 03) EIGHT(X, 04) EIGHT(X, 05) EIGHT(X, 06) EIGHT(X, 07) \
	X(0100) X(0101) X(0102) X(0103) // the 68 positions, in octal

enum { GET_SLOT_LIST = 4 };
enum { DEVICE_ERROR = 0x30, FUNCTION_NOT_SUPPORTED = 0x54 };

static int is_p11kit_client;
static void expect_p11kit_client(void) { is_p11kit_client = 1; }

// is_lost reports whether rv comes from a proxy whose server has died. Only a new process connects again. Caml Crush has a value of
// its own for that. p11-kit has none, so a test asks it at once; after other work, the daemon does (hsm/reopen.go).
static int is_lost(argument rv) {
	if (rv == (argument)-1) return 1;
	if (rv != DEVICE_ERROR || !is_p11kit_client || !fatal_in_step()) return 0;

	argument slots;
	return behind->call[GET_SLOT_LIST](1, 0, (argument)&slots, 0, 0, 0, 0, 0) == DEVICE_ERROR;
}

static argument pass(int n, argument a, argument b, argument c, argument d, argument e, argument f, argument g, argument h) {
	if (!behind->call[n]) return FUNCTION_NOT_SUPPORTED;
	in_process++;
	in_thread++;
	use_exact_timers();

	fatal_enter(n);
	argument rv = behind->call[n](a, b, c, d, e, f, g, h);
	if (is_lost(rv)) fatal_lost();
	fatal_enter(NO_FUNCTION);
	refusals_note(rv);
	return rv;
}

#define COUNTED(n) static argument counted##n(argument a, argument b, argument c, argument d, argument e, argument f, argument g, argument h) { \
	return pass(n, a, b, c, d, e, f, g, h); \
}
EVERY(COUNTED)

#define WRAP(n) counting.call[n] = counted##n;
static counted_list *count_calls(counted_list *module) {
	behind = module;
	counting = *module;
	EVERY(WRAP)
	return &counting;
}

static argument process_calls(void) { return in_process; }
static argument thread_calls(void) { return in_thread; }
static void add_thread_calls(argument n) { in_thread += n; }
*/
import "C"

import "unsafe"

// withCounts returns a function list that counts its calls. A process has one module, so this is called once.
func withCounts(list unsafe.Pointer) unsafe.Pointer {
	return unsafe.Pointer(C.count_calls((*C.counted_list)(list)))
}

// expectP11KitClient says that CKR_DEVICE_ERROR may mean a lost connection.
func expectP11KitClient() { C.expect_p11kit_client() }

// ThreadCalls returns the number of calls that this thread has made, and that others have made for it.
func ThreadCalls() int { return int(C.thread_calls()) }

// AddThreadCalls counts calls that other threads have made for this one. It has an effect only within spent, which locks the thread.
func AddThreadCalls(n int64) { C.add_thread_calls(C.argument(n)) }

// ProcessCalls returns the number of calls that this process has made.
func ProcessCalls() uint64 { return uint64(C.process_calls()) }
