// The limit of device.c that puts it across a network:
//   network   every call waits and is counted, and sessions are limited. Settings and counts are in the file "network": see network.go.
//   overlap-fails POSITION, overlap-crashes POSITION   of a function in CK_FUNCTION_LIST, while another call is in progress
// As in a real device, any calls may overlap. SoftHSM cannot do that, so its writes take turns after they have waited.
#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <time.h>

enum { FINALIZE = 1, CLOSE_SESSION = 13, SESSION_COUNT = 0xB1 };

static struct { _Atomic word delay, limit, told, waited, own, refused, sessions, at_once, writes, calls[68]; } *network;
static _Atomic word sessions, in_flight; // of this process
static list remote;
static pthread_rwlock_t turns = PTHREAD_RWLOCK_INITIALIZER;

static word nanoseconds(void) {
	struct timespec t;
	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000000ul + t.tv_nsec;
}
static void raise_to(_Atomic word *peak, word value) {
	for (word was = *peak; was < value && !atomic_compare_exchange_weak(peak, &was, value););
}

#include "device_index.h"

static int overlaps(const char *kind, int n) {
	const char *position = in_flight > 1 ? limit(NULL, kind) : NULL;
	return position && strtol(position, NULL, 16) == n;
}

static word serve(int n, word *a) {
	if (overlaps("overlap-crashes", n)) raise(SIGSEGV);
	if (overlaps("overlap-fails", n)) return FUNCTION_FAILED;
	if (n == OPEN_SESSION && network->limit && sessions >= network->limit) { network->refused++; return SESSION_COUNT; }
	word began = nanoseconds(), r = limit(NULL, "indexed") ? indexed(n, a) : unindexed(n, a);
	network->own += nanoseconds() - began;
	if (r) return r;
	if (n == OPEN_SESSION) raise_to(&network->sessions, ++sessions);
	if (n == CLOSE_SESSION) sessions--;
	if (n == FINALIZE) sessions = 0;
	if (n == TOKEN_INFO) ((token *)a[1])->sessions[0] = ((token *)a[1])->sessions[2] = network->told ? network->limit : -1ul;
	return OK;
}

static word across(int n, word *a) {
	static const char writes[68] = {[INIT_TOKEN ... CLOSE_SESSION] = 1, [LOGIN ... DESTROY] = 1, [SET_ATTRIBUTES] = 1, [GENERATE ... DERIVE] = 1};
	word delay = network->delay;
	network->calls[n]++;
	network->waited += delay;
	raise_to(&network->at_once, ++in_flight);
	for (struct timespec t = {delay / 1000000000, delay % 1000000000}; delay && nanosleep(&t, &t););
	(writes[n] ? pthread_rwlock_wrlock : pthread_rwlock_rdlock)(&turns);
	word r = serve(n, a);
	pthread_rwlock_unlock(&turns);
	in_flight--;
	return r;
}

#define EIGHT(X, n) X(n##0) X(n##1) X(n##2) X(n##3) X(n##4) X(n##5) X(n##6) X(n##7)
#define EVERY(X) EIGHT(X, 0) EIGHT(X, 01) EIGHT(X, 02) EIGHT(X, 03) EIGHT(X, 04) EIGHT(X, 05) EIGHT(X, 06) EIGHT(X, 07) X(0100) // octal
#define REMOTE(n) static word r##n(word a, word b, word c, word d, word e, word f, word g, word h) { return across(n, (word[]){a, b, c, d, e, f, g, h}); }
EVERY(REMOTE)

static void connect_network(void) {
	int file = open(in_dir("network"), O_RDWR | O_CLOEXEC);
	if ((network = mmap(NULL, sizeof *network, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0)) == MAP_FAILED) abort();
	close(file);
	remote = ours;
#define CONNECT(n) remote.f[n] = r##n;
	EVERY(CONNECT)
}
