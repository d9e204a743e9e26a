// See fatal.c.

enum { NO_FUNCTION = -1 };

// fatal_enter notes the position of the function that this thread calls, or NO_FUNCTION after the call.
void fatal_enter(int function);

// fatal_step notes the step of a test that this thread runs, or "" after it.
void fatal_step(const char *step);

// fatal_in_step reports whether this thread runs a step of a test.
int fatal_in_step(void);

// fatal_lost reports the current call, and ends the process.
void fatal_lost(void);

// fatal_watch reports to the file fd from now on. It returns -1 and sets errno if it fails.
int fatal_watch(int fd);
