// This file tells the daemon in which call of the module the process has ended (hsm/fatal.go). Only the thread that crashes
// reports, so a call that merely ran at the same time is never blamed. The report has no arguments and no registers.

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "fatal.h"

// current has the layout of hsm.fatalRecord.
static _Thread_local struct {
	int32_t function, lost;
	char step[248];
} current = { NO_FUNCTION };

static int report_file = -1;
static pid_t worker;
static struct sigaction of_go[NSIG];

void fatal_enter(int function) { current.function = function; }

void fatal_step(const char *step) { snprintf(current.step, sizeof current.step, "%s", step); }

int fatal_in_step(void) { return current.step[0] != 0; }

// report is safe in a signal handler. If several threads report, the daemon reads the first.
static void report(void) {
	if (current.function == NO_FUNCTION) return;
	if (getpid() != worker) return; // the module has forked

	ssize_t written = write(report_file, &current, sizeof current);
	(void)written; // the daemon then knows only that the process has ended
}

void fatal_lost(void) {
	current.lost = 1;
	report();
	_exit(1);
}

// crashed lets the signal end the process as it would without a handler. A fault outside the module is our own, so Go says where.
static void crashed(int number, siginfo_t *info, void *context) {
	if (current.function == NO_FUNCTION && (of_go[number].sa_flags & SA_SIGINFO)) {
		of_go[number].sa_sigaction(number, info, context);
		return;
	}

	report();
	raise(number);
}

int fatal_watch(int fd) {
	int watching = report_file >= 0;
	report_file = fd;
	worker = getpid();
	if (watching) return 0;

	const int signals[] = { SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP };
	struct sigaction action = { .sa_sigaction = crashed, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_RESETHAND };
	sigfillset(&action.sa_mask); // as Go's handler expects
	for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) {
		if (sigaction(signals[i], &action, &of_go[signals[i]]) != 0) return -1;
	}
	return atexit(report) == 0 ? 0 : -1;
}
