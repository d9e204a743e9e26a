// This file counts the calls into the module, for the daemon's budget and metrics. The C code wraps the module's function list, so no
// call is missed, whichever binding makes it.

package p11

/*
#include <stdatomic.h>

// No function of PKCS#11 v2.40 has more than eight arguments, and each is passed as one word.
typedef unsigned long argument;
typedef argument (*any_function)(argument, argument, argument, argument, argument, argument, argument, argument);
typedef struct { unsigned char major, minor; any_function call[68]; } counted_list;

static counted_list behind, counting;
static _Atomic argument in_process = 1; // C_Initialize comes before the list is wrapped
static _Thread_local argument in_thread;

#define EIGHT(X, n) X(n##0) X(n##1) X(n##2) X(n##3) X(n##4) X(n##5) X(n##6) X(n##7)
#define EVERY(X) EIGHT(X, 0) EIGHT(X, 01) EIGHT(X, 02) EIGHT(X, 03) EIGHT(X, 04) EIGHT(X, 05) EIGHT(X, 06) EIGHT(X, 07) \
	X(0100) X(0101) X(0102) X(0103) // the 68 positions, in octal

#define COUNTED(n) static argument counted##n(argument a, argument b, argument c, argument d, argument e, argument f, argument g, argument h) { \
	in_process++; \
	in_thread++; \
	return behind.call[n](a, b, c, d, e, f, g, h); \
}
EVERY(COUNTED)

#define WRAP(n) if (behind.call[n]) counting.call[n] = counted##n;
static counted_list *count_calls(counted_list *module) {
	behind = counting = *module;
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

// ThreadCalls returns the number of calls that this thread has made, and that others have made for it.
func ThreadCalls() int { return int(C.thread_calls()) }

// AddThreadCalls counts calls that other threads have made for this one. It has an effect only within spent, which locks the thread.
func AddThreadCalls(n int64) { C.add_thread_calls(C.argument(n)) }

// ProcessCalls returns the number of calls that this process has made.
func ProcessCalls() uint64 { return uint64(C.process_calls()) }
