// This file notes which values the module has returned to each thread, for refusals.go.

#include <string.h>

#include "refusals.h"

static _Thread_local unsigned char seen[RETURN_VALUES];

void refusals_note(unsigned long rv) { seen[rv < RETURN_VALUES ? rv : RETURN_VALUES - 1] = 1; }

void refusals_take(unsigned char returned[RETURN_VALUES]) {
	memcpy(returned, seen, sizeof seen);
	memset(seen, 0, sizeof seen);
}
